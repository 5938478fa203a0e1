package moves

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
)

// source describes how to move a resource type of another provider.
type source struct {
	// to is the target type in this provider.
	to string
	// id returns the import ID or a guest's VMID, or "" if the state lacks it.
	id func(oldState) string
	// guest returns the values that identify a guest. It is nil for other objects.
	guest func(oldState) (name string, macs []string)
	// carried returns the values that an import cannot read from Proxmox VE. It may be nil.
	carried func(oldState) stubState
	// except returns the reason a particular resource cannot be moved, or "" if it can. It may be
	// nil.
	except func(oldState) string
	// instead explains what to do if the type cannot be moved at all.
	instead string
}

// sourceOf looks up a type of Telmate/proxmox, or of bpg/proxmox by its long or short name.
func sourceOf(typeName string) (source, bool) {
	name, long := strings.CutPrefix(typeName, "proxmox_virtual_environment_")
	if !long {
		name = strings.TrimPrefix(typeName, "proxmox_")
	}
	src, known := sources[name]
	return src, known && name != typeName
}

var (
	bpgVM = source{
		to: "proxmox_vm", id: vmid,
		guest: identifiedBy("name", "network_device.mac_address", "network.*.mac_address", "mac_addresses"),
	}
	bpgFile      = source{to: "proxmox_image", id: fileOn("node_name"), except: rejectNonImage, carried: imageSource}
	bpgInterface = source{to: "proxmox_network_interface", id: joined("node_name", "name")}
	bpgStorage   = named("proxmox_storage", "id")
	bpgZone      = named("proxmox_sdn_zone", "id")
	bpgFabric    = named("proxmox_sdn_fabric", "id")
	bpgMember    = source{to: "proxmox_sdn_fabric_node", id: joined("fabric_id", "node_id")}
	bpgRealm     = named("proxmox_realm", "realm")
	bpgFirewall  = source{to: "proxmox_firewall", id: firewallID, instead: oneFirewall}
	nodeSettings = source{instead: "Write a proxmox_node_settings resource. It takes over the configured settings without an import."}
	repository   = source{instead: "Write a proxmox_apt_repository resource. It takes over the repository with the same handle without an import."}
)

// poolStorage is a pool_membership of a storage.
var poolStorage = source{to: "proxmox_pool_storage", id: func(old oldState) string { return join(":", old.text("pool_id"), old.text("storage_id")) }}

const oneFirewall = "A single proxmox_firewall manages the options, rules, IP sets and aliases of a scope, so import it only once. " +
	"Import a guest's firewall after the apply that adopts the guest."

