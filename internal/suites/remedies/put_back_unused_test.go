package remedies

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/pvelab"
)

const unidentified = "its former volume cannot be identified"

// volumeIn returns the volume that the refreshed state has in a slot.
func (u *user) volumeIn(slot string) pvelab.Volume {
	u.t.Helper()
	refreshOnly(u)
	volid := codec.VolumeIn(fmt.Sprint(u.managed.State.Get(u.t, "devices."+slot)))
	for _, each := range u.lab.Volumes() {
		if each.ID == volid {
			return each
		}
	}
	u.t.Fatalf("%s has no volume: %v", slot, u.managed.State["devices"])
	return pvelab.Volume{}
}

func writesTo(slot string) action {
	return func(u *user) { protocol.Must(u.t, u.lab.WriteVolume("pve1", u.volumeIn(slot).ID)) }
}

// wasWritten checks whether the volume in a slot has been written to, and how many unused volumes the guest has.
func wasWritten(slot string, want bool, unused int) action {
	return func(u *user) {
		u.t.Helper()
		isSettled(u)
		devices := fmt.Sprint(u.managed.State["devices"])
		if got := u.volumeIn(slot).Contents.Write != 0; got != want || strings.Count(devices, "unused") != unused {
			u.t.Errorf("%s has data: %t, in %s", slot, got, devices)
		}
	}
}

// detachedFrom returns a guest whose data volume on a storage is unused, and whose entry is back in the configuration.
func (g guest) detachedFrom(storage string) action {
	entry := do(set(g.disk, g.data), set(g.disk+".storage", storage))
	return do(set("reboot", "auto"), entry, apply, writesTo(g.slot), omit(g.disk), planSays("put the entry back"), apply, has("devices", "unused0"), entry)
}

// attached edits an entry so that it attaches the first unused volume.
func (g guest) attached(entry string) action {
	return func(u *user) {
		name := map[string]string{vm.resource: "attach", container.resource: "volume"}[g.resource]
		do(omit(entry+".size_gib"), omit(entry+".storage"), set(entry+"."+name, u.volumeIn("unused0").ID))(u)
	}
}

var deleteUnused = configured(params{"delete": "unused0"})

func TestEntryThatIsPutBackGetsItsVolume(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		for _, storage := range []string{"local-lvm", "local-zfs", "shared-nfs"} {
			story(t, g.subject, g.detachedFrom(storage), planIsSilent, apply, wasWritten(g.slot, true, 0), destroy)
		}
		for name, edit := range map[string]action{
			"larger":          do(applied(g.disk+".size_gib", 3), has("devices."+g.slot, "size=3G")),
			"without a size":  do(omit(g.disk+".size_gib"), omit(g.disk+".storage"), planIsSilent, apply),
			"other options":   do(applied(g.disk+".replicate", false), has("devices."+g.slot, "replicate=0")),
			"stopped":         do(stopped, apply),
			"no refresh":      do(noRefresh, apply),
			"unknown size":    func(u *user) { u.next.Unknown = []string{g.disk + ".size_gib"}; apply(u) },
			"unknown entry":   func(u *user) { u.next.Unknown = []string{g.disk}; apply(u) },
			"migrated":        applied("node", "pve2"),
			"migrated before": do(omit(g.disk), applied("node", "pve2"), set(g.disk, g.data), applied(g.disk+".storage", "local-lvm")),
			"twice":           do(apply, omit(g.disk), apply, set(g.disk, g.data), applied(g.disk+".storage", "local-lvm")),
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				story(t, g.subject, g.detachedFrom("local-lvm"), edit, wasWritten(g.slot, true, 0))
			})
		}
	})
}

func TestGrownVolumeIsTakenBack(t *testing.T) {
	t.Parallel()
	const says = "has grown from the configured 2 GiB to 20 GiB"
	eachGuest(t, func(t *testing.T, g guest) {
		for _, storage := range []string{"local-lvm", "local-zfs", "shared-nfs"} {
			entry := do(set(g.disk, g.data), set(g.disk+".storage", storage))
			story(t, g.subject, set("reboot", "auto"), entry, apply, writesTo(g.slot), grown(g.slot), omit(g.disk), apply,
				entry, planSays(says), apply, wasWritten(g.slot, true, 0), planSays(says), set(g.disk+".size_gib", 20), planIsSilent, isSettled, destroy)
		}
	})
}

