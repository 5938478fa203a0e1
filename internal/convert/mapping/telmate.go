package mapping

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

var telmate = Provider{
	Source: "Telmate/proxmox", Name: "telmate",
	Variables: "no PM_* variable is read: set PROXMOX_ENDPOINT, PROXMOX_TOKEN_ID, PROXMOX_TOKEN_SECRET, PROXMOX_USERNAME, " +
		"PROXMOX_PASSWORD and PROXMOX_INSECURE instead; " + otherPort,
	Config: rows(each(endpoint("pm_api_url", false)), same("pm_tls_insecure:insecure"),
		optional(empty, "pm_api_token_id:token_id pm_api_token_secret:token_secret pm_user:username pm_password:password"), each(
			dropped("pm_parallel", "the provider adapts the number of parallel tasks; `limits` sets it"),
			dropped("pm_timeout", oneTimeout),
			dropped("pm_minimum_permission_check|pm_minimum_permission_list", "the plan checks what each resource needs"),
			dropped("pm_log_enable|pm_log_file|pm_log_levels|pm_debug", "`TF_LOG_PROVIDER` turns the log on"),
			dropped("pm_dangerously_ignore_unknown_attributes", "unknown settings of a guest are always kept"),
			manual("pm_proxy_server", "set the environment variable `HTTPS_PROXY`"), manual("pm_http_headers", "write `headers` as a map"),
			manual("pm_otp", "use a token").unset(empty),
		)),
	Types: []Type{
		telmateVM, telmateLXC, telmateLXCGuest,
		{From: "pool", To: "proxmox_pool", ImportID: `$poolid`, Rows: rows(same("poolid:name comment"), each(timeouts)), Reads: []Read{read("id", `"pools/${$.name}"`)}},
		{From: "storage_iso", To: "proxmox_image", Reads: reads("id:volume_id"), Rows: rows(same("url filename:file_name storage pve_node:node"),
			each(fixed("content", `"iso"`), checksum, timeouts))},
		{From: "cloud_init_disk", Stays: "to keep an existing VM as it is, write the file's id into its `cdrom`, and a removed block for this resource. " +
			"A `seed` replaces the file, but runs the user data again"},
		{From: "lxc_disk", Stays: "write the volume into `mount_points` of its container, and a removed block for this resource"},
	},
}

var telmateReboot = to("automatic_reboot", "reboot").as(`$ ? "auto" : "never"`).ifOmitted(noReboot).doc("Telmate's default, `true`, is not written out: without `reboot`, changes stay pending")

var telmateGuest = rows(same("target_node:node"), optional(empty, "pool"), each(
	to("target_nodes", "allowed_nodes"), to("target_nodes", "placement").by(func(s Source) expr.Expr { return s.Fill(`$ == null ? null : "spread"`) }),
	to("hastate", "ha").as(`$ == null || $ == "" ? null : { state = $ == "enabled" ? "started" : $, group = $hagroup == "" ? null : $hagroup }`),
	parsed("startup", "startup", "startup", "order up:up_seconds down:down_seconds"),
	block("startup_shutdown", "startup", optional(minusOne, "order startup_delay:up_seconds shutdown_timeout:down_seconds")),
	dropped("automatic_reboot_severity", "the plan warns of pending changes, and `reboot_required` lists them"),
	timeouts,
))

const (
	noLogin     = "this provider does not log in to guests"
	zeroIgnored = "`0` is omitted, because Telmate never wrote it"

	telmateStartup = "startup.order startup.up_seconds startup.down_seconds"
	// Telmate writes each disk from its arguments alone.
	telmateDiskResets = "backup replicate cache discard iothread ssd aio serial read_only wwn limits " +
		"limits.mbps_read limits.mbps_write limits.iops_read limits.iops_write"
)

var timeouts = block("timeouts", "timeouts", same("create read update delete"))

var telmateController = Row{
	From: "scsihw", To: "scsi_controller", Default: `"lsi"`, ResetsSince: TelmateNewDefaults,
	Doc: "before " + TelmateNewDefaults + ", a clone keeps its template's",
}

// TelmateNewDefaults is the release that gave scsihw the default lsi, and took the default l26 from qemu_os.
const TelmateNewDefaults = "2.9.13"

