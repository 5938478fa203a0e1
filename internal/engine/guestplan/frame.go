package guestplan

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/successor"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
)

// Planner is the part of a plan that is specific to one kind of guest. [Plan] calls its methods in this order.
type Planner interface {
	// Fill plans the values, and decides on replacement and reinstall.
	Fill(ctx context.Context)
	// Resolve plans the values that follow from a clone's source or a migration's target. It runs only if the plan has
	// changes. If it cannot read something, the checks report the error.
	Resolve(ctx context.Context)
	// Needs returns the objects on which this kind of guest needs privileges. It also returns the storages on which the
	// apply creates volumes, each with the attribute that names the storage.
	Needs(c *Change) (privileges.Scope, map[string]path.Path)
	Predictor
	// Checks returns the checks for the kind of guest.
	Checks() Checks
	// Report plans the values that the state reports although they are not configured. They are planned last, so that
	// no other step mistakes them for a change.
	Report()
}

// PlannerOf returns the planner of one kind of guest for a plan under construction.
type PlannerOf func(context.Context, *Draft) Planner

// Plan implements ModifyPlan for every guest. It sets the planned values, predicts the resulting guest, checks that
// guest, and records the decisions for the apply. A plan without changes makes no API call.
func Plan(unbounded context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse, plannerOf PlannerOf) {
	ctx, cancel := r.WithReadTimeout(unbounded) // An unresponsive cluster fails the plan instead of blocking it.
	defer cancel()
	if req.Plan.Raw.IsNull() {
		planOnlyDestroy(ctx, r, req, resp)
		return
	}
	diags := &resp.Diagnostics
	d := newDraft(ctx, r, settings.Load(ctx, req.Config, diags), settings.Load(ctx, req.State, diags), resp.Private, diags)
	if d == nil {
		return
	}
	if d.Client != nil {
		d.Data.Run().RecordReading(ctx)
	}
	d.trackReplacement(ctx, r)
	if d.FollowsDestroy {
		ctx, cancel = context.WithTimeout(unbounded, max(r.Data.Timeouts.Read, r.Data.Timeouts.Create))
		defer cancel()
		ctx = d.Kind.AfterDestroy(ctx, d.Client, d.Config)
	}

	if d.Client != nil && d.Creates() && !d.FollowsDestroy {
		defer d.Client.View.ReadAhead(ctx, d.Config.VMID())()
	}
	d.reserveFormerTemplateVMID(ctx)
	planner := d.fill(ctx, plannerOf)
	if len(d.Replaces) > 0 && (diags.HasError() || d.rejectUnaskedReplacement()) {
		return
	}
	if d.FollowsDestroy {
		ctx = proxmox.WhileDown(ctx, d.Plan.Node()) // The node is known only now if the configuration does not set it.
	}
	d.recordNewTemplate(ctx)
	d.planReplacement(resp)
	d.planResult(ctx, planner)
	d.recordInRun()

	checkReplacement(ctx, r, d, req, resp)
	d.reportLostMarker()
	d.announceUnsavedRebuild()
	if d.rejectBootHardware() {
		return
	}
	d.checkNewSources(ctx)
	d.checkSkippedBackup()
	checker{d, planner}.checkOnActualNode(ctx)
	if d.isReplaced() {
		d.preview(ctx, r, settings.Load(ctx, req.Config, diags), plannerOf)
	} else {
		d.announceLoss(ctx, d.Change)
	}

	planner.Report()
	d.planInherited()
	d.record(ctx, resp)
	d.recordBackup(ctx, resp.Private)
	d.recordNeeds(ctx, planner, resp.Private)
	d.allowPriorValues(ctx, req, resp)
	d.recordOutlook(ctx)
	d.recordFiltering()
	d.explainMissingGuest(ctx)
	d.deferWarnings(ctx)
}

// fill creates the planner for the kind of guest, and lets it set the planned values.
func (d *Draft) fill(ctx context.Context, plannerOf PlannerOf) Planner {
	planner := plannerOf(ctx, d)
	d.predictor = planner
	d.fillKeepingOutgrown(ctx, planner, d.Private)
	if d.isReplaced() {
		d.Decided.Rebuild = guests.Rebuild{}
	}
	return planner
}

