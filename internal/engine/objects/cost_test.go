package objects_test

import (
	"cmp"
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// budget is the requests for each object in a create, a change and a destroy, with their plans. A change is two: the read
// that guards it, and the write.
type budget struct {
	kind   string
	before func(i int) []objecttest.Call
	// config describes an object in its first or second version.
	config func(i, version int) protocol.Object
	calls  [3]int
	// size is the usual number of objects. It defaults to 10.
	size int
}

// sharedCalls is the allowance for the logins, and for the lists that the objects of a plan and an apply share.
const sharedCalls = 25

func onlyOnce(calls ...objecttest.Call) func(int) []objecttest.Call {
	return func(i int) []objecttest.Call {
		if i > 0 {
			return nil
		}
		return calls
	}
}

func named(prefix string) func(i, version int) protocol.Object {
	return func(i, version int) protocol.Object {
		return protocol.Object{"name": fmt.Sprint(prefix, i), "comment": fmt.Sprint("Version ", version)}
	}
}

func haGuest(i int) []objecttest.Call {
	return []objecttest.Call{
		objecttest.Creating("/nodes/pve1/qemu", byhand.Params{"vmid": 1000 + i}),
		objecttest.Creating("/cluster/ha/resources", byhand.Params{"sid": fmt.Sprint("vm:", 1000+i), "state": "ignored"}),
	}
}

var (
	simpleZone = objecttest.Creating("/cluster/sdn/zones", byhand.Params{"zone": "lab", "type": "simple"})
	plainCalls = [3]int{2, 2, 2}
)

var budgets = map[string]budget{
	"users": {kind: "user", calls: plainCalls, config: func(i, version int) protocol.Object {
		return protocol.Object{"user_id": fmt.Sprintf("u%d@pve", i), "comment": fmt.Sprint("Version ", version)}
	}},
	"groups": {kind: "group", calls: plainCalls, config: named("g")},
	"pools":  {kind: "pool", calls: plainCalls, config: named("p")},
	"roles": {kind: "role", calls: plainCalls, config: func(i, version int) protocol.Object {
		return protocol.Object{"name": fmt.Sprint("R", i), "privileges": []any{"VM.Audit", "Sys.Audit"}[:version]}
	}},
	"tokens": {kind: "user_token", calls: [3]int{3, 2, 2}, before: onlyOnce(objecttest.Creating("/access/users", byhand.Params{"userid": "ann@pve"})), config: func(i, version int) protocol.Object {
		return objecttest.With(named("t")(i, version), protocol.Object{"user_id": "ann@pve"})
	}},
	"ACL entries": {kind: "acl", calls: [3]int{1, 1, 1}, before: onlyOnce(objecttest.Creating("/access/groups", byhand.Params{"groupid": "ops"})), config: func(i, version int) protocol.Object {
		return protocol.Object{"path": fmt.Sprint("/vms/", 100+i), "role": "PVEAuditor", "principal": "@ops", "propagate": version == 1}
	}},
	"zones": {kind: "sdn_zone", calls: plainCalls, config: func(i, version int) protocol.Object {
		return protocol.Object{"name": fmt.Sprint("z", i), "vlan": protocol.Object{"bridge": "vmbr0"}, "mtu": 1400 + version}
	}},
	"VNets": {kind: "sdn_vnet", calls: plainCalls, before: onlyOnce(simpleZone), config: func(i, version int) protocol.Object {
		return protocol.Object{"name": fmt.Sprint("v", i), "zone": "lab", "alias": fmt.Sprint("Version ", version)}
	}},
	"subnets": {kind: "sdn_subnet", calls: [3]int{3, 2, 3}, before: onlyOnce(simpleZone, objecttest.Creating("/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "lab"})), config: func(i, version int) protocol.Object {
		return protocol.Object{"vnet": "web", "cidr": fmt.Sprintf("10.7.%d.0/24", i), "dns_zone_prefix": fmt.Sprint("v", version)}
	}},
	// The plan and the apply of a destroy list its volumes on three nodes, and the apply reads the pools.
	"storages": {kind: "storage", calls: [3]int{2, 2, 10}, config: func(i, version int) protocol.Object {
		return protocol.Object{"name": fmt.Sprint("s", i), "dir": protocol.Object{"path": fmt.Sprint("/srv/", i)}, "content": []any{"images", "vztmpl"}[:version]}
	}},
	"backup jobs": {kind: "backup_job", calls: [3]int{2, 3, 2}, config: func(i, version int) protocol.Object {
		return protocol.Object{"id": fmt.Sprint("j", i), "schedule": "02:30", "storage": "local", "all": true, "comment": fmt.Sprint("Version ", version)}
	}},
	"mappings": {kind: "usb_mapping", calls: plainCalls, config: func(i, version int) protocol.Object {
		return objecttest.With(named("m")(i, version), protocol.Object{"devices": []any{protocol.Object{"node": "pve1", "id": fmt.Sprintf("1a86:%04d", i)}}})
	}},
	// The guard against outages reads the guests, and the repeated plan the rules.
	"HA rules": {kind: "ha_rule", size: 3, calls: [3]int{4, 4, 3}, before: haGuest, config: func(i, version int) protocol.Object {
		return protocol.Object{"name": fmt.Sprint("r", i), "guests": []any{1000 + i}, "nodes": protocol.Object{"pve1": version}}
	}},
	"comments of HA rules": {kind: "ha_rule", size: 3, calls: [3]int{4, 2, 3}, before: haGuest, config: func(i, version int) protocol.Object {
		return objecttest.With(named("r")(i, version), protocol.Object{"guests": []any{1000 + i}, "nodes": protocol.Object{"pve1": 1}})
	}},
}

func (b budget) check(t *testing.T, size int) {
	lab := objecttest.FleetLab(t)
	fleet := objecttest.NewFleet(t, lab, "proxmox_"+b.kind, size)
	for i := 0; i < size && b.before != nil; i++ {
		objecttest.After(b.before(i)...)(t, lab)
	}
	for i, step := range []string{"create", "change", "destroy"} {
		config := func(object int) protocol.Object { return b.config(object, i+1) }
		if step == "destroy" {
			config = nil
		}
		planning, applying := fleet.Apply(t, config)
		total := planning.Total + applying.Total
		t.Logf("%s: %d requests, %d rounds", step, total, planning.Rounds+applying.Rounds)
		if most := b.calls[i]*size + sharedCalls; total > most {
			t.Errorf("%s: %d requests, want at most %d\nplan: %v\napply: %v", step, total, most, planning.Requests, applying.Requests)
		}
		if applying.Writes != size || applying.Overlaps != 0 {
			t.Errorf("%s: %d writes, of which %d overlap another, want %d that take turns", step, applying.Writes, applying.Overlaps, size)
		}
	}
}

func TestCostOfSomeObjects(t *testing.T) {
	t.Parallel()
	for name, each := range budgets {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) { each.check(t, cmp.Or(each.size, 10)) })
		})
	}
}
