package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestCloneTimesOut checks that a timeout after the clone has started is not an error, so nothing
// is tainted and the next apply finishes the VM.
func TestCloneTimesOut(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const given = "10s"
		d := newDevice(t, "9.2")
		d.lab.Hold(t, pvelab.TaskFault{Type: "qmclone"})
		diagnostics := d.try(t, config(block{"power": nil, "timeouts": block{"create": given}}))
		if len(diagnostics) != 1 || len(diagnostics.Errors()) != 0 || !strings.Contains(diagnostics.String(), "timed out after "+given) {
			t.Errorf("got %s, want one warning that it timed out after %s", diagnostics, given)
		}
		if d.State["provisioned"] != false || d.State["vmid"] != 20000.0 {
			t.Errorf("got vmid %v and provisioned %v, want 20000 and false", d.State["vmid"], d.State["provisioned"])
		}
		d.lab.Faults().Clear()
		if plan, diagnostics := d.Plan(t, config(block{"power": nil, "timeouts": block{"create": given}})); plan == nil || plan.Empty() || len(plan.Replace) != 0 {
			t.Errorf("the same configuration does not plan an update that finishes the VM: %s", diagnostics)
		}
		d.wantResumes(t, config(block{"power": nil, "timeouts": block{"create": "5m"}}))
	})
}

// TestErrorAfterCloneKeepsVM checks that a PVE error after the clone keeps the VM. The next apply
// repairs it once it is untainted, as the error explains.
func TestErrorAfterCloneKeepsVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	labtest.Inject(t, d.lab.Lab, pvelab.Fault{
		Method: http.MethodPut, Path: ".*/config", Status: http.StatusInternalServerError, Text: "only root can set 'args' config", Times: 1,
	})
	given := config(block{"power": nil, "cpu": block{"cores": 3}})
	diagnostics := d.try(t, given)
	for _, word := range []string{"only root can set 'args' config", "VM 20000 was created and is kept", "terraform untaint"} {
		if len(diagnostics.Errors()) != 1 || !strings.Contains(diagnostics.String(), word) {
			t.Errorf("%q is missing in %s", word, diagnostics)
		}
	}
	d.wantResumes(t, given)
}

// wantResumes applies again, and expects the same VM to be finished and running, with an empty plan.
func (d *device) wantResumes(t *testing.T, config block) {
	t.Helper()
	if diagnostics := d.Refresh(t); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	d.apply(t, config)
	if d.State["provisioned"] != true || d.State["vmid"] != 20000.0 || d.State["status"] != "running" {
		t.Errorf("got vmid %v, provisioned %v and status %v, want 20000, true and running", d.State["vmid"], d.State["provisioned"], d.State["status"])
	}
}

// TestKilledInAnUpdate covers a killed update, after which the CLI keeps the VM's state but loses
// its private state. Removed settings are still reverted, and the VM's own disks are
// still destroyed with it.
func TestKilledInAnUpdate(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"cpu": block{"cores": 3}, "tags": []any{"a"}, "disks": block{"scsi1": block{"size_gib": 1}}}))
	d.LosePrivate()
	d.run(t, protocol.Step{Config: config(block{"disks": block{"scsi1": block{"size_gib": 1}}})}).Planning.Single(t, "today's values of the template 9000")
	d.has(t, map[string]string{"cores": "2", "tags": ""})
	d.LosePrivate()
	if diagnostics := d.Refresh(t); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	if diagnostics := destroy(t, d.Resource); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
}

// TestKilledInAnAdoption checks that the VM stays in the state and the next apply finishes, whether
// or not the marker was already written.
func TestKilledInAnAdoption(t *testing.T) {
	t.Parallel()
	for _, marked := range []bool{false, true} {
		d := newDevice(t, "9.2")
		protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/9000/clone", byhand.Params{"newid": 20000, "name": "device", "full": 1}))
		adopted, diagnostics := d.lab.Import(t, "proxmox_vm", "adopt:20000", nil)
		if adopted == nil || len(diagnostics.Errors()) != 0 {
			t.Fatal(diagnostics)
		}
		if marked {
			_, uid, _ := strings.Cut(adopted.State["applied"].(string), "adopts:")
			uid, _, _ = strings.Cut(uid, " ")
			protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"description": "terraform-proxmox-uid=" + uid + "/20000"}))
		}
		d.Resource = adopted
		d.LosePrivate()
		if diagnostics := d.Refresh(t); len(diagnostics) != 0 || d.State == nil {
			t.Fatalf("marked %t: the refresh reported %s with the state %v, want no diagnostics and the VM kept", marked, diagnostics, d.State)
		}
		d.apply(t, config(nil))
		if d.State["marked"] != true || d.State["uid"] == nil {
			t.Errorf("got marked %v and uid %v, want true and a uid", d.State["marked"], d.State["uid"])
		}
	}
}
