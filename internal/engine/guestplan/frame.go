package guestplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
)

// Planner is a kind's own part of a plan. [Plan] calls its methods in this order.
type Planner interface {
	// Fill plans the values, and decides on replacement, reinstall and restart.
	Fill(ctx context.Context)
	// Resolve plans what follows from a clone's source or a migration's target. It runs only if
	// there are changes, and leaves it to the checks to report what it cannot read.
	Resolve(ctx context.Context)

	// CheckRun checks the guest against the other plans of the run, even without changes.
	CheckRun(ctx context.Context)
	// CheckSettings checks the changes without an API call.
	CheckSettings()
	// Needs returns the kind's privilege scope, and the storages that the plan creates volumes on,
	// each with the attribute that names it.
	Needs() (privileges.Scope, map[string]path.Path)
	// CheckCluster checks the changes against the cluster: with placement, once for each node.
	CheckCluster(ctx context.Context, c *Checker)

	// Report plans the values that are reported without being configured. They come last, so that
	// no other step mistakes them for a change.
	Report()
}

// Plan is the ModifyPlan of every guest. It fills the plan, checks it, and records it. A plan
// without changes makes no API call.
func Plan(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse, plannerOf func(context.Context, *Draft) Planner) {
	ctx, cancel := r.WithReadTimeout(ctx) // An unresponsive cluster fails the plan instead of blocking it.
	defer cancel()
	if req.Plan.Raw.IsNull() {
		planDestroy(ctx, r, req, resp)
		checkTemplateDestroy(ctx, r, req.State, &resp.Diagnostics)
		return
	}
	d := newDraft(ctx, r, req, resp)
	if d == nil {
		return
	}
	planner := plannerOf(ctx, d)

	d.fillKeepingOutgrown(ctx, planner, req.Private)
	d.announceTemplate(ctx)
	d.announceTemplateChange()
	resp.RequiresReplace = append(resp.RequiresReplace, d.planReplacement()...)
	needsCheck := d.needsCheck()
	if needsCheck {
		planner.Resolve(ctx)
		d.planMissingVolumes(ctx, planner)
	}
	d.planVolumes(ctx)
	d.planReadiness()

	var nodes []string
	d.withoutChange(func() {
		checkReplacement(ctx, r, d, req, resp)
		planner.CheckRun(ctx)
		if needsCheck {
			nodes = checkChanges(ctx, r, d, planner)
			warnOfBackups(ctx, r, d)
			warnOfNamesake(ctx, r, d)
		} else if d.isBlockedByLostMarker() {
			d.rejectLostMarker()
		}
		checkNeighbors(ctx, r, d)
	})

	d.decidePlacement(nodes)
	planner.Report()
	d.planSlots()
	d.planInherited()
	d.Record(ctx, resp)
	notePredecessor(r, d)
	d.recordBackup(ctx, resp.Private)
	d.allowPrior(ctx, req, resp)
	d.explainDeparture(ctx)
}

// withoutChange runs checks, and fails the plan if they change it. They may remember what they
// read, as in [Draft.Actual].
func (d *Draft) withoutChange(checks func()) {
	plan, config, decisions := d.Plan.Clone(), d.Config.Clone(), d.printDecisions()
	checks()
	if !d.Plan.Equal(plan) || !d.Config.Equal(config) || d.printDecisions() != decisions {
		d.Diags.AddError("A check has changed the plan", "Planned values and decisions must be set before the checks run. This is a bug in the provider: please report it.")
	}
}

// printDecisions returns a text of all that the draft has decided beside the planned values. Unlike a
// copy, it shares no list or map with the draft.
func (d *Draft) printDecisions() string {
	return fmt.Sprintln(d.Decided, d.RunsReinstall, d.AddsDrive, d.Replaces, d.Known, d.forgets)
}

// planReplacement returns the attributes that force replacement. A guest that is gone but left
// something behind is replaced, so that the destroy cleans that up.
func (d *Draft) planReplacement() path.Paths {
	if d.isGone() {
		d.Plan.SetUnknown("status")
		return path.Paths{settings.At("status")}
	}
	return d.Replaces
}

// needsCheck reports whether the plan has changes to check. The successor of a guest that is gone,
// or of a replaced template, is planned and checked separately.
func (d *Draft) needsCheck() bool {
	if d.Kind.OnlyTemplates {
		return d.Changes() && len(d.Replaces) == 0
	}
	return !d.isGone() && d.Changes() && !d.isBlockedByLostMarker()
}

// isBlockedByLostMarker reports whether the plan changes a guest that has lost its marker, without
// restoring it.
func (d *Draft) isBlockedByLostMarker() bool {
	isUnmarked := d.ownership == proxmox.Damaged.String() && !d.writesMarker()
	return isUnmarked && !d.Kind.OnlyTemplates && !d.isGone() && d.Changes()
}

// checkReplacement reports what the plan replaces, and checks that a replaced guest can
// be destroyed.
func checkReplacement(ctx context.Context, r *guests.Resource, d *Draft, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	switch {
	case d.isGone():
	case len(d.Replaces) == 0:
		d.warnReplacedImages()
	case !d.Kind.OnlyTemplates: // A template's destroy is checked in its successor's plan.
		planDestroy(ctx, r, req, resp)
	}
	checkTemplateReplacement(ctx, r, d)
}

// checkChanges checks a plan with changes. If the apply chooses the guest's node, it returns the
// nodes that fit.
func checkChanges(ctx context.Context, r *guests.Resource, d *Draft, planner Planner) []string {
	planner.CheckSettings()
	d.warnOfKeptRemovals()
	if r.Ready() && d.updatesInPlace() && !checkInRange(r, d.State.VMID(), "update "+d.Kind.Describe(d.State), d.Diags) {
		return nil
	}
	return d.checkNodes(ctx, func() {
		scope, storages := planner.Needs()
		if c := newChecker(ctx, r, d, scope, storages); c != nil {
			planner.CheckCluster(ctx, c)
		}
	})
}

// checkNeighbors checks the addresses and groups of a guest that can run against those of others.
func checkNeighbors(ctx context.Context, r *guests.Resource, d *Draft) {
	if !d.Kind.OnlyTemplates {
		warnSharedAddresses(r, d)
		checkGroups(ctx, r, d)
		d.announceToHARules()
	}
}

// planReadiness leaves it to the apply whether a stopped member that is not ready becomes ready.
func (d *Draft) planReadiness() {
	isMember := d.Client != nil && settings.TextOf(guests.RollingFields(d.Config)["group"]) != ""
	isDown := d.State.Status() == guests.PowerStopped && settings.IsFalse(guests.RollingFields(d.State)["ready"])
	mayStart := d.RunsReinstall || d.changesPower()
	if isMember && isDown && mayStart {
		guests.SetRolling(d.Plan, "ready", types.BoolUnknown())
	}
}