// sources contains the types of both providers, keyed without their prefixes.
var sources = map[string]source{
	// bpg/proxmox.
	"vm": bpgVM, "vm2": bpgVM, "cloned_vm": bpgVM,
	"container": {to: "proxmox_container", id: vmid, guest: identifiedBy("initialization.hostname", "network_interface.mac_address")},

	"download_file": bpgFile, "file": bpgFile, "oci_image": bpgFile,

	"user":       named("proxmox_user", "user_id"),
	"group":      named("proxmox_group", "group_id"),
	"role":       named("proxmox_role", "role_id"),
	"user_token": {to: "proxmox_user_token", id: tokenID, carried: tokenSecret},
	"acl":        {to: "proxmox_acl", id: aclID},
	"realm_ldap": bpgRealm, "realm_openid": bpgRealm,
	"realm_sync": {to: "proxmox_realm_sync", id: joined("realm"), carried: syncOptions},

	"node_disk_zfs": {to: "proxmox_zfs_pool", id: joined("node_name", "name")},

	"network_linux_bridge": bpgInterface, "network_linux_vlan": bpgInterface, "network_linux_bond": bpgInterface,
	"network_ovs_bridge": bpgInterface, "network_ovs_bond": bpgInterface, "network_ovs_intport": bpgInterface,

	"storage_cifs": bpgStorage, "storage_directory": bpgStorage, "storage_lvm": bpgStorage, "storage_lvmthin": bpgStorage,
	"storage_nfs": bpgStorage, "storage_pbs": bpgStorage, "storage_zfspool": bpgStorage, "storage_rbd": bpgStorage, "storage_cephfs": bpgStorage,

	"sdn_zone_evpn": bpgZone, "sdn_zone_qinq": bpgZone, "sdn_zone_simple": bpgZone, "sdn_zone_vlan": bpgZone, "sdn_zone_vxlan": bpgZone,
	"sdn_controller_evpn": named("proxmox_sdn_controller", "id"),
	"sdn_controller_bgp":  named("proxmox_sdn_controller", "id"),
	"sdn_vnet":            named("proxmox_sdn_vnet", "id"),
	"sdn_subnet":          {to: "proxmox_sdn_subnet", id: joined("vnet", "cidr")},

	"sdn_fabric_openfabric": bpgFabric, "sdn_fabric_ospf": bpgFabric, "sdn_fabric_node_openfabric": bpgMember, "sdn_fabric_node_ospf": bpgMember,

	"acme_account":         named("proxmox_acme_account", "name"),
	"acme_dns_plugin":      named("proxmox_acme_plugin", "plugin"),
	"backup_job":           named("proxmox_backup_job", "id"),
	"ceph_fs":              named("proxmox_ceph_fs", "name"),
	"ceph_mds":             {to: "proxmox_ceph_mds", id: joined("node_name", "name")},
	"ceph_pool":            named("proxmox_ceph_pool", "name"),
	"custom_cpu_model":     named("proxmox_cpu_model", "id"),
	"hagroup":              named("proxmox_ha_group", "group"),
	"harule":               named("proxmox_ha_rule", "rule"),
	"hardware_mapping_dir": named("proxmox_directory_mapping", "name"),
	"hardware_mapping_pci": named("proxmox_pci_mapping", "name"),
	"hardware_mapping_usb": named("proxmox_usb_mapping", "name"),
	"metrics_server":       named("proxmox_metric_server", "name"),

	"firewall_alias": bpgFirewall, "firewall_ipset": bpgFirewall, "firewall_options": bpgFirewall, "firewall_rules": bpgFirewall,
	"cluster_firewall": bpgFirewall, "node_firewall": bpgFirewall,
	"cluster_firewall_security_group": {
		to: "proxmox_firewall", instead: "A security group is a proxmox_firewall with scope.security_group and foreign = true.",
		id: func(old oldState) string { return join("/", "security_group", old.text("name")) },
	},
	"certificate":      {to: "proxmox_certificate", id: joined("node_name"), instead: "Write a proxmox_certificate, which takes the private key as a write-only attribute."},
	"acme_certificate": {to: "proxmox_certificate", id: joined("node_name"), instead: "Write a proxmox_certificate, which orders the ACME certificate for the domains in proxmox_node_settings."},
	"replication": {to: "proxmox_replication_job", id: joined("id"), instead: "For a guest managed by this provider, set its replication " +
		"attribute and omit the import."},
	"haresource":      {instead: "Set the ha attribute of the guest."},
	"pool_membership": {instead: "Set the pool attribute of the guest."},
	"sdn_applier":     {instead: "Write a proxmox_sdn_apply, which needs no import."},
	"cluster_options": {instead: "Write a proxmox_cluster_options resource under another name. It takes over the configured options without an import."},

	"cloudinit_bootstrap": {instead: "Give the VM a seed, and add seed to its ignore_changes, so that the existing VM does not run its user data again."},

	"dns": nodeSettings, "hosts": nodeSettings, "time": nodeSettings, "node_config": nodeSettings,
	"apt_repository": repository, "apt_standard_repository": repository,

	// Both.
	"pool": named("proxmox_pool", "pool_id", "poolid"),

	// Telmate/proxmox.
	"vm_qemu":         {to: "proxmox_vm", id: vmid, guest: identifiedBy("name", "network.macaddr")},
	"lxc":             {to: "proxmox_container", id: vmid, guest: identifiedBy("hostname", "network.hwaddr")},
	"lxc_guest":       {to: "proxmox_container", id: vmid, guest: identifiedBy("name", "network.mac", "networks.*.mac")},
	"storage_iso":     {to: "proxmox_image", id: fileOn("pve_node"), carried: imageSource},
	"lxc_disk":        {instead: "Configure the volume in the mount_points of its proxmox_container."},
	"cloud_init_disk": {instead: "The file stays in the VM's drive. To manage its content, give the VM a seed (this provider's cloud-init ISO image)."},
}

