package sdnapply

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/engine/netmodel"
	"terraform-provider-proxmox/internal/tfbase/handover"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// checkConflicts rejects the conflicts of the SDN with a node's interfaces, also with allow_lockout. The CLI may plan the removal
// of an existing interface later, so the apply decides for those that the node can do without.
func (c lockoutCheck) checkConflicts(ctx context.Context, node string, conflicts []netmodel.Conflict, sdn netmodel.SDN) {
	if len(conflicts) == 0 {
		return
	}
	config, _ := c.client.View.NetworkConfig(ctx, node) // The caller has just read it.
	vitals, _ := netmodel.ReadVitals(ctx, c.client, node)
	present := netmodel.Of(config)
	withPresent := present.WithSDN(sdn, node).ConflictsSince(nil)
	for _, each := range conflicts {
		_, isVital := vitals.LinkOn(present, present[each.With])
		mayEnd := each.With != "" && slices.Contains(withPresent, each) && !isVital
		if mayEnd && !c.isPlan {
			each.Text += " If this apply deletes or changes " + each.With + ", apply again."
		}
		if c.data == nil || !mayEnd {
			c.diags.AddError(netmodel.ConflictSummary(node), each.Text)
			return
		}
	}
	if handover.IsRepeated(ctx) {
		return
	}
	first := conflicts[0]
	stays := func(each netmodel.Conflict) bool {
		return !c.data.Run().IsDestroyed(netmodel.InterfaceID(node, each.With))
	}
	c.data.Run().RecordObstacle(run.Obstacle{
		Summary: netmodel.ConflictSummary(node), Detail: first.Text, IsLifted: func() bool { return !slices.ContainsFunc(conflicts, stays) },
	})
	c.diags.AddWarning("The apply fails unless "+first.With+" of node "+node+" is deleted or changed first", first.Text)
}
