package guestplan

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// announceTemplate tells the guests that refer to a new template that its VMID, which is unknown,
// differs from that of every earlier template.
func (d *Draft) announceTemplate(ctx context.Context) {
	createsTemplate := d.Creates() && d.Kind.IsTemplate(d.Config)
	if !createsTemplate || settings.IsKnown(d.Config.Values["vmid"]) {
		return
	}
	handover.PlanOf(ctx).NewTemplate = settings.IsNull(d.Config.Values["vmid"])
	if d.Client != nil && d.Predecessor != 0 {
		d.Client.Facts.UpdateGuest(d.Predecessor, func(g *runfacts.Guest) { g.Template.HasSuccessor = true })
	}
}

// announce tells the later plans of the run, such as those of clones and HA rules, what this one makes of the guest.
func (d *Draft) announce() {
	if d.Client == nil || !d.Changes() || len(d.Replaces) > 0 {
		return
	}
	d.Client.Facts.UpdateGuest(d.Plan.VMID(), func(g *runfacts.Guest) {
		hasVMID := d.Plan.VMID() != 0
		if d.Kind.IsTemplate(d.Config) {
			g.Template.AwaitsChange, g.Template.Node = hasVMID, d.Plan.Node()
			g.Template.IsExpected = g.Template.IsExpected || d.Creates() && d.Kind.Kind == guestconfig.KindContainer
		}
		switch {
		case d.Kind.OnlyTemplates:
		case d.Creates():
			g.IsNew = hasVMID
		default:
			g.Update = d.updateForHA()
		}
	})
}

func (d *Draft) updateForHA() *runfacts.GuestUpdate {
	ha := settings.Fields(d.Plan.Values[guestschema.HA.Name])
	leavesHA := settings.TextOf(ha["state"]) == proxmox.HAIgnored || ha == nil && d.ServiceChanged(guestschema.HA)
	update := &runfacts.GuestUpdate{Node: d.Plan.Node(), Runs: d.WillRun(guests.HAPower(d.Plan) == guests.PowerRunning) && !leavesHA, Group: settings.TextOf(ha["group"])}
	if failback, _ := ha["failback"].(types.Bool); settings.IsKnown(failback) {
		update.Failback = failback.ValueBoolPointer()
	}
	return update
}
