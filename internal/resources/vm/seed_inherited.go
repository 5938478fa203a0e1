package vm

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// A backup or a template keeps the drive that had its VM's seed, although the image is deleted with
// that VM. PVE does not start a VM whose image is missing, and cloud-init reads only one of two seeds.

// findObsoleteSeeds returns the drives of a new VM that have another VM's seed, if that image is gone
// or the new VM gets cloud-init data of its own.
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

// removeDisplacedDrive removes the inherited cloud-init drive of a new VM that has a seed in another slot. A token
// that may not do so keeps the drive, of which the plan warns.
func (a *vmApply) removeDisplacedDrive(ctx context.Context, config *guestconfig.Config) error {
	if !a.IsAsCopied() || a.Kind.OnlyTemplates || !vmmodel.HasSeed(a.Plan) {
		return nil
	}
	var seedSlot string
	if a.seed.wanted != nil {
		seedSlot = a.seed.wanted.Slot.ValueString()
	}
	drive := vmmodel.DisplacedDrive(config.Current, seedSlot, a.Managed)
	if drive == "" {
		return nil
	}
	path := "/vms/" + strconv.Itoa(config.VMID)
	granted, err := a.Client.Access.Permissions(ctx, path)
	if err != nil {
		return fmt.Errorf("read the privileges to remove the cloud-init drive: %w", err)
	}
	if slices.ContainsFunc(vmmodel.DrivePrivileges, func(privilege string) bool { return !granted.Has(path, privilege) }) {
		return nil
	}
	return a.RemoveInherited(ctx, config, drive)
}
