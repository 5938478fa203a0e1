package vmplan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// inPlace reports whether a different template or image reinstalls the VM instead of replacing it.
func inPlace(c *guestplan.Change) bool {
	return !settings.IsNull(c.Config.Values[vmsettings.ReinstallGroup.Name]) && vmmodel.HasSystem(c.State)
}

// planReinstall plans a reinstall, and reports what it does to each disk.
func (d *vmDraft) planReinstall(ctx context.Context) {
	if d.Decided.Rebuild.Restores() {
		d.planRestore(ctx)
		return
	}
	r := &d.reinstalls
	r.Decide(d.Config, d.Plan, d.State)
	d.warnTriggerOfUnfinished()
	if len(d.Replaces) == 0 && d.State.Status() != guests.StatusGone {
		d.Decided.Rebuild = r.Rebuild(d.Plan)
	}
	if !d.Decided.Rebuild.Runs() || (r.HasUnfinishedRestore() && !d.planAbandonedRestore()) {
		return
	}
	d.checkDefaultWait(ctx)
	d.Decided.OldDisks = d.decideOldDisks(d.Change)
	stillKeepsOldDisks := r.Saved.Kept && d.Decided.OldDisks == guests.KeepOldDisks
	if stillKeepsOldDisks && !r.Wanted && !r.Possible {
		d.Decided.Rebuild = guests.Rebuild{} // This is an update like any other.
		return
	}
	deletesCurrentDisks := d.Decided.OldDisks == guests.DeleteOldDisks && !d.Decided.Rebuild.Returns()
	keepsRunning := d.State.Status() == guests.PowerRunning && !guests.ChangesPower(d.Plan, d.State)
	d.Decided.ChecksNewDisks = deletesCurrentDisks && keepsRunning && awaitsReadiness(d.Change, false)
	d.spareOldDisks()
	d.announceUnfinished()
	if r.Wanted || r.Possible {
		d.planEffects(ctx)
	}
	d.planUnfinishedDeletions()
	d.announceSpared()
}

// warnTriggerOfUnfinished warns that a new trigger has no effect on a VM that has not got its settings yet.
func (d *vmDraft) warnTriggerOfUnfinished() {
	had, want := vmmodel.TriggerOf(d.State), vmmodel.TriggerOf(d.Config)
	changesTrigger := had != nil && !settings.IsNull(want) && !want.Equal(had)
	if vmmodel.HasSystem(d.State) || len(d.Replaces) > 0 || !changesTrigger {
		return
	}
	d.Diags.AddAttributeWarning(settings.At(vmsettings.ReinstallGroup.Name).AtName("trigger"), "The VM is not reinstalled by this apply",
		fmt.Sprintf("VM %d is not fully provisioned, so this apply finishes it with the disks that it has, and only records the new trigger. ", d.State.VMID())+
			"To get a new system, change the trigger again afterwards.")
}

// planEffects plans what a reinstall does to each disk.
func (d *vmDraft) planEffects(ctx context.Context) {
	r := d.reinstalls
	if getsNewTemplate := vmmodel.KnowsTemplate(d.Config, d.State) && d.FollowsTemplate(ctx, "template") && !d.IsTemplateVMIDFree(ctx); !r.HasSwapped(d.Plan) {
		d.Reinstall.Happens = predict.Yes.Unless(!r.Wanted && !getsNewTemplate)
		d.Reinstall.How = d.describeSwap(d.Change)
	}
	d.Plan.SetUnknown(vmmodel.ReinstallationName)
	if !d.findSources(ctx) {
		return
	}
	effects, lines := map[string]attr.Value{}, []string{}
	for _, slot := range slices.Sorted(maps.Keys(d.reinstalled.Disks())) {
		if vmreinstall.IsStaged(d.reinstalled.Get(slot)) || slices.Contains(d.Removed("disks"), slot) {
			continue
		}
		effect, detail := d.effectOn(d.Change, slot)
		switch {
		case effect == vmmodel.DiskReplaced:
			d.planReplacedDisk(slot)
			if d.storageWithOldData(ctx, d.Change, slot) != "" {
				detail = oldDataDetail
			}
		case d.reinstalled.Wanted(slot) == "":
			continue // Its removal is pending.
		case effect == vmmodel.DiskKept:
			detail = d.planKeptDisk(slot)
		}
		effects[slot], lines = types.StringValue(effect), append(lines, "  "+slot+": "+effect+detail)
	}
	lines = slices.Concat(lines, d.planExtraDisks(effects), d.planUndoneImports(effects), d.describeUnlisted(effects))
	d.Decided.CopiesEFIDisk = !d.Decided.Rebuild.Returns() && d.canCopyEFIDisk(ctx, d.Change)
	if d.Decided.CopiesEFIDisk {
		d.PlanDeletion(vmreinstall.EFISlot, "after its data is copied")
		d.KeptVolumes = append(d.KeptVolumes, d.OwnVolume(vmreinstall.EFISlot))
		effects[vmreinstall.EFISlot], lines = types.StringValue(vmmodel.DiskCopied), append(lines, "  "+vmreinstall.EFISlot+": copied with its data, so that it no longer depends on the template")
	}
	knowsDisks := !r.Possible && d.sourcesKnown && vmmodel.KnowsKeep(d.Plan)
	if knowsDisks && !mayMoveLinkedEFIDisk(d.Change) {
		d.Plan.Values[vmmodel.ReinstallationName] = types.MapValueMust(types.StringType, effects)
	}
	d.Reinstall.How += "\n\n" + strings.Join(lines, "\n")
}