var telmateVM = Type{
	From: "vm_qemu", To: "proxmox_vm", Role: Guest,
	Resets: "bios on_boot tablet kvm hotplug agent.enabled memory.mib cpu.type cpu.cores cpu.sockets cpu.numa cpu.flags cpu.hidden",
	RecentResets: "protection tags rng startup " + telmateStartup + " memory.balloon_mib memory.shares cpu.vcpus cpu.limit cpu.units cpu.affinity " +
		"cloud_init.user cloud_init.ssh_keys cloud_init.password_wo cloud_init.dns.servers cloud_init.dns.domain cloud_init.custom " +
		"cloud_init.interfaces cloud_init.interfaces.*.ipv4 cloud_init.interfaces.*.ipv6",
	Rows: telmateVMEdits.rows(same("name tablet kvm"), optional(empty, "args machine:machine.type"), telmateGuest, each(
		to("bios", "bios").ofClone(`"seabios"`), to("protection", "protection").ofClone(expr.False).recent(),
		to("description|desc", "description").or(`"Managed by Terraform."`).recent(),
		telmateReboot, to("vmid", "vmid").unset(zero), to("tags", "tags").as(words),
		to("clone", "template").by(func(s Source) expr.Expr { return s.Template(s.Get("")) }).doc("a data source `proxmox_template` finds the VMID; `drop_inherited` is added for the devices that Telmate 3 removes"),
		to("clone_id", "template").unset(zero), to("full_clone", "linked_clone").as(negated),
		to("start_at_node_boot|onboot", "on_boot").ofClone("false"),
		to("power_state|vm_state", "power").as(`$ == "started" ? "running" : $`),
		to("oncreate", "power").by(startsOnce("oncreate", `$ == false ? "stopped" : null`)).doc("`false` becomes `\"stopped\"`, which also stops a VM that was started since"),
		to("qemu_os", "os_type").unset(empty), telmateController, to("hotplug", "hotplug").unset(empty).as(hotplug),
		to("boot", "boot_order").by(bootOrder, "bootdisk"),
		to("agent", "agent.enabled").as(isOne).ofClone("false"),
		to("memory", "memory.mib").or("512"),
		to("balloon", "memory.balloon_mib").or("0").early(to("balloon", "memory.balloon_mib").unset(zero)).doc("before 3.0.1-rc4, "+zeroIgnored),
		block("cpu", "cpu", same("cores sockets type numa"), optional(zero, "limit units vcores:vcpus"), optional(empty, "affinity"), each(cpuFlags)),
		to("cpu_type|cpu", "cpu.type").or(`"host"`), to("cores", "cpu.cores").ofClone("1"), to("sockets", "cpu.sockets").ofClone("1"),
		to("vcpus", "cpu.vcpus").unset(zero), to("numa", "cpu.numa").ofClone(expr.False),
		to("iso", "cdrom").unset(empty).as(`{ ide2 = { volume_id = $ } }`),
		slots("network", "network", "", same("model bridge"), off("firewall link_down"), optional(zero, "mtu queues rate:rate_mbps"),
			each(to("tag", "vlan").unset(minusOne).ofClone(zero), to("macaddr", "mac_address").unset(empty))).by(numbered("net", "id"), "id").resets(nicOptions),
	), telmateDisks, telmateDevices, telmateCloudInit, each(
		dropped("os_type|define_connection_info|preprovision|ssh_private_key|ssh_forward_ip", noLogin), dropped("ssh_user", noLogin),
		dropped("agent_timeout|guest_agent_ready_timeout|skip_ipv4|skip_ipv6|ci_wait|clone_wait|additional_wait",
			"`wait_for = \"addresses\"` is set where addresses are read, and `timeouts` limits it"),
		dropped("force_create", "a guest with the same name is never taken over"), dropped("pxe", "a VM without a template boots as `boot_order` says"),
		manual("os_network_config", "use `cloud_init` for new VMs, and add it to ignore_changes to keep the existing ones as they are"),
		manual("force_recreate_on_change_of", "put the value into a terraform_data, and name that in replace_triggered_by"),
	)),
	Reads: reads("name vmid vm_state:status power_state:status target_node:node current_node:node default_ipv4_address:ipv4_address default_ipv6_address:ipv6_address ssh_host:ipv4_address "+
		"network.0.macaddr:addresses.net0.mac network.1.macaddr:addresses.net1.mac",
		read("id", `"${$.node}/qemu/${$.vmid}"`), read("ssh_port", `"22"`), Read{From: "tags", To: `join(";", $.tags)`, Note: "the tags are now sorted"},
		devices("network", "bridge model tag:vlan", "firewall link_down mtu queues rate:rate_mbps", mac("macaddr"), Field{Name: "id", Form: `tonumber(trimprefix(slot, "net"))`}),
		read("ipconfig0", `join(",gw=", compact(["ip=${coalesce($.cloud_init.interfaces.net0.ipv4.address, "dhcp")}", $.cloud_init.interfaces.net0.ipv4.gateway]))`)),
}

