package remedies

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

const mayHaveData = "an unused volume may have its data"

// planFails checks that the plan has one error, with these words.
func planFails(words ...string) action {
	return func(u *user) {
		u.t.Helper()
		u.plan().Planning.Errors().Single(u.t, words...)
	}
}

func (g guest) freeSlot() string { return g.slot[:len(g.slot)-1] + "7" }

func (g guest) freeEntry() string { return strings.Replace(g.disk, g.slot, g.freeSlot(), 1) }

func (g guest) movedToFreeSlot(u *user) {
	do(set(g.freeEntry(), u.config.Get(u.t, g.disk)), omit(g.disk))(u)
}

// byHand puts a volume into a slot outside Terraform. A mount point gets the path of the guest's entry.
func (g guest) byHand(slot, volume string) action {
	if g.resource == container.resource {
		volume += ",mp=" + g.data["path"].(string)
	}
	return configured(params{slot: volume})
}

func TestVolumeThatWasDetachedByHandIsNotReplaced(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		refused := do(set("reinstall.trigger", "1"), stopped, applied(g.disk, g.data), writesTo(g.slot), configured(params{"delete": g.slot}),
			planFails(unidentified, "It was detached in Proxmox VE", "To attach it anyway", "first delete or reassign", "free slot"))
		story(t, g.subject, refused, g.attached(g.disk), apply, wasWritten(g.slot, true, 0))
		story(t, g.subject, refused, g.movedToFreeSlot, apply, wasWritten(g.freeSlot(), false, 1))
		story(t, g.subject, refused, omit(g.disk), apply, set(g.disk, g.data), planFails(unidentified), deleteUnused, apply, wasWritten(g.slot, false, 0))
		story(t, g.subject, refused, set("reinstall.trigger", "2"), planFails("Cannot put "+g.slot+" back"))
		story(t, g.subject, set("on_destroy.unknown_disks", "destroy"), refused, inDestroy, destroy)
	})
}

// An earlier release has recorded no slot for the volumes that it detached.
func TestUnusedVolumeWithoutASlotMayBeTheEntrys(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		unused := do(stopped, apply, g.byHand(g.slot, "local-lvm:3"), configured(params{"delete": g.slot}), writesTo("unused0"), set(g.disk, g.data), set(g.disk+".storage", "local-lvm"))
		refused := do(unused, planFails(mayHaveData, "local-lvm:vm-20000-disk-", "in place of size_gib", "delete or reassign", "attach it in another slot"))
		story(t, g.subject, refused, g.attached(g.disk), apply, wasWritten(g.slot, true, 0))
		story(t, g.subject, refused, deleteUnused, apply, wasWritten(g.slot, false, 0))
		story(t, g.subject, refused, set(g.freeEntry(), g.data), g.attached(g.freeEntry()), func(u *user) {
			if g.resource == container.resource {
				set(g.freeEntry()+".path", "/old")(u)
			}
		}, apply, wasWritten(g.slot, false, 0), wasWritten(g.freeSlot(), true, 0))
		story(t, g.subject, unused, g.byHand(g.freeSlot(), "local-lvm:3"), configured(params{"delete": g.freeSlot()}), planFails(mayHaveData, ` = "<its id>"`))
		story(t, g.subject, unused, applied(g.disk+".size_gib", 4), wasWritten(g.slot, false, 1))
		story(t, g.subject, unused, applied(g.disk+".storage", "local-zfs"), wasWritten(g.slot, false, 1))
		story(t, g.subject, unused, func(u *user) {
			u.next.Unknown = []string{g.disk + ".size_gib"}
			u.finish(u.plan()).Errors().Single(u.t, mayHaveData)
		})
	})
}

func TestSourceOfAMoveByHandBlocksNoNewDisk(t *testing.T) {
	t.Parallel()
	moved := inPVE(http.MethodPost, "move_disk", params{"disk": "scsi1", "storage": "local-zfs"})
	story(t, vm, applied("disks.scsi1", object{"size_gib": 2}), moved, applied("disks.scsi2", object{"size_gib": 2}), wasWritten("scsi2", false, 1))
}

