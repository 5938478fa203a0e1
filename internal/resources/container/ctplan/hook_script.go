package ctplan

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/predict"
)

// checkHookScript warns of a hook script that the node lacks. PVE rejects the request that sets one, and fails the start
// of a container that inherits one.
func checkHookScript(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	volid, _ := c.After().Wanted.Get("hookscript").Plain()
	had, _ := c.Before().Wanted.Get("hookscript").Plain()
	isWritten := volid != had || c.Recreates()
	isFirstStart := c.Creates() && c.After().Up != predict.No
	if isWritten || isFirstStart {
		guestcheck.WarnOfMissingHookScript(ctx, c, f, volid)
	}
}
