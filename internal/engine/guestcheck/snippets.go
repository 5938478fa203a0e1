package guestcheck

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// LacksSnippet reports whether a storage's list of files proves that a snippet is missing. The list proves nothing if
// the token lacks Datastore.Allocate, or if the storage lacks the content type snippets: PVE then lists no snippets,
// but still uses them.
func LacksSnippet(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, listed []proxmox.Volume, volid string) bool {
	if slices.ContainsFunc(listed, func(v proxmox.Volume) bool { return v.VolID == volid }) {
		return false
	}
	what, storage := "whether the snippet "+volid+" exists", codec.Disk{Volume: volid}.Storage()
	granted, err := c.Client.View.Permissions(ctx)
	if f.CouldNotCheck(what, err) || !granted.Holds("/storage/"+storage, "Datastore.Allocate") {
		return false
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	return !f.CouldNotCheck(what, err) && storages.Named(storage).Allows("snippets")
}

// LacksHookScript reports whether the guest's node is known to lack a hook script. Another provider may still upload it
// in the same apply.
func LacksHookScript(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, volid string) bool {
	storage := codec.Disk{Volume: volid}.Storage()
	if storage == "" || f.HasError() || c.Client.View.Awaits(ctx, c.Node, storage, "snippets") {
		return false
	}
	listed, err := c.Client.View.Files(ctx, c.Node, storage, "snippets")
	return !f.CouldNotCheck("whether the hook script "+volid+" exists", err) && LacksSnippet(ctx, c, f, listed, volid)
}

// WarnOfMissingHookScript warns if the guest's node lacks the hook script that the apply sets, or starts the guest with.
func WarnOfMissingHookScript(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, volid string) {
	if LacksHookScript(ctx, c, f, volid) {
		f.MayNotRun(forecast.File.Finds(settings.At("hook_script"), fmt.Sprintf("A %s's hook script is missing", c.Kind),
			fmt.Sprintf("Put %s on node %s, or set hook_script to a snippet that the node has. The apply fails unless it uploads that file first.", volid, c.Node)))
	}
}
