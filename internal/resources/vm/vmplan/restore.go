package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// A restore of an existing VM is planned as a reinstall whose source is a backup, and which also replaces settings. It
// never ends with its old disks kept: an apply either finishes it or undoes it.

// restoreFacts is what the plan knows of a restore, or of its undoing.
type restoreFacts struct {
	// replacesSettings is set for both.
	replacesSettings bool
	// removed are the slots of the devices that the same update removes.
	removed []string
	// backup is nil unless the apply reads it, which it does not once an earlier run has swapped its disks in.
	backup *guestconfig.Config
	vmmodel.Restoration
	route vmmodel.RestoreRoute
}

var restoreFrom = settings.At(guestschema.RestoreFromName)

// planRestore plans the restore of an existing VM, and reports what it does to each disk.
func (d *vmDraft) planRestore(ctx context.Context) {
	r := &d.reinstalls
	r.DecideRestore(d.Plan, d.State)
	if !d.UpdatesInPlace() {
		return
	}
	d.Decided.Rebuild.Step, d.Decided.Rebuild.Digest = r.Step(), r.SourceOf(d.Plan)
	d.RememberRestore(records.RequestIn(r.Saved.Source))
	d.planReplacedSettings()
	d.Plan.SetUnknown(vmmodel.ReinstallationName)
	if r.BlocksRestore(d.Plan) {
		d.Diags.AddAttributeError(restoreFrom, fmt.Sprintf("Cannot restore VM %d: an earlier reinstall or restore is unfinished", d.State.VMID()),
			"The VM has two sets of disks. First apply the configuration from before that reinstall or restore, which brings its old disks back, or the one that finishes it."+
				explain.TaintRemedy("VM"))
		return
	}
	if !d.readReinstalled(ctx) {
		return
	}
	for _, each := range d.Removals() {
		if d.Config.IsFullyKnown() { // An unknown device only may be removed.
			d.restore.removed = append(d.restore.removed, each.Slot)
		}
	}
	d.spareOldDisks()
	if r.HasSwapped(d.Plan) {
		d.planSwappedRestore()
	} else if d.readBackup(ctx) {
		d.planRestoredDrives()
	}
	d.planUnfinishedDeletions()
	d.announceSpared()
}

func (d *vmDraft) planReplacedSettings() {
	d.restore.replacesSettings = true
	d.PlanReplacedSettings()
}

// changesNICs reports whether the VM gets or loses a network device with its settings.
func (v *vmFacts) changesNICs(c *guestplan.Change) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(v.restore.Settings)), func(key string) bool {
		return guestconfig.NetworkSlots.Has(key) && (v.restore.Settings[key] == "" || c.Device(key) == "")
	})
}

// readBackup works out what the VM gets from the backup, and reports whether that could be read.
func (d *vmDraft) readBackup(ctx context.Context) bool {
	volid, node := d.Plan.Text(guestschema.RestoreFromName), d.Plan.Node()
	if node == "" {
		node = d.State.Node()
	}
	backup, err := guests.ReadBackup(ctx, d.Client, node, volid)
	if err != nil {
		explain.AddAttributeError(d.Diags, restoreFrom, fmt.Sprintf("read the backup %s on node %s", volid, node), err)
		return false
	}
	backup = d.Kind.AsCopied(d.Config, backup)
	d.restore.backup = backup
	d.restore.Restoration = vmmodel.RestorationOf(d.Config, d.Plan, d.restore.removed, d.reinstalled, backup, d.Client.IsRoot())
	rule := vmmodel.StorageRule{Plan: d.Plan, Config: d.Config, Defaults: d.Defaults}
	d.restore.route = vmmodel.FindRestoreRoute(ctx, d.Client, rule, node, d.restore.Restoration, d.reinstalled, backup)
	return true
}

