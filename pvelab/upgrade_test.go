package pvelab

import "testing"

func TestUpgradeConvertsHAGroups(t *testing.T) {
	t.Parallel()
	l := seeded(t, Options{Version: "8.4"})
	checkResponses(t, l, []callCase{
		{"POST /cluster/ha/groups group=home nodes=pve2:0,pve1:2 restricted=1 nofailback=1", `null`},
		{"POST /cluster/ha/groups group=away nodes=pve3 comment=Far", `null`},
		{"POST /cluster/ha/groups group=idle nodes=pve3", `null`},
		{"POST /cluster/ha/resources sid=vm:9000 state=ignored group=home", `null`},
		{"POST /access/roles roleid=Own privs=VM.Audit,VM.Monitor", `null`},
	})
	if err := l.Faults().Upgrade("pve3"); err != nil {
		t.Fatal(err)
	}
	const home = `"comment":"Generated from HA group 'home'.","digest":"…","nodes":"pve1:2,pve2","order":2,"resources":"vm:9000","rule":"ha-group-home","strict":1,"type":"node-affinity"}`
	checkResponses(t, l, []callCase{
		{"GET /version", `"release":"9.2"`},
		{"GET /access/roles/Own", `{"VM.Audit":1}`},
		{"GET /access/roles/PVEVMAdmin", `"VM.Replicate":1`},
		{"GET /cluster/ha/groups/idle", `"nodes":"pve3"`},
		{"POST /cluster/ha/resources sid=vm:9001 state=ignored group=away", `null`},
		{"GET /cluster/ha/rules/ha-group-home", home},
		{"POST /cluster/ha/rules rule=new type=node-affinity resources=vm:9000 nodes=pve1", `cannot create ha rule: ha groups have not been migrated yet`},
		{"PUT /cluster/ha/rules/ha-group-home type=node-affinity nodes=pve1", `cannot update ha rule: ha groups have not been migrated yet`},
	})

	if err := l.Faults().NodeMaintenance("pve2", true); err != nil {
		t.Fatal(err)
	}
	if err := l.Faults().Upgrade(); err != nil {
		t.Fatal(err)
	}
	checkResponses(t, l, []callCase{{"GET /cluster/ha/groups/idle", `"nodes":"pve3"`}})
	if err := l.Faults().NodeMaintenance("pve2", false); err != nil {
		t.Fatal(err)
	}
	l.locked(l.haStep)
	checkResponses(t, l, []callCase{
		{"GET /cluster/ha/groups", `cannot index groups: ha groups have been migrated to rules`},
		{"GET /cluster/ha/rules/ha-group-home", home},
		{"GET /cluster/ha/rules/ha-group-away", `"comment":"Far"`},
		{"GET /cluster/ha/rules/ha-group-idle", `no such ha rule`},
		{"GET /cluster/ha/resources/vm:9000", `{"digest":"…","failback":0,"sid":"vm:9000","state":"ignored","type":"vm"}`},
		{"GET /cluster/ha/resources/vm:9001", `{"digest":"…","sid":"vm:9001","state":"ignored","type":"vm"}`},
	})
	if l.Faults().Upgrade() == nil {
		t.Error("a lab on 9.2 is upgraded again")
	}
}
