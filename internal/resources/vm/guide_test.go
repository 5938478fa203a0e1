package vm

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/tables"
)

// checked is the table as PVE's API and the guide are held against it.
var checked = tables.Table{
	Group: table, Kind: "VM", API: "qemu", Guide: "vm-settings.md", Head: guideHead,
	Otherwise: map[string]string{"vmid": "vmid", "node": "node", "pool": "pool", "storage": "storage", "cipassword": "cloud_init.password_wo", "ha-managed": "ha"},
	NotOurs: map[string]string{
		"archive": "restores a backup", "live-restore": "restores a backup", "unique": "restores a backup", "force": "restores a backup, or removes volumes, which `on_removal` says",
		"bwlimit": "bounds a restore or an import", "import-working-storage": "is for appliances (OVA), which are not imported",
		"delete": "is how a key is deleted", "revert": "is how a pending change is taken back", "digest": "goes with each write",
		"start": "`power` says it", "skiplock": "goes past PVE's locks: root@pam only, and never right", "lock": "is PVE's own, root@pam only",
		"autostart": "PVE ignores it", "bootdisk": "the older form of `boot`", "smp": "the older form of `sockets`", "cdrom": "another name of `ide2`",
		"template": "a template is no machine", "unused[n]": "is what PVE keeps of a detached volume: shown in `devices`",
		"vmgenid": "PVE makes one for each VM, and a new one for each clone; root@pam only",

		"boot.legacy": "the older form of `order`", "cpu.reported-model": "PVE takes it for custom models only", "smbios1.base64": "how the texts are written",
		"efidisk0.ms-cert": "PVE notes there which certificates it has enrolled",
		"efidisk0.size":    "PVE's own choice", "efidisk0.format": "PVE's own choice", "tpmstate0.size": "PVE's own choice", "tpmstate0.format": "PVE's own choice",

		".import-from": "`import_from` of a disk says it", ".media": "`cdrom` says it",
		".cyls": "the geometry of old disks, which PVE 9 has dropped", ".heads": "the geometry of old disks", ".secs": "the geometry of old disks", ".trans": "the geometry of old disks",
		".bps": "the same bound as `mbps`, in bytes", ".bps_rd": "the same bound as `mbps_rd`, in bytes", ".bps_wr": "the same bound as `mbps_wr`, in bytes",
	},
	// PVE's function check_vm_modify_config_perm in PVE::API2::Qemu lists the keys under no
	// privilege.
	Root: []string{
		"affinity", "amd-sev", "arch", "args", "hookscript", "hugepages", "intel-tdx", "ivshmem", "keephugepages", "parallel[n]", "spice_enhancements",
		"hostpci[n].host", "hostpci[n].romfile",
	},
	Removals: map[string]string{
		disksGroup.Name: keptVolume + "; the boot disk cannot be removed", efiGroup.Name: keptVolume, tpmGroup.Name: keptVolume,
		networkGroup.Name: "; the first one cannot be removed",
	},
}

const keptVolume = ", and its volume is kept as an unused disk, or destroyed with `on_removal = \"destroy\"`"

func TestRowsAndKeys(t *testing.T) { checked.Test(t) }

func FuzzTexts(f *testing.F) { checked.FuzzTexts(f) }

func TestGuide(t *testing.T) { checked.TestGuide(t) }

const guideHead = `---
page_title: "Settings of a VM"
subcategory: "Guests"
description: |-
  What becomes of each setting of proxmox_vm: inherited, removed, changed while the VM runs.
---

# Settings of a VM

This page is generated from the table that ` + "`proxmox_vm`" + ` works by.

**What is said.** The plan and the state of a guest hold what its configuration says. What that does not mention is inherited: it is null there, keeps the template's value or whatever it is set to in Proxmox VE, and never shows as a difference. What was applied from the configuration and is no longer in it returns to what the third column says, never to the template's value. What an import has filled stays as it is until it is configured. All that a guest has, said or inherited, is in the data source ` + "`proxmox_vm`" + `.

Of ` + "`disks`, `network`" + ` and the other maps the configuration names the slots that it is about; all others stay as they are. What is configured is written when it is new, and from then on a difference is repaired by the next apply.

**Running.** "At once" takes effect in a running VM. A feature such as ` + "`disk`" + ` has to be in the VM's ` + "`hotplug`" + `, and the guest has to play along; otherwise the change waits like "next start": ` + "`reboot_required`" + ` names PVE's keys that wait, and ` + "`reboot = \"auto\"`" + ` restarts the VM for them, which the plan announces. A change that PVE refuses is taken back, and is an error.

**Moved, grown.** Disks, EFI variables and the TPM's state move to another storage in place, and the source is removed; disks grow in place. Both work while the VM runs.

**root@pam.** What only root@pam may set, signed in by password, is refused in the plan for everybody else.
`
