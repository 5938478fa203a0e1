package convert_test

import "testing"

func TestZFSPoolAndRealmSync(t *testing.T) {
	t.Parallel()
	const pool = `node_name = "pve1"; name = "tank"; devices = var.disks; raidlevel = "draid"`
	for text, want := range map[string][]string{
		block("proxmox_node_disk_zfs", "a", pool+`; cleanup_disks = true; cleanup_config = true; draid_config = { data = 2, spares = 1 }`) +
			`output "o" { value = proxmox_node_disk_zfs.a.state }`: {
			`"proxmox_zfs_pool" "a"`, `disks = var.disks`, `raid_level = "draid"`, `draid_data = 2`, `draid_spares = 1`, `on_destroy = "wipe"`,
			"to = proxmox_zfs_pool.a", "proxmox_zfs_pool.a.health", "!to do:",
		},
		block("proxmox_node_disk_zfs", "a", pool+`; add_storage = true`): {"write a proxmox_storage", "a destroy leaves the pool", "!draid_data"},
		block("@realm_sync", "a", `realm = "corp"; remove_vanished = "acl;entry"; purge = true`): {
			`"proxmox_realm_sync" "a"`, `remove_vanished = "acl;entry"`, "to = proxmox_realm_sync.a", "!purge = true",
		},
		block("proxmox_realm_sync", "a", `realm = "corp"`): {`"proxmox_realm_sync" "a"`, "!moved {"},
	} {
		got := run(t, tree{"main.tf": requiring("bpg/proxmox") + text + "\n"}, options(""))
		expect(t, got.report+got.files["main.tf"]+got.files["pveconvert.tf"], want...)
	}
}
