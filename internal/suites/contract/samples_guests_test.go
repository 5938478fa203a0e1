package contract

import (
	"bytes"
	"encoding/base64"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The keys of these tables may list several attributes, separated by spaces.
var commonSamples = map[string]sample{
	"comment description": of("First", "Second"),
	"timeouts.create timeouts.read timeouts.update timeouts.delete": of("20m", "25m"),
	"node nodes":    of("pve2", "pve3"),
	"pool":          of("one", "two").after(all(post("/pools", "poolid=one"), post("/pools", "poolid=two"))),
	"bridge":        of("vmbr1", "vmbr0"),
	"size_gib":      of(1, 2, 3, 4),
	"schedule":      of("*/5", "*/10"),
	"timezone":      of("Europe/Paris", "Europe/Rome"),
	"domain":        of("example.com", "example.org"),
	"servers peers": of("192.0.2.1", "192.0.2.2"),
	"mac_address":   of("BC:24:11:AA:00:01", "BC:24:11:AA:00:02"),
	"ssh_keys":      of(sshKey('a'), sshKey('b')),
	"keyboard":      of("de", "fr"),
	"ipv4":          {content: o{"address": "10.9.0.5/24"}},
	"ipv6":          {content: o{"address": "2a01:4f8::5/64"}},
	"ipv4.address":  of("10.9.0.5/24", "10.9.0.6/24"),
	"ipv6.address":  of("2a01:4f8::5/64", "2a01:4f8::6/64"),
	"ipv4.gateway":  of("10.9.0.1", "10.9.0.2"),
	"ipv6.gateway":  of("2a01:4f8::1", "2a01:4f8::2"),
	"ipv4.method":   of("dhcp").and(o{"address": nil}),
	"ipv6.method":   of("dhcp", "auto").and(o{"address": nil}),
	"mtu":           of(1400, 1450),
}

func sshKey(filling byte) string {
	raw := append([]byte("\x00\x00\x00\x0bssh-ed25519\x00\x00\x00\x20"), bytes.Repeat([]byte{filling}, 32)...)
	return "ssh-ed25519 " + base64.StdEncoding.EncodeToString(raw)
}

var stopped = o{"/power": "stopped"}

// backups returns a setup that saves a guest on 1 and 2 January 2026.
func backups(guest setup) setup {
	return func(t testing.TB, lab *protocol.Lab) {
		guest(t, lab)
		for day := range 2 {
			lab.Clock().Pin(time.Date(2026, 1, 1+day, 0, 0, 0, 0, time.UTC))
			post("/nodes/pve1/vzdump", "vmid=110", "storage=local")(t, lab)
		}
		lab.Clock().Pin(time.Time{})
	}
}

// guestSamples are for what VMs, templates and containers have in common.
var guestSamples = map[string]sample{
	"vm.name template.name hostname":       of("one", "two"),
	"vm.vmid container.vmid":               of(20010, 20011),
	"drop_inherited":                       of("net5", "net6"),
	"allowed_nodes":                        of("pve1", "pve2"),
	"placement":                            needs(o{"allowed_nodes": []any{"pve1", "pve2"}}),
	"tags":                                 of("prod", "web"),
	"hook_script":                          of("local:snippets/hook.pl", "local:snippets/user.yaml"),
	"memory.mib":                           of(1024, 1536),
	"power":                                of("stopped", "running"),
	"wait_for":                             of("addresses", "none").and(o{"network": o{"net0": o{}}, "power": "stopped"}),
	"shutdown_timeout":                     of("90s", "0s"),
	"reinstall.trigger":                    of("one", "two"),
	"vm.replication container.replication": {keys: []string{"pve2", "pve3"}},
	"vm.network template.network container.network": {keys: []string{"net1", "net2"}, vary: "vlan"},
	"network.trunks": of("10", "20"),
	"ha.state":       of("stopped", "started"),
	"ha.group":       of("one", "two").after(all(post("/cluster/ha/groups", "group=one", "nodes=pve1"), post("/cluster/ha/groups", "group=two", "nodes=pve1"))),
	"disks.storage efi_disk.storage tpm.storage":          of("local-lvm", "shared-nfs"),
	"root_volume.storage mount_points.storage vm.storage": of("local-lvm", "local-zfs"),
}

func limit(needed ...string) sample {
	with := o{}
	for _, each := range needed {
		with[each] = 2
	}
	return of(5, 6).and(with)
}

var mappings = all(
	func(t testing.TB, lab *protocol.Lab) { objecttest.PlugGPUs(t.(*testing.T), lab) },
	post("/cluster/mapping/pci", "id=one", "map=node=pve1,path=0000:01:00.0,id=10de:2204"),
	post("/cluster/mapping/pci", "id=two", "map=node=pve1,path=0000:03:00.0,id=10de:2236"),
	post("/cluster/mapping/usb", "id=one", "map=node=pve1,id=1a86:7523"), post("/cluster/mapping/usb", "id=two", "map=node=pve1,id=1a86:7524"),
	post("/cluster/mapping/dir", "id=one", "map=node=pve1,path=/srv/one"), post("/cluster/mapping/dir", "id=two", "map=node=pve1,path=/srv/two"),
)

func volume(name string) setup {
	return managed("volume", o{"name": name, "storage": "local-zfs", "size_gib": 1})
}

func luns(t testing.TB, lab *protocol.Lab) {
	post("/storage", "storage=san", "type=iscsi", "portal=192.0.2.9", "target=iqn.2003-01.org.example:one")(t, lab)
	protocol.Must(t, lab.AddLUN("san:0.0.1.one", 1<<30))
	protocol.Must(t, lab.AddLUN("san:0.0.2.two", 1<<30))
}

var vmSamples = map[string]sample{
	"vm.template": of(9000, 9002).after(all(post("/nodes/pve1/qemu/9000/clone", "newid=9002", "full=1"), post("/nodes/pve1/qemu/9002/template"))),
	"vm.restore_from": of("local:backup/vzdump-qemu-110-2026_01_01-00_00_00.vma", "local:backup/vzdump-qemu-110-2026_01_02-00_00_00.vma").
		after(backups(post("/nodes/pve1/qemu", "vmid=110", "scsi0=local-lvm:1"))),
	"vm.restore_trigger": of("one", "two").and(o{"restore_from": "local:backup/vzdump-qemu-110-2026_01_01-00_00_00.vma"}).
		after(backups(post("/nodes/pve1/qemu", "vmid=110", "scsi0=local-lvm:1"))),
	"vm.linked_clone":                   needs(o{"storage": nil}),
	"vm.reinstall.erase":                of("scsi1", "scsi2").and(o{"/disks": o{"scsi1": o{"size_gib": 1}, "scsi2": o{"size_gib": 1}}}),
	"vm.reinstall.keep":                 of("scsi1", "scsi2").and(o{"/disks": o{"scsi1": o{"size_gib": 1}, "scsi2": o{"size_gib": 1}}}),
	"template.vmid":                     of(9110, 9111),
	"template.storage vm_state_storage": of("local-lvm", "shared-nfs"),
	"args":                              of("-no-reboot", "-no-shutdown"),
	"boot_order":                        of("scsi0", "net0"),
	"start_date":                        of("2006-06-17T16:01:21", "2007-06-17"),
	"scsi_controller":                   of("virtio-scsi-pci", "pvscsi"),
	"vm.os_type template.os_type":       of("wxp", "w2k"), // PVE pins the machine of a VM that becomes a Windows VM.
	"hotplug":                           of("network", "disk"),

	"vm.architecture": of("x86_64", "aarch64").and(o{"/drop_inherited": []any{"ide2"}, "/cpu.type": "max", "/bios": "ovmf", "/efi_disk": o{}}).
		after(put("/nodes/pve1/qemu/9000/config", "delete=vmgenid")),

	"cpu.affinity": of("0", "0-1"), "cpu.flags": of("+aes", "-pcid"), "cpu.hv_vendor_id": of("one", "two"), "cpu.phys_bits": of("host", "40"),
	"cpu.type": of("host", "x86-64-v3"), "cpu.vcpus": needs(o{"cores": 4}),
	"memory.balloon_mib": of(256, 384), "memory.hugepages memory.keep_hugepages": needs(o{"/cpu.numa": true}),
	"numa_nodes":             {keys: []string{"numa0"}, with: o{"/cpu.numa": true}, content: o{"memory_mib": 2048}},
	"shared_memory.size_mib": of(2, 4), "numa_nodes.cpus": of("0", "1"), "numa_nodes.host_nodes": of("0", "1").and(o{"policy": "bind"}),
	"numa_nodes.memory_mib": of(1024, 2048).and(o{"/cpu.numa": false}), // With NUMA, memory.mib would have to change too.
	"amd_sev intel_tdx":     needs(o{"/bios": "ovmf"}), "vga.clipboard": needs(o{"type": "std"}),
	"disks.snapshot": needs(o{"/machine.type": "pc-i440fx-9.0"}), "pci.legacy_igd": needs(o{"host": "0000:00:02.0", "/vga.type": "none"}),
	"machine.type": of("q35", "pc-i440fx-9.0"), "machine.viommu": needs(o{"type": "q35"}), "machine.aw_bits": of(39, 48).and(o{"type": "q35", "viommu": "intel"}),
	"smbios.family smbios.manufacturer smbios.product smbios.serial smbios.sku smbios.version shared_memory.name": of("one", "two"),

	"disks":                    {keys: []string{"scsi1", "scsi2"}, content: o{"size_gib": 1}, vary: "cache"},
	"disks.serial disks.model": of("one", "two"), "disks.vendor disks.product": of("one", "two"), "disks.wwn": of("0x5000c50015ea71aa", "0x5000c50015ea71ab"),

	"disks.format efi_disk.format": of("qcow2", "raw").and(o{"storage": "shared-nfs"}),

	"disks.import_from":                   of(diskImage, "local-lvm:vm-110-disk-0").and(o{"size_gib": 4}).after(post("/nodes/pve1/qemu", "vmid=110", "scsi0=local-lvm:1")),
	"efi_disk.ms_cert":                    of("2023k").and(o{"type": "4m", "pre_enrolled_keys": true}),
	"disks.lun":                           of("san:0.0.1.one", "san:0.0.2.two").and(o{"size_gib": nil}).after(luns),
	"disks.host_device":                   of("/dev/sdb").and(o{"size_gib": nil}),
	"disks.moved_from":                    of("sata1", "sata2"),
	"disks.attach":                        of("local-zfs:vm-20000-disk-1").and(o{"size_gib": nil}),
	"disks.volume":                        of("local-zfs:vm-20000-disk-0", "local-zfs:vm-20001-disk-0").and(o{"size_gib": nil}).after(all(volume("one"), volume("two"))),
	"iops_max":                            limit("iops"),
	"iops_read_max":                       limit("iops_read"),
	"iops_write_max":                      limit("iops_write"),
	"mbps_max":                            limit("mbps"),
	"mbps_read_max":                       limit("mbps_read"),
	"mbps_write_max":                      limit("mbps_write"),
	"iops_max_seconds":                    limit("iops", "iops_max"),
	"iops_read_max_seconds":               limit("iops_read", "iops_read_max"),
	"iops_write_max_seconds":              limit("iops_write", "iops_write_max"),
	"mbps_max_seconds":                    limit("mbps", "mbps_max"),
	"mbps_read_max_seconds":               limit("mbps_read", "mbps_read_max"),
	"mbps_write_max_seconds":              limit("mbps_write", "mbps_write_max"),
	"vm.tpm":                              {vary: "storage", with: stopped},
	"efi_disk tpm":                        {vary: "storage"},
	"cdrom":                               {keys: []string{"sata1", "sata2"}},
	"cdrom.volume_id":                     of("local:iso/debian-13.1.0-amd64-netinst.iso", "none"),
	"vm.serial template.serial":           {keys: []string{"serial1", "serial2"}},
	"serial.device":                       of("/dev/ttyS0", "socket"),
	"parallel":                            {keys: []string{"parallel0", "parallel1"}},
	"parallel.device":                     of("/dev/parport0", "/dev/parport1"),
	"usb":                                 {keys: []string{"usb0", "usb1"}, content: o{"host": "1-2"}, prepare: mappings},
	"usb.host":                            of("1-2", "spice").needed(),
	"pci":                                 {keys: []string{"hostpci0"}, content: o{"host": "0000:01:00.0"}, prepare: mappings},
	"pci.host":                            of("0000:01:00.0", "0000:02:00.0").needed(),
	"pci.mdev":                            of("nvidia-63", "nvidia-64"),
	"pci.rom_file":                        of("one.bin", "two.bin"),
	"pci.pcie":                            needs(o{"/machine.type": "q35"}),
	"usb.mapping pci.mapping":             of("one", "two").and(o{"host": nil}).needed(),
	"virtiofs":                            {keys: []string{"virtiofs0"}, prepare: mappings},
	"virtiofs.mapping":                    of("one", "two"),
	"pci.vendor_id pci.device_id":         of("0x10de", "0x1234"),
	"pci.sub_vendor_id pci.sub_device_id": of("0x10de", "0x1234"),
	"cloud_init.interfaces seed.interfaces customize.interfaces": {keys: []string{"net0"}, content: o{"ipv4": o{"address": "10.9.0.5/24"}}},
	"cloud_init":                              {vary: "user"},
	"cloud_init.drive_slot seed.slot":         of("ide0", "ide1").and(stopped),
	"cloud_init.drive_storage":                of("local-lvm", "shared-nfs").and(stopped),
	"template.cloud_init.drive_slot":          of("ide0", "ide1"),
	"template.cloud_init.drive_storage":       of("local-lvm", "shared-nfs"),
	"custom.meta custom.network custom.user":  of("local:snippets/user.yaml", "local:snippets/meta.yaml"),
	"custom.vendor":                           of("local:snippets/user.yaml", "local:snippets/meta.yaml"),
	"cloud_init.user seed.user seed_iso.user": of("ann", "bob"),
}

var containerSource = all(
	post("/nodes/pve1/lxc", "vmid=110", "ostemplate="+osTemplate, "rootfs=local-zfs:1", "unprivileged=1"),
	func(t testing.TB, lab *protocol.Lab) {
		protocol.Must(t, lab.Hand.MakeContainerTemplate(t.Context(), "pve1", 110))
	},
	post("/nodes/pve1/lxc", "vmid=111", "ostemplate="+osTemplate, "rootfs=local-zfs:1", "unprivileged=1"),
)

var containerSamples = map[string]sample{
	"container.template":     of(osTemplate, "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"),
	"clone_from":             of(110, 111).and(o{"template": nil}).after(containerSource),
	"container.linked_clone": needs(o{"template": nil, "clone_from": 110, "root_volume": nil}).after(containerSource),
	"container.restore_from": of("local:backup/vzdump-lxc-110-2026_01_01-00_00_00.tar", "local:backup/vzdump-lxc-110-2026_01_02-00_00_00.tar").
		after(backups(post("/nodes/pve1/lxc", "vmid=110", "ostemplate="+osTemplate, "rootfs=local-zfs:1", "unprivileged=1"))),
	"container.restore_trigger": of("one", "two").and(o{"restore_from": "local:backup/vzdump-lxc-110-2026_01_01-00_00_00.tar"}).
		after(backups(post("/nodes/pve1/lxc", "vmid=110", "ostemplate="+osTemplate, "rootfs=local-zfs:1", "unprivileged=1"))),
	"container.reinstall.keep": of("mp0", "mp1").and(o{"/mount_points": o{
		"mp0": o{"path": "/a", "size_gib": 1, "storage": "local-zfs"}, "mp1": o{"path": "/b", "size_gib": 1, "storage": "local-zfs"},
	}}),
	"container.reinstall.erase": of("mp0", "mp1").and(o{"/mount_points": o{
		"mp0": o{"path": "/a", "size_gib": 1, "storage": "local-zfs"}, "mp1": o{"path": "/b", "size_gib": 1, "storage": "local-zfs"},
	}}),
	"mount_options":                 of("noatime", "nodev"),
	"entrypoint":                    of("/bin/sh", "/bin/bash"),
	"setup":                         {content: o{"script": "true"}},
	"setup.script":                  of("echo one", "echo two").needed(),
	"setup.script_wo":               of("echo one", "echo two").and(o{"script": nil}).needed(),
	"setup.script_wo_version":       needs(o{"script": nil}),
	"setup.timeout":                 of("20m", "25m"),
	"environment":                   of("A=1", "B=2"),
	"features.mount":                of("nfs", "cifs"),
	"mount_points":                  {keys: []string{"mp0", "mp1"}, content: o{"size_gib": 1, "storage": "local-zfs"}, vary: "path"},
	"mount_points.path":             of("/srv/one", "/srv/two"),
	"mount_points.volume":           of("/mnt/one", "/mnt/two").and(o{"size_gib": nil, "storage": nil}),
	"id_map":                        of("passthrough", "u:0:100000:65536"),
	"quota":                         needs(o{"/unprivileged": false, "storage": "local-lvm"}),
	"network.name":                  of("lan", "wan"),
	"container.network.ipv4.method": of("dhcp", "manual").and(o{"address": nil}),
	"passthrough":                   {keys: []string{"dev0"}},
	"passthrough.path":              of("/dev/one", "/dev/two"),
	"passthrough.mode":              of("0660", "0600"),
}

func cloudConfig(name string) string { return "#cloud-config\nhostname: " + name + "\n" }

// seedSamples are for a VM's seed and the seed image.
var seedSamples = map[string]sample{
	"seed":                             {vary: "user"},
	"seed.storage seed_iso.storage":    of("seeds", "local"),
	"seed.interfaces.name":             of("ens18", "lan"),
	"seed.dns":                         needs(o{"interfaces": o{"net0": o{"ipv4": o{"address": "10.9.0.5/24"}}}}),
	"customize.storage":                of("seeds", "local"),
	"customize.timeout":                of("20m", "25m"),
	"customize.dns":                    needs(o{"interfaces": o{"net0": o{"ipv4": o{"address": "10.9.0.5/24"}}}}),
	"seed_iso.dns":                     needs(o{"interfaces": o{"eth0": o{"mac_address": "BC:24:11:AA:00:01", "ipv4": o{"address": "10.9.0.5/24"}}}}),
	"seed_iso.interfaces":              {keys: []string{"eth0"}, content: o{"ipv4": o{"address": "10.9.0.5/24"}}},
	"seed_iso.files seed_iso.files_wo": of("text", "graphical"),
	"seed_iso.label":                   of("OEMDRV", "CIDATA"),
	"host_name instance_id":            of("one", "two"),
	"meta_data meta_data_wo":           of("instance-id: one\n", "instance-id: two\n"),
	"network_config network_config_wo": of(
		o{"version": 2, "ethernets": o{"eth0": o{"dhcp4": true}}}, "version: 2\nethernets:\n  eth0:\n    dhcp6: true\n"),
	"user_data user_data_wo vendor_data vendor_data_wo": of(cloudConfig("one"), cloudConfig("two")),
	"user_data_base64": of(base64.StdEncoding.EncodeToString([]byte(cloudConfig("one"))), base64.StdEncoding.EncodeToString([]byte(cloudConfig("two")))),
}
