package storage_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestCephTaskWithALostResponseIsAwaited lets the task run for a minute after its response is lost.
func TestCephTaskWithALostResponseIsAwaited(t *testing.T) {
	t.Parallel()
	fiveReplicas := o{"name": "fast", "pg_num": 8, "size": 5, "min_size": 2}
	sized := filesConfig.With(t, "data_pool", o{"size": 5, "min_size": 2})
	for task, test := range map[string]struct {
		kind, method, path string
		from, to           o
		pools              []string
	}{
		"cephcreatepool":  {"proxmox_ceph_pool", http.MethodPost, "pool", nil, fiveReplicas, []string{"fast", "other_data", "other_metadata"}},
		"cephsetpool":     {"proxmox_ceph_pool", http.MethodPut, "pool/fast", o{"name": "fast", "pg_num": 8}, fiveReplicas, []string{"fast", "other_data", "other_metadata"}},
		"cephdestroypool": {"proxmox_ceph_pool", http.MethodDelete, "pool/bulk-metadata", codedPool, nil, []string{"other_data", "other_metadata"}},
		"cephfscreate":    {fsKind, http.MethodPost, "fs/files", nil, sized, []string{"files_data", "files_metadata", "other_data", "other_metadata"}},
		"cephdestroyfs":   {fsKind, http.MethodDelete, "fs/files", filesConfig, nil, []string{"other_data", "other_metadata"}},
	} {
		t.Run(task, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := labWithServers(t)
				object, step := lab.Manage(t, test.kind), protocol.Step{Config: test.to}
				if test.from != nil {
					objecttest.Settle(t, lab, object, test.from)
				}
				lab.InjectFault(t, pvelab.Fault{Method: test.method, Path: ".*/ceph/" + test.path, Drop: pvelab.DropAfter})
				held := labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: task, Hold: true})
				time.AfterFunc(time.Minute, func() { lab.Faults().Release(held) })
				if failed := object.Run(t, step).Diagnostics().Errors(); len(failed) != 0 {
					t.Fatal(failed)
				}
				wantPools(t, lab, test.pools...)
				object.WantSettled(t, step)
			})
		})
	}
}

func TestFailedCephPoolThatCannotBeDeletedIsNamed(t *testing.T) {
	lab, pool := newCephLab(t)
	labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "cephdestroypool", Exit: "no quorum of monitors"})
	pool.Apply(t, o{"name": "fast", "pg_num": 8, "size": 1, "min_size": 1}).Single(t, "Could not set: size", "may be left behind", "no quorum of monitors")
	wantPools(t, lab, "fast")
}

// TestCephSettingsThatDependOnEachOther expects that one apply reaches each configuration, although PVE and Ceph mind the order.
func TestCephSettingsThatDependOnEachOther(t *testing.T) {
	t.Parallel()
	pool := func(settings o) o { return objecttest.With(o{"name": "fast"}, settings) }
	replicas := func(size int) o { return filesConfig.With(t, "data_pool", o{"size": size, "min_size": 2}) }
	for name, test := range map[string]struct {
		kind  string
		steps []o
	}{
		"the placement groups and their minimum": {"proxmox_ceph_pool", []o{
			pool(o{"pg_num": 8, "pg_num_min": 8}), pool(o{"pg_num": 32, "pg_num_min": 32}), pool(o{"pg_num": 8, "pg_num_min": 4}), pool(o{"pg_num": 8}),
		}},
		"the autoscaler without a number": {"proxmox_ceph_pool", []o{pool(o{"pg_autoscale_mode": "on"}), pool(o{"pg_autoscale_mode": "off"})}},
		"the replicas of a file system":   {fsKind, []o{replicas(3), replicas(5)}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := labWithServers(t)
				object := lab.Manage(t, test.kind)
				for _, config := range test.steps {
					objecttest.Settle(t, lab, object, config)
				}
			})
		})
	}
}

func TestCephPoolKeepsTheAutoscalersNumberUntilThatIsTurnedOff(t *testing.T) {
	lab, pool := newCephLab(t)
	config := o{"name": "fast", "pg_num": 8, "pg_autoscale_mode": "on"}
	objecttest.Settle(t, lab, pool, config)
	objecttest.Put(t, lab, cephPools+"/fast", byhand.Params{"pg_num": 64})
	for _, step := range []struct {
		change o
		groups float64
	}{{o{"size": 4}, 64}, {o{"pg_autoscale_mode": "off"}, 8}} {
		objecttest.Settle(t, lab, pool, objecttest.With(config, step.change))
		if got := objecttest.StoredObject(t, lab, cephPools+"/fast/status")["pg_num"]; got != step.groups {
			t.Errorf("%v leaves %v placement groups, want %v", step.change, got, step.groups)
		}
	}
}

// TestErasureCodedCephPoolAddsNoStorage takes the name under which PVE would add one by default.
func TestErasureCodedCephPoolAddsNoStorage(t *testing.T) {
	lab, pool := newCephLab(t)
	objecttest.Settle(t, lab, pool, codedPool)
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "bulk", "type": "dir", "path": "/srv/bulk"})
}

func TestReplicasOfACephPairLeaveItsDataPoolAsItIs(t *testing.T) {
	lab, pool := newCephLab(t)
	objecttest.Settle(t, lab, pool, codedPool)
	minSize := func() any { return objecttest.StoredObject(t, lab, cephPools+"/bulk-data/status")["min_size"] }
	before := minSize()
	for _, replicas := range []int{3, 2} {
		objecttest.Settle(t, lab, pool, codedPool.With(t, "min_size", replicas))
		if now := minSize(); now != before {
			t.Errorf("the data pool's min_size has changed from %v to %v", before, now)
		}
	}
}

func TestFailedCephPairLeavesAPoolThatHasTakenItsName(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.NewLab(t)
		saved := lab.Manage(t, "proxmox_ceph_pool").Save(t, protocol.Step{Config: codedPool})
		lab.Restart(t)
		held := labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "cephcreatepool", Hold: true, Exit: "no quorum of monitors"})
		go func() {
			defer lab.Faults().Release(held)
			if lab.Faults().Reached(t.Context(), held) == nil {
				objecttest.Post(t, lab, cephPools, byhand.Params{"name": "bulk", "pg_num": 8})
			}
		}()
		saved.Apply(t).Single(t, "no quorum of monitors")
		wantPools(t, lab, "bulk")
	})
}
