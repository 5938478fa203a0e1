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

// The checks in this file cover the setting enforce of the cluster option next-id, with which PVE forbids some VMIDs
// for new guests.

// reportNextID reports that the cluster option next-id forbids a VMID. It reports nothing during `terraform destroy`,
// which creates no guest.
func reportNextID(c *guestplan.Change, f *guestplan.Findings, finding forecast.Finding) {
	if !c.Data.Command.Destroys {
		f.Forecast(finding)
	}
}

// AllowedVMIDIsLeft rejects the plan if next-id allows no free VMID for a guest that the apply creates. The argument
// whom is how the error names that guest.
func AllowedVMIDIsLeft(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, whom string) {
	if err := c.Client.IDs.CheckAllowed(proxmox.IgnoringNewGuests(ctx)); err != nil {
		reportNextID(c, f, forecast.Cluster.CannotRead(path.Empty(), "allocate a VMID for "+whom, err))
	}
}

// EnoughAllowedVMIDs rejects a plan that has more new guests than next-id allows VMIDs. Each call counts one guest, so
// it must not run once for each candidate node of a placement.
func EnoughAllowedVMIDs(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() || !settings.IsNull(c.Config.Values["vmid"]) {
		return
	}
	checkPlannedNextID(c, f, proxmox.Recreation{VMID: c.OldVMID(), First: c.Data.VMIDRange.First, Last: c.Data.VMIDRange.Last})
	if !c.Client.View.EnforcesNextID(ctx) {
		return
	}
	if err := c.Client.IDs.CountAllowed(proxmox.IgnoringNewGuests(ctx), c.OldVMID()); err != nil {
		reportNextID(c, f, forecast.Cluster.CannotRead(path.Empty(), "allocate another VMID after those of the plan's other new guests", err))
	}
}

// checkUnknownVMID checks a replacement whose vmid is unknown. It assumes that the VMID stays the same, and rejects the
// plan if the cluster option next-id forbids using that VMID again.
func checkUnknownVMID(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if old := c.OldVMID(); old != 0 {
		VMIDIsReusable(ctx, c, f, settings.At("vmid"), old, explain.NextIDRemedy+
			"\n\nvmid is unknown until apply, so the plan assumes that it stays the same. If it changes, first apply its source with -target.")
	}
}

// VMIDIsReusable rejects the plan if the apply needs the VMID of a guest that it destroys, and PVE would forbid that.
func VMIDIsReusable(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, vmid int, remedy string) {
	if c.Client.View.HidesEnforcedNextID(ctx) {
		reportNextID(c, f, forecast.Cluster.Finds(at, fmt.Sprintf("The cluster option next-id may forbid using VMID %d again", vmid),
			"The apply would destroy the guest with that VMID, and could then fail to create the new one: the option has enforce, and the API token cannot read the rest. "+
				"Grant the token Sys.Audit on /, so that the plan can check it. Otherwise: "+remedy))
		return
	}
	why, err := c.Client.View.WhyVMIDIsNotReusable(ctx, vmid)
	if f.CouldNotCheck("whether the cluster option next-id allows the VMID", err) || why == "" {
		checkPlannedNextID(c, f, proxmox.Recreation{VMID: vmid, First: vmid, Last: vmid})
		return
	}
	reportNextID(c, f, forecast.Cluster.Finds(at, fmt.Sprintf("The cluster option next-id forbids using VMID %d again", vmid),
		fmt.Sprintf("The apply would destroy the guest with that VMID, and then fail to create the new one, because %s. %s", why, remedy)))
}

// checkPlannedNextID rejects a recreation that a proxmox_cluster_options of the same run may forbid. A guest that
// replaces none loses nothing if its apply fails.
func checkPlannedNextID(c *guestplan.Change, f *guestplan.Findings, guest proxmox.Recreation) {
	if guest.VMID == 0 || c.Data.Command.Destroys || c.FollowsDestroy {
		return
	}
	if why := c.Client.View.PlanRecreation(guest); why != "" {
		summary, detail := explain.ForbiddenRecreation(guest.VMID, why)
		f.Forecast(forecast.Cluster.Finds(path.Empty(), summary, detail))
	}
}

// otherVMIDRemedy is the remedy for a configured vmid that next-id forbids.
const otherVMIDRemedy = explain.NextIDRemedy + " Or choose another vmid, or omit it."

// rejectForbiddenVMID rejects a configured VMID that is free, but that next-id forbids. reason is PVE's explanation.
func rejectForbiddenVMID(c *guestplan.Change, f *guestplan.Findings, vmid int, reason string) {
	reportNextID(c, f, forecast.Cluster.Finds(settings.At("vmid"), fmt.Sprintf("The cluster option next-id forbids VMID %d", vmid),
		fmt.Sprintf("%s Proxmox VE reports: %s.", otherVMIDRemedy, reason)))
}
