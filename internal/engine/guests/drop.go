package guests

import (
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// DropCloudInit is the item of drop_inherited that names the cloud-init drive, whatever its slot is.
const DropCloudInit = "cloud_init"

// ConfiguresSlot reports whether a Terraform configuration, plan or state has a device in a slot.
func (k *Kind) ConfiguresSlot(d settings.Document, slot string) bool {
	return slices.ContainsFunc(k.Table.Groups, func(g *settings.Group) bool {
		isOwnAttribute := g.Device == slot && settings.IsKnown(d.Values[g.Name])
		isEntry := g.Slots != nil && settings.Entries(d.Values[g.Name])[slot] != nil
		return isOwnAttribute || isEntry
	})
}

// Dropped returns the sorted keys of a guest's values that drop_inherited removes.
func (k *Kind) Dropped(config settings.Document, values map[string]string) []string {
	items := config.List(guestschema.DropName)
	if len(items) == 0 {
		return nil
	}
	var keys []string
	for key, value := range values {
		drive, _ := codec.ParseDisk(value)
		isCloudInitDrive := guestconfig.DiskSlots.Has(key) && drive.IsCloudInit()
		isCloudInit := isCloudInitDrive || strings.HasPrefix(key, "ipconfig")
		byMap := slices.ContainsFunc(k.Table.Groups, func(g *settings.Group) bool {
			if g.Slots == nil || g.Volume != nil || !slices.Contains(items, g.Name) {
				return false
			}
			_, isDevice := g.Slots.SlotOf(key, value)
			return isDevice
		})
		isListed := byMap || slices.Contains(items, key)
		dropsDevice := isListed && !k.ConfiguresSlot(config, key)
		dropsCloudInit := isCloudInit && slices.Contains(items, DropCloudInit)
		if dropsDevice || dropsCloudInit {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// CheckBootDiskStays fails if a new guest would lose the disk that it boots from.
func CheckBootDiskStays(config settings.Document, source *guestconfig.Config, dropped []string) error {
	if boot, found := source.BootDisk(); found && slices.Contains(dropped, boot) && settings.IsNull(config.Values["boot_order"]) {
		return fmt.Errorf("the source boots from %s: remove it from %s, or set boot_order to another device", boot, guestschema.DropName)
	}
	return nil
}
