package storage_test

import (
	"context"
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const cephPools = "/nodes/pve3/ceph/pool"

func newCephLab(t *testing.T) (*protocol.Lab, *protocol.Resource) {
	t.Helper()
	t.Parallel()
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1000}, provider.New("test")(), "full", protocol.Object{})
	return lab, lab.Manage(t, "proxmox_ceph_pool")
}

func wantPools(t *testing.T, lab *protocol.Lab, want ...string) {
	t.Helper()
	var pools []struct {
		Name string `json:"pool_name"`
	}
	protocol.Must(t, lab.Hand.Call(context.Background(), http.MethodGet, cephPools, nil, &pools))
	var names []string
	for _, pool := range pools {
		names = append(names, pool.Name)
	}
	if !slices.Equal(names, want) {
		t.Fatalf("Ceph has the pools %v, want %v", names, want)
	}
}

func TestCephPoolThatThePlanEmptiesIsQuiet(t *testing.T) {
	t.Parallel()
	lab := objecttest.GuestLab(t)
	pool := objecttest.Created(t, lab, "proxmox_ceph_pool", protocol.Object{"name": "fast", "pg_num": 8})
	storage := objecttest.Created(t, lab, "proxmox_storage", protocol.Object{"name": "fast", "rbd": protocol.Object{"pool": "fast"}})
	volume := lab.Manage(t, "proxmox_volume")
	if failed := volume.Run(t, protocol.Step{Config: protocol.Object{"name": "data", "storage": "fast", "size_gib": 1}}).Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	lab.NextRun(t)
	if said := slices.Concat(volume.Save(t, protocol.Step{}).Planning, storage.Save(t, protocol.Step{}).Planning, pool.Save(t, protocol.Step{}).Planning); len(said) > 0 {
		t.Errorf("want no diagnostics, got: %s", said)
	}
}

func TestCephPoolWithVolumesIsNotDestroyed(t *testing.T) {
	lab, pool := newCephLab(t)
	config := protocol.Object{"name": "fast", "pg_num": 8}
	objecttest.Settle(t, lab, pool, config)
	storage := objecttest.Creating("/storage", byhand.Params{"storage": "fast", "type": "rbd", "pool": "fast"})
	storage.Send(t, lab)
	objecttest.Creating("/nodes/pve1/qemu", byhand.Params{"vmid": 110, "scsi0": "fast:1"}).Send(t, lab)
	for _, step := range []protocol.Step{{Config: config, Replace: true}, {Config: config.With(t, "name", "other")}} {
		pool.Save(t, step).Planning.Errors().Single(t, "a pool with data is never destroyed")
	}
	destroy := pool.Save(t, protocol.Step{})
	destroy.Planning.Single(t, "Storages are inactive")

	// Without the storage, PVE itself would destroy the pool.
	objecttest.Call{Method: http.MethodDelete, Path: "/storage/fast"}.Send(t, lab)
	lab.Restart(t)
	destroy.Apply(t).Errors().Single(t, "a pool with data is never destroyed")
	wantPools(t, lab, "fast")

	storage.Send(t, lab)
	objecttest.Call{Method: http.MethodDelete, Path: "/nodes/pve1/qemu/110"}.Send(t, lab)
	lab.NextRun(t)
	pool.Apply(t, nil).Single(t, "WARNING", "Storages are inactive", "Ceph pool fast: fast.")
	wantPools(t, lab)
}

func TestCephPoolIsDestroyedOnlyIfKnownToBeEmpty(t *testing.T) {
	lab, pool := newCephLab(t)
	config := protocol.Object{"name": "fast", "pg_num": 8, "pg_num_min": 4, "target_size_ratio": 0.5}
	objecttest.Settle(t, lab, pool, config)
	protocol.Must(t, lab.Faults().WriteToCephPool("fast", 1))
	pool.Apply(t, nil).Single(t, "contains 1 objects with 1 bytes")
	protocol.Must(t, lab.Faults().WriteToCephPool("fast", 0))
	lab.Faults().StopCephManager(true)
	objecttest.WantSettled(t, lab, pool, config)
	wantPools(t, lab, "fast")

	unreported := objecttest.Created(t, lab, "proxmox_ceph_pool", config.With(t, "name", "new"))
	unreported.Apply(t, nil).Single(t, "usage of Ceph pool new is not reported")
	wantPools(t, lab, "fast", "new")
}

func TestCephPoolKeepsMinSizeWithAnotherSize(t *testing.T) {
	lab, pool := newCephLab(t)
	objecttest.Settle(t, lab, pool, protocol.Object{"name": "fast", "pg_num": 8, "size": 2})
	objecttest.Settle(t, lab, pool, protocol.Object{"name": "fast", "pg_num": 8, "size": 7})
}

