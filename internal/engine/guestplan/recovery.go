package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// recordBackup records the backup that the plan has checked, see [guests.PrivateBackup].
func (d *Draft) recordBackup(ctx context.Context, to tfbase.PrivateWriter) {
	if d.Creates() && guests.IsRestored(d.Config) {
		guests.PrivateBackup.Set(ctx, to, d.backup, d.Diags)
	}
}

// checkAccessAfterDestroy rejects a restore to the same VMID that relies on privileges which end with the replaced
// guest. A restore to another VMID works with create_before_destroy, which a plan cannot see, so the destroy checks that one.
func (c *Checker) checkAccessAfterDestroy(ctx context.Context, volid string) {
	d := c.draft
	old := cmp.Or(d.Predecessor, d.tainted)
	granted, err := c.Client.View.Permissions(ctx)
	if _, exists, _ := c.Client.View.Guest(ctx, old); !exists || err != nil || d.Config.VMID() != old { // Other checks report the errors.
		return
	}
	newPool := guests.PoolOf(d.Plan, d.Defaults)
	allocatesInPool := d.Config.Values["pool"].IsUnknown() || newPool != "" && granted.Holds("/pool/"+newPool, "VM.Allocate")
	var remedy string
	privilege := "VM.Backup"
	switch {
	case !allocatesInPool && !granted.Below("/vms", "VM.Allocate"):
		privilege, remedy = "VM.Allocate", "Set pool to a pool on which the token has its privileges"
	case d.tainted == 0, proxmox.BackupVMID(volid) != strconv.Itoa(old), granted.Below("/vms", privilege):
		return
	default:
		remedy = fmt.Sprintf("Run `terraform untaint` with the guest's address, set vmid = %d, and apply with -replace", old)
	}
	d.Diags.AddAttributeError(settings.At(guestschema.RestoreFromName), fmt.Sprintf("The backup could not be restored once %s %d is destroyed", d.Kind, old),
		guests.ExplainLostPrivilege(privilege, old, remedy))
}

// warnOfDropped names what a guest does not get back from its backup. old is the configuration of the guest
// that it replaces, or nil.
func (d *Draft) warnOfDropped(backup, old *guestconfig.Config, diags *diag.Diagnostics) {
	here, who := settings.At(guestschema.RestoreFromName), fmt.Sprintf("%s %q", d.Kind, d.Config.Text(d.Kind.NameAttribute))
	if lines := backup.Get(proxmox.RawLinesKey); lines != "" && !d.Client.IsRoot() {
		diags.AddAttributeWarning(here, "The restore drops the container's lxc.* lines",
			"Proxmox VE restores these lines of "+who+" only for root@pam, logged in with a password:\n"+losses.Bullets(strings.Split(lines, "\n"))+
				"\n\nWithout them, ID maps are the default ones, and an OCI image's program runs as the container's root. Log in that way, "+
				`or restore with power = "stopped" and add the lines to the container's file in /etc/pve/lxc. An ID map needs the login, because it decides who owns the restored files.`)
	}
	for slot, disk := range d.Elements("disks") {
		for attribute, noun := range map[string]string{"lun": "LUN", "volume": "proxmox_volume"} {
			if !settings.IsNull(disk[attribute]) && backup.Get(slot) != "" {
				diags.AddAttributeWarning(here, "A "+noun+" is not restored from the backup",
					fmt.Sprintf("%s of %s gets the %s with its current data. The copy from the backup stays as an unused disk. "+
						"To use that copy instead, remove the disk's %s attribute before you apply.", slot, who, noun, attribute))
			}
		}
	}
	if old == nil {
		return
	}
	var lost []string
	for slot, volid := range losses.OwnDisks(old) {
		_, hasDisk := backup.Disks()[slot]
		if included := backup.Mounts()[slot].Backup; slot != guests.RootSlot && !hasDisk && (included == nil || !*included) {
			lost = append(lost, slot+": "+volid)
		}
	}
	if slices.Sort(lost); len(lost) > 0 {
		diags.AddAttributeWarning(here, "The restore does not bring back some volumes",
			"These volumes of "+who+" are destroyed, and the backup has no data for them:\n"+losses.Bullets(lost)+"\n\nCopy the data that you need before you apply.")
	}
}

// warnOfRecovery calls [Draft.warnOfDropped] for a replaced guest, and warns if only create_before_destroy
// lets the restore work. The checks of the new guest report any error.
func (d *Draft) warnOfRecovery(ctx context.Context, replaced proxmox.Resource, diags *diag.Diagnostics) {
	if !guests.IsRestored(d.Config) {
		return
	}
	if d.HasUnknown(guestschema.RestoreFromName) || d.HasUnknown("node") || guests.Spreads(d.Config) && d.hasUnknownAllowedNodes() {
		diags.AddAttributeWarning(settings.At(guestschema.RestoreFromName), "The restore cannot be checked before the guest is destroyed",
			fmt.Sprintf("restore_from, node or allowed_nodes is unknown until apply. If %s %d was restored from another guest's backup, the apply destroys it, even if the restore then fails. "+
				"Otherwise the apply fails, and keeps it. %s.", d.Kind, replaced.VMID, guests.UncheckedRestoreRemedy))
		return
	}
	volid := d.Config.Text(guestschema.RestoreFromName)
	place := guests.BackupPlace{VolID: volid, VMID: d.Config.VMID()}
	if granted, err := d.Client.View.Permissions(ctx); err == nil && place.NeedsGuest(granted, replaced.VMID) {
		diags.AddAttributeWarning(settings.At(guestschema.RestoreFromName), "The restore works only with create_before_destroy",
			fmt.Sprintf("If the resource has create_before_destroy, there is nothing to do. Otherwise the apply fails, and keeps %s %d. ", d.Kind, replaced.VMID)+guests.ExplainNeededGuest(replaced.VMID))
	}
	if backup, err := guests.ReadBackup(ctx, d.Client, cmp.Or(d.Config.Node(), replaced.Node), volid); err == nil {
		old, _ := d.Client.View.GuestConfig(ctx, d.Kind.Kind, replaced.Node, replaced.VMID)
		d.warnOfDropped(backup, old, diags)
	}
}