func TestEntryWithAnotherStorageFails(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		refused := do(g.detachedFrom("local-zfs"), set(g.disk+".storage", "local-lvm"), planFails("its former volume has another storage", "without storage", "free slot"))
		story(t, g.subject, refused, omit(g.disk+".storage"), apply, applied(g.disk+".storage", "local-lvm"), wasWritten(g.slot, true, 0))
		story(t, g.subject, refused, deleteUnused, planIsSilent, apply, wasWritten(g.slot, false, 0))
		story(t, g.subject, refused, g.movedToFreeSlot, apply, wasWritten(g.freeSlot(), false, 1))
	})
}

func TestMountPointWithAnotherPathGetsANewVolume(t *testing.T) {
	t.Parallel()
	g := guest{container, "mp0", "mount_points.mp0", object{"size_gib": 2, "path": "/data", "backup": true}}
	other := do(g.detachedFrom("local-zfs"), set(g.disk+".path", "/logs"), planSays("A new volume takes the slot of a detached one"))
	story(t, container, other, apply, wasWritten(g.slot, false, 1))
	story(t, container, other, applied(g.disk, g.data), wasWritten(g.slot, true, 0))
}

func TestUnprovenVolumeIsNotTakenBack(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		other := map[string]params{vm.resource: {"scsi5": "local-lvm:2"}, container.resource: {"mp5": "local-lvm:2,mp=/other"}}[g.resource]
		namesake := do(deleteUnused, later, configured(other), configured(params{"delete": g.slot[:len(g.slot)-1] + "5"}))
		for _, changed := range []action{
			do(g.detachedFrom("shared-nfs"), later, writesTo("unused0")),
			do(stopped, g.detachedFrom("local-lvm"), namesake, writesTo("unused0")),
		} {
			refused := do(changed, planSays(unidentified, "To attach it anyway", "first delete or reassign"))
			story(t, g.subject, refused, g.attached(g.disk), apply, wasWritten(g.slot, true, 0))
			story(t, g.subject, refused, deleteUnused, apply, wasWritten(g.slot, false, 0))
		}
		story(t, g.subject, stopped, g.detachedFrom("local-lvm"), func(u *user) {
			saved := u.plan()
			namesake(u)
			u.finish(saved).Errors().Single(u.t, unidentified)
		}, has("devices", "unused0"))
	})
}

func TestVolumeIsTakenBackAfterAFailedUpdate(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		fails := func(u *user) {
			lift := u.lab.InjectFault(u.t, pvelab.Fault{Method: http.MethodPost, Path: u.path + "/status/start", Status: http.StatusForbidden})
			u.finish(u.plan()).Errors().Single(u.t, "power state")
			lift()
		}
		story(t, g.subject, stopped, applied(g.disk, g.data), writesTo(g.slot), omit(g.disk), set("power", "running"), fails,
			applied(g.disk, g.data), wasWritten(g.slot, true, 0))
	})
}

func TestMountPointIsTakenBackAfterAnOperatorsRestart(t *testing.T) {
	t.Parallel()
	entry := do(withData, set("mount_points.mp0.storage", "local-lvm"))
	story(t, container, entry, apply, omit("mount_points"), apply, writesTo("mp0_until_reboot"),
		inPVE(http.MethodPost, "status/reboot", nil), has("devices", "unused0"), entry, planIsSilent, apply, wasWritten("mp0", true, 0))
}

