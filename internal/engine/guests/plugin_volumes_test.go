package guests_test

import (
	"bytes"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// pluginNames shows the volumes of local-lvm under the names that a third-party storage plugin gives them.
type pluginNames struct {
	nodes http.RoundTripper
	// prefix precedes the disk's number and the VMID.
	prefix string
	// unlisted leaves them out of the storage's list.
	unlisted bool
}

const linstorPrefix, opaquePrefix = "pm-abcdef0", "opaque"

var labVolume = regexp.MustCompile(`local-lvm:vm-(\d+)-disk-(\d)`)

func (p pluginNames) RoundTrip(req *http.Request) (*http.Response, error) {
	shown := regexp.MustCompile(p.prefix + `(\d)_(\d+)`)
	inLab := func(text string) string { return shown.ReplaceAllString(text, "vm-${2}-disk-${1}") }
	var body []byte
	if req.Body != nil {
		body, _ = io.ReadAll(req.Body)
	}
	sent, err := http.NewRequestWithContext(req.Context(), req.Method, inLab(req.URL.String()), strings.NewReader(inLab(string(body))))
	if err != nil {
		return nil, err
	}
	sent.Header = req.Header
	resp, err := p.nodes.RoundTrip(sent)
	if err != nil {
		return nil, err
	}
	body, err = io.ReadAll(resp.Body)
	body = labVolume.ReplaceAll(body, []byte("local-lvm:"+p.prefix+"${2}_${1}"))
	if p.unlisted && strings.HasSuffix(req.URL.Path, "local-lvm/content") {
		body = []byte(`{"data":[]}`)
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return resp, err
}

func (p pluginNames) lab(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := cloneLab(t)
	lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
		p.nodes = nodes
		return p
	})
	return lab
}

func vmWithDataDisk(disk protocol.Object) protocol.Object {
	return protocol.Object{"name": "app", "vmid": 20010, "template": 9000, "power": "stopped", "disks": protocol.Object{"scsi1": disk}}
}

func TestDestroyGuardsAPluginsVolumes(t *testing.T) {
	t.Parallel()
	for name, names := range map[string]pluginNames{
		"owner in the name": {prefix: linstorPrefix}, "owner in the list": {prefix: opaquePrefix}, "owner unknown": {prefix: opaquePrefix, unlisted: true},
	} {
		for resource, config := range map[string]protocol.Object{
			"proxmox_vm":        vmWithDataDisk(protocol.Object{"size_gib": 1}),
			"proxmox_container": {"hostname": "app", "vmid": 20010, "template": cloneOSTemplate, "mount_points": protocol.Object{"mp0": protocol.Object{"path": "/srv", "size_gib": 1}}},
		} {
			t.Run(name+"/"+resource, func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					lab, volid := names.lab(t), "local-lvm:"+names.prefix+"1_20010"
					guest := lab.Manage(t, resource)
					settleWith(t, guest, config, protocol.Create)
					protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 500, byhand.Params{"scsi3": volid}))
					guest.Run(t, protocol.Step{}).Planning.Errors().Single(t, "another guest uses its volumes", volid, "Detach")
					protocol.Must(t, lab.Hand.Configure(t.Context(), 500, byhand.Params{"delete": "scsi3"}))
					lab.NextRun(t)
					guest.Tainted = true
					guest.Save(t, protocol.Step{Config: config}).Planning.WantContains(t, "data disks", volid)
					guest.Tainted = false
					wantVerb(t, guest, protocol.Step{}, protocol.Delete)
				})
			})
		}
	}
}

func TestLinstorVolumeOutlivesItsVM(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := pluginNames{prefix: linstorPrefix}.lab(t)
		volume, vm := lab.Manage(t, "proxmox_volume"), lab.Manage(t, "proxmox_vm")
		config := protocol.Object{"name": "data", "storage": "local-lvm", "size_gib": 1}
		settleWith(t, volume, config, protocol.Create)
		volume.State.Want(t, protocol.Object{"volume_id": "local-lvm:pm-abcdef00_20000"})
		settleWith(t, vm, vmWithDataDisk(protocol.Object{"volume": volume.State["volume_id"]}), protocol.Create)
		wantVerb(t, vm, protocol.Step{}, protocol.Delete)
		volume.WantSettled(t, protocol.Step{Config: config})
		wantVerb(t, volume, protocol.Step{}, protocol.Delete)
	})
}

func TestRunningOwnerOfAPluginsVolumeIsNotInterrupted(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := pluginNames{prefix: linstorPrefix}.lab(t)
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 500, byhand.Params{"scsi0": "local-lvm:1"}))
		protocol.Must(t, lab.Hand.Power(t.Context(), 500, "start"))
		vm, config := lab.Manage(t, "proxmox_vm"), vmWithDataDisk(protocol.Object{"import_from": "local-lvm:pm-abcdef00_500"})
		vm.Save(t, protocol.Step{Config: config}).Planning.Errors().Single(t, "VM 500", "running")
		protocol.Must(t, lab.Hand.Power(t.Context(), 500, "stop"))
		settleWith(t, vm, config, protocol.Create)
	})
}

func TestDestroyNamesTheVolumesThatAReinstallHasKept(t *testing.T) {
	t.Parallel()
	lab := cloneLab(t)
	container, config := lab.Manage(t, "proxmox_container"), protocol.Object{
		"hostname": "app", "vmid": 20000, "template": cloneOSTemplate, "reinstall": protocol.Object{"keep": []any{"mp0"}, "trigger": "a"},
		"mount_points": protocol.Object{"mp0": protocol.Object{"path": "/srv", "size_gib": 1}},
	}
	settleWith(t, container, config, protocol.Create)
	container.Apply(lab.InterruptAt(t, pvelab.Fault{Method: http.MethodDelete, Path: "/nodes/pve1/lxc/20000"}), config.With(t, "reinstall.trigger", "b"))
	lab.NextRun(t)
	container.Refresh(t) // `terraform destroy` does not show these warnings.
	wantVerb(t, container, protocol.Step{NoRefresh: true}, protocol.Delete).Planning.WantContains(t, "deletes these with their data: mp0 (local-lvm:vm-")
}
