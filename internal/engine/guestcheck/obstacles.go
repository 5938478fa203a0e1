package guestcheck

import (
	"context"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// BlockedNeeds rejects a new guest if a resource that was planned before it has a [run.Obstacle]. The CLI destroys old
// guests before it applies that resource, so they would be gone without a replacement. That includes guests with other
// for_each keys, and the clones of an earlier template. The provider cannot see on which resources a guest depends, so
// each obstacle counts. If no destroy has been planned so far, the resource's own warning is enough.
func BlockedNeeds(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || !c.Creates() || c.FollowsDestroy {
		return
	}
	var obstacles []run.Obstacle
	isFree := func() bool {
		obstacles = c.Data.Run().Obstacles()
		return len(obstacles) == 0
	}
	if isFree() {
		return
	}
	losesGuest := c.OldVMID() != 0 || c.Data.Run().DestroysAnyGuest()
	if losesGuest && !c.Data.Run().AwaitBeforeDestroy(ctx, isFree) {
		f.AddError(obstacles[0].Summary, obstacles[0].Detail+"\n\nThe apply would find that out only after it has destroyed an old guest. "+
			"If another resource of this plan removes the cause, apply that resource first, with -target.")
	}
}
