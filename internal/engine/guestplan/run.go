package guestplan

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// recordNewTemplate records that a new template's unknown VMID will differ from the VMID of every earlier template. The
// plans of the guests that refer to the template need to know that.
func (d *Draft) recordNewTemplate(ctx context.Context) {
	createsTemplate := d.Creates() && d.Kind.IsTemplate(d.Config)
	if !createsTemplate || settings.IsKnown(d.Config.Values["vmid"]) {
		return
	}
	handover.PlanOf(ctx).NewTemplate = settings.IsNull(d.Config.Values["vmid"])
	if d.Client != nil && d.Predecessor != 0 {
		d.Data.Run().RecordTemplateSuccessor(d.Predecessor)
	}
}

// reserveFormerTemplateVMID prevents a new template from getting the VMID of the template that the guest was cloned
// from. Otherwise the guest's plan would see no change, and the guest would keep its old operating system.
func (d *Draft) reserveFormerTemplateVMID(ctx context.Context) {
	if name := d.Kind.SourceAttribute; name != "" && d.FollowsTemplate(ctx, name) && d.IsTemplateVMIDFree(ctx) {
		d.Client.Templates().IDs.Keep(d.State.Integer(name))
	}
}

// IsTemplateVMIDFree reports whether the guest's template is gone, so that a new template could get its VMID. The VMID
// is reserved only in a temporary file, which an apply on another machine may lack.
func (c *Change) IsTemplateVMIDFree(ctx context.Context) bool {
	vmid := c.State.Integer(c.Kind.SourceAttribute)
	if c.Client == nil || !c.Client.Templates().VMIDRange().Contains(vmid) {
		return false
	}
	_, exists, err := c.Client.View.Guest(ctx, vmid)
	return err != nil || !exists
}

// recordOutcome records what this plan does with the guest, for the later plans of the run, such as those of clones and
// HA rules.
func (d *Draft) recordOutcome() {
	if d.Client != nil && guests.HasServices(d.Plan) {
		d.Data.Run().RecordHA(d.Plan.VMID(), !settings.IsNull(d.Config.Values[guestschema.HA.Name]))
	}
	if d.Client == nil || !d.Changes() || len(d.Replaces) > 0 {
		return
	}
	if d.Kind.IsTemplate(d.Config) {
		d.Data.Run().RecordTemplateChange(d.Plan.VMID(), d.Plan.Node(), d.Creates() && d.Kind.Kind == guestconfig.KindContainer)
	}
	switch {
	case d.Kind.OnlyTemplates:
	case d.Creates():
		d.Data.Run().RecordNew(d.Plan.VMID())
	default:
		update := d.updateForHA()
		update.Stops = guests.Stops(d.Plan, d.State)
		update.IsReconfigured = d.UpdatesInPlace() && (d.Decided.Rebuild.Runs() || len(d.After().Wanted.Changed(d.Before().Wanted)) > 0)
		d.Data.Run().RecordUpdate(d.Plan.VMID(), update)
	}
}

func (d *Draft) updateForHA() run.Update {
	ha := settings.Fields(d.Plan.Values[guestschema.HA.Name])
	isHARemoved := ha == nil && d.ServiceChanged(guestschema.HA)
	leavesHA := settings.TextOf(ha["state"]) == proxmox.HAIgnored || isHARemoved
	update := run.Update{Node: d.Plan.Node(), Runs: d.WillRun(guests.HAPower(d.Plan) == guests.PowerRunning) && !leavesHA, Group: settings.TextOf(ha["group"])}
	update.WritesMarker = d.writesMarker()
	if failback, _ := ha["failback"].(types.Bool); settings.IsKnown(failback) {
		update.Failback = failback.ValueBoolPointer()
	}
	return update
}
