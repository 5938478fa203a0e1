package history

import "testing"

func TestDestroyFindsTheVolumeOfADeletedSnapshot(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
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

func TestVolumeThatADeletedSnapshotLeftAsUnusedCanBeDeleted(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
			{Of: "proxmox_volume.a", Value: `{"format":"qcow2","name":"a","size_gib":1,"storage":"local-dir"}`},
			{Of: "proxmox_snapshot.a", Value: `{"name":"before","vmid":"${proxmox_vm.a.vmid}"}`},
			{Of: "proxmox_vm.a", Path: "template", Value: `"${proxmox_template.t.vmid}"`},
			{Of: "proxmox_template.t", Value: `{"agent":{"enabled":true},"disks":{"scsi0":{"import_from":"local:import/debian-13-genericcloud-amd64.qcow2"}},"name":"t","network":{"net0":{"bridge":"vmbr0"}}}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "disks.scsi3"}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_volume.a"}}, Want: failed + "Cannot delete volume: it is in use"},
	}, Obstacles: []outcome{failed + "Cannot delete volume: it is in use", refused + "Cannot delete volume local-dir:20001/vm-20001-disk-0.qcow2: it is in use"}})
}
