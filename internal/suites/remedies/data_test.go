package remedies

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	lun, otherLUN = "san:0.0.1.scsi-361", "san:0.0.2.scsi-362"
	heldID        = "local-lvm:vm-20050-disk-0"
	holder        = "/nodes/pve1/qemu/20050"
)

func san(u *user) {
	post("/storage", params{"storage": "san", "type": "iscsi", "portal": "192.0.2.9", "target": "iqn.2003-01.org.example:a"})(u)
	protocol.Must(u.t, u.lab.AddLUN(lun, 1<<30))
	protocol.Must(u.t, u.lab.AddLUN(otherLUN, 1<<30))
}

func TestLUNs(t *testing.T) {
	t.Parallel()
	attached := do(san, stopped, set("disks.scsi1.lun", lun))
	thick := post("/storage", params{"storage": "thick", "type": "lvm", "vgname": "vg0", "base": lun})
	follow(t, vm, []remedy{
		{
			"Only its iSCSI target can change",
			do(san, stopped, applied("disks.scsi1.size_gib", 1), configured(params{"scsi1": lun}), set("disks.scsi1.size_gib", 2)),
			either(omit("disks.scsi1.size_gib")),
		},
		{"the entry with only lun", do(san, apply, configured(params{"scsi1": lun}), set("disks.scsi1.size_gib", 2)), either(set("disks.scsi1", object{"lun": lun}))},
		{"never resizes, moves or overwrites a LUN", do(attached, set("disks.scsi1.size_gib", 2)), either(omit("disks.scsi1.size_gib"))},
		{
			"Detach it there first",
			do(attached, unmanagedVM(params{"vmid": 500, "scsi0": lun})),
			either(inPVE(http.MethodPut, "/nodes/pve1/qemu/500/config", params{"delete": "scsi0"})),
		},
		{"Choose a free slot", do(san, set("disks.scsi0.lun", lun)), either(do(omit("disks"), set("disks.scsi1.lun", lun)))},
		{
			"Choose another LUN, or create a disk on",
			do(attached, thick),
			either(set("disks.scsi1.lun", otherLUN), set("disks.scsi1", object{"storage": "thick", "size_gib": 1})),
		},
		{"Use a separate LUN for each", do(attached, set("disks.scsi2.lun", lun)), either(set("disks.scsi2.lun", otherLUN))},
		{"or choose one of the storage's LUNs", do(san, set("disks.scsi1.lun", "san:0.0.3.scsi-363")), either(set("disks.scsi1.lun", lun))},
		{
			"set the lun attribute of a disk",
			do(san, set("disks.scsi1", object{"storage": "san", "size_gib": 1})),
			either(set("disks.scsi1.storage", "local-lvm"), set("disks.scsi1", object{"lun": lun})),
		},
		{
			"remove the disk's lun attribute",
			do(attached, backedUp, taint, set("storage", "local-lvm")),
			either(do(omit("disks.scsi1.lun"), apply, has("devices.scsi1", "local-lvm:"))),
		},
	})
}

// adoptedVolume makes heldID the volume of the resource.
var adoptedVolume = do(unmanagedVM(params{"vmid": 20050, "scsi0": "local-lvm:2"}), set("storage", "local-lvm"), imports("adopt:"+heldID))