// effectOn returns whether a disk is kept or replaced, and what replaces it.
func (v *vmFacts) effectOn(c *guestplan.Change, slot string) (effect, detail string) {
	source, replaced := c.NewDisks[slot]
	getsNewDisk := replaced || slot == v.systemDisk(c)
	switch {
	case c.Decided.Rebuild.Returns() && slices.Contains(v.extra.earlier, slot):
		return vmmodel.DiskRemoved, ", because the unfinished reinstall has added it"
	case c.Decided.Rebuild.Returns() && slices.Contains(v.reinstalls.Saved.Unproven, source):
		return vmmodel.DiskReplaced, " by its old disk, " + source + ". It has no fingerprint, and is recognized only by its name and, if that is known, its size"
	case source != "" && c.Decided.Rebuild.Returns():
		return vmmodel.DiskReplaced, " by its old disk, " + source
	case replaced && slices.Contains(v.choice.possible, slot):
		return vmmodel.DiskReplaced, " if its import_from changes, or reinstall.erase names it"
	case source != "":
		return vmmodel.DiskReplaced, " by a copy of " + source
	case !v.sourcesKnown && getsNewDisk:
		return vmmodel.DiskReplaced, ""
	case replaced:
		return vmmodel.DiskReplaced, " by an empty disk"
	}
	return vmmodel.DiskKept, ""
}

// checkDefaultWait keeps the provider's default wait from counting as a check of the new system, on which the old disks
// depend, if the VM has no agent.
func (d *vmDraft) checkDefaultWait(ctx context.Context) {
	if !d.HasDefaultWait() {
		return
	}
	enabled := settings.Field(d.Config.Values[vmsettings.AgentGroup.Name], "enabled")
	lacksAgent := settings.IsFalse(enabled)
	if settings.IsNull(enabled) && d.Client != nil {
		config, err := d.Client.View.GuestConfig(ctx, guestconfig.KindVM, d.State.Node(), d.State.VMID())
		lacksAgent = err == nil && !d.Kind.CanAwait(config, d.Plan.WaitFor()) // The reinstall's own read reports an error.
	}
	if lacksAgent {
		d.IgnoreDefaultWait()
	}
}

// readReinstalled reads the VM, and reports whether that was possible.
func (d *vmDraft) readReinstalled(ctx context.Context) bool {
	if d.Client == nil {
		return false
	}
	vmid := d.State.VMID()
	var seen bool
	var err error
	d.reinstalled, seen = d.Client.View.CachedConfig(guestconfig.KindVM, d.State.Node(), vmid)
	if !seen {
		if d.reinstalled, err = d.Client.VMs.Pending(ctx, d.State.Node(), vmid); err != nil {
			explain.AddError(d.Diags, fmt.Sprintf("read VM %d for its reinstall", vmid), err)
			return false
		}
	}
	d.reinstalled = d.WithPriorDrives(d.reinstalled)
	return true
}

