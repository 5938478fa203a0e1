package storage_test

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestZFSPoolIsNotDestroyedForANewOneOnItsUnwipedDisks(t *testing.T) {
	t.Parallel()
	lab, config := diskLab(t), tank.With(t, "on_destroy", "destroy")
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", config)
	pool.Run(t, protocol.Step{Config: config, Replace: true}).Planning.Errors().Single(t, "would keep its partitions", `on_destroy = "wipe"`)
	elsewhere := protocol.Step{Config: config.With(t, "disks", []any{"S3", "S4"}), Replace: true}
	if failed := pool.Run(t, elsewhere).Diagnostics().Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	pool.WantSettled(t, elsewhere)
}

func TestKeptZFSPoolMayHaveDataAndASuccessor(t *testing.T) {
	t.Parallel()
	for _, change := range []o{{"name": "other", "disks": []any{"S3", "S4"}}, {"node": "pve2"}} {
		lab, kept := diskLab(t), tank.With(t, "on_destroy", nil)
		pool := objecttest.Created(t, lab, "proxmox_zfs_pool", kept)
		protocol.Must(t, lab.Faults().WriteToZFSPool("pve1", "tank", 2<<30))
		step := protocol.Step{Config: objecttest.With(kept, change)}
		if failed := pool.Run(t, step).Diagnostics().Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		pool.WantSettled(t, step)
		objecttest.StoredObject(t, lab, zpools+"/tank")
	}
}

func TestZFSPoolDestroyWaitsForFreedSpace(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := diskLab(t)
		saved := objecttest.Created(t, lab, "proxmox_zfs_pool", tank).Save(t, protocol.Step{})
		protocol.Must(t, lab.Faults().WriteToZFSPool("pve1", "tank", 2<<30))
		time.AfterFunc(200*time.Millisecond, func() { _ = lab.Faults().WriteToZFSPool("pve1", "tank", 0) })
		if said := saved.Apply(t); len(said) != 0 {
			t.Error(said)
		}
		wantZpools(t, lab, "[]")
	})
}

func TestZFSPoolStaysForTheBackupOfADestroyedGuest(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := diskLab(t)
		pool, vm := objecttest.Created(t, lab, "proxmox_zfs_pool", tank), lab.Manage(t, "proxmox_vm")
		objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "data", "type": "dir", "path": "/tank/data", "content": "images,backup"})
		vm.Run(t, protocol.Step{Config: o{"name": "web", "power": "stopped", "disks": o{"scsi0": o{"storage": "data", "size_gib": 2}}}})
		protocol.Must(t, lab.Faults().WriteToZFSPool("pve1", "tank", 2<<30))
		planBoth := func() protocol.Diagnostics {
			lab.NextRun(t)
			vm.Save(t, protocol.Step{})
			return pool.Save(t, protocol.Step{}).Planning
		}
		if said := planBoth(); len(said) != 0 {
			t.Error(said)
		}
		objecttest.Post(t, lab, "/nodes/pve1/vzdump", byhand.Params{"vmid": 20000, "storage": "data"})
		planBoth().Single(t, "these volumes are on it: data:backup/")
	})
}

func TestZFSPoolReplacementWithAnUnknownOnDestroyIsLeftToTheApply(t *testing.T) {
	t.Parallel()
	lab := diskLab(t)
	pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
	other := objecttest.With(tank, o{"name": "other", "disks": []any{"S3", "S4"}, "on_destroy": protocol.Unknown})
	if failed := objecttest.PlanOf(t, lab, pool, other).Errors(); len(failed) != 0 {
		t.Error(failed)
	}
}

func TestZFSPoolOnOtherDisksIsInTheWayOfANewOne(t *testing.T) {
	t.Parallel()
	lab := diskLab(t)
	objecttest.Post(t, lab, zpools, byhand.Params{"name": "tank", "raidlevel": "mirror", "devices": "/dev/sdd,/dev/sde"})
	objecttest.PlanOf(t, lab, lab.Manage(t, "proxmox_zfs_pool"), tank).Errors().Single(t, "already exists")
}

func TestZFSPoolWithUnlistedDataIsRefusedWithoutWaitingForTheTimeout(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := diskLab(t)
		pool := objecttest.Created(t, lab, "proxmox_zfs_pool", tank)
		saved := pool.Save(t, protocol.Step{})
		protocol.Must(t, lab.Faults().WriteToZFSPool("pve1", "tank", 2<<30))
		before := lab.Counters().Snapshot()
		saved.Apply(t).Single(t, "2.0 GiB of data that no storage lists")
		if reads := lab.Counters().Snapshot().Sub(before).Requests["GET /nodes/{node}/disks/zfs"]; reads < 2 || reads > 10 {
			t.Errorf("the apply has listed the pools %d times", reads)
		}
		objecttest.PlanOf(t, lab, pool, nil).Single(t, "ERROR", "2.0 GiB of data that no storage lists")
	})
}
