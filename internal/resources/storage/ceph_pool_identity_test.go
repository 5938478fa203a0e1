package storage_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

var codedPool = protocol.Object{"name": "bulk", "pg_num": 8, "erasure_coding": protocol.Object{"k": 2, "m": 1}}

func TestCephPairIsNotSwappedForANamesake(t *testing.T) {
	lab, pool := newCephLab(t)
	objecttest.Settle(t, lab, pool, codedPool)
	objecttest.Creating(cephPools, byhand.Params{"name": "bulk", "pg_num": 8}).Send(t, lab)
	objecttest.WantSettled(t, lab, pool, codedPool)
	objecttest.Settle(t, lab, pool, codedPool.With(t, "pg_num", 16))
	if other := objecttest.StoredObject(t, lab, cephPools+"/bulk/status"); other["pg_num"] != 8.0 {
		t.Errorf("the other pool has %v placement groups, want 8", other["pg_num"])
	}
	objecttest.Settle(t, lab, pool, nil)
	wantPools(t, lab, "bulk")
}

func TestCephPoolThatWasRecreatedIsLeftAlone(t *testing.T) {
	lab, pool := newCephLab(t)
	config := protocol.Object{"name": "fast", "pg_num": 8}
	objecttest.Settle(t, lab, pool, config)
	update := pool.Save(t, protocol.Step{Config: config.With(t, "pg_num", 16)})
	objecttest.Call{Method: http.MethodDelete, Path: cephPools + "/fast"}.Send(t, lab)
	objecttest.Creating(cephPools, byhand.Params{"name": "fast", "pg_num": 8}).Send(t, lab)
	lab.Restart(t)
	update.Apply(t).Errors().Single(t, "deleted after the plan")

	next := pool.Run(t, protocol.Step{Config: config})
	next.Planning.Warnings().Single(t, "another has its name", "Ceph pool fast", "import")
	next.Planning.Errors().Single(t, "already exists")

	if destroy := pool.Run(t, protocol.Step{NoRefresh: true}); destroy.Verb != protocol.Delete || len(destroy.Diagnostics()) != 0 {
		t.Errorf("%s: %s", destroy.Verb, destroy.Diagnostics())
	}
	wantPools(t, lab, "fast")
}

func TestCephPoolWithUnknownPlacementGroupsIsNotDestroyed(t *testing.T) {
	lab, pool := newCephLab(t)
	objecttest.Settle(t, lab, pool, protocol.Object{"name": "archive", "application": "rgw", "pg_num": 2})
	destroy := pool.Save(t, protocol.Step{})
	protocol.Must(t, lab.Faults().WriteToCephPool("archive", 3<<20))
	for unknown, want := range map[int]string{2: "no OSD reports space", 1: "unknown for 1 of Ceph's placement groups"} {
		protocol.Must(t, lab.Faults().LoseCephGroups("archive", unknown))
		pool.Run(t, protocol.Step{}).Planning.Errors().Single(t, want, "never destroyed")
	}
	destroy.Apply(t).Errors().Single(t, "is unknown", "never destroyed")
	wantPools(t, lab, "archive")
}

func TestCephPoolThatMergesPlacementGroups(t *testing.T) {
	lab, pool := newCephLab(t)
	lab.Faults().StopCephAutoscaler(true)
	config := protocol.Object{"name": "small", "pg_num": 16, "pg_autoscale_mode": "off"}
	objecttest.Settle(t, lab, pool, config)
	hold := func(groups int) { protocol.Must(t, lab.Faults().HoldCephGroups("small", groups)) }
	fewer := protocol.Step{Config: config.With(t, "pg_num", 4)}

	hold(16)
	if said := pool.Run(t, fewer).Diagnostics(); len(said) > 0 {
		t.Error(said)
	}
	for _, groups := range []int{16, 9, 9, 0} {
		hold(groups)
		pool.WantSettled(t, fewer)
	}

	// Once the pool has arrived, the same number is drift.
	objecttest.Call{Method: http.MethodPut, Path: cephPools + "/small", Params: byhand.Params{"pg_num": 9}}.Send(t, lab)
	hold(9)
	if verb := pool.Run(t, fewer).Verb; verb != protocol.Update {
		t.Errorf("the plan is %s, want an update", verb)
	}

	destroy := pool.Save(t, protocol.Step{})
	hold(7)
	if diagnostics := destroy.Apply(t); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	wantPools(t, lab)
}

func TestCRUSHRuleThatIsDeletedWithItsPoolIsNamed(t *testing.T) {
	lab, pool := newCephLab(t)
	objecttest.Settle(t, lab, pool, codedPool)
	protocol.Must(t, lab.Faults().SetCephRule("bulk-data", "racks"))
	lab.Restart(t)
	pool.Save(t, protocol.Step{}).Planning.Single(t, "WARNING", "CRUSH rule racks", "bulk-data")

	objecttest.Creating(cephPools, byhand.Params{"name": "other", "pg_num": 8, "erasure-coding": "k=2,m=1", "add_storages": 0}).Send(t, lab)
	protocol.Must(t, lab.Faults().SetCephRule("other-data", "racks"))
	if destroy := pool.Run(t, protocol.Step{}); len(destroy.Diagnostics()) != 0 {
		t.Errorf("Ceph keeps a rule that is in use, but: %s", destroy.Diagnostics())
	}
}
