package remedies

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// savesTheDevices applies an update, and returns its plan. A refresh must not change the devices.
func savesTheDevices(u *user) *protocol.Saved {
	saved := u.plan()
	u.must(u.finish(saved))
	result := u.managed.State["devices"]
	if next := u.managed.Save(u.t, protocol.Step{Config: u.config, NoRefresh: true}); next.Verb != protocol.NoOp {
		u.t.Errorf("the next plan without a refresh is not empty: %s %s", next.Verb, next.Planning)
	}
	isSettled(u)
	refreshOnly(u)
	if actual := u.managed.State["devices"]; !reflect.DeepEqual(result, actual) {
		u.t.Errorf("the apply has saved the devices\n%v, want\n%v", result, actual)
	}
	return saved
}

// showsWhatStays also wants the plan to list each device that the guest has afterwards.
func showsWhatStays(u *user) {
	saved := savesTheDevices(u)
	for _, name := range []string{"devices", "addresses"} {
		planned, _ := saved.After[name].(object)
		actual, _ := u.managed.State[name].(object)
		for key := range actual {
			if _, isListed := planned[key]; !isListed {
				u.t.Errorf("%s is planned as %v, which lacks %s", name, saved.After[name], key)
			}
		}
	}
}

// attachesUnused configures the volume in unused0 in another slot.
func attachesUnused(u *user) {
	volid := u.managed.State.At(u.t, "devices")["unused0"]
	if u.resource == vm.resource {
		set("disks.sata3.attach", volid)(u)
		return
	}
	set("mount_points.mp3", object{"volume": volid, "path": "/again"})(u)
}

// failsOnce runs an apply in which PVE rejects a call.
func failsOnce(method, path string) action {
	return func(u *user) {
		u.lab.InjectFault(u.t, pvelab.Fault{Method: method, Path: path, Status: http.StatusBadRequest, Text: "refused"})
		isTold("refused")(u)
	}
}

// isInterruptedAtTheStart leaves a reinstalled VM stopped with its new disks, which a failed start does not.
func isInterruptedAtTheStart(u *user) { interruptedAt(http.MethodPost, ".*/status/start")(u) }

func interruptedAt(method, path string) action {
	return func(u *user) {
		saved := u.plan()
		u.lab.Restart(u.t)
		saved.Apply(u.lab.InterruptAt(u.t, pvelab.Fault{Method: method, Path: path}))
		later(u)
	}
}

func showWhatStays(t *testing.T, s subject, situations map[string]action) {
	t.Helper()
	server := protocol.New(t, provider.New("test")())
	for name, situation := range situations {
		t.Run(name, func(t *testing.T) { play(t, server, s, situation, showsWhatStays) })
	}
}

// saveTheDevices plays situations whose slots the plan cannot predict.
func saveTheDevices(t *testing.T, s subject, situations map[string]action) {
	t.Helper()
	for name, situation := range situations {
		t.Run(name, func(t *testing.T) { story(t, s, situation, func(u *user) { savesTheDevices(u) }) })
	}
}

func TestAnUpdateShowsNoFalseRemoval(t *testing.T) {
	t.Parallel()
	keepsSource := func(u *user) {
		_, err := u.lab.Faults().AddStorageLock(pvelab.StorageLockFault{Op: pvelab.StorageFree, Times: -1})
		protocol.Must(u.t, err)
		u.finish(u.plan())
		u.lab.Faults().Clear()
	}
	eachGuest(t, func(t *testing.T, g guest) {
		unfinished := do(failsOnce(http.MethodPost, ".*/status/start"), untaint)
		showWhatStays(t, g.subject, map[string]action{
			"leftover":                   do(stopped, applied(g.disk, g.data), set(g.disk+".storage", "local-lvm"), keepsSource, planSays("left behind")),
			"unfinished":                 do(unfinished, set(g.disk, g.data, "network.net1.bridge", "vmbr0")),
			"unfinished, unknown value":  do(unfinished, set("on_boot", true), unknown("on_boot")),
			"new beside a detached disk": do(stopped, applied(g.disk, g.data), omit(g.disk), apply, set(g.disk, g.data)),
			"attached":                   do(stopped, applied(g.disk, g.data), omit(g.disk), apply, attachesUnused),
			"attached while running":     do(stopped, applied(g.disk, g.data), omit(g.disk), apply, applied("power", "running"), later, attachesUnused),
			"deletion in a reinstall":    do(applied(g.disk, g.data, g.disk+".on_removal", "destroy", "reinstall.trigger", "1"), later, omit(g.disk), set("reinstall.trigger", "2")),
		})
	})
}

