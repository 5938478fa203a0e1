package ctplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// continuesUnfinished reports whether the plan keeps a container that is not fully provisioned, and has a client to read it.
func (d *containerDraft) continuesUnfinished() bool {
	return d.Unfinished() && d.Client != nil && len(d.Replaces) == 0
}

// planUndo plans to undo an unfinished reinstall that the configuration no longer asks for, if the
// old container still exists.
func (d *containerDraft) planUndo(ctx context.Context) {
	if !d.continuesUnfinished() || d.HasUnknown("template") || d.HasUnknown("reinstall") {
		return
	}
	guest := guestOf(d.Change)
	if named, err := ctreinstall.MayHaveHolder(ctx, d.Client, guest); err == nil && !named {
		d.planWithoutHolder(ctx)
		return
	}
	holders, _ := ctreinstall.Holders(ctx, d.Client, guest) // The apply reports a container that cannot be read.
	d.HasHolder = len(holders) > 0
	if !d.HasHolder {
		d.planWithoutHolder(ctx)
	}
	d.holders = holders
	d.warnOfHeldWithoutRefresh(ctx)
	d.checkStillKept(holders)
	if d.HasHolder && d.IsVMIDTaken() {
		d.Diags.AddWarning("Another guest has the VMID of an unfinished reinstall",
			fmt.Sprintf("The apply fails unless you free VMID %d. The kept volumes are safe in %s: back them up before you replace or destroy this container.",
				guest.VMID, holders[0].Guest))
		return
	}
	if len(holders) != 1 || !isReverted(d.Change, holders[0]) {
		return
	}
	operation, here := holders[0].Operation(), settings.At("reinstall")
	if holders[0].Backup.VolID != "" {
		here = settings.At(guestschema.RestoreFromName)
	}
	switch intact, err := ctreinstall.CanUndoReinstall(ctx, d.Client, guest, holders[0]); {
	case err != nil:
		explain.AddAttributeError(d.Diags, here, "check whether the "+operation+" of "+ctmodel.Kind.Describe(d.State)+" can be undone", err)
	case intact:
		d.Decided.Rebuild = guests.Rebuild{Source: guests.FromOldVolumes, Step: guests.Aborts}
		d.Plan.Values["reinstallation"] = d.State.Values["reinstallation"]
		d.Diags.AddAttributeWarning(here, "An unfinished "+operation+" is undone by this apply",
			fmt.Sprintf("The configuration no longer asks for the %s of container %d, which keeps all of its data. "+
				"The apply removes the temporary container, and starts the container if it was running before.", operation, guest.VMID))
	case isLostSinceRefresh(ctx, d.Change, guest):
		d.Diags.AddAttributeError(here, "Cannot undo the "+operation+" of "+ctmodel.Kind.Describe(d.State)+": it has changed since the plan",
			"The old container no longer exists. Plan again, without -refresh=false or -minimal-refresh, and check that the new plan does what you want.")
	case holders[0].Backup.VolID != "":
		d.Diags.AddAttributeWarning(here, "An unfinished restore is finished by this apply",
			fmt.Sprintf("The restore of container %d cannot be undone, because the old container or one of its volumes is gone. "+
				"The container gets the data in %s, and its kept volumes.", guest.VMID, holders[0].Backup.VolID))
		d.planRestore(ctx, holders[0].Backup.VolID, holders[0].Backup.Request)
	default:
		d.Diags.AddAttributeWarning(here, "An unfinished reinstall is finished by this apply",
			fmt.Sprintf("The reinstall of container %d cannot be undone, because the old container or one of its volumes is gone. "+
				"The container is created from the configured template, with its kept volumes.", guest.VMID))
	}
}

func isLostSinceRefresh(ctx context.Context, c *guestplan.Change, guest proxmox.Guest) bool {
	inspection, err := c.Client.Inspect(ctx, guest)
	return err == nil && inspection.Ownership.Lost() && !c.IsLost()
}

// checkStillKept rejects a slot that was added to reinstall.keep while the reinstall was unfinished,
// if the old container had nothing there.
func (d *containerDraft) checkStillKept(holders []ctreinstall.Holder) {
	for _, holder := range holders {
		if holder.Backup.VolID != "" || restores(d.Change) {
			continue
		}
		for _, slot := range ctmodel.KeptSlots(d.Plan) {
			wasEmpty := holder.OldConfig != nil && holder.OldConfig[slot] == ""
			if slot != "" && wasEmpty && deviceOf(d.Change, slot) == "" {
				rejectMissingKept(slot, d.Diags)
			}
		}
	}
}

// heldMountPoints returns the slots of the volumes that the old container has given to its holders.
func heldMountPoints(holders []ctreinstall.Holder) (slots []string) {
	for _, holder := range holders {
		for _, slot := range holder.Slots {
			isFromContainer := holder.OldConfig == nil || holder.OldConfig[slot] != ""
			if isFromContainer && ctmodel.MountGroup.Has(slot) {
				slots = append(slots, slot)
			}
		}
	}
	return slots
}

