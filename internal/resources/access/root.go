package access

import (
	"context"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/tfbase"
)

const rootUser = "root@pam"

// requireRoot rejects an action that PVE 9.3 reserves for root@pam with a password. The rule came with
// pve-access-control 9.2.4, which a node of 9.3.1 may lack, so ignore_checks overrules it.
func requireRoot(ctx context.Context, c *objects.Change, action string) {
	if c.Client.IsRoot() {
		return
	}
	if version, err := c.Client.Cluster.Version(ctx); err != nil || !version.AtLeast(9, 3) {
		return
	}
	summary := "Cannot " + action + ": only " + rootUser + " may do that"
	remedy := "Proxmox VE denies it to other users and to every API token, even to root's own. Let the provider log in as " + rootUser + " with a password"
	if tfbase.IgnoresPrivileges.Has(c.Client.Facts, struct{}{}) {
		c.Diags.AddWarning("An apply may fail: only "+rootUser+" may "+action, remedy+".")
		return
	}
	c.Diags.AddError(summary, remedy+".\n\nTo overrule this check, add \"privileges\" to the provider's ignore_checks.")
}
