package guests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
)

// A recovery replaces a guest by one from its backup. PVE deletes the guest's ACL entries and its place
// in a pool with it, and so perhaps the privilege to read the backup. A restore to the same VMID needs no
// such privilege. So the destroy reads the backup first, and the restore uses what it has read.

// privateBackup passes a [backupPlace] from the plan of a restored guest to the destroy of the guest that
// it replaces.
const privateBackup = "backup"

type backupPlace struct {
	Node  string `json:"node"`
	VolID string `json:"volume_id"`
}

// backupsRead has the configurations in the backups that destroys have read, by volume ID.
var backupsRead runfacts.Map[string, *guestconfig.Config]

// readBackup returns the configuration in a backup, which must not be modified.
func readBackup(ctx context.Context, client *proxmox.Client, node, volid string) (*guestconfig.Config, error) {
	config, err := client.Storage.BackupConfig(ctx, node, volid)
	if earlier, isRead := backupsRead.Get(client.Facts, volid); isRead && apierrors.IsPermission(err) {
		return earlier, nil
	}
	return config, err
}

// recordBackup records the backup that the plan has checked, see [privateBackup].
func (d *Draft) recordBackup(ctx context.Context, to tfbase.PrivateWriter) {
	if d.Predecessor != 0 && d.backup.VolID != "" {
		tfbase.SetPrivate(ctx, to, privateBackup, d.backup, d.Diags)
	}
}

// checkSuccessorBackup returns an error if the backup from which a guest's replacement is to be restored
// can no longer be read.
func checkSuccessorBackup(ctx context.Context, client *proxmox.Client, private PrivateState, diags *diag.Diagnostics) error {
	place, restores := tfbase.GetPrivate[backupPlace](ctx, private, privateBackup, diags)
	if !restores {
		return nil
	}
	tfbase.DropPrivate(ctx, private, privateBackup, diags) // After an error, the CLI saves the private state.
	config, err := client.Storage.BackupConfig(ctx, place.Node, place.VolID)
	if err != nil {
		return fmt.Errorf("the guest is kept, because the backup %s for its replacement cannot be read. If it was pruned since the plan, set restore_from to another one: %w", place.VolID, err)
	}
	backupsRead.Put(client.Facts, place.VolID, config)
	return nil
}

// checkAccessAfterDestroy rejects a restore that relies on privileges which end with the replaced guest.
func (c *Checker) checkAccessAfterDestroy(ctx context.Context, volid string) {
	d := c.draft
	old := cmp.Or(d.Predecessor, d.tainted)
	granted, err := c.Client.View.Permissions(ctx)
	if _, exists, _ := c.Client.View.Guest(ctx, old); !exists || err != nil { // Other checks report the errors.
		return
	}
	storage, _, _ := codec.SplitVolID(volid)
	keepsVMID, newPool := d.Config.VMID() == old, pool(d.Plan, d.Defaults)
	allocatesInPool := d.Config.Values["pool"].IsUnknown() || newPool != "" && granted.Holds("/pool/"+newPool, "VM.Allocate")
	var remedy string
	privilege := "VM.Backup"
	switch {
	case keepsVMID && !allocatesInPool && !granted.Below("/vms", "VM.Allocate"):
		privilege, remedy = "VM.Allocate", "Set pool to a pool on which the token has its privileges"
	case proxmox.BackupVMID(volid) != strconv.Itoa(old), granted.Below("/vms", privilege):
		return
	case d.tainted != 0:
		remedy = fmt.Sprintf("Run `terraform untaint` with the guest's address, set vmid = %d, and apply with -replace", old)
	case keepsVMID, granted.Holds(storagesPath+storage, "Datastore.Allocate"):
		return
	default:
		remedy = fmt.Sprintf("Set vmid = %d, without create_before_destroy: a restore to the same VMID does not need the privilege", old)
	}
	d.Diags.AddAttributeError(settings.At(guestschema.RestoreFromName), fmt.Sprintf("The backup could not be restored once %s %d is destroyed", d.Kind, old),
		fmt.Sprintf("The API token has %s on /vms/%d only through the guest's pool or its own ACL entries, and both end with the guest. Nothing was destroyed.\n\n"+
			"%s. Or grant %[1]s on /vms with propagation, which applies to every guest.", privilege, old, remedy))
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
	if old == nil {
		return
	}
	var lost []string
	for slot, volid := range losses.DataDisks(old) {
		_, hasDisk := backup.Disks()[slot]
		if included := backup.Mounts()[slot].Backup; !hasDisk && (included == nil || !*included) {
			lost = append(lost, slot+": "+volid)
		}
	}
	if slices.Sort(lost); len(lost) > 0 {
		diags.AddAttributeWarning(here, "The restore does not bring back some volumes",
			"These volumes of "+who+" are destroyed, and the backup has no data for them:\n"+losses.Bullets(lost)+"\n\nCopy the data that you need before you apply.")
	}
}

// warnOfRecovery calls [Draft.warnOfDropped] for a replaced guest. The checks of the new guest report any error.
func (d *Draft) warnOfRecovery(ctx context.Context, replaced proxmox.Resource, diags *diag.Diagnostics) {
	volid := d.Config.Text(guestschema.RestoreFromName)
	if volid == "" {
		return
	}
	if backup, err := readBackup(ctx, d.Client, cmp.Or(d.Config.Node(), replaced.Node), volid); err == nil {
		old, _ := d.Client.View.GuestConfig(ctx, d.Kind.Kind, replaced.Node, replaced.VMID)
		d.warnOfDropped(backup, old, diags)
	}
}
