package container_test

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// wantNoWriteWhicheverReadFails repeats an apply that must be refused, and fails another of its reads each time.
// In the last round no read fails, and the error must name the reason.
func wantNoWriteWhicheverReadFails(t *testing.T, lab *protocol.Lab, guest *protocol.Resource, plan *protocol.Plan, reason string) {
	t.Helper()
	stored, earlier := *guest, len(lab.Requests())
	fault := pvelab.Fault{Method: http.MethodGet, Path: ".*", Status: http.StatusBadRequest, Text: "injected"}
	for ; ; fault.Skip++ {
		*guest = stored
		lab.Elsewhere(t)
		id, err := lab.Faults().Add(fault)
		protocol.Must(t, err)
		said := plan.Apply(t).Errors()
		hits := lab.Faults().Hits(id)
		lab.Faults().Remove(id)
		writes := slices.DeleteFunc(lab.Requests()[earlier:], func(each pvelab.Request) bool { return each.Method == http.MethodGet })
		if len(writes) > 0 || len(said) == 0 {
			t.Fatalf("want an error and no writes if read %d fails, got %v and: %s", fault.Skip+1, writes, said)
		}
		if hits == 0 {
			said.WantContains(t, reason)
			return
		}
	}
}

func TestRawLinesStopAReinstallWhicheverReadFails(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	plan := savedPlan(t, guest, keeping(object{"template": newTemplate}))
	protocol.Must(t, lab.SetLXCLines(20000, "lxc.cgroup2.devices.allow: c 10:200 rwm"))
	wantNoWriteWhicheverReadFails(t, lab, guest, plan, "raw lxc.* lines would be lost")
}

func TestUnmanagedVolumeIsNotDeletedWhicheverReadFails(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]object{"reinstall": keeping(object{"template": newTemplate}), "destroy": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab, guest := labWithContainer(t, keeping(nil))
			plan := savedPlan(t, guest, config)
			do(t, lab, "PUT", guestPath+"/config", "mp4", "local-lvm:1,mp=/late")
			wantNoWriteWhicheverReadFails(t, lab, guest, plan, "mp4")
		})
	}
}

func TestContainerThatWasStartedIsNotMigratedWhicheverReadFails(t *testing.T) {
	t.Parallel()
	lab, guest := labWithContainer(t, keeping(nil))
	plan := savedPlan(t, guest, keeping(object{"node": "pve2"}))
	do(t, lab, "POST", guestPath+"/status/start")
	wantNoWriteWhicheverReadFails(t, lab, guest, plan, "it was stopped, and is running now")
}
