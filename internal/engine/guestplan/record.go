package guestplan

import (
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase"
)

// record writes the planned values to the response. If there is anything to apply, it also stores the plan's decisions
// for the apply in the private state.
func (d *Draft) record(ctx context.Context, resp *resource.ModifyPlanResponse) {
	if d.Changes() {
		d.Kind.Identify(d.Plan)
	}
	d.listedPlan(ctx).Save(ctx, &resp.Plan.Raw, d.Diags)
	if !d.Changes() && !d.Config.HasNullEntries() && !d.State.HasNullEntries() {
		return
	}
	d.announceForgotten()
	d.Decided.Configured, d.Decided.Applied, d.Decided.FollowsDestroy = settings.ShapeOf(d.Config), d.appliedAfter(), d.FollowsDestroy
	d.Decided.Removed, d.Decided.UnsavedRebuild = d.removedPaths(d.Decided.Applied), d.unsavedRebuild()
	d.Decided.Defaulted, d.Decided.WasDefaulted = d.Plan.Defaulted, d.State.Defaulted
	if d.UpdatesInPlace() {
		d.Decided.Touches = d.TouchedSlots()
	}
	tfbase.RecordDecision(ctx, resp.Private, d.Decided, d.Diags)
}

// appliedAfter returns the attribute paths that the state records as written by the provider, once this plan has been
// applied.
func (d *Draft) appliedAfter() settings.Applied {
	applied := d.Kind.ConfiguredPaths(d.Config)
	if d.State.Provisioned() {
		for _, at := range d.Kind.Table.RepeatedKept(d.Applied, d.Config, d.State, d.Imported) {
			applied.Forget(at)
		}
	}
	applied.MarkEmptySlots(d.keptNullEntries)
	// ignore_changes turns a write-only value into null, which looks like its removal, and no diff would show that. So
	// a write-only secret is removed only if the object that contains it changes in another way too.
	d.Kind.Table.EachSecret(path.Empty(), d.Plan.Object(), d.State.Object(), func(at path.Path, planned, prior attr.Value) {
		if d.Applied.Has(at) && settings.IsSame(planned, prior) {
			applied[at.String()] = true
		}
	})
	return applied
}

// removedPaths returns the attribute paths that were applied, and are no longer configured. It omits a path that the
// state lacks as well, because the plan cannot show its removal. Secrets are the exception, because they are never in a
// state.
func (c *Change) removedPaths(configured settings.Applied) settings.Applied {
	removed := maps.Clone(c.Applied)
	maps.DeleteFunc(removed, func(at string, _ bool) bool { return configured[at] })
	if len(removed) == 0 {
		return removed
	}
	shown := c.Kind.ConfiguredPaths(c.State)
	c.Kind.Table.EachSecret(path.Empty(), c.Plan.Object(), c.State.Object(), func(at path.Path, _, _ attr.Value) { shown[at.String()] = true })
	maps.DeleteFunc(removed, func(at string, _ bool) bool { return !shown[at] })
	return removed
}