// numbered returns the slot of a block from its number, or from its position if it has none.
func numbered(prefix, argument string) func(Source) expr.Expr {
	return func(s Source) expr.Expr {
		if number := s.Get(argument); number != "" {
			return expr.Concat(expr.String(prefix), number)
		}
		return expr.Concat(expr.String(prefix), s.Get("position"))
	}
}

// startsOnce converts an argument that Telmate never compares with the guest's power state.
func startsOnce(name string, form expr.Form) func(Source) expr.Expr {
	return func(s Source) expr.Expr {
		const stops = "if it is false, the switch stops a guest that was started since: add `power` to ignore_changes, or remove it"
		switch value, stored := s.Get(""), s.Stored(name); {
		case value == expr.False || stored == expr.False:
			s.Manual(stops)
		case value != expr.True && stored != expr.True:
			s.Differs(stops)
		}
		return s.Fill(form)
	}
}

// bootOrder converts "order=scsi0;net0", and the older letters with bootdisk.
func bootOrder(s Source) expr.Expr {
	letters, constant := s.Get("").Text()
	if disk := s.Get("bootdisk"); constant && letters == "c" && !disk.IsNull() {
		return "[" + disk + "]"
	}
	const legacy = "the legacy boot order is dropped: existing VMs keep theirs, and `boot_order` takes a list of slots"
	if s.Get("").IsNull() || constant && !strings.Contains(letters, "order=") {
		s.Differs(legacy)
		return ""
	}
	if !constant && !s.Get("bootdisk").IsNull() {
		s.Differs("unless the value has `order=`, " + legacy)
	}
	return s.Fill(expr.Provider+`split_list($1)`, s.Get("").Property("order"))
}

var flagNames = strings.Fields("aes amd_no_ssb amd_ssbd hv_evmcs hv_tlbflush ibpb md_clear pbpe1gb pcid spec_ctrl ssbd virt_ssbd")

var cpuFlags = block("flags", "", each(to(flagNames[0], "flags").doc("`[\"+aes\", \"-pcid\"]`").by(func(s Source) expr.Expr {
	var flags []expr.Expr
	for _, name := range flagNames {
		flag := strings.NewReplacer("_", "-", "pbpe", "pdpe").Replace(name)
		if value := s.Fill(expr.Form(`$1 == "on" ? "+`+flag+`" : $1 == "off" ? "-`+flag+`" : ""`), s.Get(name)); value != empty {
			flags = append(flags, value)
		}
	}
	return s.Fill(`compact($1)`, "["+expr.Join(flags, ", ")+"]")
}, flagNames[1:]...)))

var telmateCloudInit = below("cloud_init", password("cipassword", "password_wo"), each(
	to("ciuser", "user").unset(empty), to("sshkeys", "ssh_keys").unset(empty).as(listed),
	to("nameserver", "dns.servers").unset(empty).as(words), to("searchdomain", "dns.domain").unset(empty),
	to("cloudinit_cdrom_storage", "drive_storage").unset(empty),
	to("ipconfig#", "interfaces.net#").by(ipconfig).doc("`"+expr.Provider+"ipconfig()` parses it"),
	parsed("cicustom", "custom", "cicustom", "user vendor network meta"),
	to("ciupgrade", "upgrade").or("false").only(Beside).recent(),
))