// findSources reads the VM and its template, and reports whether the VM could be read.
func (d *vmDraft) findSources(ctx context.Context) bool {
	if !d.readReinstalled(ctx) {
		return false
	}
	swap, _ := vmreinstall.SwapOf(d.reinstalled)
	d.Known.Slots = slices.Concat(d.Known.Slots, swap.AddedSlots(d.reinstalled))
	listed := vmmodel.ListedDisks(d.Config, d.Applied)
	d.extra = extraDisks{earlier: swap.AddedSlots(d.reinstalled, listed...), unproven: swap.UnprovenSlots(d.reinstalled, listed...)}
	if d.Decided.Rebuild.Returns() {
		d.NewDisks, d.sourcesKnown = maps.Clone(swap.Originals), true
		maps.DeleteFunc(d.NewDisks, func(slot, volid string) bool { return d.reinstalled.Volumes()[slot] == volid })
		canUndo := len(d.NewDisks) > 0 || swap.CanUndo(d.reinstalled)
		if !canUndo {
			d.Diags.AddError(fmt.Sprintf("Cannot give VM %d its old disks back", d.State.VMID()), "They were deleted or attached after the last refresh. Nothing was changed. Plan again.")
		}
		return canUndo
	}
	knowsImages := !d.HasUnknown("disks") && !slices.Contains(slices.Collect(maps.Values(vmmodel.ConfiguredImages(d.Config))), "")
	knowsKeptDisks := !settings.IsUnknown(d.Config.Values[vmsettings.ReinstallGroup.Name]) && vmmodel.KnowsKeep(d.Plan) && vmmodel.KnowsErase(d.Plan)
	d.sourcesKnown = !settings.IsUnknown(d.Plan.Values["template"]) && knowsImages && knowsKeptDisks
	var err error
	d.reinstallFrom, err = vmmodel.ReinstallTemplate(ctx, d.Client, d.Config, d.Plan)
	d.sourcesKnown = d.sourcesKnown && err == nil
	if d.FinishesTemplate(d.reinstallFrom) {
		d.reinstallFrom, d.sourcesKnown, err = nil, false, nil
	}
	if errors.Is(err, vmmodel.ErrNoGuest) && d.Client.Templates().VMIDRange().Contains(d.Plan.Integer("template")) {
		err = nil // This run may create it.
		d.warnMissingTemplate(ctx)
	}
	explain.AddAttributeError(d.Diags, settings.At("template"), fmt.Sprintf("use VM %d as a template", d.Plan.Integer("template")), err)
	d.chooseDisks()
	d.findExtraDisks()
	return err == nil
}

// warnMissingTemplate gives the cause of the CLI's error if the template was destroyed after the plan. It
// cannot be an error: this may be a plan with -refresh=false, whose template another alias creates.
func (d *vmDraft) warnMissingTemplate(ctx context.Context) {
	template := d.Plan.Integer("template")
	if handover.PlanOf(ctx).Refreshed || len(d.Data.Run().Guest(template).Created) > 0 {
		return
	}
	d.Diags.AddAttributeWarning(settings.At("template"), "The template of a reinstall does not exist",
		fmt.Sprintf("There is no template %d to reinstall VM %d from. If it was destroyed after the plan that you are applying, "+
			"this is why the CLI reports an inconsistent final plan. The VM is not changed. Create the template, or choose another one.", template, d.State.VMID()))
}

// checkReinstall rejects a reinstall that could not be finished, before anything is changed.
func (v *vmFacts) checkReinstall(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	v.checkOldDisksDeletable(c, f)
	checkRevertedRemovals(c, f)
	checkRevertedSizes(ctx, c, f)
	if c.Decided.Rebuild.Restores() {
		v.checkRestore(ctx, c, f)
		return
	}
	if v.reinstalled == nil || c.Decided.Rebuild.Returns() {
		v.checkDiscardedDisks(ctx, c, f) // A new reinstall is rejected for any snapshot.
		return
	}
	warnBlindRollback(c, f)
	reject := func(cause, remedy string) {
		f.AddAttributeError(settings.At(vmsettings.ReinstallGroup.Name), fmt.Sprintf("Cannot reinstall VM %d: %s", v.reinstalled.VMID, cause), remedy)
	}
	v.warnBootDisk(c, f)
	boot, other := v.systemDisk(c), v.otherSystemDisk(c)
	spares := slices.DeleteFunc(vmreinstall.SpareSlots(v.reinstalled), c.ReplacesDisk)
	switch {
	case slices.Contains(vmmodel.KeptDisks(c.Plan), boot):
		reject("its system disk "+boot+" is in reinstall.keep", "A reinstall replaces the disk that the VM boots from. If "+boot+" is a data disk, "+
			"set boot_order to start with the system disk. Otherwise remove it from reinstall.keep.")
	case other != "":
		reject("its system disk may be "+boot+" or "+other, fmt.Sprintf("The reinstall would replace %s, which is first in the boot order, but its source suggests another disk. "+
			"If %s has the system, put it first in boot_order. If it is a data disk, add it to reinstall.keep, or add both disks to reinstall.erase.", boot, other))
	case v.sourcesKnown && !c.ReplacesDisk(boot) && !settings.IsNull(settings.Field(c.Config.Disks()[boot], "attach")):
		reject("its system disk has no source (template or image)", "A reinstall keeps each disk that has attach. Remove attach from "+boot+", and set its import_from unless the VM has a template.")
	case v.sourcesKnown && !c.ReplacesDisk(boot):
		reject("its system disk has no source (template or image)", "Set template, or import_from of the disk that the VM boots from.")
	case v.reinstalled.Get("protection") == "1" && !c.MayTurnProtectionOff():
		reject("it is protected", guestplan.UnprotectRemedy)
	case len(spares) < len(c.NewDisks) && !vmreinstall.HasStaged(v.reinstalled):
		reject("it has too few free slots", strings.ToUpper(vmreinstall.ErrNoSpareSlot.Error()[:1])+vmreinstall.ErrNoSpareSlot.Error()[1:]+".")
	}
	v.warnOfStagingOnIDE(c, f, spares)
	for _, slot := range vmmodel.KeptDisks(c.Plan) {
		if _, configured := c.Config.Disks()[slot]; slot != "" && !configured && c.Device(slot) == "" {
			reject("there is no disk "+slot+" to keep", "Correct the slot in reinstall.keep.")
		}
	}
	v.checkChoice(c, reject)
	v.checkErased(ctx, c, f, reject)
	v.checkNewDisks(ctx, c, f, reject)
	v.checkTemplateOfReinstall(ctx, c, f, reject)
	v.checkStillLinked(c, f)
	v.rejectSnapshots(ctx, c, f, reject)
}

