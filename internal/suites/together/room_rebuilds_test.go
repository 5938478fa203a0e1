package together

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// rebuiltOn configures a running guest on pve1 that a new trigger reinstalls.
func rebuiltOn(kind, storage string, gib int, trigger string) protocol.Step {
	return protocol.Step{Config: objecttest.With(map[string]o{
		"vm":        {"name": "rebuilt", "template": 9000, "storage": storage, "disks": o{"scsi0": o{"size_gib": gib}}},
		"container": {"hostname": "rebuilt", "template": osTemplate, "root_volume": sized(storage, gib)},
	}[kind], o{"node": "pve1", "vmid": 20050, "power": "running", "reinstall": o{"trigger": trigger}})}
}

// compete applies the first plan until a task of a type, and the second one beside it before that task goes on.
func compete(t *testing.T, lab *protocol.Lab, first, second *protocol.Saved, task string) {
	t.Helper()
	lab.NextRun(t)
	held := lab.Hold(t, pvelab.TaskFault{Type: task})
	var applies sync.WaitGroup
	applies.Go(func() { first.Apply(t) })
	protocol.Must(t, lab.Faults().Reached(t.Context(), held))
	applies.Go(func() { second.Apply(t) })
	time.Sleep(time.Minute)
	lab.Faults().Release(held)
	applies.Wait()
}

// The storage has 400 GiB. A clone of 302 GiB passes through it, and a reinstall needs 200 GiB.
func TestReinstallWaitsForTheRoomOfAClone(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"vm", "container"} {
		for _, task := range []string{"qmclone", "qmigrate"} {
			inLab(t, kind+" during "+task, func(t *testing.T, lab *protocol.Lab) {
				addSource(t, lab, "vm", "shared-nfs", 1)
				rebuilt, next := lab.Manage(t, "proxmox_"+kind), rebuiltOn(kind, "local-thick", 200, "b")
				settle(t, lab, rebuilt, rebuiltOn(kind, "local-thick", 8, "a"))
				clone := lab.Manage(t, "proxmox_vm").Save(t, cloneOn("vm", "clone", "local-thick", onSecondNode))
				reinstall := rebuilt.Save(t, next)
				compete(t, lab, clone, reinstall, task)
				if failed := slices.Concat(clone.Applying, reinstall.Applying).Errors(); len(failed) > 0 {
					t.Fatal(failed)
				}
				rebuilt.WantSettled(t, next)
			})
		}
	}
}

func TestCloneDoesNotTakeTheRoomOfAReinstall(t *testing.T) {
	t.Parallel()
	for kind, task := range map[string]string{"vm": "qmshutdown", "container": "vzshutdown"} {
		inLab(t, kind, func(t *testing.T, lab *protocol.Lab) {
			addSource(t, lab, "vm", "shared-nfs", 1)
			rebuilt, next := lab.Manage(t, "proxmox_"+kind), rebuiltOn(kind, "local-thick", 200, "b")
			settle(t, lab, rebuilt, rebuiltOn(kind, "local-thick", 8, "a"))
			clone := lab.Manage(t, "proxmox_vm").Save(t, cloneOn("vm", "clone", "local-thick", o{"node": "pve1"}))
			reinstall := rebuilt.Save(t, next)
			compete(t, lab, reinstall, clone, task)
			if failed := reinstall.Applying.Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			clone.Applying.Errors().WantContains(t, "the storage is full")
			rebuilt.WantSettled(t, next)
		})
	}
}

// leaveFree fills a storage of pve1 up to a rest, and returns the function that frees the space again.
func leaveFree(t *testing.T, lab *protocol.Lab, storage string, mib int64) (free func()) {
	t.Helper()
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 501, byhand.Params{"scsi0": storage + ":5000"}))
	var status struct{ Avail int64 }
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/status", nil, &status))
	volumes := lab.Volumes()
	ballast := volumes[slices.IndexFunc(volumes, func(v pvelab.Volume) bool { return v.VMID == 501 })].ID
	protocol.Must(t, lab.FillVolume("pve1", ballast, status.Avail-mib<<20))
	lab.NextRun(t)
	return func() {
		protocol.Must(t, lab.FillVolume("pve1", ballast, 0))
		lab.NextRun(t)
	}
}

// backedUp creates a guest with a volume of 4 GiB that is a tenth full, and returns the step that restores it from a
// Proxmox Backup Server.
func backedUp(t *testing.T, lab *protocol.Lab, kind, storage string) (*protocol.Resource, protocol.Step) {
	t.Helper()
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "pbs", "type": "pbs", "server": "192.0.2.9", "datastore": "store", "username": "backup@pbs", "password": "secret", "content": "backup"})
	guest, step := lab.Manage(t, "proxmox_"+kind), rebuiltOn(kind, storage, 4, "a")
	settle(t, lab, guest, step)
	fillVolumes(t, lab, 20050, 10)
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": 20050, "storage": "pbs"}))
	volumes := lab.Volumes()
	backup := volumes[slices.IndexFunc(volumes, func(v pvelab.Volume) bool { return strings.HasPrefix(v.ID, "pbs:") })].ID
	return guest, protocol.Step{Config: objecttest.With(step.Config, o{"restore_from": backup, "restore_trigger": "1"})}
}

