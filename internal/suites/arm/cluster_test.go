package arm

import (
	"context"
	"maps"
	"testing"

	"terraform-provider-proxmox/internal/acctest/predictions"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type (
	o    = protocol.Object
	list = []any
)

const (
	armImage    = "local:import/debian-13-genericcloud-arm64.qcow2"
	x86Image    = "local:import/debian-13-genericcloud-amd64.qcow2"
	armTemplate = "local:vztmpl/debian-13-standard_13.1-2_arm64.tar.zst"
	x86Template = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
)

var (
	quickStop = o{"stop": o{"shutdown_timeout": "0s"}}
	clone     = with(quickStop, o{"name": "web", "vmid": 20000, "template": 9000})
	container = o{"hostname": "web", "vmid": 20000, "template": x86Template, "root_volume": o{"storage": "shared-nfs"}}
	seed      = o{"seed": o{"storage": "shared-nfs", "user_data": "#cloud-config\npackages: [git]\n"}}
	emulated  = o{"architecture": "aarch64"}
	anywhere  = o{"placement": "spread", "allowed_nodes": list{"pve1", "pve2", "pve3"}}
)

func fromImage(image string) o {
	return o{"name": "web", "efi_disk": o{}, "disks": o{"scsi0": o{"import_from": image}}, "network": o{"net0": o{}}, "agent": o{"enabled": true}}
}

var armVM = with(fromImage(armImage), quickStop, o{"vmid": 20000})

func with(all ...o) o {
	merged := o{}
	for _, each := range all {
		maps.Copy(merged, each)
	}
	return merged
}

// cluster is a lab in which root@pam is logged in, who alone can set architecture.
type cluster struct {
	*protocol.Lab
	t *testing.T
}

func newCluster(t *testing.T, armNodes ...string) cluster {
	t.Helper()
	return newClusterOf(t, pvelab.Options{ARMNodes: armNodes})
}

func newClusterOf(t *testing.T, options pvelab.Options) cluster {
	t.Helper()
	lab := newLab(t, options)
	lab.LoginAsRoot(t)
	return cluster{lab, t}
}

// newLab returns a lab in which a token is logged in.
func newLab(t *testing.T, options pvelab.Options) *protocol.Lab {
	t.Helper()
	options.Speed = 1000
	return protocol.NewLabOf(t, options, provider.New("test")(), "full", o{
		"vmid_range": o{"first": 20000, "last": 20099}, "template_range": o{"first": 9100, "last": 9199},
		"defaults": o{"node": "pve1", "storage": "shared-nfs", "bridge": "vmbr0"},
	})
}

// inContext is a test whose calls to the provider have another context.
type inContext struct {
	testing.TB
	ctx context.Context
}

func (c inContext) Context() context.Context { return c.ctx }

// apply requires an apply that succeeds, ends as its plans have predicted, and leaves an empty plan. It returns the warnings.
func (c cluster) apply(guest *protocol.Resource, config o) protocol.Diagnostics {
	c.t.Helper()
	recorder, start := &predictions.Recorder{}, predictions.Before(c.t, c.Lab.Lab)
	saved := guest.Run(inContext{c.t, recorder.Within(c.t.Context())}, protocol.Step{Config: config})
	if errors := saved.Diagnostics().Errors(); len(errors) > 0 {
		c.t.Fatal(errors)
	}
	for _, fault := range recorder.Judge(start.Outcome(c.t, vmidOf(guest)), &predictions.Tally{}) {
		c.t.Error(fault)
	}
	guest.WantSettled(c.t, protocol.Step{Config: config})
	return saved.Diagnostics()
}

// create creates a guest without any warning.
func (c cluster) create(resource string, config o) *protocol.Resource {
	c.t.Helper()
	guest := c.Manage(c.t, resource)
	if warnings := c.apply(guest, config); len(warnings) > 0 {
		c.t.Error(warnings)
	}
	return guest
}

// refuses requires a plan with one error, which has the words.
func (c cluster) refuses(guest *protocol.Resource, config o, words ...string) {
	c.t.Helper()
	c.Restart(c.t)
	guest.Save(c.t, protocol.Step{Config: config}).Planning.Errors().Single(c.t, words...)
}

func vmidOf(guest *protocol.Resource) int {
	vmid, _ := guest.State["vmid"].(float64)
	return int(vmid)
}

// keys returns a VM's configuration in PVE.
func (c cluster) keys(guest *protocol.Resource) map[string]string {
	c.t.Helper()
	config, err := c.Hand.Config(c.t.Context(), vmidOf(guest))
	protocol.Must(c.t, err)
	return config
}
