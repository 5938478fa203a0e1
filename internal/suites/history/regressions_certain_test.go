package history

import (
	"strings"
	"testing"
)

const (
	nothingToReplicate = refused + "Cannot replicate the guest: there is nothing to replicate"
	jobCannotRun       = refused + "Cannot add a volume while a replication job cannot run"
)

// kindOfGuest has what differs between the histories of a VM and a container.
type kindOfGuest struct {
	address, block string
	// system and data are the attributes of two volumes, whose slots are systemSlot and dataSlot. volume is a new one.
	system, systemSlot, data, dataSlot, volume string
}

var kindsOfGuest = []kindOfGuest{
	{"proxmox_vm.a", `{"name":"a","template":9000,"power":"stopped"}`, "disks.scsi0", "scsi0", "disks.scsi1", "scsi1", `{"size_gib":1,"storage":"local-zfs"}`},
	{
		"proxmox_container.c", strings.Replace(container("c"), "{", `{"power":"stopped",`, 1),
		"root_volume", "rootfs", "mount_points.mp0", "mp0", `{"size_gib":1,"storage":"local-zfs","path":"/data"}`,
	},
}

func (k kindOfGuest) replicate() edit {
	return edit{Of: k.address, Path: "replication", Value: `{"pve3":{}}`}
}

func (k kindOfGuest) addData() edit { return edit{Of: k.address, Path: k.data, Value: k.volume} }

func wantInDiary(t *testing.T, r result, text string, want bool) {
	t.Helper()
	if diary := strings.Join(r.diary, "\n"); strings.Contains(diary, text) != want {
		t.Errorf("%q is shown: %t, want %t\n%s", text, !want, want, diary)
	}
}

func TestVolumeIsNotAddedWhileAFailingJobKeepsAnOldReplica(t *testing.T) {
	for _, k := range kindsOfGuest {
		added := edit{Of: k.address, Path: "disks.scsi2", Value: k.volume}
		if k.dataSlot == "mp0" {
			added.Path, added.Value = "mount_points.mp1", `{"size_gib":1,"path":"/other"}`
		}
		edits := []edit{set(k.address, k.system+".storage", "local-zfs"), {Of: k.address, Path: k.data}, added}
		replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
			{Edits: []edit{{Of: k.address, Value: k.block}, k.addData(), k.replicate()}, Want: succeeded},
			{Before: []act{{Do: "move", On: k.address, Slot: k.systemSlot, To: "local-thick"}}, Want: succeeded},
			{Before: []act{{Do: "detach", On: k.address, Slot: k.dataSlot}}, Edits: edits, Want: jobCannotRun},
			{Edits: append(edits, edit{Of: k.address, Path: "replication"}, set(k.address, "on_destroy.unknown_disks", "destroy")), Want: succeeded},
			{Edits: []edit{k.replicate()}, Want: succeeded},
		}})
	}
}

func TestVolumeIsNotAddedWhileADisabledJobKeepsAnOldReplica(t *testing.T) {
	for _, k := range kindsOfGuest {
		replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
			{Edits: []edit{{Of: k.address, Value: k.block}, k.addData(), set(k.address, k.data+".on_removal", "destroy"), k.replicate()}, Want: succeeded},
			{Before: []act{{Do: "start", On: k.address}, {Do: "stop", On: k.address}}, Edits: []edit{set(k.address, "replication.pve3.enabled", false)}, Want: succeeded},
			{Edits: []edit{{Of: k.address, Path: k.data}}, Want: succeeded},
			{Edits: []edit{k.addData()}, Want: jobCannotRun},
			{Edits: []edit{k.addData(), {Of: k.address, Path: "replication"}}, Want: succeeded},
			{Edits: []edit{k.replicate()}, Want: succeeded},
		}})
	}
}

func TestReplicationOfSharedVolumesIsRefusedWithoutARefresh(t *testing.T) {
	for _, k := range kindsOfGuest {
		replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
			{Edits: []edit{{Of: k.address, Value: k.block}, set(k.address, k.system+".storage", "ceph")}, Want: succeeded},
			{Edits: []edit{k.replicate()}, NoRefresh: true, Want: nothingToReplicate},
			{Edits: []edit{k.replicate(), k.addData()}, NoRefresh: true, Want: succeeded},
		}})
	}
}

func TestReinstallIsRefusedIfItsJobsHaveNothingToReplicate(t *testing.T) {
	const ct = "proxmox_container.c"
	reinstall := []edit{
		set(ct, "root_volume.storage", "ceph"), set(ct, "template", "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"), set(ct, "reinstall.trigger", "v3"),
	}
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: ct, Value: container("c")}, {Of: ct, Path: "replication", Value: `{"pve3":{}}`}}, Want: succeeded},
		{Edits: reinstall, Want: nothingToReplicate},
		{Edits: append(reinstall, edit{Of: ct, Path: "replication"}), Want: succeeded},
	}})
	replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: ct, Value: container("c")}}, Want: succeeded},
		{Before: []act{{Do: "replicate", On: ct, To: "pve3"}}, Edits: reinstall, Want: nothingToReplicate},
	}, Obstacles: []outcome{refused + "Cannot destroy container: it is under HA or replicated"}})
}

