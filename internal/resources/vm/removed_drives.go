package vm

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// emptyRemovedDrives ejects the images from the drives that the update removes. A running VM may keep such a drive
// until its next start, and the image could not be deleted meanwhile. This comes before the removal, which PVE
// withdraws when the drive is written.
func (a *vmApply) emptyRemovedDrives(ctx context.Context, config *guestconfig.Config) error {
	goesDown := guests.Stops(a.Plan, a.State) || a.Decided.Restarts || a.Decided.StopsToMove
	if goesDown || !guests.WasSeenUp(a.State) {
		return nil
	}
	var slots []string
	for slot, drive := range config.CDROMs() {
		isRemoved := a.Decided.Removed.Has(vmsettings.CDROMGroup.PathOf(slot)) && !slices.Contains(a.Decided.Baseline.Staying, slot)
		if isRemoved && vmsettings.IsImage(drive.Volume) && config.Wanted(slot) != "" {
			slots = append(slots, slot)
		}
	}
	if len(slots) == 0 {
		return nil
	}
	slices.Sort(slots)
	a.followUps.recordEjection()
	if err := a.release(ctx, slots, nil); err != nil {
		return fmt.Errorf("cannot eject the image from %s: %w", strings.Join(slots, ", "), err)
	}
	return nil
}
