package mapping

import (
	"terraform-provider-proxmox/internal/convert/expr"
)

var disable = to("disable", "enabled").as(negated)

var storageBackups = block("backups", "", same("max_protected_backups"),
	below("retention", same("keep_all keep_daily keep_hourly keep_last keep_monthly keep_weekly keep_yearly")))

func storage(kind, object string, own ...[]Row) Type {
	return Type{From: "storage_" + kind, To: "proxmox_storage", Rows: rows(
		same("id:name content nodes shared preallocation create_subdirs"), below(object, own...), each(disable, storageBackups),
	)}
}

var createsMountPoint = each(unmanaged("create_base_path").unset(expr.True))

var bpgStorages = []Type{
	bpgZFSPool,
	storage("directory", "dir", same("path create_base_path:create_path")),
	storage("nfs", "nfs", same("server export options snapshot_as_volume_chain"), createsMountPoint),
	storage("cifs", "cifs", same("server share username domain options subdirectory:folder snapshot_as_volume_chain"), password("password", "password_wo"), createsMountPoint),
	storage("lvm", "lvm", same("volume_group wipe_removed_volumes:wipe_removed")),
	storage("lvmthin", "lvmthin", same("volume_group thin_pool")),
	storage("zfspool", "zfspool", same("zfs_pool:pool blocksize:block_size thin_provision:thin")),
	storage("pbs", "pbs", same("server datastore username fingerprint namespace"), password("password", "password_wo"), password("encryption_key", "encryption_key_wo"),
		each(manual("generate_encryption_key", "the storage keeps its key, but the state loses it: save `generated_encryption_key` first, and pass it as `encryption_key_wo`").unset(expr.False))),
}

var (
	autostart          = each(to("autostart", "autostart").or("true"))
	interfaceAddresses = each(
		to("address", "ipv4").as(`$ == null ? null : { address = $, gateway = $gateway }`),
		to("address6", "ipv6").as(`$ == null ? null : { address = $, gateway = $gateway6 }`),
	)
	ovsMember = same("ovs_bridge:bridge ovs_tag:vlan ovs_options:options")
)

func linuxInterface(kind string, own ...[]Row) Type {
	return networkInterface("network_linux_"+kind, kind, rows(autostart, interfaceAddresses), own...)
}

// networkInterface maps an interface of a node, whose own rows write into the object of its kind.
func networkInterface(from, kind string, outer []Row, own ...[]Row) Type {
	return Type{From: from, To: "proxmox_network_interface", Rows: rows(same("name node_name:node comment mtu"), outer, each(
		dropped("timeout_reload", oneTimeout), differsIf("reload", isFalse, alwaysReloads), fixed(kind, "{}"),
	), below(kind, own...)), Reads: []Read{read("id", `"${$.node}:${$.name}"`)}}
}

func zone(kind, own string, others ...Row) Type {
	return Type{From: "sdn_zone_" + kind, To: "proxmox_sdn_zone", Rows: rows(
		same("id:name dns dns_zone ipam nodes reverse_dns"), each(computed("mtu", expr.Null), fixed(kind, "{}")), below(kind, same(own)), others)}
}

