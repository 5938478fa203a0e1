package guestplan

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// deletions lists the volumes that the update deletes, for the plan's warnings. The API client does not let the apply
// delete any other volume. The volumes that a reinstall replaces are returned separately, as a paragraph for the
// warning about the reinstall.
func (a announcement) deletions(ctx context.Context) (ofReinstall string, others consequences.Statement) {
	others.Of = consequences.Deletion
	var replaced, lines []string
	for i, deletion := range slices.Concat(a.Decided.Deletes, a.finishedDeletions()) {
		line := guestconfig.DescribeVolume(deletion.Volume, a.sizeOf(ctx, deletion))
		if deletion.Slot != "" {
			line = deletion.Slot + ": " + line
		}
		if deletion.When == "" && slices.Contains(a.After().Doomed, deletion.Slot) && a.After().Deleted[deletion.Volume] == predict.No {
			deletion.When = "when the VM next stops or starts"
		}
		line, holds := strings.TrimSuffix(line+", "+deletion.When, ", "), predict.Yes.Unless(strings.HasPrefix(deletion.When, "if "))
		if wasPending := i >= len(a.Decided.Deletes); holds <= a.Reinstall.Happens && !wasPending && !a.isRemoved(deletion.Slot) {
			replaced = append(replaced, line)
			continue
		}
		lines, others.Holds = append(lines, line), max(others.Holds, holds)
	}
	if len(replaced) > 0 {
		ofReinstall = "\n\nIt deletes these volumes with their data:\n" + losses.Bullets(replaced)
	}
	others.Detail = losses.Bullets(lines)
	return ofReinstall, others
}

// isRemoved reports whether the device in a slot was removed from the Terraform configuration.
func (a announcement) isRemoved(slot string) bool {
	return slot != "" && !settings.IsNull(a.Kind.DeviceIn(a.State, slot)) && settings.IsNull(a.Kind.DeviceIn(a.Plan, slot))
}

// finishedDeletions returns the pending deletions that PVE carries out because the update stops or starts a VM.
func (a announcement) finishedDeletions() (deletions proxmox.Deletions) {
	if !a.Changes() || a.Kind.Kind != guestconfig.KindVM {
		return nil
	}
	before := a.Before()
	for _, slot := range before.Doomed {
		device := before.Current.Get(slot)
		if a.After().Deleted[device.Volume()] != predict.No && !a.Decided.Deletes.Has(device.Volume()) {
			deletion := proxmox.DeletionOf(slot, device.Text)
			deletion.When = "whose deletion is pending until the VM stops or starts"
			if a.After().Deleted[device.Volume()] == predict.Maybe {
				deletion.When = "if the VM stops or starts, until which its deletion is pending"
			}
			deletions = append(deletions, deletion)
		}
	}
	return deletions
}

// sizeOf returns the size of a volume that is to be deleted, or 0 if it cannot be read. The size of an unused volume
// has to be read from its storage.
func (a announcement) sizeOf(ctx context.Context, deletion proxmox.Deletion) codec.Size {
	if deletion.Slot != "" || a.Client == nil {
		return deletion.Size
	}
	storage := codec.Disk{Volume: deletion.Volume}.Storage()
	// After an error, the warning names the volume without a size.
	listed, _ := a.Client.Storage.VolumesOf(ctx, a.State.Node(), storage, a.Kind.Kind, a.State.VMID())
	if i := slices.IndexFunc(listed, func(v proxmox.Volume) bool { return v.VolID == deletion.Volume }); i >= 0 {
		return codec.Size(listed[i].SizeToShow())
	}
	return 0
}
