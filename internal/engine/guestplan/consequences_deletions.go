package guestplan

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// deletions lists the volumes that the update deletes. The gate lets the apply delete no others.
func (c *Change) deletions(ctx context.Context) consequences.Statement {
	s := consequences.Statement{Of: consequences.Deletion}
	var lines []string
	for _, deletion := range slices.Concat(c.Decided.Deletes, c.finishedDeletions()) {
		line := guestconfig.DescribeVolume(deletion.Volume, c.sizeOf(ctx, deletion))
		if deletion.Slot != "" {
			line = deletion.Slot + ": " + line
		}
		if deletion.When == "" && slices.Contains(c.After().Doomed, deletion.Slot) && c.After().Deleted[deletion.Volume] == predict.No {
			deletion.When = "when the VM next stops or starts"
		}
		lines = append(lines, strings.TrimSuffix(line+", "+deletion.When, ", "))
		s.Holds = max(s.Holds, predict.Yes.Unless(strings.HasPrefix(deletion.When, "if ")))
	}
	s.Detail = losses.Bullets(lines)
	return s
}

// finishedDeletions returns the pending deletions that PVE carries out because the update stops or starts a VM.
func (c *Change) finishedDeletions() (deletions proxmox.Deletions) {
	if !c.Changes() || c.Kind.Kind != guestconfig.KindVM {
		return nil
	}
	before := c.Before()
	for _, slot := range before.Doomed {
		device := before.Current.Get(slot)
		if c.After().Deleted[device.Volume()] != predict.No && !c.Decided.Deletes.Has(device.Volume()) {
			deletion := proxmox.DeletionOf(slot, device.Text)
			deletion.When = "whose deletion is pending until the VM stops or starts"
			if c.After().Deleted[device.Volume()] == predict.Maybe {
				deletion.When = "if the VM stops or starts, until which its deletion is pending"
			}
			deletions = append(deletions, deletion)
		}
	}
	return deletions
}

// sizeOf returns a volume's size, or 0 if it cannot be read. Only its storage has that of an unused one.
func (c *Change) sizeOf(ctx context.Context, deletion proxmox.Deletion) codec.Size {
	if deletion.Slot != "" || c.Client == nil {
		return deletion.Size
	}
	storage := codec.Disk{Volume: deletion.Volume}.Storage()
	listed, _ := c.Client.Storage.VolumesOf(ctx, c.State.Node(), storage, c.Kind.Kind, c.State.VMID()) // The warning then names the volume without a size.
	if i := slices.IndexFunc(listed, func(v proxmox.Volume) bool { return v.VolID == deletion.Volume }); i >= 0 {
		return codec.Size(listed[i].SizeToShow())
	}
	return 0
}
