package vm

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// importDisks creates the guest's missing disks that come from an image, so that they can be grown
// to their configured size afterwards.
func (a *vmApply) importDisks(ctx context.Context, config *guestconfig.Config) (*guestconfig.Config, error) {
	if len(a.missingImports(config)) == 0 {
		return config, nil
	}
	err := a.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		w, err := a.wanted(config)
		if err != nil {
			return proxmox.ConfigUpdate{}, err
		}
		update := proxmox.ConfigUpdate{Set: map[string]string{}}
		for _, slot := range a.missingImports(config) {
			update.Set[slot] = w.Desired[slot]
		}
		return update, nil
	})
	if err != nil {
		return nil, fmt.Errorf("import disks: %w", err)
	}
	return a.Relocate(ctx, "")
}

func (a *vmApply) missingImports(config *guestconfig.Config) []string {
	var slots []string
	for slot, disk := range a.Plan.Disks() {
		if settings.IsKnown(settings.Fields(disk)["import_from"]) && config.Wanted(slot) == "" && !a.Config.Leaves(settings.At("disks").AtMapKey(slot)) {
			slots = append(slots, slot)
		}
	}
	slices.Sort(slots)
	return slots
}
