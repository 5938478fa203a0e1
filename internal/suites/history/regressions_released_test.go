package history

import "testing"

func TestDestroyFindsTheVolumeOfADeletedSnapshot(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: "proxmox_snapshot.c", Value: `{"name":"before","vmid":"${proxmox_container.c.vmid}"}`},
			{Of: ct, Path: "power", Value: `"stopped"`},
			{Of: ct, Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "replace a disk", On: ct, Slot: "mp1"}},
			Edits:  []edit{{Of: ct, Path: "mount_points.mp1.size_gib", Value: "21"}},
			Want:   succeeded,
		},
	}, Obstacles: []outcome{
		failed + "Cannot destroy container: it has changed since the plan",
		refused + "Cannot destroy container: it has disks that are not configured",
	}})
}