func TestSharedFingerprintProvesNothing(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		entry, twin := do(set(g.disk, g.data), set(g.disk+".storage", "local-zfs")), do(set(g.freeEntry(), g.data), set(g.freeEntry()+".storage", "local-zfs"))
		if g.resource == container.resource {
			twin = do(twin, set(g.freeEntry()+".path", "/twin"))
		}
		// On ZFS, two volumes of one size look alike until they are written to.
		twins := do(stopped, entry, twin, apply, omit(g.disk))
		story(t, g.subject, twins, apply, entry, planIsSilent, apply, wasWritten(g.slot, false, 0)) // Its twin is still attached.
		var own, other string
		both := do(stopped, entry, twin, apply, func(u *user) {
			own, _, _ = strings.Cut(configInPVE(u)[g.slot], ",")
			other, _, _ = strings.Cut(configInPVE(u)[g.freeSlot()], ",")
		}, omit(g.disk), omit(g.freeEntry()), apply)
		namesItsVolume := func(u *user) { planFails(unidentified, "looks the same", ` = "`+own+`"`)(u) }
		deletesOther := func(u *user) {
			for key, value := range configInPVE(u) {
				if value == other {
					configured(params{"delete": key})(u)
				}
			}
		}
		story(t, g.subject, both, entry, namesItsVolume)
		story(t, g.subject, both, deletesOther, entry, namesItsVolume)
		story(t, g.subject, both, entry, set(g.disk+".size_gib", 9), namesItsVolume, omit(g.disk+".size_gib"), omit(g.disk+".storage"), func(u *user) {
			set(g.disk+"."+map[string]string{vm.resource: "attach", container.resource: "volume"}[g.resource], own)(u)
		}, apply, isSettled, wasWritten(g.slot, false, 1))
		third := g.slot[:len(g.slot)-1] + "5"
		thirdEntry := strings.Replace(g.disk, g.slot, third, 1)
		story(t, g.subject, both, set(thirdEntry, g.data), set(thirdEntry+".storage", "local-zfs"), apply, wasWritten(third, false, 2))
		story(t, g.subject, twins, writesTo(g.slot), apply, entry, planIsSilent, apply, wasWritten(g.slot, true, 0))
	})
}

func TestNewEntryTakesOverNoVolumeOfAnotherOwner(t *testing.T) {
	t.Parallel()
	const volid = "local-lvm:vm-9999-pvc-b71e"
	allocated := inPVE(http.MethodPost, "/nodes/pve1/storage/local-lvm/content", params{"vmid": 9999, "filename": "vm-9999-pvc-b71e", "size": "2G"})
	eachGuest(t, func(t *testing.T, g guest) {
		name := map[string]string{vm.resource: "attach", container.resource: "volume"}[g.resource]
		refused := do(stopped, apply, allocated, g.byHand(g.slot, volid), set(g.disk, g.data), omit(g.disk+".storage"), planFails(volid, "belongs to VMID 9999", "free slot", name+" = "))
		story(t, g.subject, refused, g.movedToFreeSlot, func(u *user) {
			if g.resource == container.resource {
				set(g.freeEntry()+".path", "/new", g.freeEntry()+".storage", "local-lvm")(u)
			}
		}, apply, isSettled, has("devices."+g.slot, volid))
		story(t, g.subject, refused, omit(g.disk+".size_gib"), applied(g.disk+"."+name, volid), isSettled, has("devices."+g.slot, volid))
		story(t, g.subject, refused, inDestroy, destroy)
		story(t, g.subject, stopped, apply, g.byHand(g.slot, "local-lvm:2"), writesTo(g.slot), set(g.disk, g.data), omit(g.disk+".storage"), apply, wasWritten(g.slot, true, 0))
	})
	story(t, vm, apply, allocated, configured(params{"scsi1": volid}), beside(volume), set("disks.scsi1.volume", "local-zfs:vm-20001-disk-0"),
		planFails("belongs to VMID 9999", "remove that volume"), configured(params{"delete": "scsi1"}), apply, isSettled)
}

func TestNewEntryTakesOverNoMountPointOfAnotherPath(t *testing.T) {
	t.Parallel()
	refused := do(stopped, apply, configured(params{"mp0": "local-zfs:1,mp=/srv/scans"}), writesTo("mp0"), withData, planFails("is mounted at /srv/scans", "free slot"))
	story(t, container, refused, applied("mount_points.mp0.path", "/srv/scans"), withData, apply, wasWritten("mp0", true, 0))
}

func TestVanishedGuestWithBackupsIsNotCreatedEmpty(t *testing.T) {
	t.Parallel()
	const inherits = "inherits the backups"
	eachGuest(t, func(t *testing.T, g guest) {
		var backup string
		created, vanishes := do(stopped, applied("vmid", 20000)), do(inPVE(http.MethodDelete, "", nil), later)
		hasBackup := do(created, inPVE(http.MethodPost, "/nodes/pve1/vzdump", params{"vmid": 20000, "storage": "local"}), func(u *user) {
			var listed []struct{ VolID string }
			protocol.Must(u.t, u.lab.Hand.Call(u.t.Context(), http.MethodGet, "/nodes/pve1/storage/local/content", params{"content": "backup"}, &listed))
			backup = listed[0].VolID
		})
		refused := do(hasBackup, vanishes, func(u *user) { planFails("it has vanished", "restore_from", backup, `replace = "auto"`)(u) }, planFails("it has vanished"))
		story(t, g.subject, refused, func(u *user) { set("restore_from", backup)(u) }, apply, isSettled)
		story(t, g.subject, refused, set("replace", "auto"), planSays(inherits), apply, isSettled)
		story(t, g.subject, refused, inDestroy, destroy)
		story(t, g.subject, created, vanishes, apply, isSettled)
		story(t, g.subject, hasBackup, func(u *user) {
			config := u.config
			destroy(u)
			u.config = config
		}, planSays(inherits), apply, isSettled)
	})
}