// planOnlyDestroy checks a destroy that is not part of a replacement, and warns of what it deletes.
func planOnlyDestroy(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if loss := planDestroy(ctx, r, req, resp); loss != nil {
		loss.Warn(ctx, &resp.Diagnostics)
	}
	checkTemplateDestroy(ctx, r, req.State, &resp.Diagnostics)
	recordDestroyOutlook(ctx, r, req, &resp.Diagnostics)
}

// planReplacement reports to the CLI which attributes force replacement.
func (d *Draft) planReplacement(resp *resource.ModifyPlanResponse) {
	replaces := d.Replaces
	if d.IsGone() { // The guest has left something in PVE, which the destroy of a replacement cleans up.
		d.Plan.SetUnknown("status")
		replaces = path.Paths{settings.At("status")}
	}
	resp.RequiresReplace = append(resp.RequiresReplace, replaces...)
}

// isReplaced reports whether this plan has found that the guest must be replaced. It is false for a replacement that
// only the CLI knows of, such as one with -replace.
func (c *Change) isReplaced() bool { return c.IsGone() || len(c.Replaces) > 0 }

// planResult plans the computed values that follow from the configured values.
func (d *Draft) planResult(ctx context.Context, planner Planner) {
	if d.needsCheck() {
		planner.Resolve(ctx)
		d.planMissingVolumes(ctx, planner)
	}
	d.planVolumes()
	d.planDefaultWait()
	d.planReadiness()
	d.planPredicted()
}

// recordInRun records what happens to this guest, for the plans of other resources in the same run.
func (d *Draft) recordInRun() {
	d.recordOutcome()
	if d.Client == nil {
		return
	}
	if d.UpdatesInPlace() {
		d.Data.Run().RecordKept(d.State.VMID())
	}
	successor.RecordPlan(d.Client.Facts, d.Kind, d.Plan, d.State, len(d.Replaces) > 0, d.Diags)
}

// needsCheck reports whether the plan has changes to check. It is false for a guest that is gone and for a replaced
// template, because their replacements are planned and checked separately.
func (c *Change) needsCheck() bool {
	if c.Kind.OnlyTemplates {
		return c.Changes() && len(c.Replaces) == 0
	}
	return !c.IsGone() && c.Changes() && !c.isBlockedByLostMarker()
}

// isBlockedByLostMarker reports whether the plan changes a guest that has lost its ownership marker, without restoring
// the marker.
func (c *Change) isBlockedByLostMarker() bool {
	if c.Kind.OnlyTemplates || c.IsGone() {
		return false
	}
	isUnmarked := c.ownership == proxmox.Damaged.String() && !c.writesMarker()
	return isUnmarked && c.Changes()
}

// checkReplacement checks that a replaced guest or template can be destroyed, and records what its destroy deletes.
func checkReplacement(ctx context.Context, r *guests.Resource, d *Draft, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	// A template's destroy is checked in the plan of the template that replaces it.
	if !d.IsGone() && len(d.Replaces) > 0 && !d.Kind.OnlyTemplates {
		d.loss = planDestroy(ctx, r, req, resp)
	}
	checkTemplateReplacement(ctx, r, d)
}

// planReadiness marks rolling_update.ready as unknown if the update may start a stopped group member that is not ready.
// Only the apply can find out whether the member becomes ready.
func (d *Draft) planReadiness() {
	isMember := d.Client != nil && settings.TextOf(guests.RollingFields(d.Config)["group"]) != ""
	isDown := (d.State.Status() == guests.PowerStopped || d.Decided.Resumes) && settings.IsFalse(guests.RollingFields(d.State)["ready"])
	mayStart := d.Decided.Rebuild.Runs() || d.MayChangePower()
	if isMember && isDown && mayStart {
		guests.SetRolling(d.Plan, "ready", types.BoolUnknown())
	}
}