// planRestoredDrives plans what becomes of each of the VM's volumes, and of each drive in the backup.
func (d *vmDraft) planRestoredDrives() {
	d.NewDisks, d.extra.added = map[string]string{}, vmreinstall.Additions{}
	effects, lines := map[string]attr.Value{}, []string{}
	note := func(slot, effect, detail string) {
		effects[slot], lines = types.StringValue(effect), append(lines, "  "+slot+": "+effect+detail)
	}
	present := d.presentDrives()
	for _, slot := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(present, d.restore.LeftOut, slices.Collect(maps.Keys(d.restore.Drives)))))) {
		drive, isRestored := d.restore.Drives[slot]
		if isRestored {
			d.NewDisks[slot], d.Decided.Touches = "", append(d.Decided.Touches, slot)
		}
		switch {
		case isRestored && slices.Contains(present, slot):
			d.PlanDeletion(slot, "")
			note(slot, vmmodel.DiskRestored, "")
		case isRestored:
			d.extra.added[slot] = drive
			note(slot, vmmodel.DiskAdded, " from the backup")
		case !slices.Contains(present, slot):
			lines = append(lines, "  The backup's disk "+slot+" is left out, because the slot is meant for another drive. To get it, free the slot first.")
		case slices.Contains(d.restore.LeftOut, slot):
			d.KeptVolumes = append(d.KeptVolumes, d.OwnVolume(slot))
			note(slot, vmmodel.DiskKept, " with its current data, although the backup has it. Only a volume of the VM's own is restored, in a slot without attach")
		default:
			d.KeptVolumes = append(d.KeptVolumes, d.OwnVolume(slot))
			note(slot, vmmodel.DiskKept, " with its current data, because the backup lacks it")
		}
	}
	if d.Config.IsFullyKnown() {
		d.Plan.Values[vmmodel.ReinstallationName] = types.MapValueMust(types.StringType, effects)
	}
	d.Reinstall = guestplan.Reinstall{Happens: predict.Yes, How: "Unless the plan shows its replacement, the backup is first restored to a temporary VM; a running VM is then shut down, and started with those disks. " +
		"If that fails, or the VM does not become ready, it stays as it was.\n\n" + strings.Join(lines, "\n") + d.describeRestoredSettings()}
}

// presentDrives returns the slots whose volumes the VM has before the update, and does not give up in it.
func (d *vmDraft) presentDrives() []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(d.reinstalled.Volumes())), func(slot string) bool {
		return !guestconfig.VolumeSlots.Has(slot) || vmreinstall.IsStaged(d.reinstalled.Get(slot)) || slices.Contains(d.restore.removed, slot)
	})
}

// describeRestoredSettings returns paragraphs about the settings that differ from the backup's.
func (d *vmDraft) describeRestoredSettings() (text string) {
	if keys := slices.Sorted(maps.Keys(d.restore.Settings)); len(keys) > 0 {
		text = "\n\nThese keys return to the backup's values, as far as the configuration does not set them: " + strings.Join(keys, ", ") + "."
	}
	if len(d.restore.Staying) > 0 {
		text += "\n\nThese keys differ from the backup and stay, because only root@pam can change them, or they may contain a secret: " + strings.Join(d.restore.Staying, ", ") + "."
	}
	if !settings.IsNull(d.Config.Values[vmsettings.ReinstallGroup.Name]) && (d.Differs("template") || !settings.IsSame(vmmodel.TriggerOf(d.Plan), vmmodel.TriggerOf(d.State))) {
		text += "\n\nThe backup takes the place of the reinstall, so the new template or trigger is only recorded."
	}
	return text
}

