package main

const thisResource = "this resource"

// simulatedOnly names, by page, what has never run on Proxmox VE's own code. guides/real-proxmox-ve.md has the whole table.
var simulatedOnly = map[string]string{
	"resources/proxmox_vm": "ARM nodes, `replication` on OpenZFS, parts of `rolling_update`, " +
		"`ms_cert` on a running VM, `lun` with a real iSCSI session, `agent.sync_time_on_resume`, and `ha.auto_rebalance`",
	"resources/proxmox_container":           "`replication` and volumes on OpenZFS, parts of `rolling_update`, DHCP in a container from an OCI image, ARM, templates on thick LVM, and Ceph RBD through the kernel",
	"resources/proxmox_template":            "moving a template, ARM, and `customize` with a distribution other than Debian 13",
	"resources/proxmox_image":               "OCI registries with TLS or a login",
	"resources/proxmox_seed_iso":            "answer files for installers",
	"resources/proxmox_storage":             "`encryption_key_wo` with a real Proxmox Backup Server, `snapshot_as_volume_chain` on LVM or under a running VM, iSCSI sessions, `managed_multipath`, `lvm.discard_removed`, and the content types of Proxmox VE 9.3",
	"resources/proxmox_ceph_fs":             "several nodes, and mounts through the kernel",
	"resources/proxmox_ceph_mds":            "several nodes",
	"resources/proxmox_zfs_pool":            thisResource,
	"resources/proxmox_ha_group":            "the upgrade to Proxmox VE 9",
	"resources/proxmox_realm_sync":          "Active Directory",
	"resources/proxmox_firewall":            "traffic through the firewall of a VNet, and the check for Ceph",
	"resources/proxmox_ha_rule":             "failback, negative node rules, and the plan's check of a new rule",
	"resources/proxmox_cluster_options":     "HA's automatic balancing, `token_policy`, `next_id.unique` and `next_id.enforce`",
	"resources/proxmox_user_token":          "token policies",
	"resources/proxmox_fence_action":        "`refence` with `require_durable`",
	"resources/proxmox_replication_job":     "replication on OpenZFS, `freeze_fs`, and removing a job whose target is down",
	"resources/proxmox_backup_job":          "the values that need Proxmox VE 9.3, and Proxmox Backup Server",
	"resources/proxmox_acme_account":        "external account binding, and a public certificate authority",
	"resources/proxmox_acme_plugin":         "a real DNS challenge",
	"resources/proxmox_certificate":         "the handling of a failed ACME order, a renewal, and a public certificate authority",
	"resources/proxmox_notification_target": "SMTP with TLS",
	"resources/proxmox_network_interface":   "LACP with a switch, and Open vSwitch",
	"resources/proxmox_node_network":        "LACP with a switch, and Open vSwitch",
	"resources/proxmox_sdn_apply":           "fabrics, EVPN, and zones on Open vSwitch",
	"resources/proxmox_sdn_fabric":          "routing between nodes",
	"resources/proxmox_sdn_fabric_node":     "routing between nodes",
	"resources/proxmox_sdn_zone":            "`vxlan.fabric`, and working EVPN",
	"resources/proxmox_sdn_controller":      "`evpn.fabric`, and working EVPN",
	"data-sources/proxmox_sdn_fabrics":      "this data source",
	"data-sources/proxmox_sdn_fabric_nodes": "this data source",
	"actions/proxmox_backup":                "`stop` mode for a running VM, keeping a guest whose backup has failed, and Proxmox Backup Server",
	"data-sources/proxmox_backups":          "Proxmox Backup Server with its `verification`",
	"data-sources/proxmox_guest_file":       "binary files near the size limit",
	"data-sources/proxmox_replication":      "replication on OpenZFS",
	"data-sources/proxmox_failover":         "the checks of MTUs, of architectures and of HA's states `recovery` and `freeze`, and replication on OpenZFS",
}

// simulatedNote returns the paragraph that follows a page's first example, or "".
func simulatedNote(page string) string {
	what, listed := simulatedOnly[page]
	if !listed {
		return ""
	}
	return "\n\nTested on the simulator, but [not on Proxmox VE's own code](../guides/real-proxmox-ve.md): " + what + "."
}
