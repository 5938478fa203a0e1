package mapping

import (
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/convert/expr"
)

var containerID = read("id", `"${$.node}/lxc/${$.vmid}"`)

// These rows have the old providers' defaults, where a new container now gets the web interface's.
var (
	withoutNesting = to("nesting", "nesting").or("false").only(Fresh)
	outsideBackup  = to("backup", "backup").or("false")
)

var telmateLXC = Type{
	From: "lxc", To: "proxmox_container", Role: Guest,
	Resets: "protection on_boot tags architecture memory.mib memory.swap_mib cpu.units cpu.limit features " +
		"console console.enabled console.mode console.tty_count",
	Rows: telmateLXCEdits.rows(same("hostname description console:console.enabled cmode:console.mode tty:console.tty_count"),
		off("protection onboot:on_boot"), each(to("memory", "memory.mib").ofClone("512")),
		optional(empty, "ostemplate:template ostype:os_type arch:architecture hookscript:hook_script searchdomain:dns.domain clone_storage:root_volume.storage"),
		each(to("clone", "clone_from").unset(empty).by(cloneByVMID).doc("it must be a VMID")),
		optional(zero, "vmid cores:cpu.cores cpulimit:cpu.limit"), telmateGuest, each(
			containerPassword, to("tags", "tags").as(words), to("unprivileged", "unprivileged").or("false").only(Fresh),
			to("cpuunits", "cpu.units").or("1024"), to("swap", "memory.swap_mib").or("0"),
			to("start", "power").by(startsOnce("start", `$ == null ? null : `+power)).
				ifOmitted("a new container is now started: set power = \"stopped\" to leave it stopped, which also stops those that run").
				doc("Telmate's default, `false`, is not written out, so that no running container is stopped: a new container is started"),
			to("full", "linked_clone").as(`$clone == null || $ != false ? null : true`), asTemplate,
			to("nameserver", "dns.servers").unset(empty).as(words), to("ssh_public_keys", "ssh_keys").unset(empty).as(listed),
			block("features", "features", each(withoutNesting), same("fuse keyctl mknod"), each(to("mount", "mount").unset(empty).as(words))).
				implied().only(Fresh).resets(featureOptions),
			block("rootfs", "root_volume", same("storage acl quota shared"), each(telmateReplicate, to("size", "size_gib").by(gib))).
				resets("acl mount_options quota replicate shared"),
			slots("mountpoint", "mount_points", `"mp${$slot}"`, same("mp:path acl quota shared"), each(
				outsideBackup, telmateReplicate,
				to("storage", "storage").as(`substr($, 0, 1) == "/" ? null : $`),
				to("volume", "volume").as(`$ != null && $ != "" ? $ : try(regex("^/.*", $storage), null)`),
				to("size", "size_gib").by(func(s Source) expr.Expr {
					return s.Fill(`can(regex("^/", $storage)) || can(regex("^/", $volume)) ? null : $1`, gib(s))
				}),
				dropped("key", "the slot identifies the mount point"),
			)).resets(mountOptions),
			slots("network", "network", "", same("name bridge"), off("firewall"), optional(zero, "mtu rate:rate_mbps"), each(
				// Telmate computes an omitted tag, so an existing container may have any.
				to("tag", "vlan").unset(zero, minusOne), to("hwaddr", "mac_address").unset(empty), to("trunks", "trunks").unset(empty).as(words),
				addressRow("ip", "gw", "ipv4", "dhcp", "manual"), addressRow("ip6", "gw6", "ipv6", "dhcp", "auto", "manual"),
				dropped("type", "it is always veth"),
			)).by(numbered("net", "id"), "id").resets(interfaceOptions+" trunks ipv4 ipv6"),
			dropped("force|unique|ignore_unpack_errors", "it only affected how the container was created"),
			to("bwlimit", "bandwidth_kib").as(`$clone == null || $ == 0 ? null : $`),
			dropped("lock", "Proxmox VE sets and removes locks itself"),
			manual("restore", "set `restore_from` to the backup").unset(expr.False),
		)),
	Reads: reads("hostname vmid target_node:node current_node:node network.0.hwaddr:addresses.net0.mac", containerID,
		devices("network", "name bridge tag:vlan", "firewall mtu rate:rate_mbps", mac("hwaddr"),
			Field{Name: "ip", Form: `try(coalesce(nic.ipv4.address, nic.ipv4.method), null)`, Common: true}, Field{Name: "gw", Form: `try(nic.ipv4.gateway, null)`, Common: true},
			Field{Name: "ip6", Form: `try(coalesce(nic.ipv6.address, nic.ipv6.method), null)`}, Field{Name: "gw6", Form: `try(nic.ipv6.gateway, null)`}),
		read("network.0.ip", `coalesce($.network.net0.ipv4.address, $.network.net0.ipv4.method)`)),
}

const needsVMID = "set `clone_from` to the VMID"

