package mapping

import "terraform-provider-proxmox/internal/convert/expr"

var bpgZFSPool = Type{
	From: "node_disk_zfs", To: "proxmox_zfs_pool",
	Reads: reads("state:health errors", read("id", `"${$.node}/${$.name}"`)),
	Rows: rows(same("node_name:node name devices:disks raidlevel:raid_level ashift compression"), each(
		to("draid_config", "draid_data").as(`$.data`), to("draid_config", "draid_spares").as(`$.spares`),
		to("cleanup_disks", "on_destroy").as(`$ ? "wipe" : null`).unset(expr.False).
			ifOmitted(`a destroy leaves the pool on its node: set on_destroy = "destroy" to destroy it`),
		manual("add_storage", "write a proxmox_storage, and import it").unset(expr.False),
		dropped("cleanup_config", "a storage is a resource of its own"),
	)),
}

var bpgRealmSync = Type{
	From: "realm_sync", To: "proxmox_realm_sync", SameState: true, Reads: reads("id:realm"),
	Rows: rows(same("realm scope remove_vanished enable_new dry_run"), each(
		dropped("full|purge", "Proxmox VE ignores it in a sync: remove_vanished decides"),
	)),
}
