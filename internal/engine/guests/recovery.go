package guests

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
)

// A recovery replaces a guest with a restore of its own backup. When PVE destroys the old guest, it also deletes the
// guest's ACL entries and pool membership, so the token may lose the privilege to read the backup. A restore to the
// same VMID does not need that privilege. So the destroy reads the configuration in the backup first, and the restore
// uses that copy.

// PlannedBackup passes a [BackupPlace] from the plan of a restored guest to the destroy of the guest that
// it replaces.
const PlannedBackup tfbase.PlanField[BackupPlace] = "backup"

// BackupPlace identifies the backup that a new guest is restored from. It is empty if the plan could not check the
// restore, because the backup or the node was unknown.
type BackupPlace struct {
	Node  string `json:"node"`
	VolID string `json:"volume_id"`
	// VMID is the configured VMID of the restored guest, or 0.
	VMID int `json:"vmid,omitempty"`
}

// NeedsGuest reports whether the token may restore the backup only while the guest with the given VMID exists.
func (p BackupPlace) NeedsGuest(granted proxmox.Permissions, vmid int) bool {
	storage, _, _ := codec.SplitVolID(p.VolID)
	restoresToOtherVMID := p.VMID != vmid && proxmox.BackupVMID(p.VolID) == strconv.Itoa(vmid)
	readsAnyBackup := granted.Below("/vms", "VM.Backup") || granted.Holds(StoragesPath+storage, "Datastore.Allocate")
	return restoresToOtherVMID && !readsAnyBackup
}

// ExplainNeededGuest returns the cause and the remedies for the error if [BackupPlace.NeedsGuest] is true.
func ExplainNeededGuest(vmid int) string {
	return ExplainLostPrivilege("VM.Backup", vmid, fmt.Sprintf("Set vmid = %d, without create_before_destroy: a restore to the same VMID does not need the privilege. "+
		"Or set create_before_destroy, which restores the backup while the old guest exists", vmid))
}

// ExplainLostPrivilege explains that the token loses a privilege that the restore needs when the old guest is
// destroyed.
func ExplainLostPrivilege(privilege string, vmid int, remedy string) string {
	return fmt.Sprintf("The API token has %s on /vms/%d only through the guest's pool or its own ACL entries, and both end with the guest. Nothing was destroyed.\n\n"+
		"%s. Or grant %[1]s on /vms with propagation, which applies to every guest.", privilege, vmid, remedy)
}

// FailedRestoreRemedy explains how to repeat a VM's restore that failed.
func FailedRestoreRemedy(vmid int, volid string) string {
	return fmt.Sprintf("A restore that fails can leave an empty VM, which the token may not see. If `qm config %d` on its node shows no disks, remove it with `qm destroy %[1]d`. "+
		"After that, grant VM.Backup on /vms/%s unless the token has it on /vms, and apply again.", vmid, proxmox.BackupVMID(volid))
}

// BackupsRead has the configurations in the backups that destroys have read, by volume ID.
var BackupsRead runfacts.Map[string, *guestconfig.Config]

// ReadBackup returns the configuration in a backup, which must not be modified.
func ReadBackup(ctx context.Context, client *proxmox.Client, node, volid string) (*guestconfig.Config, error) {
	config, err := client.Storage.BackupConfig(ctx, node, volid)
	if earlier, isRead := BackupsRead.Get(client.Facts, volid); isRead && apierrors.IsPermission(err) {
		return earlier, nil
	}
	return config, err
}

// UncheckedRestoreRemedy is the remedy if a guest would be destroyed before its backup can be checked.
const UncheckedRestoreRemedy = "Set restore_from, and node or allowed_nodes, to values that are known in the plan, or first apply what they depend on with -target. " +
	"Or set create_before_destroy without vmid, which restores the backup while the old guest exists"

// StoragesPath is the prefix of a storage's ACL path.
const StoragesPath = "/storage/"

// BackupOf returns the volume ID of the backup that a guest was or will be restored from.
func BackupOf(d settings.Document) string {
	return cmp.Or(d.Text(guestschema.RestoredFromName), d.Text(guestschema.RestoreFromName))
}

// IsRestored reports whether a guest was or will be restored from a backup. For a configuration, that means that it has
// restore_from.
func IsRestored(d settings.Document) bool {
	return !settings.IsNull(d.Values[guestschema.RestoredFromName]) || !settings.IsNull(d.Values[guestschema.RestoreFromName])
}

// HasBackupAsSource reports whether restore_from takes precedence over the template of an existing guest, as it does until
// the line is removed.
func HasBackupAsSource(config, state settings.Document) bool {
	return !settings.IsNull(config.Values[guestschema.RestoreFromName]) && !settings.IsNull(state.Values[guestschema.RestoreFromName])
}
