package vm_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func staticInterface(address string) block {
	return block{"net0": block{"ipv4": block{"address": address + "/24"}}}
}

// withAddress configures a running VM without an agent, and its address in cloud_init or seed.
func withAddress(source, address string, more block) block {
	group := block{"interfaces": staticInterface(address)}
	if source == "seed" {
		group["storage"] = "shared-nfs"
	}
	return config(merged(block{"power": nil, "reboot": "auto", "agent": block{"enabled": false}, source: group}, more))
}

// wantPending checks reboot_required and the address after the last response, and after a refresh.
func (d *device) wantPending(t *testing.T, keys, address string, stale bool) {
	t.Helper()
	for _, when := range []string{"before", "after"} {
		got := fmt.Sprint(d.State["reboot_required"], " ", d.State["ipv4_address"], " ", d.State["addresses_stale"])
		if want := fmt.Sprint(keys, " ", address, " ", stale); got != want {
			t.Errorf("%s a refresh, the state has %s, want %s", when, got, want)
		}
		d.refreshed(t)
	}
}

func (d *device) refreshed(t *testing.T) {
	t.Helper()
	d.lab.NextRun(t)
	if diagnostics := d.Refresh(t); len(diagnostics) > 0 {
		t.Fatal(diagnostics)
	}
}

func TestCloudInitChangeIsPendingUntilTheBoot(t *testing.T) {
	t.Parallel()
	for source, key := range map[string]string{"cloud_init": "[ipconfig0]", "seed": "[seed]"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, withAddress(source, "10.9.0.20", nil))
			started := d.uptimeTask(t)

			plan, diagnostics := d.Plan(t, withAddress(source, "10.9.0.21", nil))
			diagnostics.Without("new SSH host keys").Single(t, "Changes are pending", "next start: "+source, `"auto-cloud-init"`)
			plan.After.Want(t, block{"ipv4_address": "10.9.0.20", "reboot_required": protocol.Unknown})
			if said := plan.Apply(t); len(said) > 0 {
				t.Errorf("the apply repeats the plan: %s", said)
			}
			d.wantPending(t, key, "10.9.0.20", true)
			d.WantEmpty(t, withAddress(source, "10.9.0.21", nil))

			d.apply(t, withAddress(source, "10.9.0.20", nil))
			d.wantPending(t, "[]", "10.9.0.20", false)

			d.apply(t, withAddress(source, "10.9.0.22", nil))
			d.apply(t, withAddress(source, "10.9.0.22", block{"description": "unrelated"}))
			d.wantPending(t, key, "10.9.0.20", true)
			if d.uptimeTask(t) != started {
				t.Error(`reboot = "auto" restarted the VM for cloud-init`)
			}

			protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "stop"))
			protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "start"))
			d.refreshed(t)
			d.wantPending(t, "[]", "10.9.0.22", false)
		})
	}
}

func TestRebootForCloudInit(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	reboots := block{"reboot": "auto-cloud-init"}
	d.apply(t, withAddress("cloud_init", "10.9.0.20", nil))
	d.apply(t, withAddress("cloud_init", "10.9.0.21", nil))
	for _, address := range []string{"10.9.0.21", "10.9.0.22"} { // One that is pending, and a new one.
		started := d.uptimeTask(t)
		d.try(t, withAddress("cloud_init", address, reboots)).Without("new SSH host keys").Single(t, "is restarted by this apply")
		d.wantPending(t, "[]", address, false)
		if d.uptimeTask(t) == started {
			t.Errorf("the VM was not restarted for %s", address)
		}
	}
}

// TestCloudInitStaysPendingAcrossAMigration checks that the new process of a live migration is not
// mistaken for a boot.
func TestCloudInitStaysPendingAcrossAMigration(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, withAddress("cloud_init", "10.9.0.20", nil))
	d.apply(t, withAddress("cloud_init", "10.9.0.21", block{"name": "renamed"}))
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/migrate", byhand.Params{"target": "pve2", "online": 1}))
	d.refreshed(t)
	d.wantPending(t, "[ipconfig0 name]", "10.9.0.20", true)
}