func TestHeldVolumes(t *testing.T) {
	t.Parallel()
	held := do(stopped, apply, beside(volume, adoptedVolume), set("disks.scsi1.volume", heldID))
	moved := do(held, apply, post("move_disk", params{"disk": "scsi1", "storage": "local-zfs", "delete": 1}))
	const reassignedID = "local-zfs:vm-20060-disk-0"
	reassigned := do(unmanagedVM(params{"vmid": 20060}), post("move_disk", params{"disk": "scsi1", "target-vmid": 20060, "target-disk": "scsi0"}))
	second := beside(volume, set("name", "second"), imports("adopt:"+reassignedID))
	follow(t, vm, []remedy{
		{
			"remove the disk's volume attribute",
			do(held, backedUp, taint, set("vmid", 20000)),
			either(do(omit("disks.scsi1.volume"), apply, has("devices.scsi1", "vm-20000-"))),
		},
		{
			"as a disk of the VM, remove the volume attribute",
			moved,
			either(omit("disks.scsi1.volume"), do(reassigned, second, set("disks.scsi1.volume", reassignedID))),
		},
		{"Restore the volume, or remove", do(held, apply, freed(heldID), set("power", "running")), either(omit("disks.scsi1"))},
		{"or a disk of the VM itself", set("disks.scsi1.volume", "local-lvm:data"), either(set("disks.scsi1", object{"size_gib": 1}))},
	})
	story(t, vm, held, apply, func(u *user) {
		next := u.another(vm, set("name", "next"))
		do(set("disks.scsi1.volume", heldID), isTold("in use"))(next)
		do(omit("disks"), ends)(u)
		ends(next)
	})
	story(t, vm, stopped, applied("disks.scsi1", object{"size_gib": 2, "storage": "local-zfs"}), turnsTo(volume),
		importIsTold("20000", "Use the id of a VM's volume"), importIsTold("local-zfs:vm-20000-disk-0", "Reassign the disk"),
		reassigned, imports("adopt:"+reassignedID), ends)
	story(t, volume, apply, turnsTo(vm), importIsTold("20000", "import its disk as a proxmox_volume"), turnsTo(volume), imports("local-zfs:vm-20000-disk-0"), ends)
}

func TestVolumeWithoutItsHolder(t *testing.T) {
	t.Parallel()
	enabled := func(disable int) action {
		return inPVE(http.MethodPut, "/storage/local-lvm", params{"disable": disable})
	}
	lost := do(adoptedVolume, apply, inPVE(http.MethodPut, holder+"/config", params{"protection": 0}), enabled(1), inPVE(http.MethodDelete, holder, nil), enabled(0), later)
	follow(t, volume, []remedy{
		{"which gives the volume a holder again", do(lost, set("size_gib", 3)), either(do(applied("size_gib", 2), applied("size_gib", 3), has("volume_id", heldID)))},
		{`Set node = "pve1"`, do(lost, set("node", "pve2")), either(do(applied("node", "pve1"), has("volume_id", heldID)))},
	})
}

func TestMissingAndLeftVolumes(t *testing.T) {
	t.Parallel()
	const first, drive = "local-lvm:vm-20000-disk-0", "vm-20000-cloudinit"
	disk := object{"size_gib": 1, "storage": "local-lvm"}
	extra := post("/storage", params{"storage": "extra", "type": "dir", "path": "/srv/extra", "content": "images"})
	rule := post("firewall/rules", params{"type": "in", "action": "ACCEPT"})
	local := do(stopped, applied("storage", "local-lvm"))
	follow(t, vm, []remedy{
		{
			"and remove its unused disk",
			do(stopped, applied("disks.scsi1", disk), freed(first), set("disks.scsi2", disk)),
			either(replace, allocated("pve1", "vm-20000-disk-0"), do(configured(params{"delete": "scsi1"}), configured(params{"delete": "unused0"}))),
		},
		{
			"Revert the pending change under Hardware",
			do(
				applied("disks.scsi1", disk),
				applied("disks.scsi1.cache", "writeback"),
				post("move_disk", params{"disk": "scsi1", "storage": "local-zfs", "delete": 1}),
				set("disks.scsi1.storage", "local-zfs", "reboot", "auto"),
			),
			either(do(configured(params{"revert": "scsi1"}), configured(params{"delete": "unused0"}))),
		},
		{
			"Delete that volume or choose another vmid",
			do(allocated("pve1", drive), set("vmid", 20000, "storage", "local-lvm")),
			either(freed("local-lvm:"+drive), set("vmid", 20001)),
		},
		{
			"Add the storage again",
			do(extra, stopped, applied("disks.scsi1", disk, "disks.scsi1.storage", "extra"), inPVE(http.MethodDelete, "/storage/extra", nil), remove),
			either(extra, configured(params{"delete": "scsi1"})),
		},
		{
			"has an old copy of its cloud-init drive",
			do(local, allocated("pve2", drive), set("node", "pve2")),
			either(inPVE(http.MethodDelete, "/nodes/pve2/storage/local-lvm/content/local-lvm:"+drive, nil)),
		},
		{"qm cloudinit update", do(local, freed("local-lvm:"+drive), set("node", "pve2")), either(inPVE(http.MethodPut, "cloudinit", nil))},
		{
			"If nothing needs their data, delete them on the node",
			do(local, allocated("pve1", "vm-20000-disk-7"), inPVE(http.MethodDelete, "", nil)),
			either(freed("local-lvm:vm-20000-disk-7")),
		},
		{
			"An ejected volume stays on its storage",
			do(stopped, apply, allocated("pve1", "vm-20000-disk-0"), configured(params{"ide0": first + ",media=cdrom"}), set("cdrom.ide0.volume_id", "none")),
			either(do(apply, freed(first))),
		},
		{
			"put the data on a proxmox_volume",
			do(stopped, replaceable, applied("disks.scsi1", disk), set("template", 9001)),
			either(
				do(beside(volume, adoptedVolume), applied("template", 9000, "disks.scsi2.volume", heldID), applied("template", 9001), has("devices.scsi2", heldID)),
			),
		},
		{"Set the rest up again afterwards", do(replaceable, apply, rule, set("template", 9001, "vmid", 20000)), either(do(apply, rule))},
	})
}