var bpgNetworks = []Type{
	linuxInterface("bridge", same("ports vlan_aware"), each(to("vids", "vlans").as(words))),
	linuxInterface("bond", same("slaves bond_mode:mode bond_primary:primary bond_xmit_hash_policy:hash_policy")),
	linuxInterface("vlan", each(
		to("interface", "interface").as(`$ == null ? split(".", $name)[0] : $`), to("vlan", "id").as(`$ == null ? tonumber(split(".", $name)[1]) : $`),
	)),
	networkInterface("proxmox_network_ovs_bridge", "ovs_bridge", rows(autostart, interfaceAddresses), same("ovs_options:options"), each(computed("ports", expr.Null))),
	networkInterface("proxmox_network_ovs_bond", "ovs_bond", nil, ovsMember, same("slaves bond_mode:mode")),
	networkInterface("proxmox_network_ovs_intport", "ovs_port", interfaceAddresses, ovsMember),
	zone("simple", "dhcp"), zone("vlan", "bridge"), zone("vxlan", "peers"), zone("qinq", "bridge service_vlan:tag service_vlan_protocol:protocol"),
	zone("evpn", "controller vrf_vxlan exit_nodes primary_exit_node advertise_subnets disable_arp_nd_suppression exit_nodes_local_routing",
		to("rt_import", "evpn.rt_import").unset(empty).as(words)),
	{From: "sdn_vnet", To: "proxmox_sdn_vnet", ImportID: `$id`, Rows: same("id:name zone alias isolate_ports tag vlan_aware")},
	{From: "sdn_subnet", To: "proxmox_sdn_subnet", SameState: true, Rows: rows(same("cidr vnet dhcp_dns_server dns_zone_prefix gateway snat"),
		each(to("dhcp_range", "dhcp_ranges").as(`[{ first = $.start_address, last = $.end_address }]`)))},
	{From: "sdn_controller_evpn", To: "proxmox_sdn_controller", Rows: same("id:name asn:evpn.asn peers:evpn.peers fabric:evpn.fabric")},
	{From: "proxmox_sdn_controller_bgp", To: "proxmox_sdn_controller", Rows: rows(
		same("id:name "+bgpAttributes), each(unmanaged("bgp_multipath_as_path_relax|ebgp_multihop|loopback").unset(expr.False)),
	)},
	{From: "sdn_applier", To: "proxmox_sdn_apply", Role: Recreated, Rows: each(differsIf("on_create", isFalse, alwaysApplies), differsIf("on_destroy", isFalse, alwaysApplies))},
	{From: "proxmox_network_applier", Stays: alwaysReloads + ". Put a `removed` block with `destroy = false` in the applier's place, because its destroy reloads the node's network"},
}

const (
	bgpAttributes = "node_name:bgp.node asn:bgp.asn peers:bgp.peers ebgp:bgp.external"
	alwaysApplies = "proxmox_sdn_apply applies the pending changes both when it is created and when it is destroyed"
	alwaysReloads = "each proxmox_network_interface activates its own change, so for several changes in one reload, import the interfaces into a proxmox_node_network"
)

func hardware(kind, typ string, own ...[]Row) Type {
	return Type{From: "hardware_mapping_" + kind, To: typ, Rows: rows(same("name comment"), rows(own...)), Reads: reads("id:name")}
}

const pluginData expr.Form = `join("\n", [for name, value in $ : "${name}=${value}"])`

const guestOfHA expr.Form = `[for id in $ : tonumber(regex("[0-9]+", id))]`

var bpgCluster = []Type{
	{From: "haresource", Role: GuestPart, Owner: "resource_id", Rows: rows(below("ha", same("auto_rebalance comment failback group max_relocate max_restart"),
		each(to("state", "state").or(`"started"`))), each(dropped("type", "the guest's resource has the type")))},
	{From: "pool_membership", Role: GuestPart, Owner: "vm_id", Rows: each(to("pool_id", "pool").doc("with `storage_id`, the resource becomes a `proxmox_pool_storage`"))},
	{From: "hagroup", To: "proxmox_ha_group", Reads: reads("id:name"), Rows: rows(same("group:name comment restricted"),
		each(to("no_failback", "failback").as(negated), priorities))},
	{From: "harule", To: "proxmox_ha_rule", Reads: reads("id:name"), Rows: rows(same("rule:name comment affinity strict"),
		each(to("resources", "guests").as(guestOfHA), priorities, disable, dropped("type", "`nodes` or `affinity` decides the type")))},
	{From: "backup_job", To: "proxmox_backup_job", SameState: true, Rows: rows(
		same("id schedule storage all comment compress enabled fleecing mode node notes_template notification_mode pool protected repeat_missed vmid:guests exclude"),
		same("mailto mailnotification:mail_notification exclude_path:exclude_paths stdexcludes:standard_excludes pbs_change_detection_mode remove:prune"),
		same("bwlimit:bandwidth_kib ionice:io_priority performance pigz:pigz_threads zstd:zstd_threads"),
		same("lockwait:lock_wait_minutes stopwait:stop_wait_minutes script:hook_script tmpdir:temporary_directory"),
		each(to("prune_backups", "retention").as(`{ for name, n in $ : replace(name, "-", "_") => name == "keep-all" ? tostring(n == "1") : n }`),
			manual("maxfiles", "set `retention.keep_last`"), manual("starttime", "put the time into `schedule`")))},
	{
		From: "proxmox_custom_cpu_model", To: "proxmox_cpu_model", Reads: reads("cputype:cpu_type"),
		Rows: same("id:name reported_model flags guest_phys_bits hidden hv_vendor_id level phys_bits"),
	},
	hardware("dir", "proxmox_directory_mapping", same("map:directories")),
	hardware("pci", "proxmox_pci_mapping", same("map:devices mediated_devices:mediated")),
	hardware("usb", "proxmox_usb_mapping", same("map:devices")),
	{From: "acme_account", To: "proxmox_acme_account", SameState: true, Rows: rows(
		same("directory tos:terms_of_service eab_kid:eab_kid_wo eab_hmac_key:eab_hmac_key_wo"),
		each(to("name", "name").or(`"default"`), to("contact", "contacts").as(words)))},
	{From: "acme_dns_plugin", To: "proxmox_acme_plugin", Reads: reads("id:name"), Rows: rows(same("plugin:name api:dns.api validation_delay:dns.validation_delay_seconds"), each(
		disable, to("data_wo", "dns.data_wo").as(pluginData),
		Row{From: "data", To: "dns.data_wo", Form: pluginData, Differs: "a new value takes effect only if you also change data_wo_version", Comment: "A new value also needs a new data_wo_version."},
		to("data_wo_version", "dns.data_wo_version").or("1"), dropped("digest", "it only guards one request against concurrent changes"),
	))},
	{From: "acme_certificate", To: "proxmox_certificate", Role: Recreated, ImportID: `$node_name`, Reads: reads("id:node fingerprint", certificateDomains), Rows: rows(
		same("node_name:node account:acme.account"), each(
			to("domains", "acme.domains"),
			dropped("force", "the node renews the certificate, and `-replace` orders a new one"),
		))},
	{From: "replication", Role: GuestPart, Owner: "id", Rows: rows(
		below("replication.{target}", optional(empty, "schedule comment"), optional(zero, "rate:rate_mbps"), each(disable)),
		each(fixed("replication.{target}", "{}"), dropped("type", "it is always local")))},
}

