package history

import "testing"

// The plan rejects these updates, which would fail after their first changes.

func TestOptionOfAVolumeThatCannotBeReplicated(t *testing.T) {
	for address, values := range map[string]struct{ block, slot, device string }{
		"proxmox_vm.a":        {`{"name":"a","template":9000}`, "scsi1", `{"size_gib":1}`},
		"proxmox_container.c": {container("c"), "mp0", `{"path":"/mp0","size_gib":1,"backup":true}`},
	} {
		t.Run(typeOf(address), func(t *testing.T) {
			device := said{}.attributeOf(values.slot)
			replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
				{Edits: []edit{
					{Of: address, Value: values.block},
					{Of: address, Path: "power", Value: `"stopped"`},
					{Of: address, Path: "replication", Value: `{"pve3":{}}`},
					{Of: address, Path: device, Value: values.device},
				}, Want: succeeded},
				{
					Before: []act{{Do: "move", On: address, Slot: values.slot, To: "local-lvm"}},
					Edits:  []edit{{Of: address, Path: device + ".backup", Value: "false"}},
					Want:   refused + "Volumes on local-lvm cannot be replicated",
				},
				{Edits: []edit{{Of: address, Path: device + ".backup", Value: "false"}, {Of: address, Path: device + ".replicate", Value: "false"}}, Want: succeeded},
			}})
		})
	}
}

func TestPendingMountPointIsLargerThanConfigured(t *testing.T) {
	const ct = "proxmox_container.c"
	stopWith := func(size string) []edit {
		return []edit{
			{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":` + size + `}`},
			{Of: ct, Path: "power", Value: `"stopped"`},
		}
	}
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			{Of: ct, Path: "reboot", Value: `"auto"`},
			{Of: ct, Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: ct, Path: "mount_points"}}, Want: succeeded},
		{
			Before: []act{{Do: "add a disk", On: ct, Slot: "mp0"}, {Do: "attach unused", On: ct, Slot: "unused0", To: "mp0"}},
			Edits:  stopWith("1"),
			Want:   refused + "mp0 cannot shrink: it is larger than configured",
		},
		{Edits: stopWith("2"), Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it has disks that are not configured"}})
}

func TestKeptMountPointHasAPendingVolume(t *testing.T) {
	const ct = "proxmox_container.c"
	reinstall := []edit{{Of: ct, Path: "reinstall", Value: `{"erase":["mp1"],"trigger":"v1"}`}}
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":2}`},
			{Of: ct, Path: "mount_points.mp1", Value: `{"backup":true,"path":"/mp1","size_gib":2}`},
			{Of: ct, Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "swap", On: ct, Slot: "mp1", To: "mp0"}},
			Edits:  reinstall,
			Want:   refused + "Cannot keep mp0 in a reinstall: it has a pending volume change",
		},
		{Before: []act{{Do: "stop", On: ct}, {Do: "start", On: ct}}, Edits: reinstall, Want: succeeded},
	}})
}

// lender returns a step that creates container 20001 with a volume for others to mount.
func lender(storage string) step {
	const ct = "proxmox_container.d"
	return step{Edits: []edit{
		{Of: ct, Value: container("d")},
		set(ct, "power", "stopped"),
		{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":2,"storage":"` + storage + `"}`},
	}, Want: succeeded}
}

func TestKeptMountPointHasAnotherGuestsVolumeUntilAReboot(t *testing.T) {
	const ct = "proxmox_container.c"
	own := func(slot string) edit {
		return edit{Of: ct, Path: "mount_points." + slot, Value: `{"backup":true,"path":"/own","size_gib":2}`}
	}
	lent := func(slot string) edit {
		return edit{Of: ct, Path: "mount_points." + slot, Value: `{"backup":true,"path":"/lent","volume":"local-thick:vm-20001-disk-1"}`}
	}
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		lender("local-thick"),
		{Edits: []edit{{Of: ct, Value: container("c")}, lent("mp0"), own("mp1"), set(ct, "reinstall.trigger", "first")}, Want: succeeded},
		{
			Before: []act{{Do: "swap", On: ct, Slot: "mp1", To: "mp0"}},
			Edits:  []edit{own("mp0"), lent("mp1"), {Of: ct, Path: "reinstall", Value: `{"keep":["mp0"],"trigger":"v1"}`}},
			Want:   refused + "Cannot keep mp0 in a reinstall: it has a pending volume change",
		},
		{
			Before: []act{{Do: "stop", On: ct}, {Do: "start", On: ct}},
			Edits:  []edit{own("mp0"), lent("mp1"), {Of: ct, Path: "reinstall", Value: `{"keep":["mp0"],"trigger":"v1"}`}},
			Want:   succeeded,
		},
		{Edits: []edit{{Of: ct}}, Want: succeeded},
	}})
}

func TestOptionOfAnotherGuestsVolumeThatCannotBeReplicated(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		lender("local-lvm"),
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			set(ct, "power", "stopped"),
			{Of: ct, Path: "replication", Value: `{"pve3":{}}`},
			{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","volume":"local-lvm:vm-20001-disk-0"}`},
		}, Want: succeeded},
		{Edits: []edit{set(ct, "description", "other")}, Want: succeeded},
		{Edits: []edit{set(ct, "mount_points.mp0.backup", false)}, Want: refused + "Volumes on local-lvm cannot be replicated"},
		{Edits: []edit{set(ct, "mount_points.mp0.backup", false), set(ct, "mount_points.mp0.replicate", false)}, Want: succeeded},
		{Edits: []edit{{Of: ct}}, Want: succeeded},
	}})
}

func TestOptionOfAHeldVolumeThatCannotBeReplicated(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_volume.a", Value: `{"name":"a","size_gib":1,"storage":"local-lvm"}`},
			{Of: vm, Value: `{"name":"a","template":9000}`},
			set(vm, "power", "stopped"),
			{Of: vm, Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "replicate", On: vm, To: "pve3"}},
			Edits:  []edit{set(vm, "disks.scsi3.backup", false)},
			Want:   refused + "Volumes on local-lvm cannot be replicated",
		},
		{Edits: []edit{set(vm, "disks.scsi3.backup", false), set(vm, "disks.scsi3.replicate", false)}, Want: succeeded},
	}, Obstacles: []outcome{refused + "Cannot destroy VM: it is under HA or replicated"}})
}
