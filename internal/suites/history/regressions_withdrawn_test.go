package history

import "testing"

func TestDeletedLinesLeaveNoPendingValueInAContainer(t *testing.T) {
	const ct = "proxmox_container.c"
	for _, removal := range []step{
		{Want: succeeded},
		{Troubles: []trouble{{Is: lostResponse}}, Want: succeeded},
		{Troubles: []trouble{{Is: lostResponse, After: 1}}, Want: succeeded},
		{Troubles: []trouble{{Is: killedAfter}}, Want: killed},
		{Troubles: []trouble{{Is: killedAfter, After: 1}}, Want: killed},
		{Troubles: []trouble{{Is: outage}}, Want: failed + "Cannot update container"},
	} {
		removal.Edits = []edit{{Of: ct, Path: "console"}, {Of: ct, Path: "features"}, {Of: ct, Path: "mount_points"}}
		replay(t, history{Version: "9.2", Storage: "local-lvm", Steps: []step{
			{Edits: []edit{
				{Of: ct, Value: container("c")},
				{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
				set(ct, "console.tty_count", 1),
				set(ct, "on_destroy.unknown_disks", "destroy"),
			}, Want: succeeded},
			{Edits: []edit{set(ct, "console.tty_count", 3), set(ct, "features.nesting", false), set(ct, "mount_points.mp0.path", "/other")}, Want: succeeded},
			removal,
			{Want: succeeded},
			{Before: []act{{Do: "stop", On: ct}, {Do: "start", On: ct}}, Want: succeeded},
		}})
	}
}

// The operator's deletion leaves the pending volume in its slot, so the container is still as the plan showed it.
func TestAPendingMountPointOutlivesAnOperatorsDeletion(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "8.4", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			set(ct, "node", "pve2"),
			{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			{Of: ct, Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{
			Before:  []act{{Do: "swap", On: ct, Slot: "mp0", To: "mp1"}},
			Edits:   []edit{set(ct, "node", "pve1"), set(ct, "mount_points.mp0.size_gib", 4)},
			Between: []act{{Do: "detach", On: ct, Slot: "mp0"}},
			Want:    succeeded,
		},
	}})
}
