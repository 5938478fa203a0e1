package history

import (
	"strings"
	"testing"
)

func TestVolumeGrowsWhileItsVMIsUpdated(t *testing.T) {
	replay(t, history{Version: "8.4", Storage: "local-dir", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi3", Value: `{"volume":"${proxmox_volume.a.volume_id}"}`},
			{Of: "proxmox_volume.a", Value: `{"format":"qcow2","name":"a","size_gib":1,"storage":"local-dir"}`},
		}, Want: succeeded},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "description", Value: `"v1"`},
			{Of: "proxmox_volume.a", Path: "size_gib", Value: "2"},
		}, Want: succeeded},
	}})
}

func TestDriveHasAnotherSeedThanTheState(t *testing.T) {
	const vm = "proxmox_vm.a"
	data := func(version string) []edit {
		return []edit{{Of: vm, Path: "seed.user_data", Value: `"#cloud-config\nhostname: ` + version + `\n"`}}
	}
	for cause, change := range map[string]step{
		"rollback": {Edits: data("v1"), RollBack: vm, Want: succeeded},
		"kill":     {Edits: data("v1"), Troubles: []trouble{{Is: "killed after a call", After: 1}}, Want: killed},
	} {
		for _, version := range []string{"v0", "v1", "v2"} {
			for _, reboot := range []string{"never", "auto-cloud-init"} {
				t.Run(cause+"/"+version+"/"+reboot, func(t *testing.T) {
					r := replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
						{Edits: append([]edit{
							{Of: vm, Value: `{"name":"a","template":9000,"seed":{"storage":"shared-nfs"},"reboot":"` + reboot + `"}`},
							{Of: "proxmox_snapshot.a", Value: `{"name":"before","vmid":"${proxmox_vm.a.vmid}"}`},
						}, data("v0")...), Want: succeeded},
						change,
						{Edits: data(version), Want: succeeded},
					}})
					if diary := strings.Join(r.diary, "\n"); !userDataRun.may.MatchString(diary) {
						t.Errorf("no plan warns that the user data may run:\n%s", diary)
					}
				})
			}
		}
	}
}

func TestReinstallRebuildsASlotWithAnotherGuestsVolume(t *testing.T) {
	const ct = "proxmox_container.c"
	replay(t, history{Version: "8.4", Storage: "ceph", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			{Of: ct, Path: "power", Value: `"stopped"`},
			{Of: ct, Path: "on_destroy.unknown_disks", Value: `"destroy"`},
			{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"path":"/mp0","size_gib":1}`},
			{Of: ct, Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Before: []act{{Do: "lend a disk", On: ct, Slot: "mp0"}},
			Edits:  []edit{{Of: ct, Path: "reinstall.trigger", Value: `"v3"`}},
			Want:   succeeded,
		},
	}})
}

func TestUnusedEntryIsPendingBesideItsAttachedVolume(t *testing.T) {
	const vm = "proxmox_vm.a"
	replay(t, history{Version: "8.4", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: vm, Value: `{"name":"a","template":9000,"on_destroy":{"unknown_disks":"destroy"}}`},
			{Of: vm, Path: "disks.scsi0.storage", Value: `"local-dir"`},
		}, Want: succeeded},
		{
			Edits:    []edit{{Of: vm, Path: "disks.scsi0.storage", Value: `"local-lvm"`}},
			Troubles: []trouble{{Is: "deletions time out on the storage's lock"}},
			Want:     failed + "Cannot update VM: timed out",
		},
		{Between: []act{{Do: "attach unused", On: vm, Slot: "unused255", To: "scsi1"}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "disks.scsi0.storage", Value: `"local-dir"`}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "power", Value: `"stopped"`}}, Want: succeeded},
	}})
}

func TestOldDiskReturnsOnItsOwnStorage(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_vm.a", Value: `{"name":"a","template":9000,"power":"stopped"}`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2", Value: `{"on_removal":"destroy","size_gib":2}`},
			{Of: "proxmox_vm.a", Path: "reinstall", Value: `{"trigger":"first"}`},
		}, Want: succeeded},
		{
			Edits: []edit{
				{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"v1"`},
				{Of: "proxmox_vm.a", Path: "disks.scsi2.storage", Value: `"ceph"`},
			},
			Troubles: []trouble{{Is: "all calls fail after one", After: 1}},
			Want:     failed + "Cannot update VM",
		},
		{Edits: []edit{
			{Of: "proxmox_vm.a", Path: "reinstall.trigger", Value: `"first"`},
			{Of: "proxmox_vm.a", Path: "disks.scsi2.storage"},
			{Of: "proxmox_vm.a", Path: "node", Value: `"pve1"`},
			{Of: "proxmox_vm.a", Path: "replication", Value: `{"pve2":{}}`},
		}, Want: succeeded},
	}})
}

func TestReplacedInterfaceHasLostItsStaleMTU(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-thick", Steps: []step{
		{Edits: []edit{
			{Of: "proxmox_container.c", Value: container("c")},
			{Of: "proxmox_container.c", Path: "network.net1", Value: `{"bridge":"vmbr0"}`},
			{Of: "proxmox_container.c", Path: "network.net1.mtu", Value: "1400"},
		}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_container.c", Path: "network.net1.mtu", Value: "1300"}}, Want: succeeded},
		{
			Edits:  []edit{{Of: "proxmox_container.c", Path: "network.net1.mtu", Value: "1400"}},
			During: act{Do: "add a NIC", On: "proxmox_container.c", Slot: "net1", After: 1},
			Want:   failed + "Cannot update container: it has changed since the plan",
		},
	}})
}

func TestMountPointJoinsTheBackupAtOnce(t *testing.T) {
	const c = "proxmox_container.c"
	replay(t, history{Version: "9.3", Storage: "local-lvm", Steps: []step{
		{Edits: []edit{
			{Of: c, Value: `{"hostname":"c","root_volume":{"size_gib":1},"template":"local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"}`},
			{Of: c, Path: "mount_points.mp1", Value: `{"path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{Edits: []edit{{Of: c, Path: "mount_points.mp1.backup", Value: "true"}}, Want: succeeded},
	}})
}