// ipconfig converts "ip=…,gw=…,ip6=…,gw6=…".
func ipconfig(s Source) expr.Expr {
	text, known := s.Get(""), []string{"ip", "gw", "ip6", "gw6"}
	_, _, _, branches := text.Branches()
	switch other := otherKeys(s, known...); {
	case !text.HasLiteralKeys() || branches && other == "":
		reportOtherKeys(s, known...)
		return s.Fill(expr.Provider + `ipconfig($)`)
	case other != "":
		s.Note("dropped: Telmate ignores the key " + other + ", since only these exist: " + strings.Join(known, ", "))
	}
	return s.Fill(`$ == null || $ == "" ? null : { ipv4 = $1, ipv6 = $2 }`,
		address(s, text.Property("ip"), text.Property("gw"), "dhcp"), address(s, text.Property("ip6"), text.Property("gw6"), "dhcp", "auto"))
}

var telmateDiskOptions = rows(optional(empty, "cache asyncio:aio serial"), off("discard"), each(
	to("backup", "backup").ofClone(expr.True),
	to("iothread", "iothread").onItsBuses().or(expr.False), to("emulatessd", "ssd").onItsBuses().ofClone(expr.False),
	to("readonly", "read_only").onItsBuses(), to("wwn", "wwn").unset(empty).onItsBuses(), to("replicate", "replicate").or("false"),
), below("limits", optional(zero, "mbps_r_concurrent:mbps_read mbps_r_burst:mbps_read_max mbps_wr_concurrent:mbps_write mbps_wr_burst:mbps_write_max "+
	"iops_r_concurrent:iops_read iops_r_burst:iops_read_max iops_r_burst_length:iops_read_max_seconds "+
	"iops_wr_concurrent:iops_write iops_wr_burst:iops_write_max iops_wr_burst_length:iops_write_max_seconds")))

var (
	telmateVolume = rows(same("storage"), optional(empty, "format"), each(to("size", "size_gib").by(gib)))
	telmateISO    = each(to("iso", "volume_id").as(`$passthrough == true ? "cdrom" : $ == null || $ == "" ? "none" : $`).or(`"none"`))
)

// telmateReplicate maps the option of proxmox_lxc and of the disks of 2.9, where it cannot turn replication off.
var telmateReplicate = to("replicate", "replicate").as(isOne + ` ? true : null`).doc("`false` or " + zeroIgnored)

const ownVolume = "use `host_device`, `volume` or `cdrom`"

var telmateDisks = each(
	block("disks", "", each(block("ide|sata|scsi|virtio", "", each(block("ide#|sata#|scsi#|virtio#", "", each(
		block("disk", "disks.@", telmateVolume, telmateDiskOptions).resets(telmateDiskResets),
		block("passthrough", "disks.@", same("file:host_device"), telmateDiskOptions).resets(telmateDiskResets),
		block("cdrom", "cdrom.@", telmateISO),
		block("cloudinit", "", same("storage:cloud_init.drive_storage"), each(fixed("cloud_init.drive_slot", `"@"`))),
		dropped("ignore", "slots that are not listed are left unchanged"),
	)))))),
	diskOfKind("disk", slots("disk", "disks", `$slot`, telmateVolume, telmateDiskOptions,
		each(to("disk_file", "host_device").unset(empty), dropped("passthrough", "`host_device` implies it"))).resets(telmateDiskResets)),
	diskOfKind("cdrom", slots("disk", "cdrom", `$slot`, telmateISO)),
	diskOfKind("cloudinit", block("disk", "", same("slot:cloud_init.drive_slot storage:cloud_init.drive_storage"),
		each(dropped("size|backup|replicate|format", "a cloud-init drive has no options")))),
	diskOfKind("ignore", block("disk", "", each(dropped("slot", "slots that are not listed are left unchanged")))),
	diskOfKind("", slots("disk", "disks", "", telmateVolume, optional(empty, "cache aio"), each(
		to("iothread", "iothread").as(isOne).onItsBuses().or(expr.False).only(Fresh), to("ssd", "ssd").as(isOne).onItsBuses(),
		telmateReplicate, to("discard", "discard").unset(empty).as(`$ == "on"`),
		to("backup", "backup").unset(zero, `"0"`).as(isOne).doc(zeroIgnored),
		manual("file|volume", ownVolume), manual("media", ownVolume).unset(`"disk"`), dropped("storage_type", "it follows from the storage"),
	), below("limits", optional(zero, "mbps mbps_rd:mbps_read mbps_rd_max:mbps_read_max mbps_wr:mbps_write mbps_wr_max:mbps_write_max "+
		"iops iops_max iops_max_length:iops_max_seconds iops_rd:iops_read iops_rd_max:iops_read_max iops_rd_max_length:iops_read_max_seconds "+
		"iops_wr:iops_write iops_wr_max:iops_write_max iops_wr_max_length:iops_write_max_seconds"))).by(func(s Source) expr.Expr {
		return expr.Concat(s.Get("type"), cmp.Or(s.Get("slot"), s.Stored("slot"), s.Get("position")))
	}, "slot").resets(telmateDiskResets)),
)

