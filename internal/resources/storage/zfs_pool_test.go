package storage_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const zpools = "/nodes/pve1/disks/zfs"

var tank = o{"node": "pve1", "name": "tank", "raid_level": "mirror", "disks": []any{"/dev/sdb", "S2"}, "on_destroy": "wipe"}

func diskLab(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := objecttest.GuestLab(t)
	objecttest.AddDisks(t, lab)
	return lab
}

func wantZpools(t *testing.T, lab *protocol.Lab, want string) {
	t.Helper()
	var pools []struct {
		Name string `json:"name"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, zpools, nil, &pools))
	if got := fmt.Sprint(pools); got != want {
		t.Errorf("the pools are %s, want %s", got, want)
	}
}

func TestZFSPoolNeedsUnusedDisks(t *testing.T) {
	t.Parallel()
	lab := diskLab(t)
	pool := lab.Manage(t, "proxmox_zfs_pool")
	protocol.Must(t, lab.Faults().SetDisk("pve1", pvelab.Disk{Device: "/dev/sda", Serial: "BOOT", Used: "LVM"}))
	protocol.Must(t, lab.Faults().SetDisk("pve1", pvelab.Disk{Device: "/dev/vda"}))
	for want, change := range map[string]o{
		"BOOT) is in use (LVM)": {"disks": []any{"S1", "/dev/sda"}}, "S3 (/dev/sdd)": {"disks": []any{"S1", "S9"}}, "twice": {"disks": []any{"S1", "/dev/sdb"}},
		"neither a serial number": {"disks": []any{"S1", "/dev/vda"}}, "at least 3 disks": {"raid_level": "raidz"}, "needs disks and raid_level": {"disks": nil},
	} {
		objecttest.PlanOf(t, lab, pool, objecttest.With(tank, change)).Errors().Single(t, want)
	}
	for want, disk := range map[string]pvelab.Disk{"is in use (ext4)": {Serial: "S1", Used: "ext4"}, "are now OTHER, S2": {Serial: "OTHER"}} {
		protocol.Must(t, lab.Faults().SetDisk("pve1", pvelab.Disk{Device: "/dev/sdb", Serial: "S1"}))
		lab.NextRun(t)
		plan, _ := pool.Plan(t, tank)
		disk.Device = "/dev/sdb"
		protocol.Must(t, lab.Faults().SetDisk("pve1", disk))
		plan.Apply(t).Single(t, want)
		wantZpools(t, lab, "[]")
	}
	protocol.Must(t, lab.Faults().SetDisk("pve1", pvelab.Disk{Device: "/dev/sdb", Serial: "S1"}))
	saved := pool.Run(t, protocol.Step{Config: objecttest.With(tank, o{"raid_level": "draid", "disks": []any{"S3", "/dev/sdb", "S2"}, "draid_data": 2})})
	if got := fmt.Sprint(saved.After["serial_numbers"], saved.Diagnostics().Errors().String()); got != "[S3 S1 S2]" {
		t.Errorf("the plan shows %s", got)
	}
	wantZpools(t, lab, "[{tank}]")
}

func TestAccZFSPoolSavedPlanFormatsNoOtherDisk(t *testing.T) {
	target := acctest.OnlyLab(t, "swaps a disk")
	setDisk := func(serial string) {
		acctest.Must(t, target.Lab.Faults().SetDisk(target.Node, pvelab.Disk{Device: "/dev/sdb", Serial: serial}))
	}
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`resource "proxmox_zfs_pool" "it" {
  node       = "pve1"
  name       = "tank"
  raid_level = "single"
  disks      = ["/dev/sdb"]
}`))
	setDisk("FIRST")
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "plan", "-out=saved"), "FIRST")
	setDisk("OTHER")
	output, err := workspace.Run(t.Context(), "apply", "saved")
	if acctest.OutputContains(t, output, "OTHER"); err == nil {
		t.Fatal("the apply has formatted another disk")
	}
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "1 added")
	acctest.EmptyPlan(t, workspace)
}

func TestZFSPoolStaysUnlessConfiguredOtherwise(t *testing.T) {
	t.Parallel()
	lab, kept := diskLab(t), objecttest.With(tank, o{"on_destroy": nil})
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", kept)
	pool.Run(t, protocol.Step{Config: kept, Replace: true}).Planning.Errors().Single(t, "it would stay")
	pool.Run(t, protocol.Step{}).Diagnostics().WantContains(t, "stays on its node")
	wantZpools(t, lab, "[{tank}]")

	pool = objecttest.ImportInNextRun(t, lab, "proxmox_zfs_pool", "pve1/tank")
	objecttest.WantSettled(t, lab, pool, o{"node": "pve1", "name": "tank"})
	objecttest.Settle(t, lab, pool, tank)
	pool.Run(t, protocol.Step{Config: objecttest.With(kept, o{"name": "other", "disks": []any{"S3", "S4"}})}).Planning.Errors().Single(t, "Apply the new on_destroy first")
	pool.Run(t, protocol.Step{Config: kept, Replace: true}).Planning.Errors().Single(t, "it would stay")
	if failed := pool.Run(t, protocol.Step{Config: tank, Replace: true}).Diagnostics().Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	objecttest.WantSettled(t, lab, pool, tank)
	objecttest.Settle(t, lab, pool, objecttest.With(tank, o{"on_destroy": "destroy"}))
	objecttest.Settle(t, lab, pool, nil)
	wantZpools(t, lab, "[]")
	objecttest.PlanOf(t, lab, pool, tank).Single(t, "has a ZFS pool")
}

func TestZFSPoolWithVolumesIsNotDestroyed(t *testing.T) {
	t.Parallel()
	for name, params := range map[string]byhand.Params{
		"pool": {"type": "zfspool", "pool": "tank"}, "dataset": {"type": "zfspool", "pool": "tank/guests"}, "directory": {"type": "dir", "path": "/tank/files"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := diskLab(t)
			pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
			params["storage"], params["content"] = "data", "images"
			objecttest.Post(t, lab, "/storage", params)
			objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "alike", "type": "zfspool", "pool": "tank2"})
			objecttest.Post(t, lab, "/nodes/pve1/qemu", byhand.Params{"vmid": 111, "scsi0": "alike:1"})
			saved := pool.Save(t, protocol.Step{})
			objecttest.Post(t, lab, "/nodes/pve1/qemu", byhand.Params{"vmid": 110, "scsi0": "data:1"})
			saved.Apply(t).Errors().Single(t, "vm-110-disk-0")
			for _, step := range []protocol.Step{{}, {Config: tank, Replace: true}, {Config: objecttest.With(tank, o{"name": "other", "disks": []any{"S3", "S4"}})}} {
				pool.Run(t, step).Planning.Errors().Single(t, "vm-110-disk-0")
			}
			objecttest.Put(t, lab, "/storage/data", byhand.Params{"disable": 1})
			pool.Run(t, protocol.Step{}).Planning.Errors().Single(t, "enable that storage first")
			wantZpools(t, lab, "[{tank}]")
			objecttest.Put(t, lab, "/storage/data", byhand.Params{"disable": 0})
			objecttest.Call{Method: http.MethodDelete, Path: "/nodes/pve1/qemu/110"}.Send(t, lab)
			lab.NextRun(t)
			objecttest.Settle(t, lab, pool, nil)
			wantZpools(t, lab, "[]")
		})
	}
}

func TestZFSPoolWithUnlistedDataIsNotDestroyed(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := diskLab(t)
		pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
		saved := pool.Save(t, protocol.Step{})
		protocol.Must(t, lab.Faults().WriteToZFSPool("pve1", "tank", 2<<30))
		saved.Apply(t).Errors().Single(t, "2.0 GiB of data that no storage lists")
		pool.Run(t, protocol.Step{}).Planning.Errors().Single(t, "that no storage lists")
		protocol.Must(t, lab.Faults().WriteToZFSPool("pve1", "tank", 0))
		objecttest.Settle(t, lab, pool, nil)
		wantZpools(t, lab, "[]")
	})
}

func TestZFSPoolIsDestroyedWithItsGuests(t *testing.T) {
	t.Parallel()
	lab := diskLab(t)
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "data", "type": "zfspool", "pool": "tank"})
	vm := lab.Manage(t, "proxmox_vm")
	vm.Run(t, protocol.Step{Config: o{"name": "web", "template": 9000, "storage": "data", "power": "stopped"}})
	pool.Run(t, protocol.Step{}).Applying.Errors().Single(t, "vm-20000-disk-0")
	lab.Restart(t)
	for _, saved := range []*protocol.Saved{vm.Save(t, protocol.Step{}), pool.Save(t, protocol.Step{})} {
		if saved.Verb != protocol.Delete || len(saved.Apply(t).Errors()) != 0 {
			t.Fatal(saved.Diagnostics())
		}
	}
	wantZpools(t, lab, "[]")
}

func TestZFSPoolThatWasRecreatedIsLeftAlone(t *testing.T) {
	t.Parallel()
	for _, devices := range []string{"/dev/sdb,/dev/sdc", "/dev/sdd,/dev/sde"} {
		lab := diskLab(t)
		pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
		stale := *pool
		saved := stale.Save(t, protocol.Step{})
		objecttest.Call{Method: http.MethodDelete, Path: zpools + "/tank", Params: byhand.Params{"cleanup-disks": 1}}.Send(t, lab)
		objecttest.Post(t, lab, zpools, byhand.Params{"name": "tank", "raidlevel": "mirror", "devices": devices})
		saved.Apply(t)
		pool.Run(t, protocol.Step{}).Planning.WantContains(t, "another has its name")
		wantZpools(t, lab, "[{tank}]")
	}
}

func TestZFSPoolIsNotDestroyedForAReplacementThatWouldFail(t *testing.T) {
	t.Parallel()
	lab, config := diskLab(t), objecttest.With(tank, o{"disks": []any{"S1", "N1"}})
	protocol.Must(t, lab.Faults().SetDisk("pve1", pvelab.Disk{Device: "/dev/nvme0n1", Serial: "N1"}))
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", config)
	pool.Run(t, protocol.Step{Config: config, Replace: true}).Planning.Errors().Single(t, "/dev/nvme0n1, which would keep its partitions")
	pool.Run(t, protocol.Step{Config: objecttest.With(config, o{"name": "other"})}).Planning.Errors().Single(t, "cannot rename")
	objecttest.WantSettled(t, lab, pool, config)
}

func TestZFSPoolIsNotReplacedForADifference(t *testing.T) {
	t.Parallel()
	lab := diskLab(t)
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
	protocol.Must(t, lab.Faults().ReplaceZFSDisk("pve1", "S2", "/dev/sdd"))
	protocol.Must(t, lab.Faults().SetDisk("pve1", pvelab.Disk{Device: "/dev/sdx", Serial: "S1"}))
	objecttest.WantSettled(t, lab, pool, tank)
	if got := fmt.Sprint(pool.State["serial_numbers"]); got != "[S1 S3]" {
		t.Errorf("the pool has the disks %s", got)
	}
	objecttest.Settle(t, lab, pool, objecttest.With(tank, o{"disks": []any{"S1", "S3"}, "ashift": 12}))
	saved := pool.Run(t, protocol.Step{Config: objecttest.With(tank, o{"disks": []any{"S1", "S4"}, "ashift": 13})})
	if saved.Planning.WantContains(t, "only records ashift and disks"); saved.Verb != protocol.Update {
		t.Errorf("got %s, want an update", saved.Verb)
	}
}

// The CLI deletes a storage before the pool that it refers to.
func TestZFSPoolWithVolumesOfAStorageOfTheSameDestroyStays(t *testing.T) {
	t.Parallel()
	for _, isUsed := range []bool{true, false} {
		lab := diskLab(t)
		pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
		storage := objecttest.Created(t, lab, "proxmox_storage", o{"name": "data", "zfspool": o{"pool": "tank"}})
		_, planning := pool.Plan(t, nil)
		if isUsed {
			objecttest.Post(t, lab, "/nodes/pve1/storage/data/content", byhand.Params{"vmid": 110, "filename": "vm-110-disk-0", "size": "100M"})
		}
		if failed := append(planning, storage.Apply(t, nil)...).Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		if failed := pool.DestroyUnplanned(t).Errors(); isUsed {
			failed.Single(t, "data:vm-110-disk-0")
		}
		wantZpools(t, lab, map[bool]string{true: "[{tank}]", false: "[]"}[isUsed])
	}
}

func TestZFSPoolWithAnotherMountPointIsNotDestroyed(t *testing.T) {
	t.Parallel()
	lab := diskLab(t)
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "data", "type": "zfspool", "pool": "tank", "mountpoint": "/mnt/big"})
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "files", "type": "dir", "path": "/mnt/big/files", "content": "images"})
	objecttest.Post(t, lab, "/nodes/pve1/qemu", byhand.Params{"vmid": 110, "scsi0": "files:1"})
	pool.Run(t, protocol.Step{}).Planning.Errors().Single(t, "vm-110-disk-0")
}

func TestZFSPoolWithHiddenVolumesIsNotDestroyed(t *testing.T) {
	t.Parallel()
	lab := diskLab(t)
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "data", "type": "zfspool", "pool": "tank"})
	objecttest.Post(t, lab, "/nodes/pve1/qemu", byhand.Params{"vmid": 110, "scsi0": "data:0.1"})
	lab.Restrict(t, map[string]string{"/": "Sys.Audit Sys.Modify Datastore.Audit Datastore.Allocate", "/storage/data": "Datastore.Audit Datastore.AllocateSpace"})
	_, planning := pool.Plan(t, nil)
	planning.Errors().Single(t, "Datastore.Allocate on /storage/data")
}

func TestZFSPoolWarnsOfALittleUnlistedData(t *testing.T) {
	t.Parallel()
	lab := diskLab(t)
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
	protocol.Must(t, lab.Faults().WriteToZFSPool("pve1", "tank", 400<<20))
	pool.Run(t, protocol.Step{}).Diagnostics().Single(t, "400 MiB")
	wantZpools(t, lab, "[]")
}

func TestZFSPoolThatIsUnavailableIsNotDestroyed(t *testing.T) {
	t.Parallel()
	lab := diskLab(t)
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
	protocol.Must(t, lab.Faults().LoseZFSPool("pve1", "tank", true))
	pool.Run(t, protocol.Step{}).Planning.Errors().Single(t, "it is UNAVAIL and ZFS reports no usage", "zpool status tank")
	wantZpools(t, lab, "[{tank}]")
	protocol.Must(t, lab.Faults().LoseZFSPool("pve1", "tank", false))
	objecttest.Settle(t, lab, pool, nil)
	wantZpools(t, lab, "[]")
}

func TestZFSPoolStaysIfItsDeletedStorageWasNotListed(t *testing.T) {
	t.Parallel()
	for want, fail := range map[string]func(*protocol.Lab){
		"could not list": func(lab *protocol.Lab) { lab.Faults().StorageAway("data", true) },
		"data:vm-110-disk-0": func(lab *protocol.Lab) {
			lab.InjectFault(t, pvelab.Fault{Path: "^/nodes/pve2/storage/data/content$", Status: http.StatusInternalServerError, Times: -1})
		},
	} {
		lab := diskLab(t)
		pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
		storage := objecttest.Created(t, lab, "proxmox_storage", o{"name": "data", "zfspool": o{"pool": "tank"}})
		objecttest.Post(t, lab, "/nodes/pve1/storage/data/content", byhand.Params{"vmid": 110, "filename": "vm-110-disk-0", "size": "100M"})
		fail(lab)
		lab.NextRun(t)
		if failed := storage.Apply(t, nil).Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		pool.DestroyUnplanned(t).Errors().Single(t, want)
		wantZpools(t, lab, "[{tank}]")
	}
}
