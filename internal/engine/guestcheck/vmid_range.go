package guestcheck

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// vmidDemand counts the run's new guests without vmid.
type vmidDemand struct {
	mu sync.Mutex
	// added has the new guests that replace no guest.
	added []handover.Resource
	// replaced has the VMIDs of the guests that are replaced, so that a replacement counts once although it is planned
	// more than once.
	replaced map[int]bool
	// freed counts the old VMIDs that can be allocated again.
	freed int
}

// count records a new guest. It returns the number of all new guests without vmid, the number of replacements among
// them, and the number of VMIDs that the replacements free.
func (d *vmidDemand) count(c *guestplan.Change, resource handover.Resource, frees bool) (all, replacements, freed int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.replaced == nil {
		d.replaced = map[int]bool{}
	}
	switch {
	case !settings.IsNull(c.Config.Values["vmid"]):
	case c.OldVMID() == 0:
		d.added = append(d.added, resource)
	case !d.replaced[c.OldVMID()]:
		// An earlier plan of this resource, before the refresh, has counted this replacement of a tainted guest as an
		// added guest. It must not count twice.
		if i := slices.IndexFunc(d.added, resource.Is); i >= 0 && c.Tainted != 0 {
			d.added = slices.Delete(d.added, i, i+1)
		}
		d.replaced[c.OldVMID()] = true
		if frees {
			d.freed++
		}
	}
	return len(d.added) + len(d.replaced), len(d.replaced), d.freed
}

// freesVMID reports whether a replacement makes the old guest's VMID available for allocation. With
// create_before_destroy the VMID becomes free too late, but then a failed creation leaves the old guest in place.
func freesVMID(ctx context.Context, c *guestplan.Change) bool {
	old := c.OldVMID()
	if old == 0 || !c.Client.IDs.Reuses(proxmox.IgnoringNewGuests(ctx), old) {
		return false
	}
	// If the cluster option next-id cannot be read, the VMID is treated as reusable.
	whyNot, _ := c.Client.View.WhyVMIDIsNotReusable(ctx, old)
	return whyNot == "" && !c.Client.View.HidesEnforcedNextID(ctx)
}

// EnoughVMIDsInRange rejects a plan that replaces a guest and needs more VMIDs than vmid_range has left. It also runs
// for a guest with a configured vmid, because automatic VMIDs continue above the highest configured one. Each call
// counts one guest, so it must not run once for each candidate node of a placement.
//
// A plan without a replacement is accepted: a failed creation then loses no guest, and its guests may still have VMIDs
// reserved from a killed run.
func EnoughVMIDsInRange(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() || c.Data.Command.Destroys {
		return
	}
	needed, replacements, freed := runfacts.Of[vmidDemand](c.Client.Facts).count(c, handover.PlanOf(ctx).Resource, freesVMID(ctx, c))
	if replacements == 0 {
		return
	}
	outlook, err := c.Client.IDs.Outlook(proxmox.IgnoringNewGuests(ctx), needed)
	room := outlook.Left + freed
	if err != nil || needed <= room { // checkVMID reports the error.
		return
	}
	cause := fmt.Sprintf("Automatic VMIDs continue above %d, the highest one that is or was in use, or is configured.", outlook.Highest)
	if outlook.Reuses {
		cause = "The other VMIDs are in use or configured, or the cluster option next-id forbids them."
	}
	f.Forecast(forecast.Cluster.Finds(path.Empty(), "vmid_range has too few VMIDs left for the new guests",
		fmt.Sprintf("The plan creates or replaces at least %d guests without vmid, but the range %s has room for only %d. %s "+
			"The apply could destroy a guest, and then fail to create its replacement.\n\n"+
			"Raise vmid_range.last, or PROXMOX_VMID_RANGE if the range is set there.", needed, c.Data.VMIDRange, room, cause)))
}
