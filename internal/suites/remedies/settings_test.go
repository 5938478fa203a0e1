package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestEditsWithoutEffect(t *testing.T) {
	t.Parallel()
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
	const yescrypt, deletesNetplan = "$y$j9T$salt$hash", "#cloud-config\nruncmd: ['rm /etc/netplan/*']\n"
	addressed := set("seed.storage", "seeds", "seed.interfaces.net0.ipv4.method", "dhcp")
	follow(t, vm, []remedy{
		{
			"To move a disk, set its own storage",
			do(apply, set("storage", "local-lvm")),
			either(do(applied("disks.scsi0.storage", "local-lvm"), has("devices.scsi0", "local-lvm:"))),
		},
		{
			"To get a disk with the image",
			do(applied("disks.scsi1.size_gib", 8), set("disks.scsi1.import_from", cloudImage)),
			either(replace, do(omit("disks.scsi1.import_from"), set("disks.scsi2.import_from", cloudImage))),
		},
		{
			"or use a source that has this value",
			do(beside(template, set("bios", "ovmf", "efi_disk.type", "4m")), set("template", 9100, "efi_disk.pre_enrolled_keys", true)),
			either(omit("efi_disk.pre_enrolled_keys"), set("template", 9000)),
		},
		{
			"Configure that version or a newer one",
			do(stopped, applied("machine.type", "pc-q35-9.2"), set("machine.type", "q35")),
			either(set("machine.type", "pc-q35-10.0"), configured(params{"machine": "q35"})),
		},
		{
			"To add a device, configure it",
			do(applied("drop_inherited", list{"net0"}), omit("drop_inherited")),
			either(do(applied("network.net0.bridge", "vmbr0"), has("devices.net0", "vmbr0"))),
		},
		{
			"Set another name for one of them",
			do(addressed, set("network.net1.bridge", "vmbr0", "seed.interfaces.net1", object{"name": "eth0", "ipv4": object{"method": "dhcp"}})),
			either(set("seed.interfaces.net1.name", "ens19"), set("seed.interfaces.net0.name", "ens18")),
		},
		{
			"Move that change into interfaces",
			do(addressed, set("seed.user_data", deletesNetplan)),
			either(do(omit("seed.user_data"), isNotTold("Each boot undoes")),
				do(set("seed.user_data", deletesNetplan+"updates: {network: {when: [boot-new-instance]}}\n"), isNotTold("Each boot undoes"))),
		},
		{
			"Remove that colon from its comment",
			set("cloud_init.ssh_keys", list{key + " work: laptop"}),
			either(do(set("cloud_init.ssh_keys", list{key + " work:laptop"}), isNotTold("colon")),
				do(omit("cloud_init"), addressed, set("seed.ssh_keys", list{key + " work: laptop"}), isNotTold("colon"))),
		},
		{
			"openssl passwd -6",
			set("cloud_init.password_wo", yescrypt, "cloud_init.password_wo_version", 1),
			either(do(set("cloud_init.password_wo", "$6$salt$hash"), isNotTold("openssl")),
				do(omit("cloud_init"), addressed, set("seed.password_wo", yescrypt, "seed.password_wo_version", 1), isNotTold("openssl"))),
		},
		{
			"set seed.instance_id to the current one",
			do(apply, set("seed", object{"storage": "seeds", "user_data": "#cloud-config\n{}\n"})),
			either(do(set("seed.instance_id", "current"), isNotTold("to the current one"))),
		},
	})
	follow(t, container, []remedy{
		{"openssl passwd -6", set("password_wo", yescrypt), either(do(set("password_wo", "$6$salt$hash"), isNotTold("openssl")))},
		{
			"authorized_keys inside the container",
			do(applied("reinstall.trigger", "1"), set("ssh_keys", list{key})),
			either(do(set("reinstall.trigger", "2"), isNotTold("keys inside"))),
		},
	})
}

func TestCertificates(t *testing.T) {
	t.Parallel()
	efi, keys := do(stopped, set("bios", "ovmf", "efi_disk.type", "4m")), set("efi_disk.pre_enrolled_keys", true)
	all, none := set("efi_disk.ms_cert", "2023k"), omit("efi_disk.ms_cert")
	follow(t, vm, []remedy{
		{`Set ms_cert = "2023k"`, do(efi, keys, apply, set("efi_disk.ms_cert", "2023w")), either(all, none)},
		{"Remove ms_cert, or create the disk", do(efi, all), either(keys, none)},
	})
}

