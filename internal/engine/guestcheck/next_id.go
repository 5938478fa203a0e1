package guestcheck

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// These checks are for enforce in the cluster option next-id, with which PVE forbids VMIDs for new guests.

// AllowedVMIDIsLeft rejects the plan if no VMID can be allocated for a guest that the apply creates. whom names that guest.
func AllowedVMIDIsLeft(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, whom string) {
	if err := c.Client.IDs.CheckAllowed(proxmox.IgnoringNewGuests(ctx)); err != nil {
		f.Forecast(forecast.Cluster.CannotRead(path.Empty(), "allocate a VMID for "+whom, err))
	}
}

// VMIDIsReusable rejects the plan if the apply needs the VMID of a guest that it destroys, and PVE would forbid that.
func VMIDIsReusable(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, vmid int, remedy string) {
	why, err := c.Client.View.WhyVMIDIsNotReusable(ctx, vmid)
	if f.CouldNotCheck("whether the cluster option next-id allows the VMID", err) || why == "" {
		return
	}
	f.Forecast(forecast.Cluster.Finds(at, fmt.Sprintf("The cluster option next-id forbids using VMID %d again", vmid),
		fmt.Sprintf("The apply would destroy the guest with that VMID, and then fail to create the new one, because %s. %s", why, remedy)))
}

// otherVMIDRemedy is the way out of a configured vmid that is forbidden.
const otherVMIDRemedy = explain.NextIDRemedy + " Or choose another vmid, or omit it."

// rejectForbiddenVMID rejects a configured VMID that no guest has, and that PVE forbids for a reason.
func rejectForbiddenVMID(f *guestplan.Findings, vmid int, reason string) {
	f.Forecast(forecast.Cluster.Finds(settings.At("vmid"), fmt.Sprintf("The cluster option next-id forbids VMID %d", vmid),
		fmt.Sprintf("%s Proxmox VE reports: %s.", otherVMIDRemedy, reason)))
}
