package guests

import "terraform-provider-proxmox/internal/engine/settings"

// ExemptFromFirewall returns the slots of the network devices with a written firewall = false.
func ExemptFromFirewall(config settings.Document) (slots []string) {
	for slot, device := range settings.Entries(config.Values["network"]) {
		if settings.IsFalse(settings.Field(device, "firewall")) {
			slots = append(slots, slot)
		}
	}
	return slots
}
