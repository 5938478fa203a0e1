package guests

import (
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
)

// The attributes in this file duplicate "addresses" in the form that older configurations read.
// They are deprecated only in their descriptions, because the schema's flag makes Terraform 1.15
// warn about every output that contains a whole guest.

// planDeprecated marks the attributes as unknown wherever "addresses" is.
func (d *Draft) planDeprecated() {
	addresses := d.Plan.Addresses()
	isOpen := func(slot, name string) bool {
		return d.Plan.Values["addresses"].IsUnknown() || settings.IsUnknown(settings.Fields(addresses[slot])[name])
	}
	switch macs := macsIn(addresses); {
	case d.Plan.Values["addresses"].IsUnknown():
		d.Plan.SetUnknown(guestschema.MACAddressesName)
	case macs.Equal(macsIn(d.State.Addresses())):
	case settings.IsKnown(d.State.Values[guestschema.MACAddressesName]):
		d.Plan.Values[guestschema.MACAddressesName] = macs
	default:
		d.Plan.SetUnknown(guestschema.MACAddressesName)
	}
	d.Kind.mapNetwork(d.Plan, d.Config.Values["network"], func(slot, family string, planned attr.Value) attr.Value {
		if isOpen(slot, family) {
			return types.ListUnknown(types.StringType)
		}
		return planned
	})
}

// macsIn returns the value of mac_addresses for the elements of "addresses".
func macsIn(addresses map[string]attr.Value) attr.Value {
	macs := map[string]attr.Value{}
	for slot, device := range addresses {
		macs[slot] = settings.Fields(device)["mac"]
		if settings.IsNull(macs[slot]) {
			macs[slot] = types.StringValue("")
		}
	}
	return types.MapValueMust(types.StringType, macs)
}

// reportDeprecated copies "addresses" into a state's deprecated attributes. After an apply, planned
// is the plan of "network", whose known values are kept. A refresh passes nil.
func (k *Kind) reportDeprecated(state settings.Document, planned attr.Value) {
	settle := planned != nil
	addresses := state.Addresses()
	if !settle || hasUnknownEntry(state.Values[guestschema.MACAddressesName]) {
		state.Values[guestschema.MACAddressesName] = macsIn(addresses)
	}
	k.mapNetwork(state, nil, func(slot, family string, prior attr.Value) attr.Value {
		isPlanned := settings.IsKnown(prior) || settings.IsKnown(planned)
		if settle && !prior.IsUnknown() && isPlanned {
			return prior
		}
		sorted := slices.Sorted(slices.Values(settings.ItemsOf(settings.Fields(addresses[slot])[family])))
		return types.ListValueMust(types.StringType, settings.Texts(sorted))
	})
}

// mapNetwork applies change to the address lists of a document's network devices.
func (k *Kind) mapNetwork(d settings.Document, config attr.Value, change func(slot, family string, list attr.Value) attr.Value) {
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