// checkResumedKeep rejects the edits of reinstall and mount_points that an unfinished reinstall cannot
// follow. The state lacks a held volume, so no plan can show that it is removed or rebuilt.
func (d *containerDraft) checkResumedKeep() {
	hasUnfinishedReinstall := d.HasHolder || d.HasOldContainer
	if !hasUnfinishedReinstall || !knowsKeptVolumes(d.Change) || d.Diags.HasError() {
		return
	}
	kept, configured, goesOn := ctmodel.KeptSlots(d.Plan), d.Config.MountPoints(), !d.Decided.Rebuild.Returns()
	held := heldMountPoints(d.holders)
	for _, slot := range held {
		const cause = "An earlier apply has moved this volume of container %d to a temporary container, and it has to move back first. "
		isRemoved := configured[slot] == nil && d.Applied.Has(ctmodel.VolumeAt(slot))
		switch {
		case isRemoved:
			d.Diags.AddAttributeError(settings.At("mount_points"), "Cannot remove "+slot+" during an unfinished "+d.holders[0].Operation(),
				fmt.Sprintf(cause+"Add %s to mount_points again and apply. You can remove it in the apply after that.", d.State.VMID(), slot))
		case goesOn && isErased(d.Change, slot) == predict.Yes:
			d.Diags.AddAttributeError(settings.At("reinstall").AtName("erase"), "Cannot erase "+slot+" during an unfinished reinstall",
				fmt.Sprintf(cause+"Remove %s from reinstall.erase and apply. A later reinstall can erase it.", d.State.VMID(), slot))
		}
	}
	for _, slot := range kept {
		if goesOn && !restores(d.Change) && configured[slot] == nil && !slices.Contains(held, slot) {
			rejectUnlisted("keep", slot, d.Diags)
		}
	}
}

// planResumedDeletions names the volumes of an old container that an unfinished reinstall has yet to
// destroy.
func (d *containerDraft) planResumedDeletions(ctx context.Context) {
	mayResume := d.continuesUnfinished() && !settings.IsNull(d.Plan.Values["reinstall"])
	if !mayResume || d.Decided.Rebuild.Returns() || restores(d.Change) {
		return
	}
	config, err := d.Client.View.GuestConfig(ctx, guestconfig.KindContainer, d.State.Node(), d.State.VMID())
	if err != nil {
		return // It is gone, or the apply reports the error.
	}
	isNew := ctmodel.IsUnfinishedFrom(config, ctmodel.SourceDigest(d.Plan))
	if !isNew && (d.Decided.Rebuild.Exchanges() || d.HasHolder) {
		d.Decided.Rebuild.Step, d.HasOldContainer = guests.Resumes, true
		d.Reinstall.Happens = predict.Yes
		d.Reinstall.How = cmp.Or(d.Reinstall.How, "An unfinished reinstall goes on. The container is stopped, destroyed and created again under its VMID, with its kept volumes.")
		d.planReinstallDeletions()
		d.checkVolumesInState(config)
	}
}

// checkVolumesInState rejects the reinstall of a container that has got its volumes after the last apply stopped
// waiting. A plan names the volumes of the state, and the apply may delete no others.
func (d *containerDraft) checkVolumesInState(config *guestconfig.Config) {
	hasGotVolumes := config.Lock() == "" && config.Get(ctmodel.RootSlot) != ""
	if d.State.Devices() != nil || d.IsLost() || !hasGotVolumes {
		return
	}
	d.Diags.AddAttributeError(settings.At("reinstall"), "Cannot reinstall "+ctmodel.Kind.Describe(d.State)+": its volumes are not in the state yet",
		"The last apply ended before it could read the container, so the plan cannot show which volumes the reinstall deletes. "+
			"Plan again, without -refresh=false or -minimal-refresh. If you need that flag, run `terraform apply -refresh-only` first.")
}

// planWithoutHolder plans an unfinished container that has no holder, so that no rebuild of it can be undone.
func (d *containerDraft) planWithoutHolder(ctx context.Context) {
	if d.Decided.Rebuild.Exchanges() || restores(d.Change) {
		return
	}
	config, err := d.Client.View.GuestConfig(ctx, guestconfig.KindContainer, d.State.Node(), d.State.VMID())
	if err != nil {
		return // The apply reports it.
	}
	switch marker, _ := config.Marker(); {
	case marker.IsRestoredContainer():
		d.Diags.AddAttributeWarning(settings.At(guestschema.RestoreFromName), "An unfinished restore is finished by this apply",
			fmt.Sprintf("The restore of container %d cannot be undone, because the old container is gone. The container keeps the data from the backup.", d.State.VMID()))
	case marker.IsBuilding():
		d.planReturn(records.SourceIn(marker.Progress))
	}
}

// planReturn plans to reinstall a container whose failed or killed reinstall has already recreated it,
// from a source that the configuration no longer asks for. The state still has the old one.
func (d *containerDraft) planReturn(source string) {
	isReinstallable := !settings.IsNull(d.Plan.Values["reinstall"]) && d.State.Text("template") != ""
	if isReinstallable && !slices.Contains([]string{"", ctmodel.SourceDigest(d.State), ctmodel.SourceDigest(d.Plan)}, source) {
		d.Decided.Rebuild.Step = guests.Resumes
		d.Reinstall = guestplan.Reinstall{Happens: predict.Yes, How: "An unfinished reinstall has created it from another template or trigger. " +
			"It is created again from the configured template, and loses the data on its root volume and on the mount points in reinstall.erase."}
	}
}

// isReverted reports whether the configuration asks for the container as it was before the holder's
// reinstall. The state does not suffice: an interrupted run saves what it planned.
func isReverted(c *guestplan.Change, holder ctreinstall.Holder) bool {
	switch {
	case restores(c):
		return false
	case holder.Backup.VolID != "":
		return !c.Decided.Rebuild.Exchanges()
	case settings.IsNull(c.Plan.Values["reinstall"]):
		return true
	case holder.OldSource != "":
		return holder.OldSource == ctmodel.SourceDigest(c.Plan)
	}
	return ctmodel.SourceDigest(c.Plan) == ctmodel.SourceDigest(c.State)
}
