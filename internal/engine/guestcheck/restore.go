package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// WarnOfUnusedSource warns if one of the named attributes, such as template, changes for a guest that was restored from
// a backup. The change would replace any other guest, but has no effect on a restored guest.
func WarnOfUnusedSource(c *guestplan.Change, f *guestplan.Findings, names ...string) {
	if !c.UpdatesInPlace() || !guests.IsRestored(c.State) || c.Decided.Rebuild.Runs() {
		return
	}
	for _, name := range names {
		if settings.IsKnown(c.Plan.Values[name]) && c.Differs(name) {
			f.AddAttributeWarning(settings.At(name), "A new source does not change a restored guest",
				c.Kind.Describe(c.State)+" keeps the system from its backup, although "+name+" changes. Without restore_from, the next change of its template counts again. "+
					"To create the guest again from the new source, which deletes all its disks, use -replace without restore_from.")
		}
	}
}

// checkAccessAfterDestroy rejects a restore to the VMID of the replaced guest if it needs privileges that the token
// loses when that guest is destroyed. A restore to another VMID works with create_before_destroy, which a plan cannot
// see, so the old guest's destroy checks that case.
func checkAccessAfterDestroy(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, volid string) {
	old := c.OldVMID()
	granted, err := c.Client.View.Permissions(ctx)
	if _, exists, _ := c.Client.View.Guest(ctx, old); !exists || err != nil || c.Config.VMID() != old { // Other checks report the errors.
		return
	}
	newPool := guests.PoolOf(c.Plan, c.Defaults)
	hasUnknownPool := c.Config.Values["pool"].IsUnknown()
	allocatesInPool := hasUnknownPool || (newPool != "" && granted.Holds("/pool/"+newPool, "VM.Allocate"))
	var remedy string
	privilege := "VM.Backup"
	switch {
	case !allocatesInPool && !granted.Below("/vms", "VM.Allocate"):
		privilege, remedy = "VM.Allocate", "Set pool to a pool on which the token has its privileges"
	case c.Tainted == 0, proxmox.BackupVMID(volid) != strconv.Itoa(old), granted.Below("/vms", privilege):
		return
	default:
		remedy = fmt.Sprintf("Run `terraform untaint` with the guest's address, set vmid = %d, and apply with -replace", old)
	}
	f.AddAttributeError(settings.At(guestschema.RestoreFromName), fmt.Sprintf("The backup could not be restored once %s %d is destroyed", c.Kind, old),
		guests.ExplainLostPrivilege(privilege, old, remedy))
}

// warnOfUnusedCopies warns of the volumes that a new guest gets from its backup, although an existing volume is configured.
func warnOfUnusedCopies(c *guestplan.Change, diags *diag.Diagnostics) {
	here, who := settings.At(guestschema.RestoreFromName), fmt.Sprintf("%s %q", c.Kind, c.Config.Text(c.Kind.NameAttribute))
	for _, slot := range c.After().Copied {
		if name := guests.ExistingVolumeAttribute(c.Kind.DeviceIn(c.Config, slot)); name != "" {
			noun, device := "proxmox_volume", "disk"
			if name == "lun" {
				noun = "LUN"
			} else if c.Kind.Kind == guestconfig.KindContainer {
				noun, device = "mounted volume", "mount point"
			}
			diags.AddAttributeWarning(here, "A "+noun+" is not restored from the backup",
				fmt.Sprintf("%s of %s gets the %s with its current data. The copy from the backup stays as an unused disk, which is deleted with the %s. "+
					"On ZFS or Ceph RBD, you have to delete it in Proxmox VE before the next recovery or destroy. "+
					"To use that copy instead, remove the %s's %s attribute before you apply.", slot, who, noun, c.Kind, device, name))
		}
	}
}

// warnOfDroppedRawLines warns of the lxc.* lines in a container's backup, unless the login can restore them.
func warnOfDroppedRawLines(c *guestplan.Change, backup *guestconfig.Config, diags *diag.Diagnostics) {
	here, who := settings.At(guestschema.RestoreFromName), fmt.Sprintf("%s %q", c.Kind, c.Config.Text(c.Kind.NameAttribute))
	if lines := backup.Get(proxmox.RawLinesKey); lines != "" && !c.Client.IsRoot() {
		diags.AddAttributeWarning(here, "The restore drops the container's lxc.* lines",
			"Proxmox VE restores these lines of "+who+" only for root@pam, logged in with a password:\n"+losses.Bullets(strings.Split(lines, "\n"))+
				"\n\nWithout them, ID maps are the default ones, and an OCI image's program runs as the container's root. Log in that way, "+
				`or restore with power = "stopped" and add the lines to the container's file in /etc/pve/lxc. An ID map needs the login, because it decides who owns the restored files.`)
	}
}