func TestMoreReasonsNotToStart(t *testing.T) {
	t.Parallel()
	share := post("/cluster/mapping/dir", params{"id": "share", "map": "node=pve1,path=/srv"})
	follow(t, vm, []remedy{
		{
			"raise cpu.phys_bits",
			do(stopped, set("hotplug", list{"memory"}, "cpu", object{"type": "host", "numa": true, "phys_bits": "32"}, "memory.mib", 4096)),
			either(set("memory.mib", 2048), set("cpu.phys_bits", "40"), omit("hotplug")),
		},
		{
			"Remove legacy_igd from the other devices",
			do(gpu, set("vga.type", "none", "pci.hostpci0.legacy_igd", true, "pci.hostpci1", object{"host": "0000:01:00.0", "legacy_igd": true})),
			either(omit("pci.hostpci1.legacy_igd")),
		},
		{"Set vga.memory_mib to one of these", set("vga", object{"type": "cirrus", "memory_mib": 32}), either(set("vga.memory_mib", 16), set("vga.type", "std"))},
		{"or remove intel_tdx", do(asRoot, stopped, set("intel_tdx", object{"type": "tdx", "attestation": false})), either(set("bios", "ovmf"), omit("intel_tdx"))},
		{
			"Remove expose_acl",
			do(share, set("os_type", "win10", "virtiofs.virtiofs0", object{"mapping": "share", "expose_acl": true})),
			either(omit("virtiofs.virtiofs0.expose_acl")),
		},
		{"Set it to a power of two", do(asRoot, set("shared_memory.size_mib", 33)), either(set("shared_memory.size_mib", 32))},
		{"the CPU types in", set("cpu.type", "Unheard"), either(set("cpu.type", "x86-64-v2-AES"))},
	})
}

func TestSlotsAndDevices(t *testing.T) {
	t.Parallel()
	device := do(asRoot, stopped, set("disks.scsi1.host_device", "/dev/sdb"))
	drives := func(slots ...string) action {
		return func(u *user) {
			for _, slot := range slots {
				set("cdrom."+slot+".volume_id", "none")(u)
			}
		}
	}
	allIDE, allSATA := drives("ide0", "ide1", "ide2", "ide3"), drives("sata0", "sata1", "sata2", "sata3", "sata4", "sata5")
	imported := do(omit("template"), set("storage", "local-lvm", "disks.scsi0.import_from", cloudImage))
	follow(t, vm, []remedy{
		{"attribute from this disk", do(device, set("disks.scsi1.size_gib", 1)), either(omit("disks.scsi1.size_gib"))},
		{
			"is a host device. Log in as root@pam",
			do(
				stopped,
				apply,
				func(u *user) {
					_, err := u.lab.Do(http.MethodPut, u.path+"/config", map[string]string{"scsi1": "/dev/sdb"})
					protocol.Must(u.t, err)
				},
				set("disks.scsi1.host_device", "/dev/sdb", "disks.scsi1.backup", false),
			),
			either(asRoot),
		},
		{"no free slot for the cloud-init drive", do(imported, allIDE, set("cloud_init.user", "admin")), either(set("cloud_init.drive_slot", "sata0"))},
		{
			"free a slot first",
			do(imported, allIDE, allSATA, reinstall),
			either(do(omit("cdrom.sata5"), stopped, applied("reinstall.trigger", "1"), set("reinstall.trigger", "2"))),
		},
		{
			"To boot the image, set boot_order",
			do(imported, stopped, set("disks.scsi1.size_gib", 1), reinstall, configured(params{"boot": "order=scsi1"})),
			either(do(set("boot_order", list{"scsi0"}), isNotTold("To boot the image"))),
		},
	})
	follow(t, template, []remedy{
		{
			"none for the seed of customize",
			do(
				allIDE,
				set("disks.scsi0", object{"import_from": cloudImage, "storage": "local-zfs"}, "customize", object{"storage": "seeds", "user_data": "#cloud-config\n{}\n"}),
			),
			either(omit("cdrom.ide3"), set("cloud_init.drive_slot", "sata0")),
		},
	})
	lines := func(lines ...string) action {
		return func(u *user) { protocol.Must(u.t, u.lab.SetLXCLines(20000, lines...)) }
	}
	idmap := lines("lxc.idmap: u 0 100000 65536")
	follow(t, container, []remedy{
		{"No API call can write these lines", do(reinstall, idmap), either(do(lines(), stopped, apply, idmap, set("power", "running")))},
		{
			"to a ZFS, Btrfs or directory storage",
			do(
				beside(container, stopped, set("as_template", true, "root_volume.size_gib", 0)),
				omit("template"),
				set("clone_from", 9100, "root_volume.storage", "local-lvm"),
			),
			either(do(stopped, applied("root_volume.storage", "local-zfs"), applied("root_volume.size_gib", 4), set("root_volume.storage", "local-lvm"))),
		},
	})
}
