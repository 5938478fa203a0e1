package guestplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// PlanRestore plans restore_from, which only matters at creation. known reports whether the state
// records the guest's source, which it does unless the guest was imported.
func (d *Draft) PlanRestore(known bool) {
	config, here := d.Config.Values[guestschema.RestoreFromName], settings.At(guestschema.RestoreFromName)
	switch {
	case d.Creates():
		d.Plan.Values[guestschema.RestoreFromName] = config
	case settings.IsNull(config), d.KeepUndecided(guestschema.RestoreFromName, known || guests.IsRestored(d.State)):
	default:
		d.Plan.Values[guestschema.RestoreFromName] = config
		if config.Equal(d.State.Values[guestschema.RestoreFromName]) {
			return
		}
		if known || guests.IsRestored(d.State) {
			d.Replaces.Append(here)
			return
		}
		if d.State.Provisioned() {
			d.Diags.AddAttributeWarning(here, "An imported guest is not restored",
				fmt.Sprintf("%s %d is not restored: it was imported. ", d.Kind.Title(), d.State.VMID())+
					"The source of an imported guest is unknown, so this apply only records the backup in the state. "+
					"To recreate the guest from the backup, run terraform apply with -replace and its address.")
		}
	}
}

// CheckBackup checks the backup that a new guest is restored from, and returns the guest
// configuration in it. storage is the target for the volumes; "" means their original storages. It
// returns nil on error, and while the backup is unknown.
func (c *Checker) CheckBackup(ctx context.Context, storage string) *guestconfig.Config {
	d, here := c.draft, settings.At(guestschema.RestoreFromName)
	if !c.CheckNodeOfNew(ctx) || !settings.IsKnown(d.Config.Values[guestschema.RestoreFromName]) {
		return nil
	}
	volid := d.Config.Text(guestschema.RestoreFromName)
	if kind := proxmox.BackupKind(volid); kind != d.Kind.Kind {
		found := fmt.Sprintf("%q is not a backup", volid)
		if kind != "" {
			found = fmt.Sprintf("%s is the backup of a %s", volid, kind)
		}
		d.Diags.AddAttributeError(here, found, fmt.Sprintf("Set restore_from to the volume id of a backup of a %s. The data source proxmox_backups lists them.", d.Kind))
		return nil
	}
	if !c.can(ctx, c.useOfBackup(volid)) {
		return nil
	}
	backup, err := guests.ReadBackup(ctx, c.Client, c.Node, volid)
	if err != nil {
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("read the backup %s on node %s", volid, c.Node), err)
		return nil
	}
	if backup.Template() {
		d.Diags.AddAttributeError(here, volid+" is the backup of a template", "Restoring it would create a template. Restore it in Proxmox VE, and clone the result.")
		return nil
	}
	if storage == "" {
		c.checkOriginalStorages(ctx, backup)
	}
	c.checkAccessAfterDestroy(ctx, volid)
	d.warnOfDropped(backup, nil, d.Diags)
	d.backup = guests.BackupPlace{Node: c.Node, VolID: volid, VMID: d.Config.VMID()}
	return backup
}

// checkOriginalStorages checks that the original storages of the backed-up guest can still be used.
func (c *Checker) checkOriginalStorages(ctx context.Context, backup *guestconfig.Config) {
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		c.ExplainNode(ctx, err)
		return
	}
	names := map[string]bool{codec.ParseMount(backup.Get("rootfs")).Storage(): true}
	for slot, volid := range backup.Volumes() {
		if backup.Kind == guestconfig.KindVM && !guests.IsDetached(slot) {
			names[codec.Disk{Volume: volid}.Storage()] = true
		}
	}
	delete(names, "")
	for _, name := range slices.Sorted(maps.Keys(names)) {
		_, found := tfbase.FindStorage(ctx, c.Client, storages, c.Node, name, c.draft.Kind.Content, settings.At(guestschema.RestoreFromName), c.draft.Diags)
		if found && !c.draft.storageIsUnknown() {
			c.require(ctx, "restore the backup", []privileges.Need{needSpace(name, "restore volumes to their original storage")}, nil)
		}
	}
}

// WarnMissingFromBackup warns about configured volumes that are missing from the backup.
func (c *Checker) WarnMissingFromBackup(slots []string) {
	if len(slots) > 0 {
		c.draft.Diags.AddAttributeWarning(settings.At(guestschema.RestoreFromName), "The backup has no data for some volumes",
			"The backup has no data for "+strings.Join(slots, ", ")+". Each of these volumes was excluded from the backup or added later, and is created empty.")
	}
}

// useOfBackup returns the capability that restoring the backup requires.
func (c *Checker) useOfBackup(volid string) tfbase.Use {
	kind := c.draft.Kind
	storage, _, _ := codec.SplitVolID(volid)
	_, isRead := guests.BackupsRead.Get(c.Client.Facts, volid)
	return tfbase.Use{
		Capability: kind.Capability("restore"), Action: fmt.Sprintf("restore the %s from its backup", kind),
		Scope: privileges.Scope{"backup": {storage}, "source": {proxmox.BackupVMID(volid)}},
		Skip:  func(need privileges.Need) bool { return isRead && need.Privilege == "VM.Backup" },
	}
}
