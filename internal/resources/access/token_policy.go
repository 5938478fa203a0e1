package access

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// checkSuccessor rejects the replacement of a token if the token policy would reject the new one. PVE leaves an
// older token alone, so the apply would delete a working token and create none.
func checkSuccessor(ctx context.Context, c *objects.Change) {
	if !c.Plan.Exists() || c.Data().Command.Destroys {
		return
	}
	policy, err := c.Client.View.TokenPolicy(ctx)
	explain.AddError(c.Diags, "read the cluster's token policy", err)
	reject := func(attribute, rule, remedy string) {
		c.Diags.AddAttributeError(path.Root(attribute), "Cannot replace the token "+tokenID(c.State)+": the cluster's token policy would reject the new one",
			"The policy "+rule+", and the old token would already be deleted. "+remedy+", or change the policy in an earlier apply.")
	}
	expiry := c.Config.Values["expires_at"]
	if !expiry.IsUnknown() && settings.TextOf(expiry) == "" && policy.NeedsExpiry() {
		reject("expires_at", "requires an expiration date", "Set expires_at")
	}
	if at, err := time.Parse(time.RFC3339, settings.TextOf(expiry)); err == nil && policy.Exceeds(at.Sub(c.Client.Clock.Now())) {
		reject("expires_at", fmt.Sprintf("limits a token's lifetime to %d seconds", policy.MaxSeconds), "Set an earlier expires_at")
	}
	if bool(policy.RequiresSeparation) && settings.IsFalse(c.Plan.Values["privilege_separation"]) {
		reject("privilege_separation", "requires privilege separation", "Remove privilege_separation, and grant the token its permissions with proxmox_acl")
	}
}
