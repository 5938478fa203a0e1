package firewall_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func groupOfFive(i int) object {
	return shares(object{"security_group": fmt.Sprint("g", i)}, object{"rules": ports(1000, 5)})
}

func TestCostOfSomeGroups(t *testing.T) {
	t.Parallel()
	const size = 5
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.FleetLab(t)
		fleet := objecttest.NewFleet(t, lab, "proxmox_firewall", size)
		const shared, guests = 25, 2 // The guests are the lab's templates.
		wantCost := func(step string, each, writes int, planning, applying objecttest.Cost) {
			t.Helper()
			total := planning.Total + applying.Total
			t.Logf("%s: %d requests, %d rounds", step, total, planning.Rounds+applying.Rounds)
			if total > each*size+shared || applying.Writes != writes*size || applying.Overlaps != 0 {
				t.Errorf("%s: want at most %d requests and %d writes that take turns for each group\nplan: %+v\napply: %+v", step, each, writes, planning, applying)
			}
		}
		planning, applying := fleet.Apply(t, groupOfFive)
		wantCost("create", 10, 6, planning, applying)
		planning, applying = fleet.Apply(t, nil)
		wantCost("destroy", 16, 6, planning, applying)
		if reads := applying.Reads("{vmid}/firewall/rules"); reads != guests {
			t.Errorf("the destroy reads %d firewalls of guests, want each of the %d once", reads, guests)
		}
	})
}

// TestEarlierScanProvesNothing deletes one name, and then gives a guest a rule with the next, outside the run.
func TestEarlierScanProvesNothing(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		config func(name string) object
		rule   byhand.Params
	}{
		"group": {
			func(name string) object { return shares(object{"security_group": name}, nil) }, byhand.Params{"type": "group", "action": "second"},
		},
		"IP set": {
			func(name string) object { return ofCluster(object{"ip_sets": object{name: []any{}}}) }, byhand.Params{"type": "in", "action": "DROP", "source": "+second"},
		},
		"alias": {
			func(name string) object { return ofCluster(object{"aliases": object{name: "10.0.0.1"}}) }, byhand.Params{"type": "in", "action": "DROP", "source": "second"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			createManagedVM(t, lab, 20000, filtered)
			first, second := applied(t, lab, test.config("first")), applied(t, lab, test.config("second"))
			apply(t, first, nil)
			objecttest.Post(t, lab, at(20000)+"/rules", test.rule)
			second.Apply(t, nil).Single(t, "it is in use", "20000")
		})
	}
}

func TestIPSetsAreReadInParallel(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		sets := object{}
		for i := range 32 {
			sets[fmt.Sprint("set", i)] = []any{fmt.Sprint("10.0.0.", i+1)}
		}
		config := func(int) object { return shares(object{"cluster": true}, object{"ip_sets": sets}) }
		fleet := objecttest.NewFleet(t, objecttest.FleetLab(t), "proxmox_firewall", 1)
		fleet.Apply(t, config)
		if refresh, _ := fleet.Apply(t, config); refresh.Reads("/ipset/{name}") != len(sets) || refresh.Rounds > 6 {
			t.Errorf("got %+v, want one read of each set, and at most 6 rounds", refresh)
		}
	})
}
