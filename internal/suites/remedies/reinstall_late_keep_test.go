package remedies

import (
	"strings"
	"testing"
)

func TestThePlanTellsThatKeepIsTooLateForAReplacedDisk(t *testing.T) {
	t.Parallel()
	keeps, stops, runs := keepsOnly("scsi1", "scsi2"), applied("power", "stopped"), set("power", "running")
	isTooLate := func(u *user) {
		said := u.plan().Planning
		said.WantContains(u.t, "scsi1: kept. This is the new disk of the unfinished reinstall, not local-lvm:vm-20000-disk-1,", "To keep that data")
		if count := strings.Count(said.String(), "This is the new disk"); count != 1 {
			u.t.Errorf("the plan has %d notes, want one for scsi1: %s", count, said)
		}
	}
	for name, edits := range map[string]action{
		"the apply repeats the reinstall":    keeps,
		"the apply finishes the reinstall":   do(stops, keeps, runs),
		"keep has changed in a former apply": do(stops, keeps, isNotTold("This is the new disk"), apply, runs),
		"the plan has no refresh":            do(stops, keeps, runs, noRefresh),
		"the apply reinstalls the VM again":  do(stops, keeps, runs, set("reinstall.trigger", "3")),
		"a stopped VM is reinstalled again":  do(stops, keeps, set("reinstall.trigger", "3"), planSays("so its old disks are kept")),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, vm, hasTwoDataDisks, keepsOnly("scsi2"), needsCheckedReinstall,
				keepsAllDisks(isInterruptedAtTheStart, edits, isTooLate, applied("reinstall.trigger", "1")))
		})
	}
}

func TestAnOldDiskIsAttachedIfNoRevertBringsItBack(t *testing.T) {
	t.Parallel()
	const oldDisk, isUnprotected = "local-lvm:vm-20000-disk-1", "reinstall.keep does not protect"
	keeps, stops, runs := keepsOnly("scsi1"), applied("power", "stopped"), set("power", "running")
	losesSystemDisk := do(has("devices.unused3", "vm-20000-disk-0"), configured(params{"delete": "unused3"}))
	for name, edits := range map[string]action{
		"the reinstall is retried":     do(losesSystemDisk, keeps, planSays(isUnprotected)),
		"the reinstall is finished":    do(stops, losesSystemDisk, keeps, runs, planSays(isUnprotected)),
		"the VM is stopped":            do(losesSystemDisk, set("power", "stopped"), isNotTold("brings them back"), isNotTold(isUnprotected)),
		"another old disk is attached": do(stops, applied("disks.scsi4.attach", "local-lvm:vm-20000-disk-2"), keeps, runs, planSays(isUnprotected)),
		"another old disk is put back": do(stops, configured(params{"scsi2": "local-lvm:vm-20000-disk-2"}), runs, isNotTold("set wait_for")),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, vm, hasTwoDataDisks, needsCheckedReinstall, func(u *user) {
				want := u.lab.Contents(20000)["scsi1"]
				do(isInterruptedAtTheStart, edits, planSays("set attach"), applied("disks.scsi3.attach", oldDisk), runs, apply, isSettled)(u)
				if got := u.lab.Contents(20000)["scsi3"]; got != want || want == "" {
					t.Errorf("scsi3 has the data %q, want %q", got, want)
				}
			})
		})
	}
}

func TestThePlanTellsThatAnUnknownKeepProtectsNoOldDisk(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"reinstall", "reinstall.keep"} {
		story(t, vm, hasTwoDataDisks, needsCheckedReinstall, keepsAllDisks(
			isInterruptedAtTheStart, applied("power", "stopped"), keepsOnly("scsi1"), set("power", "running"),
			unknown(path), planSays("reinstall.keep does not protect", "first unfinished reinstall"), applied("reinstall.trigger", "1")))
	}
}

func TestAnEmptySlotHasNoNewDiskToKeep(t *testing.T) {
	t.Parallel()
	story(t, vm, hasTwoDataDisks, needsCheckedReinstall, isInterruptedAtTheStart, applied("power", "stopped"), omit("disks.scsi1"), apply,
		keepsOnly("scsi1"), set("power", "running"), isNotTold("This is the new disk"), apply, isSettled)
}
