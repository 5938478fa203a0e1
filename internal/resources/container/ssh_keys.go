package container

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
)

// recordInstalledKeys records the SSH keys that the container has got, before an update gives its state others. The
// argument planned is the private state of the plan.
func (a *containerApply) recordInstalledKeys(ctx context.Context, planned tfbase.PrivateReader) {
	if settings.IsSame(a.State.Values["ssh_keys"], a.Plan.Values["ssh_keys"]) {
		return
	}
	isImported := guests.PrivateImported.Get(ctx, planned, a.Diags) || guests.PrivateAdopting.Get(ctx, planned, a.Diags) != ""
	if isImported && settings.IsNull(a.State.Values["ssh_keys"]) {
		return // Proxmox VE does not report the keys, so the first configured ones count.
	}
	installed := ctmodel.InstalledKeys(ctx, a.State, planned, a.Diags)
	if a.Unprovisioned && !a.Decided.Rebuild.Returns() { // A killed reinstall may have written the planned keys.
		installed = append(installed, ctmodel.SSHKeys(a.Plan)...)
		slices.Sort(installed)
	}
	ctmodel.PrivateInstalledKeys.Set(ctx, a.Private, slices.Compact(installed), a.Diags)
}
