package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestNewVM(t *testing.T) {
	t.Parallel()
	blank := do(omit("template"), set("storage", "local-lvm"))
	seed := set("seed", object{"storage": "seeds", "user_data": "#cloud-config\n{}\n"})
	held := do(beside(volume), set("disks.scsi1.volume", "local-zfs:vm-20000-disk-0"))
	follow(t, vm, []remedy{
		{"set template to the VMID of an existing template", set("template", 8000), either(set("template", 9000))},
		{"or use a template whose VMID is outside that range", set("template", 20050), either(set("template", 9000))},
		{"so an empty one is created. Set size_gib", set("disks.scsi1", object{}), either(set("disks.scsi1.size_gib", 1))},
		{"to grow the boot disk", set("disks.virtio0.size_gib", 10), either(do(omit("disks"), set("disks.scsi0.size_gib", 10)), set("disks.scsi0", object{}))},
		{
			"Use import_from in another slot",
			set("disks.scsi0.import_from", cloudImage),
			either(set("disks", object{"scsi1": object{"import_from": cloudImage}}), blank),
		},
		{
			"Remove the format attribute, or choose another storage",
			set("disks.scsi1", object{"size_gib": 1, "storage": "local-lvm", "format": "qcow2"}),
			either(omit("disks.scsi1.format"), set("disks.scsi1.storage", "shared-nfs")),
		},
		{"Set agent.enabled = true, or remove wait_for", set("wait_for", "agent", "agent.enabled", false), either(set("agent.enabled", true), omit("wait_for"))},
		{
			"from cloud_init.interfaces",
			set("cloud_init.interfaces.net1.ipv4.method", "dhcp"),
			either(set("network.net1.bridge", "vmbr0"), omit("cloud_init.interfaces.net1")),
		},
		{
			"Remove either the method or the address",
			set("cloud_init.interfaces.net0.ipv4", object{"method": "dhcp", "address": "192.0.2.2/24"}),
			either(omit("cloud_init.interfaces.net0.ipv4.method"), omit("cloud_init.interfaces.net0.ipv4.address")),
		},
		{"Remove either the storage attribute or linked_clone", set("linked_clone", true, "storage", "local-lvm"), either(omit("storage"), omit("linked_clone"))},
		{
			"Create the VM on that node, or remove linked_clone",
			set("linked_clone", true, "template", 9001, "node", "pve2"),
			either(set("node", "pve1"), omit("linked_clone")),
		},
		{"Set template, or remove linked_clone", do(omit("template"), set("linked_clone", true)), either(set("template", 9000), omit("linked_clone"))},
		{
			"Set the storage attribute of this volume or of the VM",
			do(omit("template"), set("disks.scsi0.size_gib", 1)),
			either(set("storage", "local-lvm"), set("disks.scsi0.storage", "local-lvm")),
		},
		{"Set the VM's storage attribute, or", do(omit("template"), set("cloud_init.user", "admin")), either(set("storage", "local-lvm"))},
		{
			"Set template, import_from of a disk, or an image in cdrom",
			do(blank, set("disks.scsi0.size_gib", 10)),
			either(set("template", 9000), set("disks.scsi0.import_from", cloudImage), set("cdrom.ide0.volume_id", installer)),
		},
		{"If a blank VM is intended, set boot_order", do(blank, set("disks.scsi0.size_gib", 10)), either(do(set("boot_order", list{"scsi0"}), isNotTold("blank")))},
		{
			"list a network device in boot_order, or destroy",
			do(apply, blank, set("disks.scsi0.size_gib", 10), replace),
			either(do(set("network.net0.bridge", "vmbr0", "boot_order", list{"net0"}), replace)),
		},
		{"or set boot_order to another device", set("drop_inherited", list{"scsi0"}), either(omit("drop_inherited"), set("boot_order", list{"net0"}))},
		{
			"or set seed.slot to another slot",
			do(seed, set("seed.slot", "ide0", "cdrom.ide0.volume_id", installer)),
			either(omit("cdrom"), set("seed.slot", "ide3")),
		},
		{
			"or use seed instead of cloud_init",
			set("cloud_init.user", "admin", "cdrom.ide2.volume_id", installer),
			either(do(omit("cdrom"), set("cdrom.ide0.volume_id", installer)), do(omit("cloud_init"), seed)),
		},
		{"Lower cpu.cores or cpu.sockets", set("cpu.cores", 500), either(set("cpu.cores", 2))},
		{
			"To keep the token, set mapping in place of host",
			do(stickMapping, set("usb.usb0.host", "1234:5678")),
			either(set("usb.usb0", object{"mapping": "stick"}), asRoot),
		},
		{"Set mapping to the name of a resource mapping", do(stickMapping, set("usb.usb0", object{})), either(set("usb.usb0.mapping", "stick"))},
		{"Remove the replication attribute", replicated, either(omit("replication"))},
		{
			"with the agent installed in the guest",
			set("agent.enabled", false, "rolling_update", object{"group": "web", "ready_command": list{"true"}}),
			either(set("agent.enabled", true)),
		},
		{"Size, storage and format are set on the proxmox_volume", do(held, set("disks.scsi1.size_gib", 3)), either(omit("disks.scsi1.size_gib"))},
		{"without the ha and replication attributes", do(held, set("ha", object{})), either(omit("ha"))},
	})
}

