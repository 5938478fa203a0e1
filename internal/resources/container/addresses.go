package container

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// restoreGateways puts back the configured gateways that a new method such as DHCP has removed, along
// with the static address that they usually belong to.
func (a *containerApply) restoreGateways(values map[string]string) (err error) {
	for slot, device := range settings.Entries(a.Managed.Values[ctmodel.NetworkGroup.Name]) {
		for family, property := range map[string]string{"ipv4": "gw", "ipv6": "gw6"} {
			address, place := settings.Fields(settings.Fields(device)[family]), settings.Prop{Name: property}
			_, has := place.Get(values[slot])
			if has || values[slot] == "" || !settings.IsKnown(address["gateway"]) || !settings.IsKnown(address["method"]) ||
				a.Leaves(settings.At(ctmodel.NetworkGroup.Name).AtMapKey(slot).AtName(family).AtName("method")) {
				continue
			}
			if values[slot], err = place.Put(values[slot], settings.TextOf(address["gateway"])); err != nil {
				return err
			}
		}
	}
	return nil
}
