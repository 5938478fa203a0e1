package proxmox

import (
	"context"
	"encoding/json"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// SnapshotsByVolume names the snapshots of a guest that refer to each volume or ISO image, by
// volume id. It takes one call, and one more for each snapshot.
func (s *GuestService) SnapshotsByVolume(ctx context.Context, node string, vmid int) (map[string][]string, error) {
	snapshots, err := s.Snapshots(ctx, node, vmid)
	if err != nil {
		return nil, err
	}
	names := map[string][]string{}
	for _, snapshot := range snapshots {
		var values map[string]json.RawMessage
		if err := s.c.get(ctx, s.path(node, vmid, "snapshot", snapshot.Name, "config"), nil, &values); err != nil {
			return nil, fmt.Errorf("read snapshot %s: %w", snapshot.Name, err)
		}
		for slot, raw := range values {
			value, err := codec.Scalar(raw)
			if volid := codec.VolumeIn(value); err == nil && volid != "" && (VolumeSlots.Has(slot) || IsMount(slot)) {
				names[volid] = append(names[volid], snapshot.Name)
			}
		}
	}
	return names, nil
}
