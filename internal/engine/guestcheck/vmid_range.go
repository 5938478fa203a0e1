package guestcheck

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// vmidDemand counts the run's new guests without vmid.
type vmidDemand struct {
	mu     sync.Mutex
	guests int
	// left is the most VMIDs that the run has found. An apply finds fewer once the counted guests have taken theirs.
	left           int
	hasReplacement bool
}

// EnoughVMIDsInRange rejects a plan that replaces a guest, and is certain to exhaust vmid_range. It must run only once
// for a guest. A plan without a replacement loses nothing, and its guests may still have their VMIDs from a killed run.
func EnoughVMIDsInRange(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	allocates := c.Creates() && settings.IsNull(c.Config.Values["vmid"])
	if !allocates || c.Data.Command.Destroys {
		return
	}
	outlook, err := c.Client.IDs.Outlook(proxmox.IgnoringNewGuests(ctx))
	if err != nil {
		return // checkVMID reports it.
	}
	demand := runfacts.Of[vmidDemand](c.Client.Facts)
	demand.mu.Lock()
	defer demand.mu.Unlock()
	demand.guests++
	demand.left = max(demand.left, outlook.Unreserved)
	if c.Predecessor != 0 || c.Tainted != 0 {
		demand.hasReplacement = true
	}
	if demand.hasReplacement && demand.guests > demand.left {
		f.Forecast(forecast.Cluster.Finds(path.Empty(), "vmid_range has too few VMIDs left for the new guests",
			fmt.Sprintf("The plan creates or replaces at least %d guests without vmid, but the range %s has room for only %d, because used VMIDs are not reused. "+
				"The apply could destroy a guest, and then fail to create its replacement.\n\n"+
				"Raise vmid_range.last, or PROXMOX_VMID_RANGE if the range is set there.", demand.guests, c.Data.VMIDRange, demand.left)))
	}
}