func TestAnUpdateOfAVMShowsNoFalseRemoval(t *testing.T) {
	t.Parallel()
	pending := do(applied("disks.sata1.size_gib", 1, "disks.sata2.size_gib", 1), later, omit("disks.sata1"), apply, omit("disks"))
	seed, driveless := set("seed.storage", "local", "seed.user_data", "#cloud-config\n"), do(stopped, apply, configured(params{"delete": "ide2"}))
	showWhatStays(t, vm, map[string]action{
		"pending drive":                pending,
		"second seed":                  do(stopped, seed, apply, omit("seed"), apply, seed),
		"seed beside a removed CD-ROM": do(driveless, applied("cdrom.ide2.volume_id", installer), omit("cdrom"), seed),
		"first seed":                   do(driveless, seed),
		"removed seed":                 do(stopped, seed, apply, omit("seed")),
		"moved seed":                   do(stopped, seed, apply, set("seed.slot", "sata1")),
		"seed in place of a CD-ROM":    do(stopped, applied("cdrom.ide0.volume_id", installer), omit("cdrom"), seed, set("seed.slot", "ide0")),
		"cloud-init after a seed":      do(stopped, seed, apply, omit("seed"), set("cloud_init.user", "one")),
		"first cloud-init drive":       do(driveless, set("cloud_init.user", "one")),
		"moved cloud-init drive":       do(stopped, apply, set("cloud_init.drive_slot", "sata1")),
		"unknown drive storage":        do(stopped, apply, set("cloud_init.drive_storage", "local-zfs"), unknown("cloud_init.drive_storage")),
	})
}

// withDisks creates a running VM that has an unused disk, and disks of each kind to remove.
var withDisks = do(applied("reinstall.trigger", "1", "on_destroy.unknown_disks", "destroy", "disks", object{
	"scsi1": object{"size_gib": 1}, "scsi2": object{"size_gib": 2}, "sata2": object{"size_gib": 1}, "sata1": object{"size_gib": 1, "on_removal": "destroy"},
}), later, omit("disks.scsi2"), apply)

// Reinstalls of that VM which fail before and after the swap of its disks.
var (
	stagedDisks  = do(withDisks, set("reinstall.trigger", "2", "reinstall.erase", []any{"scsi1"}), failsOnce(http.MethodPost, ".*/status/shutdown"))
	swappedDisks = do(withDisks, set("reinstall.trigger", "2", "reinstall.erase", []any{"scsi1"}), isInterruptedAtTheStart)
)