// warnOfIgnoredLimit warns of bandwidth_kib in a restore from Proxmox Backup Server, where PVE accepts the limit for both
// kinds of guests, and ignores it.
func warnOfIgnoredLimit(ctx context.Context, c *guestplan.Change, volid string, diags *diag.Diagnostics) {
	name := guestschema.CopyLimit.Name
	if settings.IsNull(c.Config.Values[name]) {
		return
	}
	if storage, _, _ := c.Client.View.StorageConfig(ctx, codec.Disk{Volume: volid}.Storage()); storage.Type == "pbs" {
		diags.AddAttributeWarning(settings.At(name), "bandwidth_kib does not limit a restore from Proxmox Backup Server",
			fmt.Sprintf("To limit the restore of %s, add a traffic control rule on the backup server. To end this warning, remove bandwidth_kib. "+
				"Proxmox VE applies that limit only to backups on other storages.", volid))
	}
}

// warnOfUncheckedRestore warns of a replacement by a restore whose backup or node is unknown.
func warnOfUncheckedRestore(c *guestplan.Change, f *guestplan.Findings) {
	hasUnknownCandidates := guests.Spreads(c.Config) && c.HasUnknownAllowedNodes()
	hasUnknownNode := c.HasUnknown("node") || hasUnknownCandidates
	if guests.IsRestored(c.Config) && (c.HasUnknown(guestschema.RestoreFromName) || hasUnknownNode) {
		f.AddAttributeWarning(settings.At(guestschema.RestoreFromName), "The restore cannot be checked before the guest is destroyed",
			fmt.Sprintf("restore_from, node or allowed_nodes is unknown until apply, so if %s %d was restored from another guest's backup, "+
				"the apply destroys it even if the restore then fails. %s.", c.Kind, c.OldVMID(), guests.UncheckedRestoreRemedy))
	}
}

// Backup checks the backup that a new guest is restored from, and returns the guest
// configuration in it. storage is the target for the volumes; "" means their original storages. It
// returns nil on error, and while the backup is unknown.
func Backup(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, storage string) *guestconfig.Config {
	if !NodeOfNew(ctx, c, f) || !settings.IsKnown(c.Config.Values[guestschema.RestoreFromName]) {
		return nil
	}
	volid, backup := c.Config.Text(guestschema.RestoreFromName), c.Source
	if !isBackupOfKind(c, f, volid) || !CanRestore(ctx, c, f, volid) {
		return nil
	}
	if backup == nil {
		explain.AddAttributeError(&f.Diagnostics, settings.At(guestschema.RestoreFromName), fmt.Sprintf("read the backup %s on node %s", volid, c.Node), c.SourceError)
		return nil
	}
	if !BackupSource(ctx, c, f, volid, backup, StoragesOfRestore(backup, storage)) {
		return nil
	}
	checkAccessAfterDestroy(ctx, c, f, volid)
	warnOfUnusedCopies(c, &f.Diagnostics)
	warnOfEmptyVolumes(c, f)
	warnOfRestoredAddresses(ctx, c, &f.Diagnostics)
	f.Backup = guests.BackupPlace{Node: c.Node, VolID: volid, VMID: c.Config.VMID()}
	return backup
}

// BackupSource has the checks of a backup for each restore of it, to a new guest or in place. storages are those on
// which the restore creates volumes. It reports whether the backup is of any use.
func BackupSource(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, volid string, backup *guestconfig.Config, storages []string) bool {
	if backup.Template() {
		f.AddAttributeError(settings.At(guestschema.RestoreFromName), volid+" is the backup of a template",
			"Restoring it would create a template. Choose another backup, or restore this one in Proxmox VE, and clone the result.")
		return false
	}
	checkUnnamedStorages(ctx, c, f, storages)
	sourceAccess(ctx, c, f, backup, "")
	warnOfDroppedRawLines(c, backup, &f.Diagnostics)
	warnOfIgnoredLimit(ctx, c, volid, &f.Diagnostics)
	return true
}

