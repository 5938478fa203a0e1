package remedies

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	thinPool     = "local-lvm"
	mayBeDamaged = "the copy may be damaged"
	// Each source has dataMiB, of which tooFewMiB cannot take all.
	dataMiB, tooFewMiB = 200, 100
	// ballastVMID is an unmanaged VM whose disk takes the rest of the pool.
	ballastVMID = 500
)

// fill gives data to the volumes whose ID contains a text.
func fill(text string, bytes int64) action {
	return func(u *user) {
		for _, v := range u.lab.Volumes() {
			if strings.Contains(v.ID, text) && !strings.Contains(v.ID, "cloudinit") {
				protocol.Must(u.t, u.lab.FillVolume("pve1", v.ID, bytes))
			}
		}
	}
}

func hasData(text string) action { return fill(text, dataMiB<<20) }

// poolHasFree fills the thin pool of a node up to a rest.
func poolHasFree(node string, mib int64) action {
	return do(inPVE(http.MethodPost, "/nodes/"+node+"/qemu", params{"vmid": "500", "scsi0": thinPool + ":500"}), func(u *user) {
		var status struct{ Avail int64 }
		protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), http.MethodGet, "/nodes/"+node+"/storage/"+thinPool+"/status", nil, &status))
		protocol.Must(u.t, u.lab.FillVolume(node, thinPool+":vm-500-disk-0", status.Avail-mib<<20))
	})
}

func freeSpace(u *user) {
	for _, v := range u.lab.Volumes() {
		if v.VMID == ballastVMID {
			protocol.Must(u.t, u.lab.FillVolume(v.Node, v.ID, 0))
		}
	}
}

func hasNoDamagedVolume(u *user) {
	if damaged := slices.DeleteFunc(u.lab.Volumes(), func(v pvelab.Volume) bool { return !v.Damaged }); len(damaged) > 0 {
		u.t.Errorf("damaged volumes are left: %v", damaged)
	}
}

// failsWithoutTrace checks that the apply fails, and leaves all volumes as they were.
func failsWithoutTrace(words ...string) action {
	return func(u *user) {
		before := u.lab.Volumes()
		u.finish(u.plan()).Errors().WantContains(u.t, words...)
		if after := u.lab.Volumes(); !slices.Equal(before, after) {
			u.t.Errorf("the volumes were\n%v\nand are\n%v", before, after)
		}
	}
}

// guestHas checks the guest's configuration for a text in a key's value, and that it has no unused volume.
func guestHas(key, text string) action {
	return func(u *user) {
		var config map[string]any
		protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), http.MethodGet, u.path+"/config", nil, &config))
		if !strings.Contains(fmt.Sprint(config[key]), text) || config["unused0"] != nil {
			u.t.Errorf("want %s with %q and no unused volume: %v", key, text, config)
		}
	}
}

// restoredFromBackup backs up the guest, destroys it, and configures its restore.
func restoredFromBackup(u *user) {
	do(apply, hasData("-20000-"), inPVE(http.MethodPost, "/nodes/pve1/vzdump", params{"vmid": "20000", "storage": "local"}))(u)
	config, volumes := u.config, u.lab.Volumes()
	destroy(u)
	backup := volumes[slices.IndexFunc(volumes, func(v pvelab.Volume) bool { return v.Content == "backup" && v.VMID == 20000 })]
	u.config = config
	do(omit("template"), set("restore_from", backup.ID))(u)
}

var (
	importedDisk = object{"storage": thinPool, "import_from": cloudImage}
	stoppedVM    = do(applied("power", "stopped", "disks.scsi0", object{"storage": "local-zfs"}), hasData("-20000-"))
	movedVM      = do(stoppedVM, set("disks.scsi0.storage", thinPool))
	movedRoot    = do(applied("reboot", "auto"), hasData("-20000-"), set("root_volume.storage", thinPool))
	clonedVM     = do(hasData("-9000-"), set("storage", thinPool))
	reinstalled  = do(applied("storage", thinPool, "reinstall.trigger", "a"), hasData("-9000-"), set("reinstall.trigger", "b"))
)

