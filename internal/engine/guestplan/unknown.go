package guestplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// KeepUndecided plans an attribute of an existing guest whose configured value is unknown, and reports whether the
// value is unknown. The argument forces specifies whether a change of the value would force replacement. Even then no
// replacement is planned, because the CLI would destroy the guest even if the value turned out to be the same.
func (d *Draft) KeepUndecided(name string, forces bool) bool {
	if d.Creates() || !d.Config.Values[name].IsUnknown() {
		return false
	}
	switch {
	case !forces:
		d.Plan.SetUnknown(name)
	case !d.mayBeReplaced() && !settings.IsNull(d.State.Values[name]): // If it differs, the next plan fails.
	case settings.IsNull(d.State.Values[name]): // The CLI accepts the prior value only if it is not null.
		d.Plan.SetUnknown(name)
		if d.mayBeReplaced() {
			d.WarnUndecidedUpdate(settings.At(name))
		}
	default:
		d.WarnUndecided(settings.At(name))
	}
	return true
}

// WarnUndecided warns that an unknown value may force the guest's replacement. It is for an attribute that keeps its
// prior value in the plan.
func (d *Draft) WarnUndecided(at path.Path) {
	d.warnUndecided(at, "this apply does not change the guest, and the next plan replaces it. "+
		`The apply fails only if this plan also updates the guest, which the CLI calls an "inconsistent final plan"`)
}

// WarnUndecidedUpdate is like [Draft.WarnUndecided] for an attribute that the plan shows as unknown, and therefore as
// an update.
func (d *Draft) WarnUndecidedUpdate(at path.Path) {
	d.warnUndecided(at, "this apply fails without changing the guest, and the next plan replaces it")
}

// warnUndecided adds the warning about an unknown value that may force replacement. It cannot know whether -replace or
// replace_triggered_by replaces the guest anyway.
func (d *Draft) warnUndecided(at path.Path, result string) {
	d.Diags.AddAttributeWarning(at, "A value is unknown until apply, and may force replacement",
		fmt.Sprintf("%s of %s is unknown, which alone replaces no guest: if the value turns out to differ, %s. "+
			"To plan the replacement now, use -replace or replace_triggered_by. To keep the guest, add the attribute to lifecycle { ignore_changes }.", at, d.Kind.Describe(d.State), result))
}

// HasUnknown reports whether a configured attribute is unknown, or is a map with an unknown entry.
func (c *Change) HasUnknown(name string) bool { return guests.HasUnknownEntry(c.Config.Values[name]) }

// FollowsTemplate reports whether the attribute that names a clone's template is unknown, but
// certain to change. It is certain if the value is the VMID of a new template, or if the run replaces
// the template that the guest was cloned from.
func (c *Change) FollowsTemplate(ctx context.Context, name string) bool {
	if c.Creates() || !c.Config.Values[name].IsUnknown() {
		return false
	}
	hasSuccessor := c.Client != nil && c.Data.Run().Guest(c.State.Integer(name)).Template.HasSuccessor
	return hasSuccessor || handover.PlanOf(ctx).IsNewTemplate(name)
}
