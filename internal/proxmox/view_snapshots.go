package proxmox

import (
	"context"
	"strconv"
)

func snapshotListKey(node string, vmid int) viewKey[[]Snapshot] {
	return viewKey[[]Snapshot]{viewID{what: "snapshot list", node: node, id: strconv.Itoa(vmid)}}
}

func canSnapshotKey(node string, vmid int) viewKey[bool] {
	return viewKey[bool]{viewID{what: "can snapshot", node: node, id: strconv.Itoa(vmid)}}
}

// Snapshots is the cached form of [GuestService.Snapshots], which proves no absence. The result is shared and must not
// be modified.
func (v *View) Snapshots(ctx context.Context, guest Guest) ([]Snapshot, error) {
	return shared(ctx, v, snapshotListKey(guest.Node, guest.VMID), func(ctx context.Context) ([]Snapshot, error) {
		return v.c.Guests(guest.GuestKind()).Snapshots(ctx, guest.Node, guest.VMID)
	})
}

// CanSnapshot is the cached form of [GuestService.CanSnapshot].
func (v *View) CanSnapshot(ctx context.Context, guest Guest) (bool, error) {
	return shared(ctx, v, canSnapshotKey(guest.Node, guest.VMID), func(ctx context.Context) (bool, error) {
		return v.c.Guests(guest.GuestKind()).CanSnapshot(ctx, guest.Node, guest.VMID)
	})
}
