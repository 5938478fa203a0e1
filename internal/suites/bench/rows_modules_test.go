package main

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The fewest calls for a guest's firewall with one option and five rules. Each operation reads its rules and options first.
const (
	readFirewall = 2
	// A new rule has no digest, and an empty firewall's is that of any other, so each write passes the gate. The rules are read back.
	createFirewall = readFirewall + 2*(5+1) + 1
	// The gate, the write and the result.
	changeFirewall = readFirewall + 3
	// The options and the first rule pass the gate. Each deletion is followed by a read, for the next one's digest or as the result.
	destroyFirewall = readFirewall + 2 + 1 + 2*5
)

// The fewest calls for a snapshot. Each change passes the gate, and reads the list to see whose the name is.
const (
	// The task, and the list for the snapshot's time.
	createSnapshot = 2 + 3
	changeSnapshot = 2 + 1
	// The task, and the snapshot's volumes in the plan and the apply.
	destroySnapshot = 2 + 2 + 2
)

// moduleRows are guests with the resources that users keep beside them.
func moduleRows() []row {
	firewall := func(scope string) dependent {
		return dependent{
			kind: "firewall",
			config: func(guest o) o {
				return o{"scope": o{scope: guest["vmid"]}, "options": o{"enabled": true}, "rules": firewallRules(5, 1000)}
			},
			edit: o{"rules": append(firewallRules(4, 1000), firewallRules(1, 2000)...)},
		}
	}
	snapshot := dependent{
		kind:   "snapshot",
		config: func(guest o) o { return o{"vmid": guest["vmid"], "uid": guest["uid"], "name": "installed"} },
		edit:   o{"description": "Changed"},
	}
	seededVM := func(w *world, i int) o {
		return objecttest.With(runningVM(w, i), o{
			"network": o{"net0": o{"firewall": true}},
			"seed":    o{"storage": "seeds", "user_data": fmt.Sprintf("#cloud-config\nfqdn: vm-%d.example.com\n", i+1)},
		})
	}
	retag := set(o{"tags": []any{"changed"}})
	return []row{
		{
			kind: "vm", variant: "module", crowd: 1000, config: seededVM, edit: retag, dependents: []dependent{firewall("vm"), snapshot},
			// The VM's configuration and addresses, and its snapshots. The lists include the seeds and the cluster's firewall options.
			refresh: calls{once: 4, each: 2 + readFirewall + 1},
			// The tasks of the clone, the seed's upload and the start, two passes of the gate, the settings, and the write that ends
			// the record "unfinished". The VMID must be free before, and the seed there afterwards.
			create: calls{once: guestChecks + 2, each: 3*2 + 2 + 2 + createFirewall + createSnapshot, perTen: 2},
			change: calls{once: changeGuests.once, each: changeGuests.each + changeFirewall + changeSnapshot},
			// The seed's deletion is a task, after a list for those of killed runs. The plan and the apply each read all guests, any
			// of which may have attached a volume or the seed.
			destroy: calls{once: 6, each: destroyFirewall + destroySnapshot + destroyRunningGuests.each + 2, perTen: 1, perGuest: 2},
		},
		{
			kind: "container", variant: "module", crowd: 1000, config: container("running"), edit: retag, dependents: []dependent{firewall("container")},
			refresh: calls{once: 3, each: 1 + readFirewall},
			// The tasks of the creation and the start, the gate between them, and the write that ends the record "unfinished".
			create:  calls{once: guestChecks + 2, each: 2*2 + 2 + createFirewall, perTen: 1},
			change:  calls{once: changeGuests.once, each: changeGuests.each + changeFirewall},
			destroy: calls{once: 6, each: destroyFirewall + destroyRunningGuests.each, perNeighbor: 1},
		},
	}
}

// TestModuleSharesItsReads limits how often one module reads its guest, which is tighter than the limit of all calls.
func TestModuleSharesItsReads(t *testing.T) {
	t.Parallel()
	// Each sum has the reads of the plans, and then those of the guest's own resource, of its firewall and of its snapshot.
	// The snapshot's deletion scans all guests, and its task outdates the read that the firewall's rules share.
	limits := map[string]map[string]int{
		"vm":        {"create": 1 + 2 + 7 + 1, "plan": 1, "change": 2 + 2 + 1 + 1, "destroy": 1 + 3 + 3 + 2},
		"container": {"create": 1 + 2 + 7, "plan": 1, "change": 2 + 2 + 1, "destroy": 1 + 3 + 2},
	}
	for _, r := range moduleRows() {
		protocol.OnFakeClock(t, func(t *testing.T) {
			for _, each := range live(t, r, 1, 0) {
				if limit := limits[r.kind][each.operation]; each.guestReads > limit {
					t.Errorf("%s reads its guest %d times, want at most %d: %s", each.label(), each.guestReads, limit, each.paths())
				}
			}
		})
	}
}
