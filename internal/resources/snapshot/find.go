package snapshot

import (
	"context"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// find returns the guest of a state, and its snapshot of that name. Only if the snapshot seems to be gone does it read the
// guest again.
func (m *model) find(ctx context.Context, client *proxmox.Client) (_ proxmox.Guest, _ proxmox.Snapshot, exists bool, _ error) {
	guest := proxmox.Guest{VMID: int(m.VMID.ValueInt64()), UID: m.UID.ValueString()}
	if _, found, exists, err := m.findCached(ctx, client); exists || apierrors.IsUnavailable(err) {
		return guest, found, exists, err
	}
	guest, err := lifecycle.Find(ctx, client, guest.VMID, guest.UID)
	if err != nil {
		return guest, proxmox.Snapshot{}, false, err
	}
	config := &guestconfig.Config{Kind: guest.Kind, Node: guest.Node, VMID: guest.VMID}
	found, exists, err := volumes.FindSnapshotWithQuorum(ctx, client, config, m.Name.ValueString(), m.matches)
	return guest, found, exists, err
}

// findCached finds the snapshot of a state with one call, if the run has read its guest. It proves no absence.
func (m *model) findCached(ctx context.Context, client *proxmox.Client) (_ *guestconfig.Config, _ proxmox.Snapshot, exists bool, _ error) {
	config, isFound, err := lifecycle.FindCached(ctx, client, int(m.VMID.ValueInt64()), m.UID.ValueString())
	if !isFound {
		return nil, proxmox.Snapshot{}, false, err
	}
	found, exists, err := volumes.FindSnapshot(ctx, client, config, m.Name.ValueString())
	return config, found, exists && m.matches(found), err
}