func TestDiskWhoseRemovalIsPendingIsTakenBack(t *testing.T) {
	t.Parallel()
	entry := set("disks.sata1", object{"size_gib": 2, "storage": "shared-nfs"})
	leaving := do(stopped, entry, apply, applied("power", "running"), omit("disks"), apply, writesTo("sata1_until_reboot"))
	story(t, vm, leaving, entry, planIsSilent, apply, has("reboot_required", "[]"), wasWritten("sata1", true, 0))
	story(t, vm, leaving, entry, stopped, apply, wasWritten("sata1", true, 0))
	story(t, vm, leaving, applied("reboot", "auto"), has("devices", "unused0"), entry, planSays("is restarted"), apply, wasWritten("sata1", true, 0))
}

func TestOtherVolumesOfAVMAreTakenBack(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		at, slot     string
		entry, other object
	}{
		{"tpm", "tpmstate0", object{"version": "v2.0"}, object{"version": "v1.2"}},
		{"efi_disk", "efidisk0", object{"type": "4m"}, object{"type": "2m"}},
		{"disks.scsi1", "scsi1", object{"import_from": cloudImage}, nil},
	} {
		detached := do(stopped, applied(test.at, test.entry), writesTo(test.slot), omit(test.at), apply)
		story(t, vm, detached, applied(test.at, test.entry), wasWritten(test.slot, true, 0))
		if test.other != nil {
			story(t, vm, detached, applied(test.at, test.other), wasWritten(test.slot, false, 1))
		}
	}
}

func TestDiskIsTakenBackInAReinstall(t *testing.T) {
	t.Parallel()
	g := guest{vm, "scsi1", "disks.scsi1", object{"size_gib": 2}}
	story(t, vm, set("reinstall.trigger", "1"), g.detachedFrom("local-lvm"), applied("reinstall.trigger", "2"), wasWritten(g.slot, true, 0))
}

func TestMountPointIsTakenBackAroundAReinstall(t *testing.T) {
	t.Parallel()
	g := guest{container, "mp0", "mount_points.mp0", object{"size_gib": 2, "path": "/data", "backup": true, "storage": "local-lvm"}}
	first, second := set("reinstall.trigger", "1"), set("reinstall.trigger", "2")
	together := do(first, g.detachedFrom("local-lvm"), second)
	story(t, container, together, planSays("Cannot put mp0 back together with a reinstall"), first, apply, second, apply, wasWritten(g.slot, true, 0))
	story(t, container, together, set("reinstall.erase", []any{"mp0"}), apply, wasWritten(g.slot, false, 1))

	// The volumes return from the holder in another order, and so take each other's names.
	other := set("mount_points.mp1", object{"size_gib": 2, "path": "/other", "backup": true, "storage": "local-lvm"})
	both := do(first, other, apply, later, g.detachedFrom("local-lvm"), apply, omit(g.disk))
	for name, reinstall := range map[string]action{
		"after its removal":  do(apply, second, apply),
		"with its removal":   do(second, apply),
		"and then migrated":  do(applied("mount_points.mp1.size_gib", 3), second, applied("node", "pve2")), // Copies of one size would look alike.
		"with both removed":  do(apply, omit("mount_points.mp1"), second, apply, other),
		"removed in reverse": do(set(g.disk, g.data), omit("mount_points.mp1"), apply, omit(g.disk), apply, second, apply, other),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, container, both, reinstall, applied(g.disk, g.data), wasWritten("mp0", true, 0), wasWritten("mp1", false, 0))
		})
	}
}

func TestRenamedSlotFails(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		slot := g.slot[:len(g.slot)-1] + "7"
		entry := strings.Replace(g.disk, g.slot, slot, 1)
		renamed := do(set("reboot", "auto"), applied(g.disk, g.data), writesTo(g.slot), omit(g.disk), set(entry, g.data), set(entry+".replicate", false), func(u *user) {
			u.plan().Planning.Errors().Single(u.t, "would be left unused", map[string]string{vm.resource: "moved_from", container.resource: "attach"}[g.resource], u.volumeIn(g.slot).ID)
		})
		detached := do(renamed, omit(entry), apply, set(entry, g.data))
		story(t, g.subject, detached, g.attached(entry), apply, wasWritten(slot, true, 0))
		story(t, g.subject, detached, apply, wasWritten(slot, false, 1))
	})
}
