package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// This file has what PVE demands of a template or backup, whichever VM it creates from it: a new one, or the temporary
// one of a reinstall or a restore in place. A check of the source itself belongs into one of the two lists.

// checkClonedTemplate is the list for each clone. storage is the target of all volumes, or "" if each keeps its storage.
func checkClonedTemplate(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, template *guestconfig.Config, storage string) {
	checkPassthrough(c, f, template)
	checkHostDisks(c, f, template)
	guestcheck.CloneSource(ctx, c, f, "template", template, storage)
}

// checkRestoredBackup is the list for each restore, after [guestcheck.BackupSource]. taken is the part of the backup
// that stays in the VM to which PVE restores it.
func checkRestoredBackup(c *guestplan.Change, f *guestplan.Findings, backup, taken *guestconfig.Config) {
	checkBackupDrives(f, taken)
	checkPassthrough(c, f, backup)
}

// isBackup reports whether a source is a backup, which has no VMID.
func isBackup(source *guestconfig.Config) bool { return source.VMID == 0 }

// isOutsideRange rejects the clone of a template that is inside the provider's range.
func isOutsideRange(c *guestplan.Change, f *guestplan.Findings, vmid int) bool {
	if !c.Data.VMIDRange.Contains(vmid) {
		return true
	}
	f.AddAttributeError(settings.At("template"), fmt.Sprintf("Template %d is inside the vmid_range", vmid),
		fmt.Sprintf("The range %s is for guests that the provider creates and destroys. Add %d to vmid_range.except, or use a template whose VMID is outside that range.", c.Data.VMIDRange, vmid))
	return false
}

// checkPassthrough rejects a template or backup with a host PCI or USB device, which only root@pam can
// clone or restore.
func checkPassthrough(c *guestplan.Change, f *guestplan.Findings, template *guestconfig.Config) {
	for _, slot := range slices.Sorted(maps.Keys(template.Current)) {
		switch {
		case !vmmodel.IsPassthrough(slot, template.Get(slot)) || c.Client.IsRoot():
		case isBackup(template):
			f.Forecast(forecast.Privileges.Finds(settings.At("restore_from"), "Only root@pam can restore the backup: it has a host device",
				fmt.Sprintf("The backup has %s: %s, which Proxmox VE denies to every API token. Log in as root@pam with its password. Or remove restore_from, "+
					"and restore the backup over the VM in Proxmox VE as root; the VM stays managed.", slot, template.Get(slot))))
		default:
			f.Forecast(forecast.Privileges.Finds(settings.At("template"), fmt.Sprintf("Only root@pam can clone template %d: it has a host device", template.VMID),
				fmt.Sprintf("The template has %s: %s. Give the template that device through a resource mapping, or log in as root@pam with its password.", slot, template.Get(slot))))
		}
	}
}

// checkHostDisks rejects a template with a disk that is a path on its node, which not even root@pam can clone.
func checkHostDisks(c *guestplan.Change, f *guestplan.Findings, template *guestconfig.Config) {
	disks := template.Disks()
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		if volume := disks[slot].Volume; strings.HasPrefix(volume, "/") && !c.AwaitsTemplate("template") {
			f.Forecast(forecast.Storage.Finds(settings.At("template"), fmt.Sprintf("Cannot clone template %d: it has a passed-through host disk", template.VMID),
				fmt.Sprintf("Its %s is %s, and Proxmox VE clones only the volumes of a storage. Detach that disk from the template, and give it to the VM with host_device.", slot, volume)))
		}
	}
}
