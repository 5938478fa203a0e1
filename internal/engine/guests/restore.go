package guests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// restoreFrom is the attribute that names the backup to restore a guest from.
const restoreFrom = "restore_from"

// RestoreFrom returns the restore_from attribute. instead names the attributes that it takes
// precedence over.
func RestoreFrom(kind guestconfig.Kind, instead string) schema.Attribute {
	return schema.StringAttribute{
		Optional: true, Computed: true,
		MarkdownDescription: fmt.Sprintf("The backup to restore the %[1]s from: a volume id that its node can read, such as `%[2]s`. "+
			"It takes precedence over %[3]s, which may stay configured. "+
			"The restored guest gets its own MAC addresses and `uid`, so it can run beside the original; settings that are not configured come from the backup. "+
			"%[4]s Removing it changes nothing, and setting it on an imported guest does not force replacement.",
			kind, map[guestconfig.Kind]string{
				guestconfig.KindVM: "local:backup/vzdump-qemu-110-2026_01_31-02_00_00.vma.zst", guestconfig.KindContainer: "local:backup/vzdump-lxc-110-2026_01_31-02_00_00.tar.zst",
			}[kind], instead, Recreates(kind.String())),
	}
}

// IsRestored reports whether a guest was or will be restored from a backup.
func IsRestored(d settings.Document) bool { return !settings.IsNull(d.Values[restoreFrom]) }

// PlanRestore plans restore_from, which only matters at creation. known reports whether the state
// records the guest's source, which it does unless the guest was imported.
func (d *Draft) PlanRestore(known bool) {
	config, here := d.Config.Values[restoreFrom], settings.At(restoreFrom)
	switch {
	case d.Creates():
		d.Plan.Values[restoreFrom] = config
	case settings.IsNull(config), d.KeepUndecided(restoreFrom, known || IsRestored(d.State)):
	default:
		d.Plan.Values[restoreFrom] = config
		if config.Equal(d.State.Values[restoreFrom]) {
			return
		}
		if known || IsRestored(d.State) {
			d.Replaces.Append(here)
			return
		}
		if d.State.Provisioned() {
			d.Diags.AddAttributeWarning(here, "An imported guest is not restored",
				fmt.Sprintf("%s %d is not restored: it was imported. ", d.Kind.title(), d.State.VMID())+
					"The source of an imported guest is unknown, so this apply only records the backup in the state. "+
					"To recreate the guest from the backup, run terraform apply with -replace and its address.")
		}
	}
}

// CheckBackup checks the backup that a new guest is restored from, and returns the guest
// configuration in it. storage is the target for the volumes; "" means their original storages. It
// returns nil on error, and while the backup is unknown.
func (c *Checker) CheckBackup(ctx context.Context, storage string) *guestconfig.Config {
	d, here := c.draft, settings.At(restoreFrom)
	if !c.CheckNodeOfNew(ctx) || !settings.IsKnown(d.Config.Values[restoreFrom]) {
		return nil
	}
	volid := d.Config.Text(restoreFrom)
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
	backup, err := c.Client.Storage.BackupConfig(ctx, c.Node, volid)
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
	return backup
}

// checkOriginalStorages checks that the original storages of the backed-up guest still exist.
func (c *Checker) checkOriginalStorages(ctx context.Context, backup *guestconfig.Config) {
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		c.ExplainNode(ctx, err)
		return
	}
	names := map[string]bool{codec.ParseMount(backup.Get("rootfs")).Storage(): true}
	for _, disk := range backup.Disks() {
		names[disk.Storage()] = true
	}
	delete(names, "")
	for _, name := range slices.Sorted(maps.Keys(names)) {
		tfbase.FindStorage(ctx, c.Client, storages, c.Node, name, c.draft.Kind.Content, settings.At(restoreFrom), c.draft.Diags)
	}
}

// WarnMissingFromBackup warns about configured volumes that are missing from the backup.
func (c *Checker) WarnMissingFromBackup(slots []string) {
	if len(slots) > 0 {
		c.draft.Diags.AddAttributeWarning(settings.At(restoreFrom), "The backup has no data for some volumes",
			"The backup has no data for "+strings.Join(slots, ", ")+". Each of these volumes was excluded from the backup or added later, and is created empty.")
	}
}

// useOfBackup returns the capability that restoring the backup requires.
func (c *Checker) useOfBackup(volid string) tfbase.Use {
	kind := c.draft.Kind
	storage, _, _ := codec.SplitVolID(volid)
	return tfbase.Use{
		Capability: kind.capability("restore"), Action: fmt.Sprintf("restore the %s from its backup", kind),
		Scope: privileges.Scope{"backup": {storage}, "source": {proxmox.BackupVMID(volid)}},
	}
}

// Restore creates the guest from its backup. storage is the target for the volumes; "" means their
// original storages.
func (a *Apply) Restore(ctx context.Context, storage string) error {
	node, volid := a.Plan.Node(), a.Plan.Text(restoreFrom)
	backup, err := a.Client.Storage.BackupConfig(ctx, node, volid)
	if err != nil {
		return fmt.Errorf("read the backup %s: %w", volid, err)
	}
	if a.Kind.Kind == guestconfig.KindContainer {
		// PVE defaults to "local", regardless of the container's original storage.
		storage = cmp.Or(storage, codec.ParseMount(backup.Get("rootfs")).Storage())
	}
	return a.RecordCreated(lifecycle.Restore(ctx, a.Client, lifecycle.RestoreSpec{
		Kind: a.Kind.Kind, Node: node, Archive: volid, Storage: storage, Pool: a.Pool(),
		Name: cmp.Or(a.Plan.Text(a.Kind.NameAttribute), backup.Name()), Description: a.DescriptionFrom(backup),
		LimitKiB: a.Plan.Integer(CopyLimit.Name), UID: codec.NewUID(), VMID: a.Plan.VMID(), Progress: a.Progress(ctx),
	}))
}

// CopyLimit is the bandwidth_kib setting.
var CopyLimit = settings.Setting{
	Name: "bandwidth_kib", Source: settings.Local, Form: settings.Integer{Least: 1},
	Doc: "The bandwidth limit in KiB/s for the full clone or the restore that creates the guest. Defaults to the limit of the storage or the cluster.",
}