// named returns a source whose import ID is the first of the attributes that is set.
func named(to string, attributes ...string) source {
	return source{to: to, id: func(old oldState) string { return old.text(attributes...) }}
}

// joined builds an import ID by joining attributes with slashes.
func joined(attributes ...string) func(oldState) string {
	return func(old oldState) string {
		parts := make([]string, len(attributes))
		for i, name := range attributes {
			parts[i] = old.text(name)
		}
		return join("/", parts...)
	}
}

// vmid parses 104, "104" and "pve1/qemu/104". It ignores the node, because HA may have moved the
// guest.
func vmid(old oldState) string {
	id, err := strconv.Atoi(path.Base(old.text("id")))
	if err != nil || id <= 0 {
		return ""
	}
	return strconv.Itoa(id)
}

func identifiedBy(namePath string, macPaths ...string) func(oldState) (string, []string) {
	return func(old oldState) (string, []string) {
		var macs []string
		for _, mac := range old.texts(macPaths...) {
			if mac != "00:00:00:00:00:00" { // The loopback device, as the agent reports it.
				macs = append(macs, strings.ToUpper(mac))
			}
		}
		slices.Sort(macs)
		return old.text(namePath), slices.Compact(macs)
	}
}

func fileOn(nodeAttribute string) func(oldState) string {
	return func(old oldState) string {
		id := old.text("id")
		if node, _, found := strings.Cut(id, "/"); found && !strings.Contains(node, ":") {
			return id // It already includes the node, as it does after an import.
		}
		return join("/", old.text(nodeAttribute), id)
	}
}

func rejectNonImage(old oldState) string {
	_, file, _ := strings.Cut(old.text("id"), ":")
	content, _, _ := strings.Cut(file, "/")
	if slices.Contains([]string{"", "iso", "vztmpl", "import"}, content) {
		return ""
	}
	return "The Proxmox VE API cannot upload files of content type " + content + ". Keep the other provider for this file, or leave the file unmanaged."
}

// imageSource returns where a file came from. With it, the move plans no update, which would fire
// the replace_triggered_by of the guests that were created from the file.
func imageSource(old oldState) stubState {
	from := old.text("url", "source_file.path")
	if !strings.HasPrefix(from, "http://") && !strings.HasPrefix(from, "https://") {
		return stubState{SourceFile: from, OCIReference: old.text("reference")}
	}
	stub := stubState{
		URL: from, Compression: old.text("decompression_algorithm"),
		Checksum: cmp.Or(join(":", old.text("checksum_algorithm"), old.text("checksum")), join(":", "sha256", old.text("source_file.checksum"))),
	}
	if old.isTrue("source_file.insecure") || old.is("verify", false) {
		stub.VerifyCertificates = new(false)
	}
	return stub
}

// syncOptions returns the options of a realm's sync. With them, the move plans no update, which would run the sync.
func syncOptions(old oldState) stubState {
	flag := func(name string) *bool {
		if !old.isTrue(name) && !old.is(name, false) {
			return nil
		}
		return new(old.isTrue(name))
	}
	return stubState{Scope: old.text("scope"), RemoveVanished: old.text("remove_vanished"), EnableNew: flag("enable_new"), DryRun: flag("dry_run")}
}

func tokenID(old oldState) string { return join("!", old.text("user_id"), old.text("token_name")) }

// tokenSecret extracts the secret from "user@realm!name=secret".
func tokenSecret(old oldState) stubState {
	value := old.text("value")
	return stubState{Secret: value[strings.LastIndex(value, "=")+1:]}
}

func aclID(old oldState) string {
	principal := cmp.Or(old.text("user_id", "token_id"), join("", "@", old.text("group_id")))
	return join(":", principal, old.text("role_id"), old.text("path"))
}

func firewallID(old oldState) string {
	return cmp.Or(join("/", "vm", old.text("vm_id")), join("/", "container", old.text("container_id")), join("/", "node", old.text("node_name")), "cluster")
}
