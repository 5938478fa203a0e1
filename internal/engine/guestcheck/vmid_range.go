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
	// added has those that replace no guest. replaced has the old VMIDs of the others, which are planned more than once.
	added    []handover.Resource
	replaced map[int]bool
	// freed counts the old VMIDs that can be allocated again.
	freed int
}

// count adds a new guest. It returns the number of all guests, of the replacements among them, and of the VMIDs that those free.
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
		// Before its refresh, a tainted guest has counted as a new one.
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

// freesVMID reports whether a replacement makes the old guest's VMID available. With create_before_destroy it does so
// too late, but then the failed creation costs no guest.
func freesVMID(ctx context.Context, c *guestplan.Change) bool {
	old := c.OldVMID()
	if old == 0 || !c.Client.IDs.Reuses(proxmox.IgnoringNewGuests(ctx), old) {
		return false
	}
	whyNot, _ := c.Client.View.WhyVMIDIsNotReusable(ctx, old) // An option that cannot be read proves nothing.
	return whyNot == ""
}

// EnoughVMIDsInRange rejects a plan that replaces a guest, and exhausts vmid_range. It also runs for a guest with a
// configured vmid, because automatic VMIDs continue above that. It must not run for each candidate node.
//
// A plan without a replacement loses nothing, and its guests may still have their VMIDs from a killed run.
func EnoughVMIDsInRange(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() || c.Data.Command.Destroys {
		return
	}
	needed, replacements, freed := runfacts.Of[vmidDemand](c.Client.Facts).count(c, handover.PlanOf(ctx).Resource, freesVMID(ctx, c))
	if replacements == 0 {
		return
	}
	outlook, err := c.Client.IDs.Outlook(proxmox.IgnoringNewGuests(ctx))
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