func TestThePlanListsTheSlotsOfDetachedDisks(t *testing.T) {
	t.Parallel()
	removed, again := omit("disks"), set("reinstall.trigger", "3")
	outgoing := do(withDisks, omit("disks.sata2"), omit("disks.sata1"), apply)
	showWhatStays(t, vm, map[string]action{
		"attached and detached":            do(withDisks, removed, attachesUnused),
		"removal with new hotplug":         do(withDisks, removed, set("hotplug", list{"network"})),
		"removal with pending changes":     do(withDisks, applied("disks.ide1.size_gib", 1, "disks.sata2.cache", "writeback"), removed),
		"removal in a reinstall":           do(withDisks, removed, again),
		"pending removals and a stop":      do(outgoing, stopped, noRefresh),
		"pending removals and a reboot":    do(outgoing, removed, set("reboot", "auto")),
		"pending removals and HA's stop":   do(outgoing, set("ha.state", "stopped", "stop.force", true)),
		"pending removals and a migration": do(outgoing, set("node", "pve2")),
		"pending removals and a reinstall": do(outgoing, removed, again),
		"pending removal from PVE":         do(withDisks, configured(params{"delete": "sata1"}), omit("disks.sata1"), stopped),
		"refilled slot":                    do(outgoing, set("disks.sata1.size_gib", 1)),
		"refilled slot and a reboot":       do(outgoing, set("disks.sata1.size_gib", 1, "reboot", "auto")),
		"resumed before the swap":          stagedDisks,
		"resumed with a stop":              do(stagedDisks, removed, stopped),
		"resumed after the swap":           swappedDisks,
		"resumed with another source":      do(swappedDisks, removed, again),
		"reverted before the swap":         do(stagedDisks, removed, set("reinstall.trigger", "1")),
		"reverted after the swap":          do(swappedDisks, set("reinstall.trigger", "1")),
		"unknown trigger":                  do(withDisks, omit("disks.scsi1"), again, unknown("reinstall.trigger")),
	})
	saveTheDevices(t, vm, map[string]action{
		"unknown power":   do(outgoing, stopped, unknown("power")),
		"unknown trigger": do(withDisks, removed, again, unknown("reinstall.trigger")),
	})
}

func TestThePlanNamesAPendingDeletionThatItFinishes(t *testing.T) {
	t.Parallel()
	const pending = "(1 GiB), whose deletion is pending"
	isNamed := planSays("The update deletes volumes", "sata1: ", pending)
	story(t, vm, withDisks, omit("disks.sata2"), apply, stopped, isNotTold(pending), omit("power"),
		omit("disks.sata1"), apply, isNotTold(pending), set("description", "one"), isNotTold(pending),
		stopped, isNamed, omit("power"),
		set("reinstall.trigger", "2"), isNamed, set("reinstall.trigger", "1"),
		set("reboot", "auto"), isNamed, set("disks.sata1.size_gib", 1), isNotTold(pending))
}

func TestAReinstallSavesTheCopyOfALinkedEFIDisk(t *testing.T) {
	t.Parallel()
	linked := do(beside(template, set("bios", "ovmf", "efi_disk.type", "4m")), stopped,
		applied("template", 9100, "linked_clone", true, "reinstall.trigger", "1"), set("reinstall.trigger", "2"))
	showWhatStays(t, vm, map[string]action{
		"known":           linked,
		"unknown trigger": do(linked, unknown("reinstall.trigger")),
		"unknown storage": do(linked, set("efi_disk.storage", "local-zfs"), unknown("efi_disk.storage")),
		"unknown move":    do(linked, set("efi_disk.storage", "local-lvm"), unknown("efi_disk.storage")),
	})
}

func TestAReinstallDetachesALinkedEFIDisk(t *testing.T) {
	t.Parallel()
	removed := do(beside(template, set("bios", "ovmf", "efi_disk.type", "4m")), stopped,
		applied("template", 9100, "linked_clone", true, "reinstall.trigger", "1", "efi_disk.on_removal", "detach"),
		omit("efi_disk"), set("bios", "seabios", "reinstall.trigger", "2"))
	story(t, vm, removed, showsWhatStays, has("devices", "unused"))
	saveTheDevices(t, vm, map[string]action{"unknown trigger": do(removed, unknown("reinstall.trigger"))})
}

func TestAReinstallThatAddsDrivesIsResumed(t *testing.T) {
	t.Parallel()
	seed := object{"storage": "seeds", "user_data": "#cloud-config\n", "slot": "sata5"}
	fails := do(set("reinstall.trigger", "2"), failsOnce(http.MethodPost, ".*/status/shutdown"))
	showWhatStays(t, vm, map[string]action{
		"disk and cloud-init": do(withDisks, attachesUnused, set("cloud_init.drive_slot", "sata5"), fails),
		"CD-ROM and seed":     do(withDisks, set("cdrom.sata4.volume_id", installer, "seed", seed), fails),
	})
}