// wantFailureWithoutLoss expects an apply to fail with a text, and to leave the volumes as they are.
func wantFailureWithoutLoss(t *testing.T, lab *protocol.Lab, saved *protocol.Saved, text string) {
	t.Helper()
	before := lab.Volumes()
	saved.Apply(t).Errors().WantContains(t, text)
	if after := lab.Volumes(); !slices.Equal(before, after) {
		t.Errorf("the volumes were\n%v\nand are\n%v", before, after)
	}
}

func TestRebuildKeepsTheOldDisksIfItsStorageRunsFull(t *testing.T) {
	t.Parallel()
	for _, each := range [][2]string{
		{"restore", "shared-nfs"}, {"restore", "smb"}, {"restore", "local-zfs"}, {"restore", "local-lvm"}, {"reinstall", "shared-nfs"}, {"reinstall", "smb"},
	} {
		inLab(t, fmt.Sprint(each), func(t *testing.T, lab *protocol.Lab) {
			objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "smb", "type": "cifs", "server": "192.0.2.9", "share": "files", "content": "images"})
			guest, step := backedUp(t, lab, "vm", each[1])
			if each[0] == "reinstall" {
				fillVolumes(t, lab, 9000, 10)
				step = rebuiltOn("vm", each[1], 4, "b")
			} else { // The present disk is no measure of the backup.
				fillVolumes(t, lab, 20050, 0)
			}
			free := leaveFree(t, lab, each[1], 100)
			wantFailureWithoutLoss(t, lab, guest.Save(t, step), "the copy may be damaged")
			free()
			settle(t, lab, guest, step)
			if slices.ContainsFunc(lab.Volumes(), func(v pvelab.Volume) bool { return v.Damaged }) {
				t.Errorf("a damaged volume is left: %v", lab.Volumes())
			}
		})
	}
}

func TestRestoreThatMayFillAThinPoolWarns(t *testing.T) {
	t.Parallel()
	const mayFill = "A restore in place may fill its storage"
	for _, kind := range []string{"vm", "container"} {
		for _, mib := range []int64{90, 30} {
			inLab(t, fmt.Sprint(kind, mib), func(t *testing.T, lab *protocol.Lab) {
				guest, step := backedUp(t, lab, kind, "local-lvm")
				free := leaveFree(t, lab, "local-lvm", mib)
				saved := guest.Save(t, step)
				saved.Planning.Warnings().WantContains(t, mayFill, "stops the writes of all its guests", "-replace")
				if saved.Planning.Contains("destroy the old") {
					t.Errorf("the plan claims that the guest goes first: %s", saved.Planning)
				}
				wantFailureWithoutLoss(t, lab, saved, "the copy may be damaged")
				free()
				if said := settle(t, lab, guest, step); said.Contains(mayFill) {
					t.Errorf("the plan warns although there is room: %s", said)
				}
			})
		}
	}
}

func TestErasedDiskOnThickLVM(t *testing.T) {
	t.Parallel()
	const caveat = "may contain the data of volumes that were deleted"
	for name, each := range map[string]struct {
		reinstall, disk   o
		wipes, hasOldData bool
	}{
		"another storage": {disk: o{"storage": "local-lvm"}},
		"consent":         {reinstall: o{"allow_old_data": true}, hasOldData: true},
		"wipe_removed":    {wipes: true},
	} {
		inLab(t, name, func(t *testing.T, lab *protocol.Lab) {
			tenant := func(trigger string, reinstall, disk o) protocol.Step {
				return protocol.Step{Config: o{
					"name": "tenant", "template": 9000, "node": "pve1", "vmid": 20050,
					"disks":     o{"scsi2": objecttest.With(sized("local-thick", 1), disk)},
					"reinstall": objecttest.With(o{"trigger": trigger, "erase": []any{"scsi2"}}, reinstall),
				}}
			}
			guest := lab.Manage(t, "proxmox_vm")
			settle(t, lab, guest, tenant("a", nil, nil))
			fillVolumes(t, lab, 20050, 10)
			guest.Save(t, tenant("b", nil, nil)).Planning.Errors().Single(t, "scsi2 would contain old data", "disks.scsi2.storage", "allow_old_data", "wipe_removed")
			if each.wipes {
				protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/storage/local-thick", byhand.Params{"saferemove": 1}, nil))
				lab.NextRun(t)
			}
			for _, trigger := range []string{"b", "c"} {
				said := settle(t, lab, guest, tenant(trigger, each.reinstall, each.disk))
				if isThick := each.disk == nil; said.Contains(caveat) != isThick || said.Contains("an empty disk") == isThick {
					t.Errorf("the plan says: %s", said)
				}
			}
			if got := slices.ContainsFunc(lab.Volumes(), func(v pvelab.Volume) bool { return v.HasOldData }); got != each.hasOldData {
				t.Errorf("a disk has old data: %t, want %t", got, each.hasOldData)
			}
		})
	}
}