func TestDamagedCopyReplacesNothing(t *testing.T) {
	t.Parallel()
	protected := set("protection", true)
	for name, c := range map[string]struct {
		subject
		copies action
	}{
		"clone":                   {vm, clonedVM},
		"clone of a protected VM": {vm, do(templateHas(params{"protection": "1"}), clonedVM)},
		"new VM from an image":    {vm, do(hasData(cloudImage), omit("template"), set("disks.scsi0", importedDisk))},
		"template":                {template, do(hasData(cloudImage), set("disks.scsi0", importedDisk))},
		"added disk":              {vm, do(apply, hasData(cloudImage), set("disks.scsi1", importedDisk))},
		"added disk, protected":   {vm, do(protected, apply, hasData(cloudImage), set("disks.scsi1", importedDisk))},
		"restored VM":             {vm, do(set("storage", thinPool), restoredFromBackup)},
		"reinstalled VM":          {vm, reinstalled},
		"moved disk":              {vm, movedVM},
		"moved disk, protected":   {vm, do(protected, movedVM)},
		"new container":           {container, set("root_volume.storage", thinPool)},
		"restored container":      {container, do(set("root_volume.storage", thinPool), restoredFromBackup)},
		"moved root volume":       {container, movedRoot},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, c.subject, c.copies, poolHasFree("pve1", tooFewMiB), failsWithoutTrace(mayBeDamaged, "Free space on storage local-lvm"),
				freeSpace, apply, isSettled, hasNoDamagedVolume)
		})
	}
}

func TestNearlyFullPoolTakesACopy(t *testing.T) {
	t.Parallel()
	nearlyFull := poolHasFree("pve1", dataMiB+8)
	story(t, vm, clonedVM, nearlyFull, apply, isSettled)
	story(t, vm, reinstalled, nearlyFull, apply, isSettled)
	story(t, vm, set("protection", true), movedVM, nearlyFull, apply, isSettled, guestHas("scsi0", thinPool), guestHas("protection", "1"))
	story(t, container, movedRoot, nearlyFull, apply, isSettled, guestHas("rootfs", thinPool))
}

func TestDamagedMoveKeepsTheSourceInItsSlot(t *testing.T) {
	t.Parallel()
	fails := do(poolHasFree("pve1", tooFewMiB), failsWithoutTrace("the guest keeps local-zfs:"))
	story(t, vm, movedVM, fails, guestHas("scsi0", "local-zfs:"), set("disks.scsi0.storage", "local-zfs"), isSettled)
	story(t, container, movedRoot, fails, guestHas("rootfs", "local-zfs:"), set("root_volume.storage", "local-zfs"), apply, isSettled)
}

// PVE's move needs no privilege on the storage of its source, but the deletion of an unused disk does.
func TestMoveFromAStorageThatTheTokenOnlyReads(t *testing.T) {
	t.Parallel()
	onlyReadsSource := func(u *user) {
		u.lab.Restrict(u.t, map[string]string{
			"/":                    "Sys.Audit SDN.Use Datastore.Audit VM.Audit VM.Config.Disk VM.Config.Options",
			"/storage/" + thinPool: "Datastore.Audit Datastore.AllocateSpace",
		})
	}
	moved := do(movedVM, onlyReadsSource, applySays("Remove unused0 of", 1), isSettled)
	story(t, vm, moved, inPVE(http.MethodPut, "/nodes/pve1/qemu/20000/config", params{"delete": "unused0"}), isSettled, guestHas("scsi0", thinPool))
	story(t, vm, movedVM, onlyReadsSource, poolHasFree("pve1", tooFewMiB), failsWithoutTrace("the guest keeps local-zfs:"), guestHas("scsi0", "local-zfs:"))
}