func TestMountPointThatChangesItsSlotTakesAnUnusedOneOnTheWay(t *testing.T) {
	const ct = "proxmox_container.c"
	tooLarge := refused + "mp0 cannot shrink: it is larger than configured"
	r := replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{
			{Of: ct, Value: container("c")},
			set(ct, "reboot", "auto"),
			set(ct, "on_destroy.unknown_disks", "destroy"),
			{Of: ct, Path: "mount_points.mp0", Value: `{"backup":true,"on_removal":"destroy","path":"/mp0","size_gib":1}`},
			{Of: ct, Path: "mount_points.mp1", Value: `{"backup":true,"on_removal":"destroy","path":"/mp1","size_gib":2}`},
		}, Want: succeeded},
		{Before: []act{{Do: "swap", On: ct, Slot: "mp1", To: "mp0"}}, Want: tooLarge},
		{
			Before: []act{{Do: "replace a disk", On: ct, Slot: "mp1"}},
			Edits:  []edit{{Of: ct, Path: "mount_points.mp1"}, {Of: ct, Path: "on_destroy"}, set(ct, "mount_points.mp0.size_gib", 2)},
			Want:   succeeded,
		},
		{Edits: []edit{set(ct, "on_destroy.unknown_disks", "destroy")}, Want: succeeded},
	}})
	wantInDiary(t, r, "keeps mp1 (local-zfs:subvol-20001-disk-2) as an unused disk", false)
}

func TestVolumeGrowsWhileItsVMChanges(t *testing.T) {
	const vm, volume = "proxmox_vm.a", "proxmox_volume.a"
	for _, edits := range [][]edit{
		{{Of: vm, Path: "disks.scsi3"}, set(vm, "node", "pve3")},
		{{Of: vm, Path: "disks.scsi3"}},
		{{Of: vm}},
	} {
		replay(t, history{Version: "9.2", Storage: "ceph", Steps: []step{
			{Edits: []edit{
				{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi3":{"volume":"${proxmox_volume.a.volume_id}"}}}`},
				{Of: volume, Value: `{"name":"a","size_gib":1,"storage":"ceph"}`},
			}, Want: succeeded},
			{Edits: append([]edit{set(volume, "size_gib", 2)}, edits...), Want: succeeded},
		}})
	}
}

func TestDiskInTwoSlots(t *testing.T) {
	const vm, attached = "proxmox_vm.a", `{"attach":"local-zfs:vm-20001-disk-1"}`
	move := set(vm, "disks.scsi1.storage", "local-lvm")
	r := replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi2":{"size_gib":2}},"on_destroy":{"unknown_disks":"destroy"}}`}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "disks.scsi2"}}, Want: succeeded},
		{Edits: []edit{{Of: vm, Path: "disks.scsi1", Value: attached}, {Of: vm, Path: "disks.scsi2", Value: attached}}, Want: succeeded},
		{Edits: []edit{set(vm, "disks.scsi1.size_gib", 3)}, Want: succeeded},
		{Edits: []edit{move}, Want: refused + "Cannot move scsi1 of VM: its volume is also in scsi2"},
		{Edits: []edit{{Of: vm, Path: "disks.scsi2"}}, Want: succeeded},
		{Edits: []edit{move}, Want: succeeded},
	}})
	wantInDiary(t, r, "A volume is attached twice", true)
}

func TestMountPointInTwoSlots(t *testing.T) {
	const ct = "proxmox_container.c"
	move := set(ct, "mount_points.mp0.storage", "local-lvm")
	r := replay(t, history{Version: "9.2", Storage: "local-zfs", Steps: []step{
		{Edits: []edit{{Of: ct, Value: container("c")}, set(ct, "power", "stopped"), {Of: ct, Path: "mount_points.mp0", Value: `{"path":"/a","size_gib":1}`}}, Want: succeeded},
		{Edits: []edit{{Of: ct, Path: "mount_points.mp1", Value: `{"path":"/b","volume":"local-zfs:subvol-20001-disk-1"}`}}, Want: succeeded},
		{Edits: []edit{set(ct, "mount_points.mp0.size_gib", 3)}, Want: succeeded},
		{Edits: []edit{move}, Want: refused + "Cannot move mp0 of container: its volume is also in mp1"},
		{Edits: []edit{{Of: ct, Path: "mount_points.mp1"}}, Want: succeeded},
		{Edits: []edit{move}, Want: succeeded},
	}})
	wantInDiary(t, r, "A volume is attached twice", false)
}

func TestLiveMigrationNamesTheFormatOfLocalDisks(t *testing.T) {
	const vm = "proxmox_vm.a"
	for storage, format := range map[string]string{"local-lvm": "raw", "local-dir": "qcow2"} {
		r := replay(t, history{Version: "9.2", Storage: storage, Steps: []step{
			{Edits: []edit{{Of: vm, Value: `{"name":"a","template":9000,"disks":{"scsi1":{"size_gib":1,"format":"` + format + `"}}}`}}, Want: succeeded},
			{Edits: []edit{set(vm, "node", "pve2")}, Want: succeeded},
			{Edits: []edit{set(vm, "disks.scsi1.size_gib", 2), set(vm, "disks.scsi1.backup", false)}, Want: succeeded},
			{Edits: []edit{set(vm, "disks.scsi1.storage", "local-zfs"), set(vm, "disks.scsi1.format", "raw")}, Want: succeeded},
		}})
		wantInDiary(t, r, ",format="+format+",iothread=1,size=1G", true)
	}
}

func TestASeedIsRemovedWhileItsDriveIsPending(t *testing.T) {
	replay(t, history{Version: "9.2", Storage: "local-lvm", Source: source{Type: "proxmox_vm", Values: []string{"delete=ide2"}}, Steps: []step{
		{Edits: []edit{{Of: "proxmox_vm.a", Value: `{"name":"a","template":9002}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed", Value: `{"storage":"seeds","user_data":"#cloud-config\nhostname: v1\n"}`}}, Want: succeeded},
		{Edits: []edit{{Of: "proxmox_vm.a", Path: "seed"}}, Want: succeeded},
	}})
}
