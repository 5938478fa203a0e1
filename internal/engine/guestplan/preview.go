package guestplan

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// The CLI plans a replacement twice: first with the state of the old guest, and then as a creation. It shows the
// warnings of the first plan, and only the errors of the second plan. So a first plan that knows of the replacement
// runs a preview of the second plan, and shows its warnings.

// previewed has the warnings of the first plan of a replacement, by the old guest's VMID.
var previewed runfacts.Map[int, diag.Diagnostics]

// preview plans the creation of the new guest, and adds its warnings to the first plan of a replacement.
//
// The errors are left to the second plan, whose configuration may differ, because ignore_changes does not apply to a
// creation.
func (d *Draft) preview(ctx context.Context, r *guests.Resource, config settings.Document, plannerOf PlannerOf) {
	if d.Diags.HasError() {
		return
	}
	ctx = handover.WithPlan(ctx, new(*handover.PlanOf(ctx)))
	next := newDraft(ctx, r, config, settings.Document{Types: d.State.Types}, readOnly{d.Private}, &diag.Diagnostics{})
	if next == nil {
		return
	}
	next.prediction = &prediction{} // A preview is never applied, so no test observes its prediction.
	next.recordSuccessor(ctx)
	planner := next.fill(ctx, plannerOf)
	next.planResult(ctx, planner)
	next.recordOutcome()
	checker{next, planner}.check(ctx)

	d.Diags.Append(next.Diags.Warnings()...)
	d.announceLoss(ctx, next.Change)
	if d.Client != nil {
		previewed.Put(d.Client.Facts, d.State.VMID(), d.Diags.Warnings())
	}
}

// deferWarnings passes the warnings of a replacement's second plan, which the CLI hides, to a resource that is planned
// later. It drops the warnings that the first plan has shown. With -replace and replace_triggered_by, the first plan
// has no warnings about the new guest. If the second plan fails, nothing is passed on, because the CLI then shows its
// warnings.
func (d *Draft) deferWarnings(ctx context.Context) {
	if d.Client == nil || !d.isSecondPlan() {
		return
	}
	shown, _ := previewed.Get(d.Client.Facts, d.Predecessor)
	*d.Diags = slices.DeleteFunc(*d.Diags, shown.Contains)
	if warnings := d.Diags.Warnings(); len(warnings) > 0 && !d.Diags.HasError() {
		d.Data.Deferred().Add(d.DescribeOldGuest(ctx), warnings)
	}
}

// isSecondPlan reports whether this is the second plan of a replacement, or its preview.
func (c *Change) isSecondPlan() bool { return c.Predecessor != 0 && c.Tainted == 0 }

// readOnly wraps the private state and ignores writes, so that a preview cannot change it.
type readOnly struct{ tfbase.PrivateReader }

func (readOnly) SetKey(context.Context, string, []byte) diag.Diagnostics { return nil }
