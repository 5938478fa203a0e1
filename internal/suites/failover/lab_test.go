package failover

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

type (
	o      = protocol.Object
	params = map[string]string
)

const (
	vm, container = "proxmox_vm", "proxmox_container"
	osTemplate    = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
	mayNotStart   = "may not start after a failover"
	delays        = "delays the failover"
	// settling is longer than HA needs to recover a guest, or to give up on it.
	settling = 6 * time.Minute
)

// cluster is a lab on the fake clock.
type cluster struct {
	*protocol.Lab
	t *testing.T
}

func onCluster(t *testing.T, options pvelab.Options, test func(*testing.T, cluster)) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) {
		test(t, cluster{protocol.NewLabOf(t, options, provider.New("test")(), "full", o{"vmid_range": o{"first": 20000, "last": 20099}}), t})
	})
}

// eachKind runs a test with the resource and configuration of a replicated VM, and of such a container.
func eachKind(t *testing.T, test func(t *testing.T, c cluster, guest *protocol.Resource, config o)) {
	t.Helper()
	for _, kind := range []string{vm, container} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) { test(t, c, c.Manage(t, kind), replicated(kind)) })
		})
	}
}

// replicated configures guest 20000 on pve3, with a daily job to pve2.
func replicated(kind string) o {
	return with(onStorage(kind, "local-zfs"), o{"replication": o{"pve2": o{"schedule": "03:00"}}})
}

func onStorage(kind, storage string) o {
	if kind == container {
		return o{"hostname": "shop", "vmid": 20000, "node": "pve3", "template": osTemplate, "root_volume": o{"size_gib": 2, "storage": storage}}
	}
	return o{"name": "shop", "vmid": 20000, "node": "pve3", "template": 9000, "storage": storage}
}

func with(config, more o) o {
	merged := maps.Clone(config)
	maps.Copy(merged, more)
	return merged
}

// withVolumes gives a stopped guest volumes on ZFS in the slots with these numbers.
func withVolumes(config o, numbers ...string) o {
	name, volumes := "disks", o{}
	for _, n := range numbers {
		volume := o{"size_gib": 1, "storage": "local-zfs", "on_removal": "destroy"}
		if config["hostname"] == nil {
			volumes["scsi"+n] = with(volume, o{"serial": n}) // The plan rejects what looks like a change of the slot.
		} else {
			name, volumes["mp"+n] = "mount_points", with(volume, o{"path": "/data" + n})
		}
	}
	return with(config, o{name: volumes, "power": "stopped"})
}

func (c cluster) do(method, path string, values params) {
	c.t.Helper()
	_, err := c.Do(method, path, values)
	protocol.Must(c.t, err)
}

func (c cluster) plan(r *protocol.Resource, config o) *protocol.Saved {
	c.t.Helper()
	c.Restart(c.t)
	return r.Save(c.t, protocol.Step{Config: config})
}

// apply applies a configuration, and requires the next plan to be empty.
func (c cluster) apply(r *protocol.Resource, config o) protocol.Diagnostics {
	c.t.Helper()
	c.Restart(c.t)
	diagnostics := r.Run(c.t, protocol.Step{Config: config}).Diagnostics()
	if len(diagnostics.Errors()) > 0 {
		c.t.Fatal(diagnostics)
	}
	if config != nil {
		c.wantNoChanges(r, config)
	}
	return diagnostics
}

func (c cluster) wantNoChanges(r *protocol.Resource, config o) protocol.Diagnostics {
	c.t.Helper()
	next := c.plan(r, config)
	if next.Verb != protocol.NoOp {
		c.t.Fatalf("the plan is %s: %s", next.Verb, next.Planning)
	}
	return next.Planning
}

func (c cluster) wantQuiet(r *protocol.Resource, config o) {
	c.t.Helper()
	if diagnostics := c.wantNoChanges(r, config); len(diagnostics) > 0 {
		c.t.Errorf("want no warning, got: %s", diagnostics)
	}
}

func (c cluster) read(name string, config o) o {
	c.t.Helper()
	c.Restart(c.t)
	state, diagnostics := c.ReadDataSource(c.t, name, config)
	if len(diagnostics) > 0 {
		c.t.Fatal(diagnostics)
	}
	return state
}

// wantStatus checks the forecast for guest 20000.
func (c cluster) wantStatus(status, problem string) {
	c.t.Helper()
	got := c.read("proxmox_failover", o{"vmids": []any{20000}}).At(c.t, "guests", "20000")
	if got["status"] != status || !strings.Contains(fmt.Sprint(got["problems"]), problem) {
		c.t.Errorf("the forecast is %v, want %s with %q", got, status, problem)
	}
}

// wantReplica checks that the replicas are ready, or have a problem.
func (c cluster) wantReplica(problem string) {
	c.t.Helper()
	got := c.read("proxmox_replication", o{})
	if jobs := fmt.Sprint(got["jobs"]); got["ready"] != (problem == "") || !strings.Contains(jobs, problem) || strings.Contains(jobs, "1970-") {
		c.t.Errorf("the jobs are %v, want the problem %q", got, problem)
	}
}

// kill lets the jobs run, takes a node down, and waits for HA.
func (c cluster) kill(node string) {
	c.t.Helper()
	time.Sleep(settling)
	protocol.Must(c.t, c.Faults().NodeOffline(node))
	c.awaitHA()
}

// awaitHA waits for settling, and longer while a VM's starts wait for a ZFS disk.
func (c cluster) awaitHA() {
	c.t.Helper()
	for range 10 {
		time.Sleep(settling)
		status, err := c.Do("GET", "/cluster/ha/status/current", nil)
		protocol.Must(c.t, err)
		if text := fmt.Sprint(status); !strings.Contains(text, "state:starting") && !strings.Contains(text, "state:migrate") {
			return
		}
	}
}

// started returns the nodes of the HA guests that run, by VMID.
func started(t *testing.T, lab *pvelab.Lab) map[string]string {
	t.Helper()
	data, err := lab.Do("GET", "/cluster/ha/status/current", nil)
	protocol.Must(t, err)
	entries, _ := data.([]any)
	nodes := map[string]string{}
	for _, entry := range entries {
		if service, _ := entry.(map[string]any); service["state"] == "started" {
			_, vmid, _ := strings.Cut(fmt.Sprint(service["sid"]), ":")
			nodes[vmid] = fmt.Sprint(service["node"])
		}
	}
	return nodes
}

func (c cluster) wantOn(node string) {
	c.t.Helper()
	if got := started(c.t, c.Lab.Lab)["20000"]; got != node {
		c.t.Errorf("the guest runs on %q, want %q", got, node)
	}
}

func wantNone(t *testing.T, diagnostics protocol.Diagnostics, words string) {
	t.Helper()
	if diagnostics.Contains(words) || len(diagnostics.Errors()) > 0 {
		t.Errorf("want no error and no %q, got: %s", words, diagnostics)
	}
}
