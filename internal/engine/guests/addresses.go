package guests

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// addressAttributes lists the attributes that report addresses.
var addressAttributes = []string{"addresses", "addresses_stale", "ipv4_address", "ipv6_address"}

// reportAddresses writes the addresses to state; last is their previous value. With settle, it
// fills in only the values that were unknown in the plan.
func (k *Kind) reportAddresses(state settings.Document, config *guestconfig.Config, found guestnet.FoundAddresses, last attr.Value, settle bool) {
	devices := map[string]attr.Value{}
	for key, value := range EffectiveValues(config) {
		if slot, isNIC := k.Network.Slots.SlotOf(key, value); isNIC {
			mac, _ := k.MAC(value)
			devices[slot] = found.Element(slot, mac, settings.Entries(last)[slot])
		}
	}
	if planned := state.Addresses(); settle && planned != nil {
		devices = guestnet.Settle(planned, devices)
	}
	state.Values["addresses"] = types.MapValueMust(guestnet.ElementType, devices)
	state.Values["addresses_stale"] = types.BoolValue(found.Stale)
	for _, family := range []string{"ipv4", "ipv6"} {
		state.Values[family+"_address"] = guestnet.FirstAddress(devices, family)
	}
}
