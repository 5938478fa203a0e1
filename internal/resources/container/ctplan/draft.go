package ctplan

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/startcheck"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// containerDraft is a container's plan under construction, and its [guestplan.Planner].
type containerDraft struct {
	*guestplan.Draft
	// source is the configuration of the container that a new one is cloned or restored from. It is
	// nil if there is none, or it is unknown.
	source *guestconfig.Config
}

// Plan plans a container.
func Plan(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	guestplan.Plan(ctx, r, req, resp, func(_ context.Context, draft *guestplan.Draft) guestplan.Planner {
		return &containerDraft{Draft: draft}
	})
}

// Fill computes the planned values.
func (d *containerDraft) Fill(ctx context.Context) {
	d.PlanPlace(ctx)
	for name := range ctmodel.UnsupportedAttributes() {
		d.Plan.Values[name] = d.Config.Values[name]
	}
	d.planAsTemplate()
	d.planPrivilege()
	d.planClone(ctx)
	staysClone := ctmodel.IsClone(d.State) && ctmodel.IsClone(d.Config) && !guests.IsRestored(d.State)
	d.PlanLinked(staysClone)
	d.PlanRestore(d.knowsSource())
	if d.OnlyImported() {
		return
	}
	d.PlanSettings()
	d.planTemplate()
	if d.Creates() {
		d.Plan.Values["reinstallation"] = types.MapNull(types.StringType) // It has never been reinstalled.
		if !ctmodel.IsClone(d.Config) || guests.IsRestored(d.Config) {
			d.PlanAllowedNode()
		}
		return
	}
	d.planTemplateVolumes()
	d.PlanReported(ctx)
	d.planVolumes()
	d.planUndo(ctx)
	d.planResumedDeletions(ctx)
	d.planStop()
	d.PlanRestart()
	d.PlanApplied()
}

// CheckRun has nothing to check: a container attaches no proxmox_volume.
func (*containerDraft) CheckRun(context.Context) {}

func (d *containerDraft) CheckSettings() { d.checkSettings() }

func (d *containerDraft) Needs() (privileges.Scope, map[string]path.Path) {
	return d.scope(), d.storages()
}

// Report plans the default of unprivileged.
func (d *containerDraft) Report() {
	isFromOSTemplate := d.Creates() && !inherits(d.Config)
	if isFromOSTemplate && d.Defaults.ReportInherited && settings.IsNull(d.Plan.Values["unprivileged"]) {
		d.Plan.Values["unprivileged"] = types.BoolValue(true)
	}
}

// CheckCluster checks the plan's prerequisites against the cluster.
func (d *containerDraft) CheckCluster(ctx context.Context, c *guestplan.Checker) {
	ok := d.checkOperation(ctx, c)
	node := startcheck.NodeOf(ctx, d.Draft, c.Node)
	d.checkStart(startcheck.Actual(ctx, d.Draft, node), node)
	c.CheckValues(ctx)
	if d.Creates() && ctmodel.IsLinked(d.Config) && ctmodel.IsClone(d.Config) {
		tfbase.CheckPlannedTemplate(ctx, c.Client, ctmodel.Kind.Kind, d.Config.Integer("clone_from"), d.Diags)
	}
	d.recordPlanned(c)
	if !ok || !c.CheckPlaced(ctx, d.uses(ctx, c)) {
		return
	}
	d.checkUnlimited(ctx, c)
	d.checkReplicatedVolumes(ctx, c)
	c.CheckReplicatedHostPaths(ctx, d.source, "mount_points", "volume")
	d.checkTemplateStorages(ctx, c)
}