// cloneByVMID converts the source of a container, unless the configuration or the state shows a name.
func cloneByVMID(s Source) expr.Expr {
	isName := func(text string) bool { return strings.Trim(text, "0123456789"+expr.Gap) != "" }
	if slices.ContainsFunc(s.Outlines(), isName) {
		s.Manual(needsVMID)
		return ""
	}
	if _, isConstant := s.Get("").Const(); !isConstant {
		s.Differs("the plan fails unless the value is a VMID")
	}
	return s.Fill(`$ == "" ? null : $`)
}

var guestInterface = rows(same("name bridge"), optional(zero, "mtu"), each(
	to("vlan_native", "vlan").unset(zero).ofClone(zero),
	to("firewall", "firewall").or("true"),
	to("host_managed", "host_managed").doc("Telmate added it after 3.0.2-rc09. Its default, `true`, is not written out, because it needs Proxmox VE 9.1"),
	to("connected", "link_down").as(negated),
	to("mac", "mac_address").unset(empty), to("rate_limit", "rate_mbps").unset(zero).as(`$ / 1000`),
))

const (
	guestRootResets  = "acl mount_options quota replicate"
	guestMountResets = guestRootResets + " read_only"
)

// The defaults of guestMount follow Telmate's schema. Its manual names another one for replicate.
var guestMount = rows(same("guest_path:path host_path:volume storage quota read_only"), each(
	to("size", "size_gib").by(gib), to("replicate", "replicate").or("true"), guestACL,
))

var guestACL = to("acl", "acl").unset(`"default"`).as(`tostring($) == "true"`)

var guestFeatures = rows(same("create_device_nodes:mknod fuse keyctl"), each(withoutNesting))

var telmateLXCGuest = Type{
	From: "lxc_guest", To: "proxmox_container", Role: Guest,
	Resets: "on_boot tags memory memory.mib memory.swap_mib cpu cpu.cores cpu.limit cpu.units dns dns.servers dns.domain startup " + telmateStartup +
		" features features.nesting features.keyctl features.fuse features.mknod",
	Rows: telmateLXCGuestEdits.rows(same("name:hostname guest_id:vmid tags unprivileged start_at_node_boot:on_boot power_state:power memory:memory.mib swap:memory.swap_mib"),
		telmateGuest, each(
			to("description", "description").or(`"Managed by Terraform."`), to("privileged", "unprivileged").as(negated),
			telmateReboot, containerPassword, to("ssh_public_key|ssh_public_keys", "ssh_keys").unset(empty).as(listed),
			block("template", "", each(to("file", "template").as(`"${$storage}:vztmpl/${$}"`))),
			block("clone", "", same("id:clone_from linked:linked_clone storage:root_volume.storage"), each(manual("name", needsVMID))),
			block("cpu", "cpu", optional(zero, "cores limit units")), block("dns", "dns", same("searchdomain:domain nameserver:servers")),
			block("features", "features", each(block("unprivileged", "", guestFeatures).implied().only(Fresh), block("privileged", "", guestFeatures,
				each(to("nfs", "mount").as(`compact([$ == true ? "nfs" : "", $smb == true ? "cifs" : ""])`))))).implied().only(Fresh),
			block("root_mount", "root_volume", same("storage quota"), each(to("size", "size_gib").by(gib), to("replicate", "replicate").or("false"), guestACL)).
				resets(guestRootResets),
			slots("mount", "mount_points", `$slot`, guestMount, each(
				to("backup", "backup").as(`$type == "bind" ? null : $ != false`).or("true"),
			)).resets(guestMountResets),
			block("mounts", "", each(block("mp#", "", each(
				block("data", "mount_points.@", guestMount, each(to("backup", "backup").or("true"))).resets(guestMountResets),
				block("bind", "mount_points.@", guestMount).resets(guestMountResets),
			)))),
			slots("network", "network", `"net${trimprefix($id, "net")}"`, guestInterface, each(
				to("ipv4_address", "ipv4").as(`$ipv4_dhcp == true ? { method = "dhcp" } : $ == null ? null : { address = $, gateway = $ipv4_gateway }`),
				to("ipv6_address", "ipv6").as(`$ipv6_dhcp == true ? { method = "dhcp" } : $slaac == true ? { method = "auto" } : `+
					`$ == null ? null : { address = $, gateway = $ipv6_gateway }`),
			)).resets(interfaceOptions+" ipv4 ipv6"),
			block("networks", "", each(block("net#", "network.@", guestInterface, each(
				block("ipv4", "ipv4", same("address gateway"), each(to("dhcp", "method").as(`$ ? "dhcp" : null`))),
				block("ipv6", "ipv6", same("address gateway"), each(to("dhcp", "method").as(`$ == true ? "dhcp" : $slaac == true ? "auto" : null`))),
			)).resets(interfaceOptions+" ipv4 ipv6"))),
		)),
	Reads: reads("name:hostname guest_id:vmid target_node:node current_node:node", containerID),
}