func TestChangedVM(t *testing.T) {
	t.Parallel()
	scratch := object{"size_gib": 1, "on_removal": "destroy"}
	pendingDisk := do(apply, applied("disks.sata1", object{"size_gib": 1, "format": "raw"}))
	rebooted := do(later, inPVE(http.MethodPost, "status/reboot", nil))
	follow(t, vm, []remedy{
		{"to let the apply do that", do(apply, set("cpu.cores", 3)), either(do(apply, applied("reboot", "auto"), has("reboot_required", "[]")))},
		{
			"To keep it, set network = { net0 = {} }",
			do(templateHas(params{"delete": "net0"}), applied("network.net0.bridge", "vmbr0"), omit("network")),
			either(set("network.net0", object{})),
		},
		{
			"To remove it, first change boot_order",
			do(omit("template"), set("storage", "local-zfs"), applied("disks.scsi0.size_gib", 10, "disks.scsi1.size_gib", 1), omit("disks.scsi0")),
			either(set("disks.scsi0", object{}), do(applied("disks.scsi0", object{}, "boot_order", list{"scsi1"}), rebooted, omit("disks.scsi0"))),
		},
		{
			"from boot_order too, or keep it",
			do(applied("cdrom.ide0.volume_id", installer, "boot_order", list{"scsi0", "ide0"}), omit("cdrom")),
			either(set("boot_order", list{"scsi0"})),
		},
		{
			"changing the slot does not move a volume",
			do(applied("disks.scsi1", scratch), set("disks", object{"scsi2": scratch})),
			either(set("disks.scsi2.moved_from", "scsi1", "reboot", "auto"), do(omit("disks"), apply, set("disks.scsi2", scratch))),
		},
		{
			"To add a new disk, keep the entry of scsi0",
			do(applied("disks.scsi0.size_gib", 10), set("disks", object{"virtio0": object{"size_gib": 10}})),
			either(set("disks.virtio0.moved_from", "scsi0", "reboot", "auto"), set("disks.scsi0.size_gib", 10)),
		},
		{"which stops the VM for the move", do(apply, set("disks.virtio0.moved_from", "scsi0")), either(set("reboot", "auto"), stopped)},
		{"or keep the volume's size until the guest has been rebooted", do(pendingDisk, set("disks.sata1.size_gib", 2)), either(set("reboot", "auto"), stopped)},
		{`Reboot the guest first, or set power = "stopped"`, do(pendingDisk, set("disks.sata1.format", "qcow2")), either(rebooted, stopped)},
		{`Reboot the VM first, or set power = "stopped"`, do(pendingDisk, set("disks.sata1.storage", "local-lvm")), either(rebooted, stopped)},
		{
			"or configure that slot and storage",
			do(applied("cloud_init.user", "admin"), set("cloud_init.drive_storage", "local-lvm")),
			either(stopped, set("cloud_init.drive_storage", "shared-nfs")),
		},
		{
			`Set volume_id = "none" for those drives`,
			do(applied("cdrom.ide0.volume_id", installer), set("node", "pve2")),
			either(set("cdrom.ide0.volume_id", "none")),
		},
		{
			"does not recreate the guest on the other node",
			do(applied("cdrom.ide0.volume_id", installer), set("node", "pve2")),
			either(set("node", "pve1"), set("allowed_nodes", list{"pve1", "pve2"})),
		},
		{
			"or change node in a later one",
			do(stickMapping, applied("usb.usb0.mapping", "stick"), omit("usb"), set("node", "pve2")),
			either(stopped, do(applied("node", "pve1"), set("node", "pve2"))),
		},
		{
			"replication attribute first, or stop the VM",
			do(replicated, applied("storage", "local-zfs"), set("node", "pve3")),
			either(stopped, do(applied("node", "pve1", "replication.pve3", object{}), set("node", "pve3"))),
		},
		{"and turn it on in a later apply", do(reinstall, set("protection", true)), either(do(applied("protection", false), set("protection", true)))},
		{"Otherwise remove it from reinstall.keep", do(reinstall, set("reinstall.keep", list{"scsi0"})), either(omit("reinstall.keep"))},
		{
			"Correct the slot in reinstall.keep",
			do(set("disks.scsi1", scratch), reinstall, set("reinstall.keep", list{"scsi2"})),
			either(set("reinstall.keep", list{"scsi1"})),
		},
		{
			"Set wait_for, or a ready check",
			do(reinstall, set("reinstall.rollback", true)),
			either(do(set("wait_for", "agent"), isNotTold("only if it fails to start"))),
		},
		{
			"or import_from of the disk that the VM boots from",
			do(omit("template"), set("storage", "local-lvm", "disks.scsi0.size_gib", 10), apply, omit("disks.scsi0.size_gib"), reinstall),
			either(set("template", 9000), set("disks.scsi0.import_from", cloudImage)),
		},
		{
			"or restart the VM with the new os_type first",
			do(applied("cloud_init.user", "admin"), set("os_type", "win10", "cloud_init.password_wo", "correct horse", "cloud_init.password_wo_version", 1)),
			either(stopped),
		},
	})
}

