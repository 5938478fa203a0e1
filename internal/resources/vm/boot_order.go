package vm

import (
	"context"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

// bootKey is the configuration key of boot_order.
const bootKey = "boot"

// bootFromImage makes a new VM without a boot order boot from its imported disk, which PVE's own choice may leave
// out. values are its configuration.
func bootFromImage(values map[string]string, plan settings.Document) {
	if order, isDefault := vmmodel.FirstBootOrder(values, plan); values[bootKey] == "" && !isDefault {
		values[bootKey] = "order=" + strings.Join(order, ";")
	}
}

// bootOrder keeps the drives that an apply writes out of the VM's boot order.
type bootOrder struct {
	*guestapply.Shared
	Config *guestapply.Config

	// former lists the devices that the VM booted from before the apply, or is nil.
	former []string
}

// remember records the boot order from before the apply's first write.
func (b *bootOrder) remember(config *guestconfig.Config) {
	if b.former == nil {
		b.former = bootDevices(config)
	}
}

// forgetAppended makes undoAppends take out a drive that is only in the pending boot order, where a failed update has
// left it.
func (b *bootOrder) forgetAppended(config *guestconfig.Config, slot string) {
	if config.Wanted(bootKey) == config.Get(bootKey)+";"+slot && settings.IsNull(b.Managed.Values["boot_order"]) {
		b.former = slices.DeleteFunc(b.former, func(device string) bool { return device == slot })
	}
}

// undoAppends takes drives out of the boot order, unless they were in it before the apply. PVE
// appends every CD-ROM drive that is written, even to eject its image.
func (b *bootOrder) undoAppends(ctx context.Context, drives []string) error {
	slots := slices.DeleteFunc(slices.Clone(drives), func(slot string) bool { return slices.Contains(b.former, slot) })
	if b.Unprovisioned || b.former == nil || len(slots) == 0 {
		return nil
	}
	return b.Config.Write(ctx, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		order := bootDevices(config)
		remaining := slices.DeleteFunc(slices.Clone(order), func(slot string) bool { return slices.Contains(slots, slot) })
		if len(remaining) == len(order) || len(remaining) == 0 {
			return proxmox.ConfigUpdate{}, nil
		}
		return proxmox.ConfigUpdate{Set: map[string]string{"boot": "order=" + strings.Join(remaining, ";")}}, nil
	})
}

// bootDevices returns the devices in a VM's boot order, with pending changes, or nil if it has none.
func bootDevices(config *guestconfig.Config) []string {
	order, found := strings.CutPrefix(config.Wanted("boot"), "order=")
	if !found {
		return nil
	}
	return strings.Split(order, ";")
}
