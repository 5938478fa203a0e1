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
		"restore": "restores a backup: containers are unpacked from templates", "unique": "restores a backup", "force": "restores a backup over a container",
		"bwlimit": "bounds a restore", "ignore-unpack-errors": "makes a container of half a template",
		"delete": "is how a key is deleted", "revert": "is how a pending change is taken back", "digest": "goes with each write",
		"start": "`power` says it", "storage": "`root_volume.storage` says it", "lock": "is PVE's own, root@pam only",
		"debug":    "makes LXC write more into its log",
		"template": "`as_template` converts the container", "unused[n]": "is what PVE keeps of a detached volume: shown in `devices`",

		"net[n].type": "there is one only", "rootfs.ro": "a system writes to its root volume",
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

**Omitted and removed settings.** The plan and the state contain only what you configure. A setting that you remove from the configuration is reset to the value in the third column. A setting that was changed by hand and is not configured stays as it is, and causes no diff. The data source ` + "`proxmox_container`" + ` returns all settings.

In ` + "`mount_points`" + `, ` + "`network`" + ` and ` + "`passthrough`" + `, only the slots that you list are managed.

**Changing a running container.** "At once" takes effect without a reboot. Other changes are pending until the next start: ` + "`reboot_required`" + ` lists the pending PVE keys, and ` + "`reboot = \"auto\"`" + ` reboots the container, which the plan announces.

**Moving and growing volumes.** Volumes grow in place at any time. They move to another storage only while the container is stopped; with ` + "`reboot = \"auto\"`" + ` the apply stops it and starts it again.

**root@pam.** Some settings require root@pam logged in with a password. The plan rejects them for all other credentials.
`