func TestRestores(t *testing.T) {
	t.Parallel()
	restoredByHand := func(u *user) { unmanagedVM(params{"vmid": 20001, "archive": u.config["restore_from"]})(u) }
	follow(t, vm, []remedy{
		{"Set restore_from to the volume id of a backup", set("restore_from", installer), either(do(omit("restore_from"), backedUp))},
		{
			"Remove host_device from this disk",
			do(asRoot, backedUp, taint, set("disks.scsi0.host_device", "/dev/sdb")),
			either(do(omit("disks.scsi0.host_device"), set("storage", "local-lvm"))),
		},
		{
			"swap the two disks",
			do(stopped, set("storage", "local-lvm"), apply, configured(params{"scsi0": "local-lvm:vm-20000-disk-0,product=Data Disk"}), backedUp, loseState),
			either(
				do(restoredByHand, inPVE(http.MethodPut, "/nodes/pve1/qemu/20001/config", params{"scsi0": "local-lvm:vm-20001-disk-0"}), imports("adopt:20001"), apply, has("devices.scsi0", "vm-20001-")),
			),
		},
	})
	story(t, vm, backedUp, func(u *user) {
		saved := u.plan()
		freed(fmt.Sprint(u.config["restore_from"]))(u)
		u.finish(saved).Errors().WantContains(u.t, "Set restore_from to the volume id of a backup that exists")
	}, omitsRestore, later, backedUp, ends)
}

func TestLeftoverThatProxmoxVEDoesNotName(t *testing.T) {
	t.Parallel()
	locked := func(u *user) {
		_, err := u.lab.Faults().AddStorageLock(pvelab.StorageLockFault{Skip: 1, Times: 2})
		protocol.Must(u.t, err)
	}
	ceph := do(post("/storage", params{"storage": "ceph", "type": "rbd", "monhost": "192.0.2.1", "content": "images,rootdir"}),
		post("/nodes/pve1/storage/ceph/content", params{"vmid": 20000, "filename": "vm-20000-disk-0", "size": "4M"}))
	volumes := set("vmid", 20000, "root_volume.storage", "ceph", "mount_points.mp0", object{"storage": "ceph", "size_gib": 1, "path": "/data"})
	story(t, container, ceph, volumes, locked, isTold("delete those that nothing uses"), freed("ceph:vm-20000-disk-1"), ends)
}

func TestUnfinishedChangesOfAContainer(t *testing.T) {
	t.Parallel()
	data := set("mount_points.mp0", object{"size_gib": 1, "storage": "local-lvm", "path": "/data"})
	swapped := do(data, apply, allocated("pve1", "vm-20000-disk-7"), configured(params{"mp0": "local-lvm:vm-20000-disk-7,mp=/data"}))
	untilDestroy := func(u *user) { interruptedAt(http.MethodDelete, u.path)(u) }
	interrupted := do(data, set("reinstall.keep", list{"mp0"}), reinstall, untilDestroy, refreshOnly)
	follow(t, container, []remedy{
		{
			"Its size is not known until then",
			do(swapped, set("mount_points.mp0.size_gib", 2)),
			either(omit("mount_points.mp0.size_gib"), do(later, post("status/reboot", nil))),
		},
		{"The old container no longer exists", do(interrupted, inPVE(http.MethodDelete, "", nil), set("reinstall.trigger", "1"), noRefresh), either(apply)},
	})
}
