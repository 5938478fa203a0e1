package ctplan

import (
	"cmp"
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// containerDraft is a container's plan under construction, and its [guestplan.Planner].
type containerDraft struct {
	*guestplan.Draft
	predictor
	// setupStage is the value of [ctmodel.PrivateSetup].
	setupStage ctmodel.SetupStage
	// holders are the temporary containers that an unfinished reinstall has left.
	holders []ctreinstall.Holder
}

// Plan plans a container.
func Plan(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	guestplan.Plan(ctx, r, req, resp, func(ctx context.Context, draft *guestplan.Draft) guestplan.Planner {
		return &containerDraft{Draft: draft, setupStage: ctmodel.PrivateSetup.Get(ctx, draft.Private, draft.Diags)}
	})
}

// Needs returns the privilege scope, and the storages that the plan creates volumes on.
func (*containerDraft) Needs(c *guestplan.Change) (privileges.Scope, map[string]path.Path) {
	return scopeOf(c), storagesOf(c)
}

// Fill computes the planned values.
func (d *containerDraft) Fill(ctx context.Context) {
	d.PlanPlace(ctx)
	for name := range ctmodel.UnsupportedAttributes() {
		d.Plan.Values[name] = d.Config.Values[name]
	}
	d.planAsTemplate()
	d.planPrivilege()
	d.recallBackup(ctx)
	d.PlanRestore(ctx)
	d.planClone(ctx)
	staysClone := ctmodel.IsClone(d.State) && ctmodel.IsClone(d.Config) && !guests.IsRestored(d.State)
	d.PlanLinked(staysClone)
	if d.OnlyImported() && !d.LacksSource() {
		return
	}
	d.PlanSettings()
	d.planTemplate(ctx)
	if d.Creates() {
		d.Plan.Values["reinstallation"] = types.MapNull(types.StringType) // It has never been reinstalled.
		if !ctmodel.IsClone(d.Config) || guests.IsRestored(d.Config) {
			d.PlanAllowedNode(d.Config.Text("template"), !d.HasUnknown("template"))
		}
		return
	}
	if d.Decided.Rebuild.Restores() && len(d.Replaces) == 0 {
		d.planRestore(ctx, d.Plan.Text(guestschema.RestoreFromName), guests.RestoreHistoryEntry(d.Plan))
	}
	d.planFailedSetup()
	if !d.Decided.Rebuild.Exchanges() { // A reinstall renames the volume that the slot would get back.
		d.PlanTakenBack(ctx)
	}
	d.readVersion(ctx)
	d.planTemplateVolumes()
	d.PlanReverts(ctx, predict.No)
	d.planStandardBridges(ctx)
	d.PlanReported(ctx)
	d.planVolumes()
	d.planUndo(ctx)
	d.rememberEarlierRestore(ctx)
	d.planHolder()
	d.planResumedDeletions(ctx)
	if d.HasHolder && d.Decided.Rebuild.Step == 0 { // The old container is gone, and the state has the new source.
		d.Decided.Rebuild.Step = guests.Finishes
	}
	d.checkResumedKeep()
	d.planKeeps()
	d.RejectOtherVolumes(ctx, d.isRefilled)
	d.showRestore()
	d.planSetup()
	d.PlanMoves(ctx, needsStop)
	d.planProtectedMoves(ctx)
	d.warnOfEditedScript()
}

// isRefilled reports whether a slot gets its volume from a reinstall, a backup or the holder of an unfinished reinstall.
func (d *containerDraft) isRefilled(slot string) bool {
	mayBeErased := d.Recreates() && isErased(d.Change, slot) != predict.No
	return mayBeErased || !isNewVolume(d.Change, slot) || d.IsLost()
}

// readVersion reads the version of PVE for the prediction, which needs it to tell whether a mount point's change is pending.
func (d *containerDraft) readVersion(ctx context.Context) {
	if d.Client != nil && !settings.IsSame(d.Plan.Values["mount_points"], d.State.Values["mount_points"]) {
		_, _ = d.Client.Cluster.Version(ctx) // Without it, the plan says that the change may be pending.
	}
}

// Report plans the default of unprivileged.
func (d *containerDraft) Report() {
	isFromOSTemplate := d.Creates() && !inherits(d.Config)
	if isFromOSTemplate && d.Defaults.ReportInherited && settings.IsNull(d.Plan.Values["unprivileged"]) {
		d.Plan.Values["unprivileged"] = types.BoolValue(true)
	}
}

// planPrivilege plans unprivileged. Changing it forces replacement.
func (d *containerDraft) planPrivilege() {
	config := d.Config.Values["unprivileged"]
	isLeftAsItIs := !d.Creates() && settings.IsNull(config)
	if isLeftAsItIs || d.KeepUndecided("unprivileged", true) {
		return
	}
	d.Plan.Values["unprivileged"] = config
	if !d.Creates() && ctmodel.IsUnprivileged(d.Config) != ctmodel.IsUnprivileged(d.State) {
		d.Replaces.Append(settings.At("unprivileged"))
	}
}

// planTemplate plans the template, and the replacement or reinstall that a change causes.
func (d *containerDraft) planTemplate(ctx context.Context) {
	config, state := d.Config.Values["template"], d.State.Values["template"]
	if d.Creates() {
		d.Plan.Values["template"] = config
		if settings.IsNull(config) && !inherits(d.Config) {
			d.Diags.AddAttributeError(settings.At("template"), "No template is configured", "Set template, clone_from or restore_from: a container is created from a template, cloned or restored from a backup.")
		}
		return
	}
	inPlace := !settings.IsNull(d.Config.Values["reinstall"])
	switch {
	case settings.IsNull(config):
	case knowsSource(d.Change) && !guests.HasBackupAsSource(d.Config, d.State) && !inPlace:
		d.PlanSource(ctx, settings.At("template"))
	default:
		d.Plan.Values["template"] = config
	}
	if inPlace {
		changed := knowsSource(d.Change) && settings.IsKnown(config) && !config.Equal(state)
		mayChange := knowsSource(d.Change) && config.IsUnknown()
		d.decideReinstall(changed || triggered(d.Plan, d.State), mayChange || mayTrigger(d.Change))
	}
}

// decideReinstall plans a reinstall that is wanted, or that an unknown value makes possible.
func (d *containerDraft) decideReinstall(wanted, possible bool) {
	switch {
	case d.Decided.Rebuild.Restores():
		if wanted {
			d.warnOfSkippedReinstall()
		}
	case d.Unfinished():
		if wanted && d.State.Text("template") != "" {
			d.Decided.Rebuild.Step = guests.Resumes
		}
	case wanted:
		d.Decided.Rebuild.Step = guests.Begins
		d.planReinstall(predict.Yes)
		if !knowsKeptVolumes(d.Change) {
			d.Plan.SetUnknown("reinstallation")
		}
	case possible:
		d.Decided.Rebuild.Step = guests.MayBegin
		d.planReinstall(predict.Maybe)
		d.Plan.SetUnknown("reinstallation")
	default:
		d.warnNewTrigger()
	}
}

// knowsKeptVolumes reports whether the plan knows which volumes a reinstall keeps.
func knowsKeptVolumes(c *guestplan.Change) bool {
	knowsLists := settings.IsFullyKnown(c.Plan.Reinstall()["keep"]) && settings.IsFullyKnown(c.Plan.Reinstall()["erase"])
	return knowsLists && !c.HasUnknown("reinstall") && !c.HasUnknown("mount_points")
}

func isUnknown(value attr.Value) bool { return value != nil && value.IsUnknown() }

// triggered reports whether reinstall.trigger has changed. A trigger that is added together with
// "reinstall" itself, as after an import, does not count.
func triggered(plan, state settings.Document) bool {
	want := plan.Reinstall()["trigger"]
	had := state.Reinstall()["trigger"]
	return settings.IsKnown(want) && had != nil && !want.Equal(had)
}

// mayTrigger reports whether an unknown trigger may cause a reinstall.
func mayTrigger(c *guestplan.Change) bool {
	want := c.Plan.Reinstall()["trigger"]
	isUndecided := isUnknown(want) || c.HasUnknown("reinstall")
	return isUndecided && !settings.IsNull(c.State.Values["reinstall"])
}

// warnNewTrigger warns that a newly added trigger has no effect yet.
func (d *containerDraft) warnNewTrigger() {
	want := d.Plan.Reinstall()["trigger"]
	if settings.IsKnown(want) && settings.IsNull(d.State.Values["reinstall"]) && !d.Imported {
		d.Diags.AddAttributeWarning(settings.At("reinstall").AtName("trigger"), "The container is not reinstalled by this apply",
			fmt.Sprintf("Container %d is not reinstalled by this apply. ", d.State.VMID())+
				"reinstall was just added to the configuration, so this apply only records its trigger. A later change of trigger reinstalls the container.")
	}
}

// planVolumes marks as unknown the results of finishing a reinstall, and the IDs of volumes that
// move.
func (d *containerDraft) planVolumes() {
	switch {
	case d.Unfinished():
		d.Plan.SetUnknown("reinstallation")
		d.setVolumesUnknown(func(string) bool { return true })
	case !d.Recreates():
		storages := ctmodel.VolumeValues(d.Config, "storage")
		d.setVolumesUnknown(func(slot string) bool {
			return changesStorage(d.Change, slot) || isUnknown(storages[slot])
		})
	}
}

// scopeOf returns the privilege scope with the template's storage.
func scopeOf(c *guestplan.Change) privileges.Scope {
	storage, _, err := codec.SplitVolID(c.Plan.Text("template"))
	if err != nil {
		return privileges.Scope{}
	}
	return privileges.Scope{"vztmpl": {storage}}
}

// storagesOf maps each storage that the plan creates volumes on to the attribute that names it.
func storagesOf(c *guestplan.Change) map[string]path.Path {
	wanted := map[string]path.Path{}
	want := func(at path.Path, slot string, volume map[string]attr.Value) {
		stays := !isNewVolume(c, slot) && !c.Recreates() && !changesStorage(c, slot)
		if stays || settings.IsKnown(volume["volume"]) || isUnknown(volume["storage"]) {
			return
		}
		current := codec.ParseMount(deviceOf(c, slot)).Storage() // A reinstall stays on it.
		if name := cmp.Or(settings.TextOf(volume["storage"]), current, c.Defaults.Storage); name != "" {
			wanted[name] = at
		}
	}
	if storage := ctmodel.StorageOfClone(c.Config, c.Defaults); c.Creates() && inherits(c.Config) && storage != "" {
		wanted[storage] = settings.At("root_volume")
	}
	want(settings.At("root_volume"), ctmodel.RootSlot, settings.Fields(c.Config.Values["root_volume"]))
	for slot, mount := range c.Elements("mount_points") {
		want(settings.At("mount_points").AtMapKey(slot), slot, mount)
	}
	return wanted
}

// usesOf returns the capabilities that the plan requires besides creating a container.
func usesOf(ctx context.Context, c *guestplan.Change) []tfbase.Use {
	var uses []tfbase.Use
	switch {
	case c.Creates() && guests.IsRestored(c.Config):
		return usesOfRestore(ctx, c, c.Source)
	case c.Recreates() && restores(c):
		return append(usesOfReinstall(ctx, c), usesOfRestore(ctx, c, c.Backup)...)
	case c.Creates() && ctmodel.IsClone(c.Config):
		return usesOfClone(c)
	case c.Recreates():
		uses = usesOfReinstall(ctx, c)
	}
	unpacks := c.Creates() || c.Recreates()
	if !unpacks || c.Plan.Values["unprivileged"].IsUnknown() || ctmodel.IsUnprivileged(c.Plan) {
		return uses
	}
	return append(uses, tfbase.Use{Capability: "container.privileged", Action: "create a privileged container"})
}
