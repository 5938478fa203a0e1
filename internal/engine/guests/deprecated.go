package guests

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
)

// MacsIn builds the value of the attribute mac_addresses from the elements of the attribute addresses.
func MacsIn(addresses map[string]attr.Value) attr.Value {
	macs := map[string]attr.Value{}
	for slot, device := range addresses {
		macs[slot] = settings.Fields(device)["mac"]
		if settings.IsNull(macs[slot]) {
			macs[slot] = types.StringValue("")
		}
	}
	return types.MapValueMust(types.StringType, macs)
}

// ReportDeprecated copies the attribute addresses into the deprecated attributes of a state. After an apply, the
// argument planned is the planned value of the attribute network, whose known values are kept. A refresh passes nil.
func (k *Kind) ReportDeprecated(state settings.Document, planned attr.Value) {
	settle := planned != nil
	addresses := state.Addresses()
	if !settle || HasUnknownEntry(state.Values[guestschema.MACAddressesName]) {
		state.Values[guestschema.MACAddressesName] = MacsIn(addresses)
	}
	k.MapNetwork(state, nil, func(slot, family string, prior attr.Value) attr.Value {
		isPlanned := settings.IsKnown(prior) || settings.IsKnown(planned)
		if settle && !prior.IsUnknown() && isPlanned {
			return prior
		}
		sorted := slices.Sorted(slices.Values(settings.ItemsOf(settings.Fields(addresses[slot])[family])))
		return types.ListValueMust(types.StringType, settings.Texts(sorted))
	})
}

// MapNetwork replaces ipv4_addresses and ipv6_addresses of each network device in a plan or state with the result of
// the function change.
func (k *Kind) MapNetwork(d settings.Document, config attr.Value, change func(slot, family string, list attr.Value) attr.Value) {
	d.Values["network"] = k.Network.MapSlots(config, d.Values["network"], func(slot string, device attr.Value) attr.Value {
		fields := settings.Fields(device)
		if fields == nil {
			return device
		}
		for _, family := range guestnet.Families {
			if list, exists := fields[family+"_addresses"]; exists {
				fields[family+"_addresses"] = change(slot, family, list)
			}
		}
		return k.Network.Object(fields)
	})
}
