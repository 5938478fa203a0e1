package guestplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// KeepUndecided plans an attribute of an existing guest whose configured value is unknown, and
// reports whether it is one. forces tells whether another value would force replacement. The guest
// is then kept, because the CLI would destroy it even if the value turned out to be the same.
func (d *Draft) KeepUndecided(name string, forces bool) bool {
	if d.Creates() || !d.Config.Values[name].IsUnknown() {
		return false
	}
	if !forces || settings.IsNull(d.State.Values[name]) {
		d.Plan.SetUnknown(name) // The CLI accepts the prior value only if it is not null.
	}
	if forces {
		d.WarnUndecided(settings.At(name))
	}
	return true
}

// WarnUndecided warns that the plan keeps a guest although an unknown value may force its replacement.
func (d *Draft) WarnUndecided(at path.Path) {
	d.Diags.AddAttributeWarning(at, "A value is unknown until apply, and may force replacement",
		fmt.Sprintf("%s of %s is unknown, and this plan keeps the guest. If the value turns out to differ, this apply does not change the guest, and the next plan replaces it. "+
			"The apply fails only if this plan also updates the guest, which the CLI calls an \"inconsistent final plan\". "+
			"To plan the replacement now, use -replace. To keep the guest, add the attribute to lifecycle { ignore_changes }.", at, d.Kind.Describe(d.State)))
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
	hasSuccessor := c.Client != nil && c.Client.Facts.Guest(c.State.Integer(name)).Template.HasSuccessor
	return hasSuccessor || handover.PlanOf(ctx).IsNewTemplate(name)
}
