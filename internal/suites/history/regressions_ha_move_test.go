package history

import "testing"

// With disks of these sizes, the operator's migration ends just before the apply begins.
func TestMigrationWaitsUntilHAHasEndedTheLastOne(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve1"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi0.size_gib", Value: "5"},
			{Of: "proxmox_vm.a", Path: "disks.scsi1.size_gib", Value: "4"},
			{Of: "proxmox_vm.a", Path: "ha", Value: "{}"},
		}, Want: succeeded},
		{Before: []act{{Do: "migrate", On: "proxmox_vm.a", To: "pve2"}}, Want: succeeded},
	}})
}

func TestMountPointChangesAfterAnHAMigration(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{{Of: ct, Value: container("c")}, {Of: ct, Path: "ha", Value: "{}"}, set(ct, "reboot", "auto")}, Want: succeeded},
		{Before: []act{{Do: "add a disk", On: ct, Slot: "mp0"}, {Do: "migrate", On: ct, To: "pve2"}}, Want: succeeded},
		{Edits: []edit{{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":22}`}}, Want: succeeded},
	}})
}

func TestHAStartsTheContainerThatAnOperatorHasMigrated(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "power", Value: `"stopped"`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_container.c", Path: "ha", Value: "{}"},
			{Of: "proxmox_container.c", Path: "power", Value: `"running"`},
			{Of: "proxmox_container.c", Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			{Of: "proxmox_container.c", Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{Before: []act{{Do: "add a disk", On: "proxmox_container.c", Slot: "mp0"}}, Want: refused + "mp0 cannot be resized: its new volume is pending"},
		{Before: []act{{Do: "migrate", On: "proxmox_container.c", To: "pve2"}}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

// A guest is not locked while its migration waits for the HA manager.
func TestVolumesAreSwappedWhileHAIsAboutToMigrate(t *testing.T) {
	for storage, removedSize := range map[string]string{"shared-nfs": "1", "local-lvm": "2"} {
		for _, g := range []struct{ kind, address, block, group, removed, other, option string }{
			{"container", "proxmox_container.c", container("c"), "mount_points.", "mp1", "mp0", `"path":"/`},
			{"VM", "proxmox_vm.a", `{"name":"a","template":9000}`, "disks.", "scsi2", "scsi1", `"serial":"`},
		} {
			volume := func(slot, size string) edit {
				return edit{Of: g.address, Path: g.group + slot, Value: `{` + g.option + slot + `","on_removal":"destroy","storage":"` + storage + `","size_gib":` + size + `}`}
			}
			t.Run(storage+"/"+g.address, func(t *testing.T) {
				replay(t, history{Version: "9.2", Storage: storage, Steps: []step{
					{Edits: []edit{
						{Of: g.address, Value: g.block},
						{Of: g.address, Path: "ha", Value: "{}"},
						set(g.address, "power", "stopped"),
						set(g.address, "node", "pve1"),
						volume(g.removed, removedSize),
						volume(g.other, "1"),
					}, Want: succeeded},
					{
						Edits:  []edit{{Of: g.address, Path: g.group + g.removed}, set(g.address, "node", "pve3")},
						During: act{Do: "swap", On: g.address, Slot: g.removed, To: g.other, After: 4},
						Want:   failed + outcome("Cannot update "+g.kind+": it has changed since the plan"),
					},
					{Before: []act{{Do: "swap", On: g.address, Slot: g.removed, To: g.other}}, Want: succeeded},
				}})
			})
		}
	}
}
