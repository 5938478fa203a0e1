package mapping

import (
	"regexp"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

const (
	foundItself   = "the provider finds the template's node, and retries when that is safe"
	oneTimeout    = "`timeouts` limits a whole create, update or delete"
	noReboot      = "an update no longer reboots the guest, and changes that need a reboot stay pending: set reboot = \"auto\" to apply them"
	onlyDevices   = "it lists the network devices, after the loopback interface unless that makes no difference; other interfaces inside the guest are not reported"
	configuredToo = ". Without an agent it has the configured addresses, and is not empty"
)

// The options of devices that more than one type resets.
const (
	startupOptions   = "order up_seconds down_seconds"
	nicOptions       = "model firewall link_down vlan mtu queues rate_mbps"
	interfaceOptions = "firewall link_down vlan mtu rate_mbps"
	mountOptions     = "acl backup mount_options quota read_only replicate shared"
	featureOptions   = "nesting keyctl fuse mknod mount"
	smbiosOptions    = "family manufacturer product serial sku version"
)

var bpgStartup = block("startup", "startup", optional(minusOne, "order up_delay:up_seconds down_delay:down_seconds")).resets(startupOptions)

var bpgDestroy = each(
	to("purge_on_destroy", "on_destroy.purge"), to("delete_unreferenced_disks_on_destroy", "on_destroy.unreferenced_disks"),
)

var stopOnDestroy = to("stop_on_destroy", "on_destroy.shutdown_timeout").as(`$ ? "0s" : null`)

var bpgVM = Type{
	From: "proxmox_virtual_environment_vm", To: "proxmox_vm", Role: Guest,
	Inherits: map[string]expr.Expr{"tags": "[]", "bios": `"seabios"`, "scsi_controller": `"virtio-scsi-pci"`, "keyboard": `"en-us"`},
	Rows: bpgVMEdits.rows(
		same("name node_name:node description tags acpi bios protection tablet_device:tablet"),
		optional(empty, "pool_id:pool kvm_arguments:args hook_script_file_id:hook_script"), bpgMachine,
		each(
			to("vm_id", "vmid").unset(zero, minusOne),
			to("on_boot", "on_boot").or("true"),
			to("started", "power").as(power),
			to("scsi_hardware", "scsi_controller").or(`"virtio-scsi-pci"`).only(Fresh),
			to("keyboard_layout", "keyboard").or(`"en-us"`).only(Fresh),
			to("boot_order", "boot_order").as(filled).
				doc("without `clone`, bpg's default is written out: the CD-ROM, the first disk of each bus, `net0`"),
			to("hotplug", "hotplug").unset(empty).as(hotplug),
			block("clone", "", each(
				to("vm_id", "template").doc("with a `network_device` or `serial_device`, `drop_inherited` is added for the template's others"), to("full", "linked_clone").as(negated),
				to("datastore_id", "storage").as(`$full == false || $ == "" ? null : $`), dropped("node_name|retries", foundItself),
			)),
			block("cpu", "", each(to("cores", "cpu.cores").ofClone("1"), to("sockets", "cpu.sockets").ofClone("1")), off("numa:cpu.numa"), same("flags:cpu.flags"),
				optional(zero, "hotplugged:cpu.vcpus units:cpu.units limit:cpu.limit"), optional(empty, "affinity:cpu.affinity"),
				each(to("architecture", "architecture").unset(empty, `"x86_64"`), to("type", "cpu.type").or(`"qemu64"`))).implied().only(Fresh).
				resets("cpu.cores cpu.sockets cpu.numa cpu.type cpu.flags cpu.hidden"),
			block("memory", "", each(
				to("dedicated", "memory.mib").or("512"), to("floating", "memory.balloon_mib").or("0"),
				to("hugepages", "memory.hugepages").unset(empty, `"disable"`), to("keep_hugepages", "memory.keep_hugepages"),
				to("shared", "shared_memory").unset(zero).as(`{ size_mib = $ }`),
			)).implied().only(Fresh).resets("memory.mib memory.balloon_mib"),
			block("agent", "agent", off("enabled trim:fstrim_cloned_disks"), same("type"),
				each(dropped("timeout|wait_for_ip", "`wait_for = \"addresses\"` is set where addresses are read, and `timeouts` limits it"))).
				resets("enabled fstrim_cloned_disks type freeze_fs"),
			block("operating_system", "", each(to("type", "os_type").or(`"other"`))).implied().only(Fresh).resets("os_type"),
			bpgDisk, bpgNetwork, bpgInitialization, bpgStartup,
			slots("cdrom", "cdrom", `$interface == null ? "ide3" : $interface`, each(
				to("file_id", "volume_id").or(`"cdrom"`), dropped("enabled", "bpg ignores it"),
			)),
		),
		bpgDevices, bpgDestroy,
		each(
			to("reboot_after_update", "reboot").as(`$ ? "auto" : "never"`).ifOmitted(noReboot).doc("bpg's default, `true`, is not written out: without `reboot`, changes stay pending"),
			stopOnDestroy, to("timeout_shutdown_vm", "stop.shutdown_timeout").as(seconds),
			to("timeout_create", "timeouts.create").as(seconds),
			dropped("timeout_clone|timeout_migrate|timeout_move_disk|timeout_reboot|timeout_start_vm|timeout_stop_vm", oneTimeout),
			dropped("reboot", "a new VM is started once"),
			dropped("migrate", "changing `node` migrates the VM"),
			notTemplate,
		),
	),
	Reads: reads("vm_id:vmid node_name:node name ipv4_addresses.1:addresses.net0.ipv4 ipv6_addresses.1:addresses.net0.ipv6 "+
		"ipv4_addresses.2:addresses.net1.ipv4 ipv6_addresses.2:addresses.net1.ipv6",
		read("id", `tostring($.vmid)`), readMachine,
		devices("network_device", "bridge model vlan_id:vlan", "firewall disconnected:link_down mtu queues rate_limit:rate_mbps", mac("mac_address")),
		read("network_device.0.mac_address", `$.addresses.net0.mac`), read("network_device.1.mac_address", `$.addresses.net1.mac`),
		read("initialization.0.ip_config.0.ipv4.0.address", `coalesce($.cloud_init.interfaces.net0.ipv4.address, "dhcp")`),
		read("initialization.0.ip_config.0.ipv4.0.gateway", `$.cloud_init.interfaces.net0.ipv4.gateway`),
		Read{From: "network_interface_names", To: `values($.addresses)[*].interface`, Loopback: `"lo"`, Note: onlyDevices},
		Read{From: "ipv4_addresses.1.0", To: `$.ipv4_address`, Fails: true},
		Read{From: "ipv4_addresses.0.0", To: `$.ipv4_address`, Fails: true, Note: "it is now the first address of a network device, never the loopback address"},
		Read{From: "ipv4_addresses", To: `values($.addresses)[*].ipv4`, Loopback: `["127.0.0.1"]`, Note: onlyDevices + configuredToo},
		Read{From: "ipv6_addresses", To: `values($.addresses)[*].ipv6`, Loopback: `["::1"]`, Note: onlyDevices + ", nor are link-local addresses" + configuredToo},
		Read{
			From: "mac_addresses", Note: "as with bpg, the loopback interface comes first if the agent is enabled, unless that makes no difference; `addresses.net0.mac` is simpler",
			To: `values($.addresses)[*].mac`, Loopback: `"00:00:00:00:00:00"`, LoopbackNeedsAgent: true,
		},
	),
}

// notTemplate is only reached for a guest that is not known to be a template.
var notTemplate = Row{From: "template", Doc: "`true` makes bpg's VM a `proxmox_template`; any other template stays with the old provider", Func: func(s Source) expr.Expr {
	s.Require(`$ != true`, "write a proxmox_template, or as_template")
	return ""
}}

var asTemplate = to("template", "as_template").doc("its VMID goes into `template_range`").by(func(s Source) expr.Expr {
	if s.Get("") == expr.True {
		return expr.True
	}
	return notTemplate.Func(s)
})

// Template maps bpg's VM with template = true. It has the VM's rows for what a template has.
var Template = Type{From: bpgVM.From, To: "proxmox_template", Role: Guest, Rows: templateRows(), Reads: reads("vm_id:vmid node_name:node name", read("id", `tostring($.vmid)`), readMachine)}

func templateRows() []Row {
	all := slices.Clone(bpgVM.Rows)
	for i, row := range all {
		switch name, _, _ := strings.Cut(row.To, "."); {
		case row.From == "clone":
			all[i] = manual(row.From, "a proxmox_template is not a clone")
		case row.From == "disk":
			all[i].Rows = slices.DeleteFunc(slices.Clone(row.Rows), func(option Row) bool { return option.From == "path_in_datastore" })
		case name == "on_destroy":
			all[i] = dropped(row.From, "a template has no such option")
		case row.From == "template":
			all[i] = Row{From: row.From, Func: func(Source) expr.Expr { return "" }}
		case slices.Contains([]string{"on_boot", "power", "reboot", "startup", "stop"}, name):
			all[i] = dropped(strings.Join(append(row.Others(), row.From), "|"), "a template never runs")
		}
	}
	return all
}

var bpgDisk = slots("disk", "disks", `$interface == null ? "scsi0" : $interface`,
	same("aio"), optional(empty, "serial"),
	each(
		to("backup", "backup").ofClone(expr.True), to("replicate", "replicate").ofClone(expr.True), to("cache", "cache").ofClone(`"none"`),
		to("file_format", "format").by(diskFormat).doc("a constant is omitted if the disk in the state has another format"),
		to("datastore_id", "storage").or(`"local-lvm"`), to("size", "size_gib").or("8"),
		to("discard", "discard").as(`$ == "on"`).ofClone("false"),
		to("iothread", "iothread").onItsBuses().or("false"),
		to("ssd", "ssd").onItsBuses().ofClone("false"),
		to("queues", "queues").unset(zero).onItsBuses(),
		to("import_from", "import_from").unset(empty),
		to("file_id", "import_from").by(importSource).doc("the image must have the content type `import`"),
		Row{
			From: "path_in_datastore", To: "volume", Func: Source.Borrowed, Excludes: ofOwnDisk,
			Doc: "if it names [a holder's disk](switching.md#holders-become-volumes)",
		},
		Row{From: "path_in_datastore", To: "lun", Func: lun, Excludes: ofOwnDisk, Doc: "if it names an iSCSI LUN; otherwise by hand: " + otherVolume},
		block("speed", "limits", optional(zero, "read:mbps_read read_burstable:mbps_read_max write:mbps_write write_burstable:mbps_write_max "+
			"iops_read iops_read_burstable:iops_read_max iops_write iops_write_burstable:iops_write_max")),
	)).resets("backup replicate cache discard iothread ssd aio serial read_only wwn")

// diskFormat omits a format that had no effect. When Proxmox VE imports or clones a disk, it replaces a format
// that the storage lacks, whereas this provider's plan rejects it.
func diskFormat(s Source) expr.Expr {
	wanted, _ := s.Get("").Text()
	if actual, _ := s.Stored("file_format").Text(); wanted != "" && actual != "" && wanted != actual {
		s.Differs("dropped: the disk is " + actual + " although " + wanted + " is configured. Set format for a new disk on a storage that supports " + wanted)
		return ""
	}
	return s.Fill(`$ == "" ? null : $`)
}

// ofOwnDisk are the attributes that only a VM's own disk has.
var ofOwnDisk = []string{"storage", "size_gib", "format"}

const otherVolume = "import a holder's disk into a proxmox_volume and use `volume` for it, `host_device` for a disk of the node, `lun`, or nothing for the VM's own disk"

var lunName = regexp.MustCompile(`^"(\d+\.\d+\.\d+\.[^/]+|lun\d+)"$`)

// lun converts a path_in_datastore whose values in the configuration all name iSCSI LUNs.
func lun(s Source) expr.Expr {
	if s.Borrowed() != "" {
		return ""
	}
	names := s.Examples()
	if len(names) == 0 || s.Get("datastore_id").IsNull() || slices.ContainsFunc(names, func(name expr.Expr) bool { return !lunName.MatchString(string(name)) }) {
		s.Require(`$ == null || $ == ""`, otherVolume)
		return ""
	}
	return s.Fill(`"${$datastore_id}:${$}"`)
}

func importSource(s Source) expr.Expr {
	const advice = "a new disk is imported only from the content type import: store the image there as .qcow2 or .raw, and set import_from"
	switch {
	case s.IsInISO() && s.Exists():
		s.Manual(advice + ". The VMs that exist are kept while import_from is in ignore_changes. If a later image is to replace them as before, remove it there afterwards, and set replace = \"auto\"")
		s.Ignore("import_from", "The VMs that exist are kept when their image leaves iso/.")
	case s.IsInISO():
		s.Manual(advice)
	case !strings.HasPrefix(string(s.Get("")), "proxmox_image."):
		s.Note("the image of a new disk must have the content type import")
	}
	return s.Fill(`$ == "" ? null : $`)
}

var bpgNetwork = slots("network_device", "network", `"net${$position}"`,
	each(to("model", "model").ofClone(`"virtio"`)), off("firewall disconnected:link_down"), optional(zero, "mtu queues rate_limit:rate_mbps"),
	each(to("vlan_id", "vlan").ofClone(zero), to("bridge", "bridge").or(`"vmbr0"`), to("mac_address", "mac_address").unset(empty), to("trunks", "trunks").unset(empty).as(words)),
).when(`$enabled != false`).resets(nicOptions + " trunks")

var bpgDNS = block("dns", "dns", each(
	to("domain", "domain").unset(empty), to("servers", "servers").as(filled), to("server", "servers").unset(empty).as(words),
))

// bpgKeys turns an empty list into null, because bpg then leaves a clone the keys of its template. A seed inherits none.
var bpgKeys = to("keys", "ssh_keys").as(filled)

func bpgAccount(keys Row) Row {
	return block("user_account", "", each(to("username", "user").unset(empty), keys), password("password", "password_wo"))
}

var bpgAddresses = slots("ip_config", "interfaces", `"net${$position}"`, each(
	block("ipv4", "", each(addressRow("address", "gateway", "ipv4", "dhcp"))),
	block("ipv6", "", each(addressRow("address", "gateway", "ipv6", "dhcp", "auto"))),
))

var bpgInitialization = block("initialization", "cloud_init", same("type upgrade"),
	optional(empty, "interface:drive_slot"),
	clearing("user_data_file_id:custom.user vendor_data_file_id:custom.vendor network_data_file_id:custom.network meta_data_file_id:custom.meta"),
	each(
		to("datastore_id", "drive_storage").or(`"local-lvm"`), dropped("file_format", "the storage decides the format of the cloud-init drive"), bpgDNS,
		bpgAccount(bpgKeys), bpgAddresses.resets("ipv4 ipv6"),
	)).resets("custom.user custom.vendor custom.network custom.meta")

var bpgDevices = each(
	block("efi_disk", "efi_disk", same("file_format:format pre_enrolled_keys"),
		each(to("type", "type").or(`"2m"`).only(Fresh), to("datastore_id", "storage").or(`"local-lvm"`))),
	block("tpm_state", "tpm", each(to("datastore_id", "storage").or(`"local-lvm"`), to("version", "version").or(`"v2.0"`))),
	block("vga", "vga", each(to("type", "type").or(`"std"`), to("memory", "memory_mib").unset(zero).or("16"), to("clipboard", "clipboard").unset(empty),
		dropped("enabled", "bpg ignores it"))).resets("clipboard"),
	block("audio_device", "audio", each(to("device", "device").or(`"intel-hda"`), to("driver", "driver"))).when(`$enabled != false`).resets("driver"),
	block("watchdog", "watchdog", each(to("model", "model").or(`"i6300esb"`), to("action", "action").or(`"none"`))).when(`$enabled == true`),
	block("rng", "rng", same("source max_bytes period:period_ms")),
	block("amd_sev", "amd_sev", same("allow_smt kernel_hashes no_debug no_key_sharing"), each(to("type", "type").or(`"std"`))).
		resets("allow_smt kernel_hashes no_debug no_key_sharing"),
	block("smbios", "smbios", optional(empty, smbiosOptions), each(manual("uuid", keptUUID))).resets(smbiosOptions),
	slots("serial_device", "serial", `"serial${$position}"`, each(to("device", "device").or(`"socket"`))),
	slots("usb", "usb", `"usb${$position}"`, optional(empty, "host mapping"), same("usb3")).resets("usb3"),
	slots("hostpci", "pci", `$device`, optional(empty, "id:host mapping mdev rom_file"), same("pcie xvga:primary_gpu"),
		each(to("rombar", "rombar").or(expr.False))).resets("mdev rom_file pcie rombar primary_gpu"),
	slots("numa", "numa_nodes", `$device`, each(
		to("cpus", "cpus").as(words), to("hostnodes", "host_nodes").unset(empty).as(words), to("memory", "memory_mib"), to("policy", "policy").or(`"preferred"`),
	)).resets("host_nodes"),
	slots("virtiofs", "virtiofs", `"virtiofs${$position}"`, same("mapping cache direct_io expose_acl expose_xattr")).
		resets("cache direct_io expose_acl expose_xattr"),
)

const keptUUID = "Proxmox VE assigns the UUID of a new VM, and an existing VM keeps its own"

// bpgNewVM maps bpg's newer VM types, which have attributes in place of blocks.
var bpgNewVM = Type{
	From: "proxmox_vm|vm2|cloned_vm", To: "proxmox_vm", Role: Guest, ImportID: `"adopt:${$id}"`, Inherits: map[string]expr.Expr{"tags": "[]"},
	Rows: bpgNewVMEdits.rows(same("name id:vmid node_name:node description tags timeouts"), bpgDestroy, each(
		to("started", "power").as(power), stopOnDestroy, notTemplate,
		block("clone", "", same("source_vm_id:template id:template target_datastore:storage pool_id:pool bandwidth_limit:bandwidth_kib"),
			each(to("full", "linked_clone").as(negated), dropped("source_node_name|retries", foundItself),
				manual("snapshot_name", "make a template of the snapshot, and clone that"), manual("target_format", "set `format` of each disk"))),
		manual("delete", "`drop_inherited` removes the template's devices that are not configured"),
		block("cpu", "", same("affinity:cpu.affinity architecture cores:cpu.cores flags:cpu.flags limit:cpu.limit numa:cpu.numa "+
			"sockets:cpu.sockets type:cpu.type units:cpu.units vcpus:cpu.vcpus")),
		block("memory", "memory", same("size:mib balloon:balloon_mib shares hugepages keep_hugepages")),
		block("rng", "rng", same("source max_bytes period:period_ms")).resets("max_bytes period_ms"),
		block("vga", "vga", same("type memory:memory_mib clipboard")).resets("type memory_mib clipboard"),
		block("cdrom", "", each(block("ide#|sata#|scsi#", "cdrom.@", each(to("file_id", "volume_id").or(`"cdrom"`))))),
		block("network", "", each(block("net#", "network.@", same("bridge firewall link_down mac_address model mtu queues rate_limit:rate_mbps tag:vlan trunks")).
			resets(nicOptions+" trunks"))),
		block("disk", "", each(block("ide#|sata#|scsi#|virtio#", "disks.@",
			same("aio backup cache datastore_id:storage format import_from iothread replicate serial size_gb:size_gib ssd"),
			each(to("discard", "discard").as(`$ == "on"`), manual("file", otherVolume), manual("media", "a CD-ROM drive is an entry of `cdrom`").unset(`"disk"`))).
			resets("backup replicate cache discard iothread ssd aio serial read_only wwn limits"))),
	)),
	Reads: reads("id:vmid node_name:node name"),
}

var containerCores = to("cores", "cpu.cores").unset(zero).early(to("cores", "cpu.cores").or("1")).
	doc("the default was `1` before 0.122; see [Versions of bpg](switching.md#versions-of-bpg)")

var bpgContainer = Type{
	From: "container", To: "proxmox_container", Role: Guest, Inherits: map[string]expr.Expr{"tags": "[]"},
	// bpg does not refresh a clone's protection unless it is configured, so an existing clone may be protected.
	Resets: "protection network.*.ipv4 network.*.ipv6",
	Rows: bpgContainerEdits.rows(same("node_name:node description tags protection"), optional(empty, "pool_id:pool hook_script_file_id:hook_script"), bpgDestroy, each(
		to("vm_id", "vmid").unset(zero, minusOne), to("unprivileged", "unprivileged").or("false").only(Fresh),
		to("start_on_boot", "on_boot").or("true"), to("started", "power").as(power), asTemplate, bpgStartup,
		Row{IfOmitted: noReboot},
		to("environment_variables", "environment").as(`[for name, value in $ : "${name}=${value}"]`).doc("it adds to the variables of an OCI image"),
		block("operating_system", "", each(to("template_file_id", "template"), to("type", "os_type").or(`"unmanaged"`))),
		block("clone", "", each(
			to("vm_id", "clone_from").doc("with a `network_interface`, `drop_inherited` is added for the template's others"), to("full", "linked_clone").as(negated),
			to("datastore_id", "root_volume.storage").unset(empty), dropped("node_name", foundItself),
		)),
		block("cpu", "", each(containerCores, to("architecture", "architecture")), optional(zero, "limit:cpu.limit units:cpu.units")).implied().only(Fresh).
			resets("cpu.limit architecture"),
		block("memory", "memory", each(to("dedicated", "mib").ofClone("512"), to("swap", "swap_mib").or("0"))).implied().only(Fresh).resets("mib swap_mib"),
		block("disk", "root_volume", same("acl quota replicate mount_options"),
			each(to("datastore_id", "storage").or(`"local"`).only(Fresh), to("size", "size_gib").or("4").only(Fresh))).implied().only(Fresh),
		block("console", "console", same("enabled type:mode tty_count")).resets("enabled mode tty_count"),
		block("features", "features", each(withoutNesting), same("keyctl fuse mknod mount")).implied().only(Fresh).resets(featureOptions),
		slots("mount_point", "mount_points", `"mp${$position}"`, same("path acl mount_options quota read_only replicate shared"), each(
			outsideBackup,
			mounted("storage", `$1 ? null : $`), mounted("volume", `$1 ? $ : null`).doc("a storage becomes `storage`. Unlike in bpg, a mount point cannot get another volume"),
			to("size", "size_gib").by(gib),
		)).resets(mountOptions),
		slots("device_passthrough", "passthrough", `"dev${$position}"`, same("path uid gid deny_write"), each(to("mode", "mode").or(`"0660"`))).
			resets("uid gid deny_write"),
		slots("network_interface", "network", `"net${$position}"`, same("name host_managed"), off("firewall"), optional(zero, "mtu rate_limit:rate_mbps"),
			each(to("vlan_id", "vlan").unset(zero).ofClone(zero), to("bridge", "bridge").or(`"vmbr0"`), to("mac_address", "mac_address").unset(empty)),
		).when(`$enabled != false`).resets(interfaceOptions+" trunks host_managed"),
		block("initialization", "", same("hostname entrypoint"), each(
			bpgDNS, block("user_account", "", each(bpgKeys, containerPassword)),
			Row{From: "ip_config", To: "network", Shape: Slots, Form: `"net${$position}"`, Joins: true, Rows: each(
				block("ipv4", "", each(addressRow("address", "gateway", "ipv4", "dhcp", "manual"))),
				block("ipv6", "", each(addressRow("address", "gateway", "ipv6", "dhcp", "auto", "manual"))),
			)},
		)),
		block("wait_for_ip", "", each(
			to("ipv4", "wait_for").as(`$ == true || $ipv6 == true || $cidrs != null || $interfaces != null || $timeout != null ? "addresses" : null`),
			differsIf("cidrs|interfaces|timeout", `$ != null`, "an apply now waits for the configured addresses of every network device, for as long as `timeouts` allows"),
		)),
		dropped("migrate", "changing `node` migrates the container"),
		manual("idmap", "the API cannot write lxc.idmap: existing lines stay, and a volume has `id_map`"),
		to("timeout_create", "timeouts.create").as(seconds), to("timeout_update", "timeouts.update").as(seconds),
		to("timeout_delete", "timeouts.delete").as(seconds), dropped("timeout_clone|timeout_migrate|timeout_start", oneTimeout),
	)),
	Reads: reads("vm_id:vmid node_name:node initialization.0.hostname:hostname "+
		"network_interface.0.mac_address:addresses.net0.mac initialization.0.ip_config.0.ipv4.0.gateway:network.net0.ipv4.gateway",
		read("id", `tostring($.vmid)`),
		read("initialization.0.ip_config.0.ipv4.0.address", `coalesce($.network.net0.ipv4.address, "dhcp")`),
		devices("network_interface", "name bridge vlan_id:vlan", "firewall mtu rate_limit:rate_mbps", mac("mac_address")),
		Read{From: "ipv4.eth0", To: `$.ipv4_address`, Fails: true}, Read{From: "ipv6.eth0", To: `$.ipv6_address`, Fails: true},
		read("ipv4", `{ for slot, nic in $.addresses : try(coalesce($.network[slot].name), replace(slot, "net", "eth")) => nic.ipv4[0] if length(nic.ipv4) > 0 }`),
		read("ipv6", `{ for slot, nic in $.addresses : try(coalesce($.network[slot].name), replace(slot, "net", "eth")) => nic.ipv6[0] if length(nic.ipv6) > 0 }`),
	),
}
