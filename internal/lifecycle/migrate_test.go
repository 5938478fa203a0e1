package lifecycle

import (
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// TestMigrate checks that a running guest keeps running (a container through a restart), and that a
// guest already on the target is left alone, even after a lost response.
func TestMigrate(t *testing.T) {
	t.Parallel()

	const vm, ct = "POST /nodes/pve1/qemu/10000/migrate", "POST /nodes/pve1/lxc/10000/migrate"
	upid := pvetest.UPIDOf("qmigrate", "10000")
	there := pvetest.On("GET /nodes/pve2/qemu/10000/pending").Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}))
	arrived := pvetest.Steps(pvetest.On(pvetest.ReadGuest).Fail(500, pvetest.NotHere), pvetest.On(pvetest.ListGuests).Data([]any{pvetest.VMResource(10000, "pve2", "web")}), there)
	asked := pvetest.UPIDOf(taskHAMigrate, "10000")
	asks := pvetest.Steps(pvetest.OursHere, statusStep("running"), pvetest.On(vm).Data(asked), pvetest.TaskSteps(asked, "OK"), pvetest.OursHere)
	moving := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "lock", "migrate"))
	idle := slices.Repeat([]pvetest.Step{pvetest.OursHere}, 46)
	queued := pvetest.On(statusCall).Data(map[string]any{"status": "running", "ha": map[string]any{"managed": 1, "state": "migrate"}})
	managerWorks := pvetest.On("GET /cluster/ha/status/current").Data([]any{map[string]any{"type": "master", "node": "pve1", "status": "pve1 (active, today)"}})
	ended := pvetest.On("GET /nodes/pve2/qemu/10000/status/current").Data(map[string]any{"status": "running"})
	for name, test := range map[string]struct {
		guest proxmox.Guest
		steps []pvetest.Step
		says  string
	}{
		"by HA":             {ourGuest(), pvetest.Steps(asks, slices.Repeat([]pvetest.Step{moving}, 60), pvetest.OursHere, arrived, ended), ""},
		"HA does not start": {ourGuest(), pvetest.Steps(asks, idle, statusStep("running"), managerWorks), "the HA manager did not migrate"},
		"queued by HA":      {ourGuest(), pvetest.Steps(asks, idle, queued, pvetest.OursHere, idle, queued, managerWorks, arrived, ended), ""},
		"stopped":           {ourGuest(), pvetest.Steps(pvetest.OursHere, statusStep("stopped"), pvetest.On(vm).With("target", "pve2").With("with-local-disks", "1").With("online", "").Data(upid), pvetest.TaskSteps(upid, "OK")), ""},
		"running":           {ourGuest(), pvetest.Steps(pvetest.OursHere, statusStep("running"), pvetest.On(vm).With("online", "1").Data(upid), pvetest.TaskSteps(upid, "OK")), ""},
		"already on target": {ourGuest(), arrived, ""},
		"response lost":     {ourGuest(), pvetest.Steps(pvetest.OursHere, statusStep("running"), pvetest.On(vm).Cut(), arrived), ""},
		"running container": {ctGuest(), pvetest.Steps(ctOurs, ctNow("running"), pvetest.On(ct).With("restart", "1").With("timeout", "60").Data(upid), pvetest.TaskSteps(upid, "OK")), ""},
		"stopped container": {ctGuest(), pvetest.Steps(ctOurs, ctNow("stopped"), pvetest.On(ct).With("restart", "").With("timeout", "").Data(upid), pvetest.TaskSteps(upid, "OK")), ""},
		"the task fails":    {ourGuest(), pvetest.Steps(pvetest.OursHere, statusStep("running"), pvetest.On(vm).Data(upid), pvetest.TaskSteps(upid, "no route")), "migrate to pve2: "},
		"status fails":      {ourGuest(), pvetest.Steps(pvetest.OursHere, pvetest.On(statusCall).Fail(500, "no such qmp")), "no such qmp"},
		"unmanaged":         {ourGuest(), pvetest.Steps(pvetest.OtherUIDHere), "left alone"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := Migrate(t.Context(), clienttest.Script(t, test.steps...), test.guest, nil, "pve2", "", PowerOptions{ShutdownTimeout: time.Minute})
			if test.says == "" && err != nil || test.says != "" && (err == nil || !strings.Contains(err.Error(), test.says)) {
				t.Errorf("got %v, want %q", err, test.says)
			}
		})
	}
}
