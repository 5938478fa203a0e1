package guestplan

import (
	"context"
	"fmt"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/values"
)

// keepNullEntries keeps a device whose entry in a map such as network is null. Null now means that there is no device,
// but earlier releases created one. The state records such a device as applied, but without any setting, and without
// the mark that an entry of {} gets now.
func (d *Draft) keepNullEntries() {
	d.Config.KeepNullEntries(func(at path.Path) bool {
		if !d.Applied.IsUnmarkedEmptySlot(at) || !settings.IsKnown(d.State.At(at)) {
			return false
		}
		d.keptNullEntries = append(d.keptNullEntries, at)
		d.Diags.AddAttributeWarning(at, "A null entry stands for an existing device",
			fmt.Sprintf("%s is null, which means that it is not listed, but an earlier version of the provider created it for %s. It stays as it is. "+
				"To keep it, set the entry to {}. To remove it, delete the entry from the map and apply; after that it may be null again.", at, d.Kind.Describe(d.State)))
		return true
	})
}

// listedPlan returns the plan with the null entries that the CLI needs.
//
// Terraform needs the null entries of the configuration. OpenTofu 1.11 and 1.12 crash on null entries, unless the map
// is planned exactly as it is configured or stored. They do accept a plan that omits the entries.
func (d *Draft) listedPlan(ctx context.Context) settings.Document {
	switch cli := handover.PlanOf(ctx); {
	case d.OnlyImported():
		return d.Plan
	case !cli.OmitsNullEntries:
		return d.Plan.WithNullEntriesOf(d.Config, d.State)
	case !d.Changes():
		cli.HasOtherKeys = cli.HasOtherKeys || d.Config.HasNullEntries() || d.State.HasNullEntries()
		return d.Plan
	default:
		for _, at := range d.keptNullEntries {
			if in := at.ParentPath(); !values.Equal(d.Plan.At(in), d.State.At(in)) {
				d.Diags.AddAttributeError(at, "Cannot change a map in which a null entry stands for an existing device",
					fmt.Sprintf("OpenTofu cannot plan that. To keep %s, set it to {}. To remove it, delete the entry.", at))
			}
		}
		plan, undecided := d.Plan.Unlisted(d.Config)
		cli.HasOtherKeys = cli.HasOtherKeys || undecided || d.Config.HasNullEntries()
		return plan
	}
}

// allowPriorValues marks a planned value as unknown if the second plan, which the CLI runs during the apply, may keep
// the old value.
func (d *Draft) allowPriorValues(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if d.State.Exists() && len(resp.RequiresReplace) == 0 && !d.Diags.HasError() {
		handover.PlanOf(ctx).AllowPrior(&resp.Plan.Raw, req.State.Raw, d.mayKeep)
	}
}

// forgetImported removes nested attributes from [Change.State] that are not in the Terraform configuration and that no
// apply has written, such as imported ones. The plan has to drop them from the state, and later steps must not mistake
// that for a change of the guest.
func (d *Draft) forgetImported() {
	d.prior = d.State
	if d.Creates() {
		return
	}
	d.State = d.State.Clone()
	for _, g := range d.Kind.Table.Groups {
		isOnlyInState := settings.IsNull(d.Config.Values[g.Name]) && !settings.IsNull(d.State.Values[g.Name])
		if !g.IsComputed() && isOnlyInState && !d.Applied.HasBelow(settings.At(g.Name)) {
			d.State.SetNullAt(g.Name)
			d.forcesUpdate = true
		}
	}
}

// Stored returns a value of the state as the CLI sent it. That includes the groups that [Draft.forgetImported] has
// removed from State.
func (d *Draft) Stored(at path.Path) attr.Value { return d.prior.At(at) }

// announceForgotten warns about values that the plan shows as removed, but that are only dropped from the state and
// stay in the guest.
func (d *Draft) announceForgotten() {
	if d.Creates() || len(d.Replaces) > 0 {
		return
	}
	if d.hasOnlyPlannedState() { // A setting that the interrupted creation has not sent was never in the guest.
		d.announceUnreadVolumes()
		return
	}
	var names []string
	for _, at := range d.Kind.Table.Forgotten(path.Empty(), d.Applied, d.Plan.Object(), d.prior.Object()) {
		isSuperseded := at.Steps()[0].Equal(path.PathStepAttributeName("cloud_init")) && !settings.IsNull(d.Config.Values["seed"])
		if !isSuperseded {
			names = append(names, at.String())
		}
	}
	if names = append(names, d.reverts.forgotten...); len(names) > 0 {
		d.Diags.AddWarning("The plan shows settings as removed that stay as they are",
			fmt.Sprintf("%s keeps these in Proxmox VE, and they only leave the state: %s. They come from its import, its template or an unfinished apply, and are not configured. "+
				"To remove one from the guest, add it to the configuration and apply first.", d.Kind.Describe(d.State), strings.Join(names, ", ")))
	}
}