var certificateDomains = Read{From: "domains", To: `tolist($.acme.domains)`, Unordered: true, Note: "the list is now sorted, so an index may select another domain"}

var priorities = to("nodes", "nodes").as(`{ for node, priority in $ : node => priority == null ? 0 : priority }`)

var onAnyNode = dropped("node_name", "the guest is found on any node")

var anyNode = each(to("vm_id", "vmid"), onAnyNode, dropped("status", "it never selected the guest"),
	manual("template", "the data source proxmox_template finds a template").unset(expr.False))

var bpgData = append([]Type{
	{From: "proxmox_virtual_environment_vm", To: "proxmox_vm", Role: Data, Rows: anyNode, Reads: reads("node_name:node name status tags", read("id", `tostring($.vmid)`))},
	{From: "container", To: "proxmox_container", Role: Data, Rows: anyNode, Reads: reads("node_name:node name:hostname status tags", read("id", `tostring($.vmid)`))},
	guestList("vms", "vm"), guestList("containers", "container"),
	{From: "node", To: "proxmox_node", Role: Data, Rows: same("node_name:name"), Reads: reads("cpu_count:cpus memory_total:memory_bytes memory_used:memory_used_bytes")},
	{From: "nodes", To: "proxmox_nodes", Role: Data, Reads: []Read{
		read("names", `keys($.nodes)`), read("online", `[for node in $.nodes : node.status == "online"]`),
		read("cpu_count", `[for node in $.nodes : node.cpus]`), read("memory_used", `[for node in $.nodes : node.memory_used_bytes]`),
		read("memory_available", `[for node in $.nodes : node.memory_bytes]`), read("ssl_fingerprints", `[for node in $.nodes : node.tls_fingerprint]`),
	}},
	{From: "version", To: "proxmox_nodes", Role: Data, Reads: []Read{
		read("version", `$.nodes[$.online[0]].version`), read("release", `regex("^[0-9]+[.][0-9]+", $.nodes[$.online[0]].version)`),
	}},
	{From: "pools", To: "proxmox_pools", Role: Data, Reads: []Read{read("pool_ids", `keys($.pools)`)}},
	{From: "users", To: "proxmox_users", Role: Data, Reads: columns("users", "user_ids", "enabled groups",
		"comments:comment emails:email first_names:first_name last_names:last_name")},
	{From: "groups", To: "proxmox_groups", Role: Data, Reads: columns("groups", "group_ids", "", "comments:comment")},
	{From: "roles", To: "proxmox_roles", Role: Data, Reads: columns("roles", "role_ids", "privileges", "")},
}, bpgObjectData...)
