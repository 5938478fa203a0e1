package vm

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/tables"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// checked is the settings table, set up for comparison with PVE's API and the guide.
var checked = tables.Table{
	Group: vmsettings.Table, Kind: "VM", API: "qemu", Guide: "vm-settings.md", Head: guideHead,
	Otherwise: map[string]string{"vmid": "vmid", "node": "node", "pool": "pool", "storage": "storage", "cipassword": "cloud_init.password_wo", "ha-managed": "ha"},
	NotOurs: map[string]string{
		"archive": "use `restore_from`", "live-restore": "an option of a restore", "unique": "an option of a restore", "force": "overwrites a VM in a restore, or deletes volumes; for the latter use `on_removal`",
		"bwlimit": "use `bandwidth_kib`", "import-working-storage": "only for appliances (OVA), which the provider does not import",
		"delete": "the provider sends it to unset a key", "revert": "the provider sends it to revert a pending change", "digest": "the provider sends it with each update",
		"start": "use `power`", "skiplock": "bypasses locks, which the provider never does", "lock": "Proxmox VE sets it during its own tasks",
		"autostart": "PVE ignores it", "bootdisk": "the older form of `boot`", "smp": "the older form of `sockets`", "cdrom": "an alias of `ide2`",
		"template": "use `proxmox_template`", "unused[n]": "a detached volume, shown in `devices`",
		"vmgenid": "Proxmox VE generates it for each VM and clone",

		"boot.legacy": "the older form of `order`", "cpu.reported-model": "only for custom CPU models", "smbios1.base64": "the encoding of the other values",
		"efidisk0.ms-cert": "records which certificates PVE has enrolled",
		"efidisk0.size":    "chosen by PVE", "tpmstate0.size": "chosen by PVE", "tpmstate0.format": "chosen by PVE",

		".import-from": "use a disk's `import_from`", ".media": "use `cdrom`",
		".cyls": "the geometry of old disks, which PVE 9 has dropped", ".heads": "the geometry of old disks", ".secs": "the geometry of old disks", ".trans": "the geometry of old disks",
		".bps": "the same limit as `mbps`, in bytes", ".bps_rd": "the same limit as `mbps_rd`, in bytes", ".bps_wr": "the same limit as `mbps_wr`, in bytes",
	},
	// The function check_vm_modify_config_perm in PVE::API2::Qemu assigns these keys to no
	// privilege.
	Root: []string{
		"affinity", "amd-sev", "arch", "args", "hookscript", "hugepages", "intel-tdx", "ivshmem", "keephugepages", "parallel[n]", "spice_enhancements",
		"hostpci[n].host", "hostpci[n].romfile",
	},
	Removals: map[string]string{
		vmsettings.DisksGroup.Name: keptVolume + "; the boot disk cannot be removed", vmsettings.EFIGroup.Name: keptVolume, vmsettings.TPMGroup.Name: keptVolume,
		vmsettings.NetworkGroup.Name: "; the first one cannot be removed",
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
  What happens to each setting of proxmox_vm when it is omitted, removed, or changed while the VM runs.
---

# Settings of a VM

This page is generated from the settings table of ` + "`proxmox_vm`" + `.

**Omitted and removed settings.** The plan and the state contain only what you configure. An omitted setting is null there, keeps the value from the template or from Proxmox VE, and causes no diff. A setting that you remove from the configuration is reset to the value in the third column, not to the template's. An imported value stays as it is until you configure it. The data source ` + "`proxmox_vm`" + ` returns all settings, configured or inherited.

In ` + "`disks`" + `, ` + "`network`" + ` and the other maps, only the slots that you list are managed. A null entry is not listed: it creates nothing, and removes a device that was configured. The next apply corrects drift in any configured setting. An update writes only what its plan showed, so a setting that was changed in Proxmox VE after the plan stays until the next one.

**Changing a running VM.** "At once" takes effect without a reboot. Hotplug needs the feature, such as ` + "`disk`" + `, in the VM's ` + "`hotplug`" + `, and support in the guest. Otherwise the change is pending, like those marked "at the next start": ` + "`reboot_required`" + ` lists the pending PVE keys, and ` + "`reboot = \"auto\"`" + ` reboots the VM, which the plan announces. A change that PVE rejects is reverted and reported as an error.

**Moving and growing disks.** Disks, the EFI disk and the TPM state move to another storage in place, and the source volume is deleted. Disks grow in place. Disks can be moved and grown while the VM runs; moving the TPM state needs a stopped VM.

**root@pam.** Some settings require root@pam logged in with a password. The plan rejects them for all other credentials.
`