// planSwappedRestore plans the end of a restore whose disks an earlier run has swapped in.
func (d *vmDraft) planSwappedRestore() {
	swap, _ := vmreinstall.SwapOf(d.reinstalled)
	effects := map[string]attr.Value{}
	for _, slot := range d.presentDrives() {
		switch was, isRestored := swap.Was[slot]; {
		case swap.Added[slot] != "", isRestored && was == "":
			effects[slot] = types.StringValue(vmmodel.DiskAdded)
		case isRestored:
			effects[slot] = types.StringValue(vmmodel.DiskRestored)
		default:
			effects[slot] = types.StringValue(vmmodel.DiskKept)
		}
	}
	d.Plan.Values[vmmodel.ReinstallationName] = types.MapValueMust(types.StringType, effects)
	d.Diags.AddAttributeWarning(restoreFrom, "An unfinished restore is finished by this apply",
		fmt.Sprintf("VM %d has the disks from the backup already. The apply writes its settings, starts it if the restore has stopped it, and deletes its old disks. "+
			"To get those back instead, give restore_from and restore_trigger their former values, or remove them.", d.State.VMID()))
}

// planAbandonedRestore plans the part of an update that is specific to an unfinished restore which is no longer
// configured. It reports whether the plan goes on.
func (d *vmDraft) planAbandonedRestore() bool {
	r, vmid := d.reinstalls, d.State.VMID()
	switch {
	case r.AwaitsUndo:
		d.Diags.AddAttributeError(settings.At(vmsettings.ReinstallGroup.Name), fmt.Sprintf("Cannot reinstall VM %d: a restore is unfinished", vmid),
			"First apply without the new template, image or trigger, which gives the VM its disks from before the restore back.")
		return false
	case d.Decided.Rebuild.Returns():
		d.planReplacedSettings()
	case r.Saved.Swapped:
		if !r.Saved.Returned {
			d.RememberRestore(records.RequestIn(r.Saved.Source))
		}
		d.Diags.AddAttributeWarning(restoreFrom, "An unfinished restore cannot be undone",
			fmt.Sprintf("VM %d keeps the disks and settings from the backup, because one of its old disks is gone, has changed, or has lost its slot.", vmid))
	case !r.Wanted:
		d.Diags.AddAttributeWarning(restoreFrom, "An unfinished restore is cleaned up by this apply",
			fmt.Sprintf("The apply deletes the temporary VM and the new disks of an unfinished restore of VM %d, but no disk that the VM has used. "+
				"If the restore has stopped the VM, the apply starts it, unless power says otherwise.", vmid))
	}
	return true
}

// planUndoneImports adds the EFI disk and the TPM state to the effects of undoing a restore, and returns their lines for the
// plan's warning.
func (d *vmDraft) planUndoneImports(effects map[string]attr.Value) (lines []string) {
	if !d.restore.replacesSettings {
		return nil
	}
	swap, _ := vmreinstall.SwapOf(d.reinstalled)
	d.restore.Settings = swap.FormerSettings()
	for _, slot := range swap.ImportedSlots() {
		effect, detail := vmmodel.DiskReplaced, " by its old disk, "+swap.Originals[slot]
		if swap.Was[slot] == "" {
			effect, detail = vmmodel.DiskRemoved, ", because the unfinished restore has added it"
			d.extra.earlier = append(d.extra.earlier, slot)
		}
		d.Decided.Touches = append(d.Decided.Touches, slot)
		d.PlanDeletion(slot, "")
		effects[slot], lines = types.StringValue(effect), append(lines, "  "+slot+": "+effect+detail)
	}
	return lines
}

// writeRestored gives the predicted VM the settings of its backup, or those from before an unfinished restore.
func (v *vmFacts) writeRestored(c *guestplan.Change, values *predict.Values) {
	if !v.restore.replacesSettings {
		return
	}
	for key, value := range v.restore.Settings {
		values.Set(key, predict.Value{Text: value})
	}
	if _, isRenewed := v.restore.Settings[vmmodel.GenerationKey]; isRenewed {
		values.Set(vmmodel.GenerationKey, predict.Unknown)
	}
	for slot := range c.NewDisks {
		if drive := values.Get(slot); drive.Exists() == predict.Yes {
			values.Set(slot, drive.WithUnknownOptions())
		}
	}
}
