package remedies

import (
	"maps"
	"net/http"
	"testing"
)

var hasTwoDataDisks = set("disks.scsi1", object{"size_gib": 1, "storage": "local-lvm"}, "disks.scsi2", object{"size_gib": 1, "storage": "local-lvm"})

// leavesTheData checks that each slot has the same data after some actions as before them.
func leavesTheData(actions ...action) action {
	return func(u *user) {
		want := u.lab.Contents(20000)
		do(actions...)(u)
		got := u.lab.Contents(20000)
		maps.DeleteFunc(want, func(slot, data string) bool { return got[slot] == data })
		if len(want) > 0 || len(got) == 0 {
			u.t.Errorf("the guest has lost the data %v, and has %v", want, got)
		}
	}
}

func TestTheRevertOfAReinstallDoesNotChangeKeep(t *testing.T) {
	t.Parallel()
	none, one, both := omit("reinstall.keep"), set("reinstall.keep", []any{"scsi1"}), set("reinstall.keep", []any{"scsi1", "scsi2"})
	for name, tc := range map[string]struct {
		first, failed, reverted action
		advice                  string
	}{
		"added":                    {none, none, one, "set reinstall.keep = []"},
		"added with the reinstall": {none, one, one, "set reinstall.keep = []"},
		"extended":                 {one, one, both, `set reinstall.keep = ["scsi1"]`},
		"removed":                  {both, both, none, `set reinstall.keep = ["scsi1", "scsi2"]`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			exists := do(hasTwoDataDisks, set("reinstall.trigger", "1"), tc.first, needsCheckedReinstall)
			isRefused := do(tc.failed, failsOnce(http.MethodPost, ".*/status/start"), set("reinstall.trigger", "1"), tc.reverted, isTold(tc.advice))
			story(t, vm, exists, leavesTheData(isRefused, tc.first, apply, tc.reverted, apply), isSettled)
			story(t, vm, exists, isRefused, applied("reinstall.trigger", "3"), isSettled)
		})
	}
}

func TestThePlanTellsThatKeepIsTooLateForAReplacedDisk(t *testing.T) {
	t.Parallel()
	keeps := set("reinstall.keep", []any{"scsi1"})
	story(t, vm, hasTwoDataDisks, needsCheckedReinstall, leavesTheData(
		failsOnce(http.MethodPost, ".*/status/start"), keeps, planSays("scsi1: kept. This is the new disk of the unfinished reinstall"),
		applied("reinstall.trigger", "1", "reinstall.keep", []any{}), keeps, apply), isSettled)
}