func TestADiskIsRemovedDuringAnUnfinishedReinstall(t *testing.T) {
	t.Parallel()
	detachesTheOldDisk := func(u *user) {
		refreshOnly(u)
		volid, _, _ := strings.Cut(fmt.Sprint(u.managed.State.Get(u.t, "devices.scsi1")), ",")
		do(omit("disks.scsi1"), showsWhatStays, has("devices", volid))(u)
	}
	story(t, vm, stagedDisks, detachesTheOldDisk)
	story(t, vm, stagedDisks, set("reinstall.trigger", "3"), detachesTheOldDisk)
	follow(t, vm, []remedy{{
		"gives the slot its old disk back",
		do(swappedDisks, set("reinstall.trigger", "1"), omit("disks.scsi1")),
		either(do(applied("disks.scsi1.size_gib", 1), later, detachesTheOldDisk)),
	}})
}

func TestAnUpdateOfAContainerShowsNoFalseRemoval(t *testing.T) {
	t.Parallel()
	mount := func(path string) object { return object{"size_gib": 1, "storage": "local-zfs", "path": path} }
	unconfigured := do(stopped, applied("reinstall.trigger", "1", "on_destroy.unknown_disks", "destroy"), configured(params{"mp3": "local-zfs:1,mp=/other"}))
	outgoing := do(applied("mount_points.mp0", mount("/a"), "reinstall.trigger", "1", "on_destroy.unknown_disks", "destroy"), later, omit("mount_points"), apply)
	again := set("reinstall.trigger", "2")
	foreign := do(asRoot, beside(container, stopped, set("hostname", "owner", "mount_points.mp0", mount("/a"))),
		applied("mount_points.mp0", object{"volume": "local-zfs:subvol-20000-disk-1", "path": "/a"}), later, omit("mount_points"), apply)
	showWhatStays(t, container, map[string]action{
		"pending mount point":              do(applied("mount_points", object{"mp0": mount("/a"), "mp1": mount("/b")}), later, omit("mount_points.mp0"), apply, omit("mount_points")),
		"reinstall":                        do(unconfigured, again),
		"removal in a reinstall":           do(applied("mount_points.mp0", mount("/a"), "reinstall.trigger", "1"), later, omit("mount_points"), again),
		"another guest's volume":           do(foreign, stopped),
		"finished removal":                 do(outgoing, set("reboot", "auto")),
		"deletion beside a move":           do(applied("mount_points.mp0", mount("/a"), "mount_points.mp0.on_removal", "destroy", "reboot", "auto"), later, omit("mount_points"), set("root_volume.storage", "local-lvm")),
		"pending removal and a migration":  do(outgoing, set("node", "pve2")),
		"refilled slot and a reboot":       do(outgoing, applied("mount_points.mp0", mount("/b")), set("reboot", "auto")),
		"reinstall with a pending removal": do(outgoing, again),
	})
	saveTheDevices(t, container, map[string]action{
		"possible reinstall": do(unconfigured, again, unknown("reinstall.trigger")),
		"no reinstall":       do(unconfigured, unknown("reinstall.trigger")),
		"resumed reinstall":  do(unconfigured, again, failsOnce(http.MethodDelete, container.path)),
	})
}

// A disk that is added between the plan and the apply cannot enter the state, because the plan lists the slots.
func TestADiskThatTheStateLacksIsNotDestroyed(t *testing.T) {
	t.Parallel()
	eachGuest(t, func(t *testing.T, g guest) {
		late := map[string]params{vm.resource: {"scsi5": "local-zfs:1"}, container.resource: {"mp5": "local-zfs:1,mp=/late"}}[g.resource]
		story(t, g.subject, set("on_destroy.unknown_disks", "destroy"), failsOnce(http.MethodPost, ".*/status/start"), untaint, func(u *user) {
			saved := u.plan()
			configured(late)(u)
			u.must(u.finish(saved))
		}, remove, noRefresh, isTold("has changed since the plan"), apply)
	})
}