func TestVMThatCannotStart(t *testing.T) {
	t.Parallel()
	hotplug, numa := set("hotplug", list{"memory"}, "memory.mib", 2048), set("cpu.numa", true)
	numaNode := do(numa, set("cpu.cores", 1, "memory.mib", 2048, "numa_nodes.numa0", object{"cpus": list{"0"}, "memory_mib": 2048}))
	igd := do(gpu, set("pci.hostpci0.legacy_igd", true, "vga.type", "none"))
	follow(t, vm, []remedy{
		{"Set cpu.numa = true, or remove memory from hotplug", hotplug, either(numa, omit("hotplug"))},
		{"Remove numa_nodes, or remove memory from hotplug", do(hotplug, numaNode), either(omit("numa_nodes"), omit("hotplug"))},
		{
			"Lower balloon_mib, or raise mib",
			set("memory", object{"mib": 1024, "balloon_mib": 2048}),
			either(set("memory.mib", 2048), set("memory.balloon_mib", 512)),
		},
		{"Set cpu.numa = true, or remove memory.hugepages", do(set("memory.hugepages", "2"), asRoot), either(numa, omit("memory.hugepages"))},
		{"Set memory_mib.", do(numaNode, omit("numa_nodes.numa0.memory_mib")), either(numaNode)},
		{"Set policy to preferred", do(numaNode, set("numa_nodes.numa0.host_nodes", list{"0"})), either(set("numa_nodes.numa0.policy", "bind"), numaNode)},
		{
			"Set host_nodes to one node",
			do(asRoot, numaNode, set("memory.hugepages", "2")),
			either(set("numa_nodes.numa0.host_nodes", list{"0"}, "numa_nodes.numa0.policy", "bind"), omit("memory.hugepages")),
		},
		{"Set cpu.type to a 64-bit model", set("bios", "ovmf", "cpu.type", "kvm32"), either(set("cpu.type", "x86-64-v2-AES"), set("bios", "seabios"))},
		{"or remove amd_sev", do(asRoot, stopped, set("amd_sev.type", "std")), either(set("bios", "ovmf"), omit("amd_sev"))},
		{"Set viommu, or remove aw_bits", set("machine", object{"type": "q35", "aw_bits": 48}), either(set("machine.viommu", "intel"), omit("machine.aw_bits"))},
		{"or remove the pcie attribute", do(gpu, set("pci.hostpci0.pcie", true)), either(set("machine.type", "q35"), omit("pci.hostpci0.pcie"))},
		{"without memory_mib", do(igd, set("vga.type", "std")), either(igd)},
		{"Set rombar = true", do(igd, set("pci.hostpci0.rombar", false)), either(set("pci.hostpci0.rombar", true))},
		{"Remove primary_gpu", do(igd, set("pci.hostpci0.primary_gpu", true)), either(omit("pci.hostpci0.primary_gpu"))},
		{`Set machine.type = "pc"`, do(igd, set("machine.type", "q35")), either(set("machine.type", "pc"))},
		{`Set host = "0000:00:02.0"`, do(igd, set("pci.hostpci0.host", "0000:01:00.0")), either(igd)},
		{"or remove legacy_igd", do(igd, set("vga.type", "std")), either(omit("pci.hostpci0.legacy_igd"))},
	})
}

var (
	stickMapping = inPVE(http.MethodPost, "/cluster/mapping/usb", params{"id": "stick", "map": "node=pve1,id=1234:5678"})
	gpu          = do(asRoot, stopped, set("pci.hostpci0.host", "0000:00:02.0"))
	reinstall    = do(applied("reinstall.trigger", "1"), set("reinstall.trigger", "2"))
)

