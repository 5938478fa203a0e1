package guestcheck

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// RoomForRestore warns if a backup may not fit beside the guest that is restored in place. An error would also stop
// -replace, for which the CLI first plans this update. The apply checks again before it changes anything.
func RoomForRestore(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, room proxmox.RestoreRoom) {
	storages, err := c.Client.View.Storages(ctx, room.Node)
	if f.CouldNotCheck("whether the storages have room for the restore", err) {
		return
	}
	shortage := room.Shortage(ctx, c.Client, storages)
	if shortage.Text == "" {
		return
	}
	summary, risk := "A restore in place may fill its storage", "A full storage stops the writes of all its guests."
	if shortage.IsCertain {
		summary, risk = "A restore in place has no room, and fails", "The apply fails before it changes the guest."
	}
	f.AddAttributeWarning(settings.At(guestschema.RestoreFromName), summary,
		fmt.Sprintf("%s. For %s, %s. %s", proxmox.RestoreRoomRemedy, c.Kind.Describe(c.State), shortage.Text, risk))
}
