package vm

import (
	"context"
	"fmt"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/seedconfig"
)

// A backup or a template keeps the drive that had its VM's seed, although the image is deleted with
// that VM. PVE does not start a VM whose image is missing, and cloud-init reads only one of two seeds.

// findObsoleteSeeds returns the drives of a new VM that have another VM's seed, if that image is gone
// or the new VM gets a seed of its own.
func (a *vmApply) findObsoleteSeeds(ctx context.Context, config *guestconfig.Config, hasOwn bool) (slots []string, _ error) {
	if !a.Unprovisioned {
		return nil, nil
	}
	values := guests.EffectiveValues(config)
	for slot, name := range vmmodel.InheritedSeeds(values, a.Guest.UID, a.Managed) {
		if !hasOwn || name.OtherLabel {
			size, err := seedconfig.Size(ctx, a.Client, config.Node, vmmodel.MediumIn(values[slot]))
			if err != nil {
				return nil, fmt.Errorf("cannot read the seed in %s: %w", slot, err)
			}
			if size > 0 {
				continue
			}
		}
		slots = append(slots, slot)
	}
	return slots, nil
}
