package main

const thisResource = "this resource"

// simulatedOnly names, by page, what has never run on real Proxmox VE. The index has the whole table.
var simulatedOnly = map[string]string{
	"resources/proxmox_vm": "`replication` on real ZFS, [parts of `rolling_update`](../guides/rolling-out-a-new-image.md#limits), " +
		"the cloud-init files that this version writes into a seed image, `ms_cert`, `lun`, `ha.auto_rebalance` and restores of backups",
	"resources/proxmox_container":            "`replication` on real ZFS, parts of `rolling_update`, `ha.auto_rebalance`, OCI images, and volumes on Ceph RBD",
	"resources/proxmox_template":             "moving a template, and `customize` with a distribution other than Debian 13",
	"resources/proxmox_image":                "OCI images",
	"resources/proxmox_seed_iso":             "the cloud-init files that this version writes into a seed image, and answer files for installers",
	"resources/proxmox_volume":               "creating a lost holder VM again",
	"resources/proxmox_storage":              "`encryption_key_wo`, `snapshot_as_volume_chain`, and the checks of iSCSI LUNs",
	"resources/proxmox_zfs_pool":             thisResource,
	"resources/proxmox_realm_sync":           thisResource,
	"resources/proxmox_firewall":             "traffic through the firewall of a VNet",
	"resources/proxmox_ha_rule":              "failback, negative node rules, and the plan's check of a new rule",
	"resources/proxmox_cluster_options":      "HA's automatic balancing",
	"resources/proxmox_fence_action":         "`attestation`",
	"resources/proxmox_replication_job":      "replication on real ZFS, and removing a job whose target is down",
	"resources/proxmox_backup_job":           "backups of VMs, and Proxmox Backup Server",
	"resources/proxmox_acme_account":         thisResource,
	"resources/proxmox_acme_plugin":          thisResource,
	"resources/proxmox_certificate":          "ordering a certificate with ACME",
	"resources/proxmox_notification_target":  thisResource,
	"resources/proxmox_notification_matcher": thisResource,
	"resources/proxmox_network_interface":    "applying a network change",
	"resources/proxmox_sdn_apply":            "applying a network change",
	"resources/proxmox_sdn_fabric":           thisResource,
	"resources/proxmox_sdn_fabric_node":      thisResource,
	"resources/proxmox_sdn_zone":             "`vxlan.fabric`",
	"resources/proxmox_sdn_controller":       "`evpn.fabric`",
	"data-sources/proxmox_sdn_fabrics":       "this data source",
	"data-sources/proxmox_sdn_fabric_nodes":  "this data source",
	"actions/proxmox_backup":                 "`prune`, backups of VMs, and Proxmox Backup Server",
	"actions/proxmox_fence":                  "`attestation`",
	"data-sources/proxmox_backups":           "backups of VMs, and Proxmox Backup Server with its `verification`",
	"data-sources/proxmox_guest_file":        "binary files near the size limit",
	"data-sources/proxmox_replication":       "replication on real ZFS, and the checks of a job's target",
	"data-sources/proxmox_failover":          "this data source",
}

// simulatedNote returns the paragraph that follows a page's opening, or "".
func simulatedNote(page string) string {
	what, listed := simulatedOnly[page]
	if !listed {
		return ""
	}
	return "\n\nTested on the simulator, but [not on real Proxmox VE](../index.md#what-ran-on-real-proxmox-ve): " + what + "."
}
