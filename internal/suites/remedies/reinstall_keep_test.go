package remedies

import (
	"slices"
	"testing"
)

var hasTwoDataDisks = do(set("disks.scsi1", object{"size_gib": 1, "storage": "local-lvm"}, "disks.scsi2", object{"size_gib": 1, "storage": "local-lvm"}), keepsOnly())

// keepsOnly puts some of the two data disks into reinstall.keep, and the others into reinstall.erase.
func keepsOnly(slots ...any) action {
	erases := set("reinstall.erase", slices.DeleteFunc([]any{"scsi1", "scsi2"}, func(slot any) bool { return slices.Contains(slots, slot) }))
	if len(slots) == 0 {
		return do(erases, omit("reinstall.keep"))
	}
	return do(erases, set("reinstall.keep", slots))
}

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

// keepsAllDisks also checks the system disk by its name, because each copy of the template has the same data.
func keepsAllDisks(actions ...action) action {
	hasFirstDisk := has("devices.scsi0", "vm-20000-disk-0")
	return do(hasFirstDisk, keepsDataIn([]string{"scsi0", "scsi1", "scsi2", "ide2"}, actions...), hasFirstDisk, isSettled)
}

func TestAChangeOfKeepIsNoNewSource(t *testing.T) {
	t.Parallel()
	none, one, both := keepsOnly(), keepsOnly("scsi1"), keepsOnly("scsi1", "scsi2")
	reverts, stops := set("reinstall.trigger", "1"), applied("power", "stopped")
	restores := do(planSays("scsi0: replaced by its old disk"), apply)
	for name, keep := range map[string]struct{ first, then action }{
		"added": {none, one}, "extended": {one, both}, "shortened": {both, one}, "removed": {both, none},
	} {
		for when, edits := range map[string]action{
			"with the reinstall":       do(keep.then, isInterruptedAtTheStart, reverts, restores),
			"with the revert":          do(isInterruptedAtTheStart, keep.then, reverts, restores),
			"with a revert that fails": do(isInterruptedAtTheStart, keep.then, reverts, isInterruptedAtTheStart, apply),
			"after a failed revert":    do(isInterruptedAtTheStart, reverts, isInterruptedAtTheStart, keep.then, isNotTold("scsi0: replaced"), apply),
			"without a refresh":        do(isInterruptedAtTheStart, keep.then, reverts, noRefresh, apply, restores),
			"as an unknown value":      do(isInterruptedAtTheStart, keep.then, reverts, unknown("reinstall.keep"), apply),
			"with an unknown trigger":  do(isInterruptedAtTheStart, keep.then, reverts, unknown("reinstall.trigger"), apply),
			"while the VM is stopped":  do(isInterruptedAtTheStart, stops, keep.then, isNotTold("scsi0: replaced"), apply, isSettled, reverts, restores),
			"with a failed restart":    do(isInterruptedAtTheStart, stops, keep.then, reverts, set("power", "running"), isInterruptedAtTheStart, apply),
			"during a backup":          do(isInterruptedAtTheStart, keep.then, reverts, appliesDuringBackup(20000)),
		} {
			t.Run(name+" "+when, func(t *testing.T) {
				t.Parallel()
				story(t, vm, hasTwoDataDisks, set("reinstall.trigger", "1"), keep.first, needsCheckedReinstall, keepsAllDisks(edits))
			})
		}
	}
}

func TestARevertMayRemoveTheWholeReinstallAttribute(t *testing.T) {
	t.Parallel()
	story(t, vm, hasTwoDataDisks, keepsOnly("scsi1"), applied("storage", "local-lvm", "wait_for", "agent"),
		keepsAllDisks(set("reinstall.trigger", "2"), isInterruptedAtTheStart, omit("reinstall"), apply))
}

func TestTheRetryOfAReinstallReplacesADiskThatIsNoLongerKept(t *testing.T) {
	t.Parallel()
	story(t, vm, hasTwoDataDisks, keepsOnly("scsi1"), needsCheckedReinstall, isInterruptedAtTheStart,
		keepsOnly(), planSays("scsi1: replaced by an empty disk"), apply, isSettled)
}

func TestAChangeOfKeepTogetherWithAChangeOfItsDisk(t *testing.T) {
	t.Parallel()
	const imagePath = "disks.scsi1.import_from"
	imageA, imageB := set(imagePath, "local:import/a.raw"), set(imagePath, "local:import/b.raw")
	none, one := keepsOnly(), keepsOnly("scsi1")
	first, second := set("reinstall.trigger", "1"), set("reinstall.trigger", "2")
	stops, runs := applied("power", "stopped"), set("power", "running")
	installsB, onlyUpdates := do(planSays("scsi1: replaced by a copy of local:import/b.raw"), apply), keepsDataIn([]string{"scsi2"}, apply)
	mayDelete := func(path, condition string) action {
		return do(unknown(path), planSays(condition), unknown(path), apply)
	}
	const ifReverted = "if the VM gets its old disks back"
	for name, tc := range map[string]struct{ keep, edits action }{
		"the disk of the new image is kept":   {none, do(first, imageB, isInterruptedAtTheStart, one, planSays("scsi1: kept. This is the new disk"), apply)},
		"a kept disk gets another image":      {none, do(isInterruptedAtTheStart, stops, one, onlyUpdates, imageB, onlyUpdates)},
		"a kept disk is removed":              {one, do(isInterruptedAtTheStart, stops, none, omit("disks.scsi1"), onlyUpdates)},
		"only the trigger is reverted":        {one, do(none, imageB, isInterruptedAtTheStart, stops, first, runs, installsB)},
		"only a second reinstall is reverted": {one, do(first, none, imageB, isInterruptedAtTheStart, stops, second, runs, isInterruptedAtTheStart, first, installsB)},
		"a revert needs the former keep":      {one, keepsAllDisks(none, imageB, isInterruptedAtTheStart, stops, first, imageA, one, apply)},
		"keep is unknown in the retry":        {none, do(isInterruptedAtTheStart, one, mayDelete("reinstall.keep", "if the reinstall replaces it"))},
		"the image is unknown in a revert":    {none, keepsAllDisks(isInterruptedAtTheStart, first, one, mayDelete(imagePath, ifReverted))},
		"the trigger is unknown in a revert":  {none, keepsAllDisks(isInterruptedAtTheStart, first, one, mayDelete("reinstall.trigger", ifReverted))},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, vm, beside(image, source("a.raw", rawDisk())), beside(image, source("b.raw", rawDisk())),
				hasTwoDataDisks, imageA, first, tc.keep, needsCheckedReinstall, tc.edits, isSettled)
		})
	}
}
