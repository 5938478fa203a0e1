package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var (
	hasTwoDataDisks = set("disks.scsi1", object{"size_gib": 1, "storage": "local-lvm"}, "disks.scsi2", object{"size_gib": 1, "storage": "local-lvm"})
	allThreeDisks   = []string{"scsi0", "scsi1", "scsi2"}
)

// keepsDataIn checks that each slot has the same data after some actions as before them.
func keepsDataIn(slots []string, actions ...action) action {
	return func(u *user) {
		want := u.lab.Contents(20000)
		do(actions...)(u)
		got := u.lab.Contents(20000)
		for _, slot := range slots {
			if got[slot] != want[slot] || want[slot] == "" {
				u.t.Errorf("%s has the data %q, want %q", slot, got[slot], want[slot])
			}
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
			story(t, vm, exists, keepsDataIn(allThreeDisks, isRefused, tc.first, apply, tc.reverted, apply), isSettled)
			story(t, vm, exists, isRefused, applied("reinstall.trigger", "3"), isSettled)
		})
	}
}

func TestARevertThatChangesKeepIsRefusedUnderOtherConditions(t *testing.T) {
	t.Parallel()
	isRefused := isTold("set reinstall.keep = []")
	for name, tries := range map[string]action{
		"unknown keep":    do(unknown("reinstall.keep"), isRefused),
		"unknown trigger": do(unknown("reinstall.trigger"), isRefused),
		"during a backup": func(u *user) {
			backup := labtest.Backup{VMID: 20000, Phase: pvelab.BackupCopying}.Hold(u.t, u.lab.Lab)
			isRefused(u)
			backup.Finish(u.t)
		},
		"another node is offline": do(func(u *user) { protocol.Must(u.t, u.lab.Faults().NodeOffline("pve3")) }, later, isRefused),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, vm, hasTwoDataDisks, needsCheckedReinstall, keepsDataIn(allThreeDisks,
				failsOnce(http.MethodPost, ".*/status/start"), set("reinstall.trigger", "1", "reinstall.keep", []any{"scsi1"}), tries,
				applied("reinstall.keep", []any{})), isSettled)
		})
	}
}

func TestThePlanTellsThatKeepIsTooLateForAReplacedDisk(t *testing.T) {
	t.Parallel()
	keeps := set("reinstall.keep", []any{"scsi1"})
	story(t, vm, hasTwoDataDisks, needsCheckedReinstall, keepsDataIn(allThreeDisks,
		failsOnce(http.MethodPost, ".*/status/start"), keeps, planSays("scsi1: kept. This is the new disk of the unfinished reinstall"),
		applied("reinstall.trigger", "1", "reinstall.keep", []any{}), keeps, apply), isSettled)
}
