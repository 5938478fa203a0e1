package container

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/tables"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// checked is the table to check against PVE's API and the guide.
var checked = tables.Table{
	Group: ctmodel.Table, API: "lxc", Guide: "container.details.md",
	Otherwise: map[string]string{
		"vmid": "vmid", "node": "node", "pool": "pool", "ostemplate": "template", "unprivileged": "unprivileged", "password": "password_wo", "ssh-public-keys": "ssh_keys",
		"ha-managed": "ha",
	},
	NotOurs: map[string]string{
		"restore": "the provider sets it for `restore_from`", "unique": "an option of a restore", "force": "overwrites an existing container in a restore",
		"bwlimit": "use `bandwidth_kib`", "ignore-unpack-errors": "would create a container from a partly unpacked template",
		"delete": "the provider sends it to unset a key", "revert": "the provider sends it to revert a pending change", "digest": "the provider sends it with each update",
		"start": "use `power`", "storage": "use `root_volume.storage`", "lock": "Proxmox VE sets it during its own tasks",
		"debug":    "turns on LXC's debug log",
		"template": "use `as_template`", "unused[n]": "a detached volume, shown in `devices`",

		"net[n].type": "`veth` is the only type", "rootfs.ro": "the root volume must be writable",
	},
	// check_ct_modify_config_perm in PVE::LXC accepts these only from root. Of the features, a
	// token may change only nesting.
	Root: []string{"dev[n]", "hookscript", "features.mount"},
}

func TestRowsAndKeys(t *testing.T) { checked.Test(t) }

func FuzzTexts(f *testing.F) { checked.FuzzTexts(f) }

func TestGuide(t *testing.T) { checked.TestGuide(t) }
