package container

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/tables"
)

// checked is the table as PVE's API and the guide are held against it.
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
	// PVE's function check_ct_modify_config_perm in PVE::LXC takes them from nobody else. Of
	// features a token may change nesting alone.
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
  What becomes of each setting of proxmox_container: removed, changed while the container runs.
---

# Settings of a container

This page is generated from the table that ` + "`proxmox_container`" + ` works by.

**What is said.** The plan and the state of a guest hold what its configuration says. What was applied from the configuration and is no longer in it returns to what the third column says. What was set by hand and is not configured stays as it is, and never shows as a difference. All that a guest has is in the data source ` + "`proxmox_container`" + `.

Of ` + "`mount_points`, `network` and `passthrough`" + ` the configuration names the slots that it is about; all others stay as they are.

**Running.** "At once" takes effect in a running container. What waits for its next start is named by ` + "`reboot_required`" + ` with PVE's keys, and ` + "`reboot = \"auto\"`" + ` restarts the container for it, which the plan announces.

**Moved, grown.** Volumes grow in place, at any time. They move to another storage while the container is stopped, for which ` + "`reboot = \"auto\"`" + ` stops one that runs and starts it again.

**root@pam.** What only root@pam may set, signed in by password, is refused in the plan for everybody else.
`
