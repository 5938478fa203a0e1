package snapshot

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// find returns the guest of a state, and its snapshot of that name. Only if the snapshot seems to be gone does it read the
// guest again.
func (m *model) find(ctx context.Context, client *proxmox.Client) (_ proxmox.Guest, _ proxmox.Snapshot, exists bool, _ error) {
	switch config, found, exists, err := m.findCached(ctx, client); {
	case exists:
		return proxmox.GuestOf(config), found, true, nil
	case apierrors.IsUnavailable(err):
		return proxmox.Guest{}, found, false, err
	}
	guest, err := lifecycle.Find(ctx, client, int(m.VMID.ValueInt64()), m.UID.ValueString())
	if err != nil {
		return guest, proxmox.Snapshot{}, false, err
	}
	config := &guestconfig.Config{Kind: guest.Kind, Node: guest.Node, VMID: guest.VMID}
	found, exists, err := volumes.FindSnapshotWithQuorum(ctx, client, config, m.Name.ValueString(), m.matches)
	return guest, found, exists, err
}

// findCached finds the snapshot of a state with reads that all snapshots of its guest share. It proves no absence.
func (m *model) findCached(ctx context.Context, client *proxmox.Client) (_ *guestconfig.Config, _ proxmox.Snapshot, exists bool, _ error) {
	config, isFound, err := lifecycle.FindCached(ctx, client, int(m.VMID.ValueInt64()), m.UID.ValueString())
	if !isFound {
		return nil, proxmox.Snapshot{}, false, err
	}
	found, exists, err := findListed(ctx, client, config, m.Name.ValueString())
	return config, found, exists && m.matches(found), err
}

// findListed finds a snapshot in the cached list of its guest.
func findListed(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, name string) (_ proxmox.Snapshot, exists bool, _ error) {
	all, err := client.View.Snapshots(ctx, proxmox.GuestOf(config))
	if i := slices.IndexFunc(all, func(s proxmox.Snapshot) bool { return s.Name == name }); i >= 0 {
		return all[i], true, nil
	}
	return proxmox.Snapshot{}, false, err
}
