package history

import "testing"

func TestHeldMountPointIsRemovedDuringAReinstall(t *testing.T) {
	const ct, refusal = "proxmox_container.c", refused + "Cannot remove mp1 during an unfinished reinstall"
	mount, keep, trigger := edit{Of: ct, Path: "mount_points.mp1"}, edit{Of: ct, Path: "reinstall.keep"}, edit{Of: ct, Path: "reinstall.trigger"}
	for name, last := range map[string]step{
		"from mount_points":            {Edits: []edit{mount}, Want: refusal},
		"from keep":                    {Edits: []edit{keep}, Want: succeeded},
		"from both":                    {Edits: []edit{mount, keep}, Want: refusal},
		"from mount_points by an undo": {Edits: []edit{mount, trigger}, Want: refusal},
		"from keep by an undo":         {Edits: []edit{keep, trigger}, Want: succeeded},
	} {
		t.Run(name, func(t *testing.T) {
			replay(t, history{Version: "8.4", Storage: "local-dir", Steps: []step{
				{Edits: []edit{{Of: ct, Value: container("c")}}, Want: succeeded},
				{Edits: []edit{
					{Of: ct, Path: mount.Path, Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
					{Of: ct, Path: keep.Path, Value: `["mp1"]`},
				}, Want: succeeded},
				{
					Edits:    []edit{{Of: ct, Path: trigger.Path, Value: `"v6"`}},
					Troubles: []trouble{{Is: killedAfter, After: 2}},
					Want:     killed,
				},
				last,
			}})
		})
	}
}

func TestTwoFailedUpdatesChangeAnUnmanagedDevice(t *testing.T) {
	const ct = "proxmox_container.c"
	first := edit{Of: ct, Value: container("c")}
	replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
		{Edits: []edit{first}, Want: succeeded},
		{
			Before: []act{{Do: "add a NIC", On: ct, Slot: "net1"}},
			Edits: []edit{
				{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
				{Of: ct, Path: "network.net1", Value: `{"bridge":"vmbr0"}`},
				{Of: ct, Path: "power", Value: `"running"`},
			},
			Troubles: []trouble{{Is: "a write fails after it has taken effect", After: 2}},
			Want:     failed + "Cannot update container",
		},
		{
			Edits:    []edit{{Of: ct, Path: "network.net1.mtu", Value: "1300"}},
			Troubles: []trouble{{Is: "all calls fail after one", After: 1}},
			Want:     failed + "Cannot update container: timed out",
		},
		{Edits: []edit{{Of: ct, Path: "network"}}, Want: succeeded},
	}})
}
