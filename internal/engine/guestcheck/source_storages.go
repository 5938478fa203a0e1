package guestcheck

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/predict"
)

// SourceStorages rejects a move of volumes or a migration if a storage that it needs is no longer available on the
// guest's current node. The apply repeats this check before it shuts the guest down, because the guest could then
// neither move nor start again.
func SourceStorages(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.UpdatesInPlace() || c.Decided.Rebuild.Runs() || c.Kind.IsTemplate(c.State) {
		return
	}
	isMoved := func(v guestplan.StoredVolume) bool {
		return v.Leaves() && v.Wanted != predict.Unnamed && !v.IsCloudInit()
	}
	needed := slices.DeleteFunc(c.StoredVolumes(), func(v guestplan.StoredVolume) bool {
		isAttachedAndStays := !guests.IsDetached(v.Slot) && !v.Leaves()
		isNeededToStart := c.Decided.StopsToMove && isAttachedAndStays && !slices.Contains(c.TouchedSlots(), v.Slot)
		migrates := c.Moves() && c.Plan.Node() != ""
		return !isMoved(v) && !isNeededToStart && !migrates
	})
	if len(needed) == 0 || isOnOfflineNode(ctx, c) {
		return
	}
	node := c.State.Node()
	storages, err := c.Client.View.Storages(ctx, node)
	if f.CouldNotCheck("whether its node has the storages of its volumes", err) {
		return
	}
	for _, v := range needed {
		var cause, remedy string
		switch storage, isListed := storages.Lookup(v.Storage()); {
		case !isListed && !clustercheck.MayBeHidden(ctx, c.Client, v.Storage()):
			cause, remedy = "does not exist", "Add the storage again, with the same name and settings."
		case isListed && !bool(storage.Enabled):
			cause, remedy = "is not enabled on "+node, "Keep the storage enabled on "+node+"."
		case isListed && !bool(storage.Active) && isMoved(v):
			cause, remedy = "is not active on "+node, "Let the node reach it again; `pvesm status` shows the cause."
		default:
			continue
		}
		f.AddError(fmt.Sprintf("Cannot move the volumes of %s: storage %s %s", c.Kind.Describe(c.State), v.Storage(), cause),
			fmt.Sprintf("%s is on that storage. %s If this apply does that, name its resource in depends_on. Retire the storage in a later apply, once the volumes have left it.", v.Slot, remedy))
		f.Halt()
		return
	}
}
