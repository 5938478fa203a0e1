package vm

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// rememberBootOrder records the boot order from before the apply's first write.
func (s *seedWork) rememberBootOrder(config *guestconfig.Config) {
	if s.bootOrder == nil {
		s.bootOrder = bootDevices(config)
	}
}

// bootDevices returns the devices in a VM's boot order, with pending changes, or nil if it has none.
func bootDevices(config *guestconfig.Config) []string {
	order, found := strings.CutPrefix(config.Wanted("boot"), "order=")
	if !found {
		return nil
	}
	return strings.Split(order, ";")
}

// keepBootOrder takes the seed's drive out of an existing VM's boot order again, where PVE has
// appended it. A seed does not boot, and the new order would be pending until a reboot.
func (a *vmApply) keepBootOrder(ctx context.Context) error {
	slots := append([]string{a.seed.stateSlot}, a.seed.emptied...)
	if a.seed.wanted != nil {
		slots = append(slots, a.seed.wanted.Slot.ValueString())
	}
	slots = slices.DeleteFunc(slots, func(slot string) bool {
		_, configured := a.Managed.CDROMs()[slot]
		return slot == "" || configured
	})
	return a.undoBootAppends(ctx, slots)
}

// undoBootAppends takes drives out of the boot order, unless they were in it before the apply. PVE
// appends every CD-ROM drive that is written, even to eject its image.
func (a *vmApply) undoBootAppends(ctx context.Context, drives []string) error {
	slots := slices.DeleteFunc(slices.Clone(drives), func(slot string) bool { return slices.Contains(a.seed.bootOrder, slot) })
	if a.Unprovisioned || a.seed.bootOrder == nil || len(slots) == 0 {
		return nil
	}
	return a.Configure(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		order := bootDevices(config)
		kept := slices.DeleteFunc(slices.Clone(order), func(slot string) bool { return slices.Contains(slots, slot) })
		if len(kept) == len(order) || len(kept) == 0 {
			return proxmox.ConfigUpdate{}, nil
		}
		return proxmox.ConfigUpdate{Set: map[string]string{"boot": "order=" + strings.Join(kept, ";")}}, nil
	})
}
