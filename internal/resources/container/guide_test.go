package container

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/tables"
)

// checked is the table to check against PVE's API and the guide.
var checked = tables.Table{
	Group: table, Kind: "container", API: "lxc", Guide: "container-settings.md", Head: guideHead,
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
	Removals: map[string]string{
		mountGroup.Name: ", and its volume is kept as an unused one, or destroyed with `on_removal = \"destroy\"`",
	},
}

func TestRowsAndKeys(t *testing.T) { checked.Test(t) }

func FuzzTexts(f *testing.F) { checked.FuzzTexts(f) }

func TestGuide(t *testing.T) { checked.TestGuide(t) }

const guideHead = `---
page_title: "Settings of a container"
subcategory: "Guests"
description: |-
  What happens to each setting of proxmox_container when it is removed, or changed while the container runs.
---

# Settings of a container

This page is generated from the settings table of ` + "`proxmox_container`" + `.

**Omitted and removed settings.** The plan and the state contain only what you configure. A setting that you remove from the configuration is reset to the value in the third column. A setting that was changed manually and is not configured stays as it is, and causes no diff. The data source ` + "`proxmox_container`" + ` returns all settings.

In ` + "`mount_points`" + `, ` + "`network`" + ` and ` + "`passthrough`" + `, only the slots that you list are managed. A null entry is not listed: it creates nothing, and removes a device that was configured.

**Changing a running container.** "At once" takes effect without a reboot. Other changes are pending until the next start: ` + "`reboot_required`" + ` lists the pending PVE keys, and ` + "`reboot = \"auto\"`" + ` reboots the container, which the plan announces.

**Moving and growing volumes.** Volumes grow in place at any time. They move to another storage only while the container is stopped; with ` + "`reboot = \"auto\"`" + ` the apply stops it and starts it again.

**root@pam.** Some settings require root@pam logged in with a password. The plan rejects them for all other credentials.
`
