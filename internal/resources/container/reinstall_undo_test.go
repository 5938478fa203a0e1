package container_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

func TestPowerStateAfterAnUndoneReinstall(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, test := range map[string]struct {
		first, reverted object
		status          string
		// changes counts the starts and stops during the undo.
		changes int
	}{
		"it is to stop":    {object{"power": "running"}, object{"power": "stopped"}, "stopped", 0},
		"HA is to stop it": {object{"power": nil}, object{"power": nil, "ha": object{"state": "stopped"}}, "stopped", 0},
		"it was stopped":   {object{"power": "stopped"}, object{"power": nil}, "stopped", 0},
		"it is to start":   {object{"power": "stopped"}, object{"power": "running"}, "running", 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, guest := labWithContainer(t, keeping(test.first))
			failReinstall(t, lab, guest, keeping(test.first), destroyingOld)
			earlier := len(lab.PowerChanges())
			refresh(t, lab, guest)
			apply(t, guest, keeping(test.reverted))
			guest.State.Want(t, object{"status": test.status})
			if changes := lab.PowerChanges()[earlier:]; len(changes) != test.changes {
				t.Errorf("the power has changed by %v, want %d changes", changes, test.changes)
			}
		})
	}
}

func TestFailedUndoIsRepeated(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, test := range map[string]struct {
		method, path string
		// isStarted is set if an operator starts the container before the undo.
		isStarted bool
		status    string
	}{
		"moving back":                 {method: http.MethodPost, path: holderPath + "/move_volume", status: "stopped"},
		"another edit":                {method: http.MethodPut, path: guestPath + "/resize", status: "running"},
		"starting":                    {method: http.MethodPost, path: guestPath + "/status/start", status: "stopped"},
		"destroying the holder":       {method: http.MethodDelete, path: holderPath, status: "running"},
		"the holder of a running one": {method: http.MethodDelete, path: holderPath, isStarted: true, status: "running"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old := keeping(object{"power": nil})
			lab, guest := labWithContainer(t, old)
			before := lab.Contents(20000)
			failReinstall(t, lab, guest, old, destroyingOld)
			if test.isStarted {
				do(t, lab, "POST", guestPath+"/status/start")
			}
			step := protocol.Step{Config: old.With(t, "root_volume.size_gib", 2)}
			accept := rejectCalls(t, lab, test.method, test.path)
			guest.Run(t, step).Applying.Errors().WantContains(t, "not now")
			if got := statusOf(t, lab); got != test.status {
				t.Errorf("the container is %s after the failure, want it %s", got, test.status)
			}

			accept()
			run(t, guest, step)
			wantData(t, lab, before)
			guest.State.Want(t, object{"status": "running"})
			if left := vmids(t, lab); left != "[{20000}]" {
				t.Errorf("got containers %s, want only 20000", left)
			}
		})
	}
}

func TestUndoReportsAFailedFirstStart(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	failReinstall(t, lab, guest, keeping(nil), destroyingOld)
	rejectCalls(t, lab, http.MethodPost, guestPath+"/status/start")
	guest.Run(t, protocol.Step{Config: keeping(object{"power": "running"})}).Applying.Errors().WantContains(t, "not now")
}

func TestUndoWaitsForTheMoveOfAKilledRun(t *testing.T) {
	t.Parallel()
	for _, power := range []string{"running", "stopped"} {
		t.Run(power, func(t *testing.T) {
			t.Parallel()
			old := keeping(object{"power": power})
			lab, guest := labWithContainer(t, old)
			before := lab.Contents(20000)
			held, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "move_volume", Hold: true})
			protocol.Must(t, err)
			failReinstall(t, lab, guest, old, pvelab.Fault{Method: http.MethodGet, Path: ".*:move_volume:.*"})
			time.AfterFunc(time.Second, func() { lab.Faults().Release(held) })
			guest.Run(t, protocol.Step{Config: old}) // It fails if the move has ended after the refresh read the container.
			run(t, guest, protocol.Step{Config: old})
			wantData(t, lab, before)
			guest.WantSettled(t, protocol.Step{Config: old})
		})
	}
}