func TestVMAfterAnOperatorOrAFailure(t *testing.T) {
	t.Parallel()
	other := inPVE(http.MethodPost, "/nodes/pve1/qemu", params{"vmid": 500, "scsi0": "local-zfs:1"})
	unreplicated := object{"size_gib": 1, "storage": "local-lvm", "replicate": false}
	detached := do(stopped, applied("disks.scsi1", unreplicated), omit("disks"), apply)
	follow(t, vm, []remedy{
		{"To keep it instead, fix the cause", failing("status/start"), either(untaint)},
		{"To finish it:", killedCreation, either(imports("20000"), inPVE(http.MethodDelete, "", nil))},
		{"Choose another vmid, or omit it to get a free one", do(applied("vmid", 20000), loseState), either(omit("vmid"), set("vmid", 20001), imports("20000"))},
		{
			"To leave it as it is, remove this attribute",
			do(apply, other, configured(params{"scsi1": "local-zfs:vm-500-disk-0"}),
				applied("disks.scsi1.attach", "local-zfs:vm-500-disk-0"), omit("disks.scsi1.attach"), set("disks.scsi1.size_gib", 2)),
			either(omit("disks.scsi1.size_gib")),
		},
		{
			"import it as a proxmox_volume with the id adopt:local-zfs:vm-20050-disk-0",
			do(inPVE(http.MethodPost, "/nodes/pve1/qemu", params{"vmid": 20050, "scsi0": "local-zfs:2"}), set("disks.scsi1.volume", "local-zfs:vm-20050-disk-0")),
			either(beside(volume, imports("adopt:local-zfs:vm-20050-disk-0"))),
		},
		{
			"and apply to attach the volume",
			do(detached, set("disks.scsi2", object{"attach": "local-lvm:vm-20000-disk-0", "size_gib": 2})),
			either(do(omit("disks.scsi2.size_gib"), apply, set("disks.scsi2.size_gib", 2))),
		},
		{
			"or attach it with replicate = false",
			do(set("storage", "local-zfs"), detached, replicated),
			either(set("disks.scsi2", object{"attach": "local-lvm:vm-20000-disk-0", "replicate": false}), configured(params{"delete": "unused0"})),
		},
		{
			"Before you remove it, apply on_removal",
			do(replicated, applied("storage", "local-zfs", "disks.scsi1", unreplicated), omit("disks")),
			either(do(applied("disks.scsi1", unreplicated, "disks.scsi1.on_removal", "destroy"), omit("disks"))),
		},
		{"Remove linked_clone while restore_from is set", do(backedUp, set("linked_clone", true, "vmid", 20001), loseState), either(omit("linked_clone"))},
		{
			"To restore it afterwards, give restore_trigger a new value",
			do(backedUp, imports("20000"), set("on_boot", true, "vmid", 20000)),
			either(replace, do(apply, set("restore_trigger", "again"), planSays(isRestored))),
		},
		{
			"To write it anyway, change password_wo_version",
			do(applied("cloud_init", object{"password_wo": "correct horse", "password_wo_version": 1}), imports("20000"), set("on_boot", true)),
			either(do(apply, set("cloud_init.password_wo_version", 2))),
		},
		{
			"Use cloud_init.password_wo in place of the seed",
			set("os_type", "win10", "seed", object{"storage": "seeds", "user": "admin", "password_wo": "correct horse", "password_wo_version": 1}),
			either(do(omit("seed"), set("cloud_init.password_wo", "correct horse", "cloud_init.password_wo_version", 1))),
		},
	})
}

func TestTemplate(t *testing.T) {
	t.Parallel()
	follow(t, template, []remedy{
		{
			"Set import_from of a disk to a cloud image, or remove customize",
			set("customize", object{"storage": "seeds", "user_data": "#cloud-config\n{}\n"}),
			either(omit("customize")),
		},
	})
}

// failing makes the next call of a path below the guest fail.
func failing(path string) action {
	return func(u *user) {
		u.lab.InjectFault(u.t, pvelab.Fault{Path: ".*/" + path, Status: http.StatusBadRequest, Text: "refused"})
	}
}

// backedUp creates the guest, backs it up, and asks for the restore of that backup.
func backedUp(u *user) {
	do(stopped, apply, inPVE(http.MethodPost, "/nodes/pve1/vzdump", params{"vmid": 20000, "storage": "local"}))(u)
	var backups []struct{ VolID string }
	protocol.Must(u.t, u.lab.Hand.List(u.t.Context(), "/nodes/pve1/storage/local/content", params{"content": "backup"}, &backups))
	set("restore_from", backups[0].VolID, "restore_trigger", backups[0].VolID)(u)
}