// rejectSnapshots rejects the swap of a VM that has snapshots.
func (v *vmFacts) rejectSnapshots(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, reject func(cause, remedy string)) {
	// A VM that was rolled back may have snapshots but no parent. Only a plan with a refresh makes
	// a call to check that, not the plan that the apply repeats.
	if _, refreshed := c.Client.View.CachedConfig(guestconfig.KindVM, v.reinstalled.Node, v.reinstalled.VMID); !refreshed && v.reinstalled.Get("parent") == "" {
		return
	}
	snapshots, err := c.Client.VMs.Snapshots(ctx, v.reinstalled.Node, v.reinstalled.VMID)
	explain.AddError(&f.Diagnostics, fmt.Sprintf("list the snapshots of VM %d", v.reinstalled.VMID), err)
	if len(snapshots) > 0 {
		reject("it has snapshots", "They refer to the old disks, and would prevent their deletion. Delete these snapshots first, in a separate apply: "+
			strings.Join(proxmox.SnapshotNames(snapshots), ", ")+".")
	}
}

// checkNewDisks checks the replacement disks.
func (v *vmFacts) checkNewDisks(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, reject func(cause, remedy string)) {
	swap := vmreinstall.Swap{Source: vmmodel.SourceDigest(c.Plan), From: vmmodel.SourceDigest(c.State), Copies: true, Marks: true, Phase: records.SwapStaging, Originals: v.reinstalled.Volumes()}
	for _, slot := range slices.Sorted(maps.Keys(c.NewDisks)) {
		at, source, old := settings.At("disks").AtMapKey(slot), c.NewDisks[slot], v.reinstalled.Disks()[slot]
		given := settings.Fields(c.Config.Disks()[slot])
		storage := old.Storage()
		if _, isAdded := v.extra.added[slot]; isAdded {
			storage = storageOfNew(c, slot)
			swap.SetAdded(slot, source) // The copy's ID is about as long.
		} else {
			swap.Old = append(swap.Old, old.Volume)
			swap.SetNew(slot, old.Volume)
			if codec.VolumeIn(v.reinstalled.Wanted(slot)) != old.Volume {
				reject(slot+" has a pending volume change", "Restart the VM, or revert the change in Proxmox VE.")
			}
		}
		checkFormat(ctx, c, f, at, given, storage, source == "")
		if from := v.reinstallFrom; from != nil && codec.VolumeOwner(source) == from.VMID {
			if disk := from.Disks()[from.SlotOf(source)]; disk.Size != nil {
				checkGrowth(c, f, at, slot, given["size_gib"], *disk.Size, "of "+origin(from)+" is")
			}
		} else if source != "" {
			checkImport(ctx, c, f, at, slot, source, given["size_gib"])
		}
	}
	if c.Decided.CopiesEFIDisk {
		swap.Old = append(swap.Old, v.reinstalled.Volumes()[vmreinstall.EFISlot])
	}
	guestcheck.Description(c, f, swap.Encode())
}
