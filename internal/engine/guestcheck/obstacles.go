package guestcheck

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// BlockedNeeds rejects a new guest if the resource of its image, bridge or VNet has a [run.Obstacle]. The CLI destroys old
// guests before it applies that resource, so they would be gone without a replacement. That includes guests with other
// for_each keys, and the clones of an earlier template. If no destroy has been planned so far, the resource's own warning
// is enough.
func BlockedNeeds(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Client == nil || !c.Creates() || c.FollowsDestroy {
		return
	}
	checkImage := func(at path.Path, configured attr.Value) {
		volid, _ := codec.OVAOf(settings.TextOf(configured))
		rejectBlockedNeed(ctx, c, f, at, run.Need{Name: volid})
	}
	checkImage(settings.At("template"), c.Config.Values["template"])
	for slot, disk := range c.Elements("disks") {
		checkImage(settings.At("disks").AtMapKey(slot).AtName("import_from"), disk["import_from"])
	}
	for slot, drive := range c.Elements("cdrom") {
		checkImage(settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), drive["volume_id"])
	}
	for slot, device := range c.Elements("network") {
		at, name := settings.At("network").AtMapKey(slot).AtName("bridge"), settings.TextOf(device["bridge"])
		rejectBlockedNeed(ctx, c, f, at, run.Need{Node: c.Node, Name: name})
		rejectBlockedNeed(ctx, c, f, at, run.Need{Name: name})
	}
}

func rejectBlockedNeed(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, need run.Need) {
	var obstacle run.Obstacle
	isFree := func() bool {
		var exists bool
		obstacle, exists = c.Data.Run().ObstacleTo(need)
		return !exists
	}
	if isFree() {
		return
	}
	losesGuest := c.OldVMID() != 0 || c.Data.Run().DestroysAnyGuest()
	if losesGuest && !c.Data.Run().AwaitBeforeDestroy(ctx, isFree) {
		f.AddAttributeError(at, obstacle.Summary, obstacle.Detail+"\n\nThe apply would find that out only after it has destroyed an old guest. "+
			"If another resource of this plan removes the cause, apply that resource first, with -target.")
	}
}
