package ctmodel

import (
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
)

// GatewaysIn returns the gateways that a configuration sets.
func GatewaysIn(config settings.Document) (gateways predict.Gateways) {
	for slot, device := range config.Network() {
		for family, property := range map[string]string{"ipv4": "gw", "ipv6": "gw6"} {
			if !settings.IsNull(settings.Field(settings.Field(device, family), "gateway")) {
				gateways = append(gateways, predict.Gateway{Slot: slot, Property: property})
			}
		}
	}
	return gateways
}