// diskOfKind limits a row to the disk blocks of one type. The kind "" is the disk block of 2.9,
// whose type is the bus and whose slot is its position.
func diskOfKind(kind string, row Row) Row {
	row.Doc = "with `type = \"" + kind + "\"`"
	if kind == "" {
		row.Doc = "as in 2.9: the slot is the type and the block's position, unless the state has another"
	}
	row.With = append(row.With, "type")
	row.When = func(s Source) expr.Expr {
		slot, typ := s.Get("slot"), s.Get("type")
		bus, _ := typ.Text()
		number, _ := slot.Text()
		old := slot == "" || slices.Contains([]string{"ide", "sata", "scsi", "virtio"}, bus) || number != "" && strings.Trim(number, "0123456789") == ""
		switch {
		case old || kind == "":
			return expr.Expr(strconv.FormatBool(old && kind == ""))
		case kind == "disk":
			return s.Fill(`$type == null || $type == "disk"`)
		}
		return s.Fill(`$type == $1`, expr.String(kind))
	}
	return row
}

const pciResets = "pcie primary_gpu rombar mdev device_id vendor_id sub_device_id sub_vendor_id"

var (
	pciOptions = rows(same("pcie primary_gpu rombar"), optional(empty, "mapping_id:mapping raw_id:host mdev device_id vendor_id sub_device_id sub_vendor_id"))
	usbOptions = rows(same("usb3"), optional(empty, "mapping_id:mapping host device_id:host port_id:host"))
)

var telmateDevices = each(
	block("efidisk", "efi_disk", same("storage format pre_enrolled_keys"), each(to("efitype", "type").or(`"4m"`))),
	block("tpm_state", "tpm", same("storage"), each(to("version", "version").or(`"v2.0"`))),
	block("vga", "vga", same("type"), optional(zero, "memory:memory_mib")).resets("memory_mib clipboard"),
	block("rng", "rng", each(to("source", "source").or(`"/dev/urandom"`), to("limit", "max_bytes"), to("period", "period_ms").unset(zero))).
		resets("max_bytes period_ms"),
	block("smbios", "smbios", optional(empty, smbiosOptions), each(manual("uuid", keptUUID))).resets(smbiosOptions),
	slots("serial", "serial", `"serial${$id}"`, each(to("type", "device").or(`"socket"`))),
	slots("pci", "pci", `"hostpci${$id}"`, pciOptions).resets(pciResets),
	slots("hostpci", "pci", `"hostpci${$position}"`, each(to("host", "host"), to("pcie", "pcie").as(isOne), to("rombar", "rombar").as(isOne))).
		resets(pciResets),
	block("pcis", "", each(block("pci#", "", each(block("mapping|raw", "pci.hostpci#", pciOptions).resets(pciResets))))),
	slots("usb", "usb", "", usbOptions).by(numbered("usb", "id"), "id").resets("usb3"),
	block("usbs", "", each(block("usb#", "", each(
		block("device|mapping|port", "usb.@", usbOptions).resets("usb3"), block("spice", "usb.@", same("usb3"), each(fixed("host", `"spice"`))).resets("usb3"),
	)))),
)