// checkOperation checks the source of a new container, or the planned operations on an existing
// one. It reports whether further checks are possible.
func (d *containerDraft) checkOperation(ctx context.Context, c *guestplan.Checker) bool {
	if d.Creates() {
		if !c.CheckNew(ctx) {
			return false
		}
		switch {
		case guests.IsRestored(d.Config):
			d.checkBackup(ctx, c)
		case ctmodel.IsClone(d.Config):
			d.checkClone(ctx, c)
		case c.CheckNodeOfNew(ctx):
			d.checkTemplate(ctx, c)
		}
		return true
	}
	if d.RunsReinstall && !c.CanCreate(ctx) {
		return false
	}
	if d.Moves() && !c.CheckMove(ctx, d.describeMigration) {
		return false
	}
	c.CheckMembership(ctx)
	c.RejectSnapshotted(ctx, d.moves())
	c.RejectUsedElsewhere(ctx, d.renamedSlots())
	if d.RunsReinstall {
		// The reinstall runs on the current node; any migration follows it.
		c.Node = d.State.Node()
		d.checkTemplate(ctx, c)
		d.checkReinstall(ctx, c)
	}
	return true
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
func (d *containerDraft) planTemplate() {
	config, state := d.Config.Values["template"], d.State.Values["template"]
	if d.Creates() {
		d.Plan.Values["template"] = config
		if settings.IsNull(config) && !inherits(d.Config) {
			d.Diags.AddAttributeError(settings.At("template"), "No template is configured", "Set template, clone_from or restore_from: a container is created from a template, cloned or restored from a backup.")
		}
		return
	}
	inPlace := !settings.IsNull(d.Config.Values["reinstall"])
	forces := d.knowsSource() && !guests.IsRestored(d.State) && !inPlace
	if !settings.IsNull(config) && !d.KeepUndecided("template", forces) {
		d.Plan.Values["template"] = config
	}
	changed := d.knowsSource() && settings.IsKnown(config) && !config.Equal(state)
	mayChange := d.knowsSource() && config.IsUnknown()
	switch {
	case inPlace:
		d.decideReinstall(changed || triggered(d.Plan, d.State), mayChange || d.mayTrigger())
	case changed && forces:
		d.Replaces.Append(settings.At("template"))
	}
}

// decideReinstall plans a reinstall that is wanted, or that an unknown value makes possible.
func (d *containerDraft) decideReinstall(wanted, possible bool) {
	switch {
	case d.Unfinished():
		d.Decided.ReplacesVolumes = wanted && d.State.Text("template") != ""
	case wanted:
		d.RunsReinstall, d.Decided.ReplacesVolumes = true, true
		d.planReinstall("is")
		if !d.knowsKeptVolumes() {
			d.Plan.SetUnknown("reinstallation")
		}
	case possible:
		d.RunsReinstall = true
		d.planReinstall("may be")
		d.Plan.SetUnknown("reinstallation")
	default:
		d.warnNewTrigger()
	}
}

// knowsKeptVolumes reports whether the plan knows which volumes a reinstall keeps.
func (d *containerDraft) knowsKeptVolumes() bool {
	isKeepUnknown := isUnknown(d.Plan.At(settings.At("reinstall").AtName("keep"))) || slices.Contains(ctmodel.KeptSlots(d.Plan), "")
	return !isKeepUnknown && !d.HasUnknown("reinstall") && !d.HasUnknown("mount_points")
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
func (d *containerDraft) mayTrigger() bool {
	want := d.Plan.Reinstall()["trigger"]
	isUndecided := isUnknown(want) || d.HasUnknown("reinstall")
	return isUndecided && !settings.IsNull(d.State.Values["reinstall"])
}

// warnNewTrigger warns that a newly added trigger has no effect yet.
func (d *containerDraft) warnNewTrigger() {
	want := d.Plan.Reinstall()["trigger"]
	if settings.IsKnown(want) && settings.IsNull(d.State.Values["reinstall"]) {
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
	case !d.RunsReinstall:
		storages := ctmodel.VolumeValues(d.Config, "storage")
		d.setVolumesUnknown(func(slot string) bool {
			return d.changesStorage(slot) || isUnknown(storages[slot])
		})
	}
}

// scope returns the privilege scope with the template's storage.
func (d *containerDraft) scope() privileges.Scope {
	storage, _, err := codec.SplitVolID(d.Plan.Text("template"))
	if err != nil {
		return privileges.Scope{}
	}
	return privileges.Scope{"vztmpl": {storage}}
}

// storages maps each storage that the plan creates volumes on to the attribute that names it.
func (d *containerDraft) storages() map[string]path.Path {
	wanted := map[string]path.Path{}
	want := func(at path.Path, slot string, volume map[string]attr.Value) {
		stays := !d.isNewVolume(slot) && !d.RunsReinstall && !d.changesStorage(slot)
		if stays || settings.IsKnown(volume["volume"]) || isUnknown(volume["storage"]) {
			return
		}
		current := codec.ParseMount(d.Device(slot)).Storage() // A reinstall stays on it.
		if name := cmp.Or(settings.TextOf(volume["storage"]), current, d.Defaults.Storage); name != "" {
			wanted[name] = at
		}
	}
	if storage := ctmodel.StorageOfClone(d.Config, d.Defaults); d.Creates() && inherits(d.Config) && storage != "" {
		wanted[storage] = settings.At("root_volume")
	}
	want(settings.At("root_volume"), ctmodel.RootSlot, settings.Fields(d.Config.Values["root_volume"]))
	for slot, mount := range d.Elements("mount_points") {
		want(settings.At("mount_points").AtMapKey(slot), slot, mount)
	}
	return wanted
}

// uses returns the capabilities that the plan requires besides creating a container.
func (d *containerDraft) uses(ctx context.Context, c *guestplan.Checker) []tfbase.Use {
	var uses []tfbase.Use
	switch {
	case d.Creates() && guests.IsRestored(d.Config):
		return d.usesOfRestore(ctx, c)
	case d.Creates() && ctmodel.IsClone(d.Config):
		return d.usesOfClone()
	case d.RunsReinstall:
		uses = d.usesOfReinstall(ctx, c)
	}
	unpacks := d.Creates() || d.RunsReinstall
	if !unpacks || d.Plan.Values["unprivileged"].IsUnknown() || ctmodel.IsUnprivileged(d.Plan) {
		return uses
	}
	return append(uses, tfbase.Use{Capability: "container.privileged", Action: "create a privileged container"})
}