func isBackupOfKind(c *guestplan.Change, f *guestplan.Findings, volid string) bool {
	kind := proxmox.BackupKind(volid)
	if kind == c.Kind.Kind {
		return true
	}
	found := fmt.Sprintf("%q is not a backup", volid)
	if kind != "" {
		found = fmt.Sprintf("%s is the backup of a %s", volid, kind)
	}
	f.AddAttributeError(settings.At(guestschema.RestoreFromName), found,
		fmt.Sprintf("Set restore_from to the volume id of a backup of a %s. The data source proxmox_backups lists them.", c.Kind))
	return false
}

// StoragesOfRestore returns the storages to which PVE restores a backup: the given one, or those that the backup names.
func StoragesOfRestore(backup *guestconfig.Config, storage string) []string {
	if storage != "" {
		return []string{storage}
	}
	names := []string{codec.ParseMount(backup.Get("rootfs")).Storage()}
	for slot, volid := range backup.Volumes() {
		if backup.Kind == guestconfig.KindVM && !guests.IsDetached(slot) {
			names = append(names, codec.Disk{Volume: volid}.Storage())
		}
	}
	return names
}

// checkUnnamedStorages checks that the storages of a restore can be used. It leaves those that an attribute names to [Storages].
func checkUnnamedStorages(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, names []string) {
	names = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool {
		_, isNamed := c.Storages[name]
		return name == "" || isNamed
	})
	if len(names) == 0 {
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		ExplainNode(ctx, c, f, forecast.Storage, err)
		return
	}
	for _, name := range names {
		_, found := clustercheck.FindStorage(ctx, c.Client, storages, c.Node, name, c.Kind.Content, settings.At(guestschema.RestoreFromName), &f.Diagnostics)
		if found && !storageIsUnknown(c) {
			requirePrivileges(ctx, c, f, "restore the backup", []privileges.Need{needSpace(name, "restore volumes to their original storage")}, nil)
		}
	}
}

// warnOfEmptyVolumes warns of the volumes that a restored guest gets without data. It is silent if the guest is
// replaced from its own backup, because the warning about the old guest's destroy names those volumes.
func warnOfEmptyVolumes(c *guestplan.Change, f *guestplan.Findings) {
	if _, isUnread := c.UnreadVolume(); isUnread || c.RestoresPredecessor() {
		return
	}
	after := c.After()
	slots := slices.DeleteFunc(after.Wanted.Keys(slices.Concat(guestconfig.DiskSlots, guestconfig.MountSlots)), func(slot string) bool {
		device := after.Wanted.Get(slot)
		isImported := !settings.IsNull(settings.Field(c.Kind.DeviceIn(c.Config, slot), "import_from"))
		isNewVolume := predict.IsUnnamed(device.Volume()) && !device.IsCDROM()
		getsData := isImported || slices.Contains(after.Copied, slot)
		return !isNewVolume || getsData
	})
	if len(slots) > 0 {
		f.AddAttributeWarning(settings.At(guestschema.RestoreFromName), "The backup has no data for some volumes",
			"The backup has no data for "+strings.Join(slots, ", ")+". Each of these volumes was excluded from the backup or added later, and is created empty.")
	}
}

// CanRestore is [Can] for the restore of a backup.
func CanRestore(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, volid string) bool {
	return Can(ctx, c, f, useOfBackup(c, volid))
}

// useOfBackup returns the operation of restoring the backup, for the check of the token's privileges.
func useOfBackup(c *guestplan.Change, volid string) tfbase.Use {
	kind := c.Kind
	storage, _, _ := codec.SplitVolID(volid)
	_, isRead := guests.BackupsRead.Get(c.Client.Facts, volid)
	return tfbase.Use{
		Capability: kind.Capability("restore"), Action: fmt.Sprintf("restore the %s from its backup", kind),
		Scope: privileges.Scope{"backup": {storage}, "source": {proxmox.BackupVMID(volid)}},
		Skip:  func(need privileges.Need) bool { return isRead && need.Privilege == "VM.Backup" },
	}
}
