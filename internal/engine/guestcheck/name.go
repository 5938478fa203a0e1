package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/claim"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// Namesake warns if a new guest gets the name of an existing guest that this provider has created. That happens after a
// killed run, the loss of a state, or a new for_each key. It reads only the guests that the cluster lists with that
// name, or without a name.
//
// It does not warn in the plan that the apply repeats: with create_before_destroy, that plan does not know which guest
// the new guest replaces.
func Namesake(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	name := c.Config.Text(c.Kind.NameAttribute)
	if name == "" || !c.Creates() || handover.IsRepeated(ctx) {
		return
	}
	isAdditional := c.OldVMID() == 0
	var finished *guestconfig.Config
	// A failed read is ignored, because the apply searches for an unfinished guest again.
	listed, _ := c.Client.View.Inventory(proxmox.IgnoringNewGuests(ctx))
	for other := range listed.MayBeNamed(name) {
		isCandidate := other.Type == string(c.Kind.Kind) && c.Data.VMIDRange.Contains(other.VMID) && !c.Client.IDs.IsOurs(other.VMID)
		if !isCandidate || slices.Contains(listed.OfflineNodes, other.Node) {
			continue
		}
		config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, other.Node, other.VMID)
		if err != nil || config.Name() != name {
			continue // The cluster's list may be outdated.
		}
		switch marker, isMarked := config.Marker(); {
		case !isMarked:
		case marker.Creating && !marker.WasFinished():
			if blocksCreation(ctx, config) {
				warnOfUnfinished(c, f, config, isAdditional)
				return
			}
		case finished == nil && other.VMID != c.Config.VMID() && !c.Data.Run().Guest(other.VMID).IsReplaced:
			finished = config
		}
	}
	if finished != nil && isAdditional {
		guestplan.WarnOfNamesake(c.Kind, proxmox.Guest{VMID: finished.VMID, Node: finished.Node}, name, &f.Diagnostics)
	}
}

// blocksCreation reports whether an unfinished guest makes the creation of a guest with the same name fail. It does if
// it is not in the state of any resource planned so far. There are two exceptions: a template that is still being
// customized, which the apply resumes or builds anew, and a holder VM, which only keeps leftover volumes.
func blocksCreation(ctx context.Context, other *guestconfig.Config) bool {
	_, isCustomization := lifecycle.CustomizationOf(other)
	return !isCustomization && !lifecycle.HoldsLeftovers(other) && !handover.PlanOf(ctx).InState(claim.Named("guest", strconv.Itoa(other.VMID)))
}

// warnOfUnfinished reports an unfinished guest that has the new guest's name. For a plain creation this is no error,
// because the CLI may still plan the import or the destroy of the unfinished guest. The summary names that guest, so
// that the CLI does not merge several such warnings, and prints the import block of each.
func warnOfUnfinished(c *guestplan.Change, f *guestplan.Findings, other *guestconfig.Config, canImport bool) {
	remedy := fmt.Sprintf("To start over, destroy %s %d on %s in Proxmox VE before you apply.", other.Kind, other.VMID, other.Node)
	if canImport { // The CLI ignores an import to an address that is in the state.
		remedy = fmt.Sprintf("To finish it, add this block with the address of this resource, and apply:\n\n"+
			"  import {\n    to = <address>\n    id = \"%d\"\n  }\n\n%s", other.VMID, remedy)
	}
	f.WillNotRun(forecast.Cluster.Finds(settings.At(c.Kind.NameAttribute), "An earlier run left "+proxmox.NameGuest(other.Kind, other.VMID, other.Name(), "")+" unfinished",
		"The apply fails rather than create a duplicate of it. "+remedy))
}
