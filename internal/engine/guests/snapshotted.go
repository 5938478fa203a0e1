package guests

import (
	"context"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase"
)

// PrivateSnapshotted maps volumes with on_removal = "destroy" to the name of the container's current snapshot, if that
// snapshot refers to them. The refresh records it, so that the plan that the CLI repeats during the apply reaches the
// same decision as the approved plan.
const PrivateSnapshotted tfbase.PrivateKey[map[string]string] = "snapshotted"

// RecordSnapshotted writes [PrivateSnapshotted]. It reads only the current snapshot, because a container may have
// dozens. A plan that deletes a volume checks all snapshots.
func (f *Refresh) RecordSnapshotted(ctx context.Context, state settings.Document) {
	config := f.Inspection.Config
	current := config.Get("parent")
	if proxmox.IsSnapshotOfRunningBackup(config, current) {
		return
	}
	snapshotted := map[string]string{}
	for slot, mount := range settings.Entries(state.Values["mount_points"]) {
		if current != "" && guestschema.DestroysOnRemoval(mount) {
			snapshotted[codec.VolumeIn(config.Wanted(slot))] = current
		}
	}
	if len(snapshotted) > 0 {
		volumes, err := f.Client.Containers.SnapshotVolumes(ctx, config.Node, config.VMID, current)
		if err != nil {
			return // The private state keeps its previous value.
		}
		maps.DeleteFunc(snapshotted, func(volid, _ string) bool { return !slices.Contains(volumes, volid) })
	}
	PrivateSnapshotted.SetOrDrop(ctx, f.Private, snapshotted, f.Diags)
}