// putSourceBack follows an error's advice on a stopped VM, and deletes the copy.
var putSourceBack = do(
	inPVE(http.MethodPut, "/nodes/pve1/qemu/20000/config", params{"scsi0": "local-zfs:vm-20000-disk-0"}),
	inPVE(http.MethodPut, "/nodes/pve1/qemu/20000/config", params{"delete": "unused0"}),
)

func TestMoveOfARunningVMWithUnsafeCache(t *testing.T) {
	t.Parallel()
	moved := do(applied("disks.scsi0", object{"storage": "local-zfs", "cache": "unsafe"}), hasData("-20000-"), set("disks.scsi0.storage", thinPool))
	story(t, vm, moved, apply, isSettled, guestHas("scsi0", thinPool))
	story(t, vm, moved, poolHasFree("pve1", tooFewMiB), isTold("qm set 20000 --scsi0 'local-zfs:vm-20000-disk-0"),
		inPVE(http.MethodPost, "/nodes/pve1/qemu/20000/status/stop", nil), putSourceBack, freeSpace, later, apply, isSettled, hasNoDamagedVolume)
}

func TestInterruptedMoveNamesItsUncheckedCopy(t *testing.T) {
	t.Parallel()
	story(t, vm, movedVM, poolHasFree("pve1", tooFewMiB), set("timeouts.update", "500ms"), isTold("qm set 20000 --scsi0 'local-zfs:vm-20000-disk-0"), later,
		omit("timeouts"), func(u *user) {
			u.managed.Refresh(u.t).WantContains(u.t, "the moved disk may be damaged")
		}, putSourceBack, freeSpace, later, apply, isSettled, hasNoDamagedVolume)
}

func TestMoveToThinPoolWithSnapshotFails(t *testing.T) {
	t.Parallel()
	story(t, vm, movedVM, func(u *user) {
		saved := u.plan()
		inPVE(http.MethodPost, "snapshot", params{"snapname": "late"})(u)
		u.finish(saved).Errors().WantContains(u.t, "snapshot")
	}, guestHas("scsi0", "local-zfs:"))
}

// The task ends after its apply, so the next one finds the pool full.
func TestDamagedCloneIsNotFinishedLater(t *testing.T) {
	t.Parallel()
	const replaceIt = "add -replace"
	story(t, vm, clonedVM, poolHasFree("pve1", tooFewMiB), set("timeouts.create", "100ms"), isTold("timed out"), later,
		isTold(replaceIt), freeSpace, isTold(replaceIt), omit("timeouts"), replace, apply, isSettled, hasNoDamagedVolume)
}

func TestDamagedMigration(t *testing.T) {
	t.Parallel()
	onThinPool := do(set("template", 9001, "power", "stopped"), hasData("-9001-"))
	story(t, vm, onThinPool, set("node", "pve2"), poolHasFree("pve2", tooFewMiB), func(u *user) {
		saved := u.plan()
		u.finish(saved).Errors().WantContains(u.t, mayBeDamaged, "tainted")
	}, freeSpace, untaint, isTold("add -replace"), replace, apply, isSettled, hasNoDamagedVolume)
	story(t, vm, onThinPool, apply, set("node", "pve2"), poolHasFree("pve2", tooFewMiB), isTold("restore it from a backup"), isSettled)
}

func TestUnknownUsageOfAThinPool(t *testing.T) {
	t.Parallel()
	hangs := func(storage string, isHanging bool) action {
		return func(u *user) { u.lab.Faults().HangStorage(storage, isHanging) }
	}
	story(t, vm, clonedVM, set("template", 9001), hangs("shared-nfs", true), isTold("could not check a copy"), isSettled)
	story(t, vm, movedVM, hangs("shared-nfs", true), failsWithoutTrace("could not be checked"), hangs("shared-nfs", false), apply, isSettled)
	story(t, vm, movedVM, hangs("local", true), apply, isSettled) // It has no disks, so the node does not probe it.
}
