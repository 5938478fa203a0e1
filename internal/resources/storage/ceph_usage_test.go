package storage_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// cephDestroy is the saved destroy of an empty pool or file system, whose data is in the pool files_data.
type cephDestroy struct {
	lab      *protocol.Lab
	resource *protocol.Resource
	saved    *protocol.Saved
}

// forEachCephDestroy runs a test for a pool and for a file system, on the fake clock and at PVE's speed.
func forEachCephDestroy(t *testing.T, test func(*testing.T, cephDestroy)) {
	t.Helper()
	t.Parallel()
	for kind, name := range map[string]string{"proxmox_ceph_pool": "files_data", fsKind: "files"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := withServers(t, protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", protocol.Object{}))
				resource := objecttest.Created(t, lab, kind, protocol.Object{"name": name, "pg_num": 8})
				test(t, cephDestroy{lab, resource, resource.Save(t, protocol.Step{})})
			})
		})
	}
}

func (d cephDestroy) wantRefused(t *testing.T, words ...string) {
	t.Helper()
	d.saved.Apply(t).Errors().Single(t, words...)
	objecttest.StoredObject(t, d.lab, cephPools+"/files_data/status")
}

func (d cephDestroy) wantDestroyed(t *testing.T, said protocol.Diagnostics) {
	t.Helper()
	if failed := said.Errors(); len(failed) != 0 {
		t.Error(failed)
	}
	wantPools(t, d.lab, "other_data", "other_metadata")
}

func TestCephDestroyNeedsARunningManager(t *testing.T) {
	forEachCephDestroy(t, func(t *testing.T, d cephDestroy) {
		d.lab.Faults().StopCephManager(true)
		protocol.Must(t, d.lab.Faults().WriteToCephPool("files_data", 20<<20))
		d.resource.Run(t, protocol.Step{}).Planning.Errors().Single(t, "manager does not respond", "ceph -s")
		d.wantRefused(t, "no active manager", "ceph -s")

		d.lab.Faults().StopCephManager(false)
		d.resource.Run(t, protocol.Step{}).Planning.Errors().Single(t, "contains 5 objects")
		protocol.Must(t, d.lab.Faults().WriteToCephPool("files_data", 0))
		d.wantDestroyed(t, d.resource.Run(t, protocol.Step{}).Diagnostics())
	})
}

func TestCephDestroyNeedsCurrentPlacementGroups(t *testing.T) {
	forEachCephDestroy(t, func(t *testing.T, d cephDestroy) {
		protocol.Must(t, d.lab.Faults().StaleCephGroups("files_data", 2))
		d.wantRefused(t, "unknown for 2 of Ceph's placement groups")
	})
}

func TestCephDestroyWaitsForALateReport(t *testing.T) {
	forEachCephDestroy(t, func(t *testing.T, d cephDestroy) {
		time.AfterFunc(20*time.Second, func() { _ = d.lab.Faults().WriteToCephPool("files_data", 1) })
		d.wantRefused(t, "contains 1 objects")
	})
}

func TestCephDestroyWaitsForThePurge(t *testing.T) {
	forEachCephDestroy(t, func(t *testing.T, d cephDestroy) {
		protocol.Must(t, d.lab.Faults().WriteToCephPool("files_data", 1))
		time.AfterFunc(90*time.Second, func() { _ = d.lab.Faults().WriteToCephPool("files_data", 0) })
		d.wantDestroyed(t, d.saved.Apply(t))
	})
}

func TestCephDestroyLeavesANamesakeThatAppearsWhileItWaits(t *testing.T) {
	forEachCephDestroy(t, func(t *testing.T, d cephDestroy) {
		labtest.Inject(t, d.lab.Lab, pvelab.Fault{Method: http.MethodGet, Path: ".*/ceph/status", Delay: 20 * time.Second, Times: -1})
		time.AfterFunc(time.Second, func() {
			if d.lab.Faults().FailCephFS("files") == nil {
				objecttest.Call{Method: http.MethodDelete, Path: "/nodes/pve1/ceph/fs/files", Params: byhand.Params{"remove-pools": 1}}.Send(t, d.lab)
			} else {
				objecttest.Call{Method: http.MethodDelete, Path: cephPools + "/files_data"}.Send(t, d.lab)
			}
			objecttest.Creating(cephPools, byhand.Params{"name": "files_data", "pg_num": 8}).Send(t, d.lab)
		})
		d.wantRefused(t, "another Ceph pool has taken the name files_data")
	})
}

func TestCephPoolThatVanishesAfterItsListingIsGone(t *testing.T) {
	lab, pool := newCephLab(t)
	config := protocol.Object{"name": "fast", "pg_num": 8}
	objecttest.Settle(t, lab, pool, config)
	lab.Faults().StopCephAutoscaler(true)
	lab.Restart(t)
	labtest.Inject(t, lab.Lab, pvelab.Fault{
		Method: http.MethodGet, Path: ".*/ceph/pool/fast/status", Times: -1,
		Status: http.StatusInternalServerError, Text: "error with 'osd pool get': mon_cmd failed - unrecognized pool 'fast'",
	})
	if next := pool.Save(t, protocol.Step{Config: config}); len(next.Planning.Errors()) != 0 || next.Verb != protocol.Create {
		t.Errorf("%s: %s", next.Verb, next.Planning)
	}
}