func TestCephPoolRejectsInThePlan(t *testing.T) {
	lab, pool := newCephLab(t)
	config := protocol.Object{"name": "fast", "pg_num": 8}
	objecttest.Settle(t, lab, pool, config)
	for want, change := range map[string]protocol.Object{
		"min_size exceeds size":     {"min_size": 4},
		"to one replica":            {"size": 1, "min_size": 1},
		"pg_num_min exceeds pg_num": {"pg_num_min": 16},
		"It has replicated_rule":    {"crush_rule": "ssd"},
		"Ceph fixes it at creation": {"erasure_coding": protocol.Object{"k": 2, "m": 1}},
		"Set k and m":               {"erasure_coding": protocol.Object{"k": 2}},
		"does not begin with":       {"name": ".mgr"},
	} {
		_, diagnostics := pool.Plan(t, objecttest.With(config, change))
		diagnostics.Errors().Single(t, want)
	}
}

func TestFailedCephPoolIsNotLeft(t *testing.T) {
	lab, pool := newCephLab(t)
	pool.Apply(t, protocol.Object{"name": "fast", "pg_num": 8, "size": 1, "min_size": 1}).Single(t, "Could not set: size", "could lead to data loss")
	wantPools(t, lab)
}

func TestErasureCodedCephPool(t *testing.T) {
	lab, pool := newCephLab(t)
	config := protocol.Object{"name": "bulk", "pg_num": 8, "size": 2, "erasure_coding": protocol.Object{"k": 2, "m": 2, "failure_domain": "osd"}}
	objecttest.Creating(cephPools, byhand.Params{"name": "bulk-metadata", "pg_num": 8}).Send(t, lab)
	pool.Apply(t, config).Single(t, "bulk-metadata is in use")
	objecttest.Call{Method: http.MethodDelete, Path: cephPools + "/bulk-metadata"}.Send(t, lab)
	lab.NextRun(t)
	objecttest.Settle(t, lab, pool, config)
	wantPools(t, lab, "bulk-data", "bulk-metadata")
	config = objecttest.With(config, protocol.Object{"size": 3, "pg_num": 16})
	objecttest.Settle(t, lab, pool, config)

	imported, _ := lab.Import(t, "proxmox_ceph_pool", "bulk", nil)
	imported.Apply(t, config.With(t, "erasure_coding.k", 4)).Single(t, "Ceph fixes it at creation")
	objecttest.Settle(t, lab, imported, config)

	protocol.Must(t, lab.Faults().WriteToCephPool("bulk-data", 1<<20))
	pool.Apply(t, nil).Single(t, "bulk-data contains")
	wantPools(t, lab, "bulk-data", "bulk-metadata")
	protocol.Must(t, lab.Faults().WriteToCephPool("bulk-data", 0))
	recoded := protocol.Step{Config: config.With(t, "erasure_coding.m", 1), Replace: true}
	pool.Run(t, recoded).Planning.Single(t, "terraform taint")
	pool.Tainted = true
	pool.Run(t, recoded)
	pool.WantSettled(t, recoded)
	objecttest.Settle(t, lab, pool, nil)
	wantPools(t, lab)
}

func TestCephPoolFollowsTheAutoscaler(t *testing.T) {
	lab, pool := newCephLab(t)
	config := protocol.Object{"name": "fast", "pg_num": 8, "pg_autoscale_mode": "on"}
	objecttest.Settle(t, lab, pool, config)
	objecttest.Call{Method: http.MethodPut, Path: cephPools + "/fast", Params: byhand.Params{"pg_num": 64}}.Send(t, lab)
	objecttest.WantSettled(t, lab, pool, config)
	// Without the autoscaler, the configured number applies again.
	objecttest.Settle(t, lab, pool, config.With(t, "pg_autoscale_mode", "off"))
}

func TestCephOnSomeNodes(t *testing.T) {
	lab, pool := newCephLab(t)
	protocol.Must(t, lab.Faults().RemoveCeph("pve1"))
	config := protocol.Object{"name": "fast", "pg_num": 8}
	objecttest.Settle(t, lab, pool, config)
	protocol.Must(t, lab.Faults().RemoveCeph("pve2"))
	protocol.Must(t, lab.Faults().RemoveCeph("pve3"))
	lab.NextRun(t)
	if pool.Refresh(t).Single(t, "no online node can reach Ceph"); pool.State == nil {
		t.Error("the pool counts as deleted")
	}
}