// TestAgentRevealsARebootFromInside resets the VM, which keeps its process.
func TestAgentRevealsARebootFromInside(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	agent := block{"agent": block{"enabled": true}, "wait_for": "addresses"}
	d.apply(t, withAddress("cloud_init", "10.9.0.20", agent))
	d.apply(t, withAddress("cloud_init", "10.9.0.21", agent))
	d.wantPending(t, "[ipconfig0]", "10.9.0.20", false)
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "reset"))
	d.awaitBoot(t)
	d.refreshed(t)
	d.wantPending(t, "[]", "10.9.0.21", false)
}

func TestNewSeedInstanceWarnsOfHostKeys(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	seeded := func(more block) block {
		return config(block{"seed": merged(block{"storage": "local", "user_data": "#cloud-config\npackages: [git]\n"}, more)})
	}
	d.apply(t, seeded(nil))
	other := "#cloud-config\npackages: [vim]\n"
	for name, test := range map[string]struct {
		change block
		warns  bool
	}{
		"user data":          {block{"user_data": other}, true},
		"unknown user data":  {block{"user_data": protocol.Unknown}, true},
		"another id":         {block{"instance_id": "two"}, true},
		"the id is kept":     {block{"user_data": other, "instance_id": d.State.At(t, "seed")["instance_id"]}, false},
		"only the addresses": {block{"interfaces": staticInterface("10.0.0.5")}, false},
	} {
		if plan, diagnostics := d.Plan(t, seeded(test.change)); plan == nil || diagnostics.Contains("new SSH host keys") != test.warns {
			t.Errorf("%s: got %q, want a warning: %t", name, diagnostics, test.warns)
		}
	}
}

// TestRebootHonorsStop uses a guest that ignores the request to shut down.
func TestRebootHonorsStop(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		stop    block
		reboots int
		fails   bool
	}{
		"at once":    {block{"shutdown_timeout": "0s"}, 0, false},
		"forced":     {block{"shutdown_timeout": "2s", "force": true}, 2, false},
		"not forced": {block{"shutdown_timeout": "2s"}, 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			given := func(cores int) block {
				return config(block{"power": nil, "reboot": "auto", "stop": test.stop, "cpu": block{"cores": cores}})
			}
			d.apply(t, given(1))
			d.lab.Faults().IgnoreShutdown(20000, true)
			diagnostics := d.try(t, given(2))
			var reboots []any
			protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/tasks", byhand.Params{"typefilter": "qmreboot"}, &reboots))
			if failed := len(diagnostics.Errors()) > 0; failed != test.fails || len(reboots) != test.reboots {
				t.Errorf("got %d reboot tasks, want %d: %s", len(reboots), test.reboots, diagnostics)
			}
			d.refreshed(t)
			d.State.Want(t, block{"status": "running", "provisioned": !test.fails}) // It may still power off.
			if pending := fmt.Sprint(d.State["reboot_required"]) != "[]"; pending != test.fails {
				t.Errorf("reboot_required is %v", d.State["reboot_required"])
			}
		})
	}
}

// TestInterruptedRestartIsFinished fails each start after a forced stop. The next apply must start the VM.
func TestInterruptedRestartIsFinished(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	given := func(cores int) block {
		return config(block{"power": nil, "reboot": "auto", "stop": block{"shutdown_timeout": "0s"}, "cpu": block{"cores": cores}})
	}
	d.apply(t, given(1))
	removeFault := d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/qemu/20000/status/start", Status: http.StatusForbidden, Times: -1})
	if diagnostics := d.try(t, given(2)); len(diagnostics.Errors()) == 0 {
		t.Fatalf("the apply succeeded: %s", diagnostics)
	}
	removeFault()
	d.refreshed(t)
	d.apply(t, given(2))
	d.State.Want(t, block{"status": "running", "provisioned": true})
}
