package guestnet

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
)

// InterfaceName is the attribute of an entry of addresses that has the device's name inside the guest.
const InterfaceName = "interface"

// Families are the IP versions, as the attributes of "addresses" name them.
var Families = []string{"ipv4", "ipv6"}

// ElementType is the type of one element of the addresses attribute.
var ElementType = types.ObjectType{AttrTypes: map[string]attr.Type{
	"mac": types.StringType, InterfaceName: types.StringType, "ipv4": types.ListType{ElemType: types.StringType}, "ipv6": types.ListType{ElemType: types.StringType},
}}

// UnknownElement is the planned entry of addresses for a network device that the apply adds.
var UnknownElement = types.ObjectValueMust(ElementType.AttrTypes, map[string]attr.Value{
	"mac": types.StringUnknown(), InterfaceName: types.StringUnknown(), "ipv4": types.ListUnknown(types.StringType), "ipv6": types.ListUnknown(types.StringType),
})

// Settle replaces the unknown values in the planned entries of addresses with the actual values. It adds no entries,
// because the CLI would reject a result that was not planned.
func Settle(planned, actual map[string]attr.Value) map[string]attr.Value {
	for slot, device := range planned {
		fields, found := settings.Fields(device), settings.Fields(actual[slot])
		for name, value := range fields {
			switch {
			case !value.IsUnknown():
			case found != nil:
				fields[name] = found[name]
			case name == "mac", name == InterfaceName:
				fields[name] = types.StringNull()
			default:
				fields[name] = types.ListNull(types.StringType)
			}
		}
		planned[slot] = types.ObjectValueMust(ElementType.AttrTypes, fields)
	}
	return planned
}

// FirstAddress returns the first address of an IP version in slot order, or null. The result is unknown if a device
// with unknown addresses comes before the first known address.
func FirstAddress(devices map[string]attr.Value, family string) attr.Value {
	for _, slot := range SortedSlots(devices) {
		list := settings.Fields(devices[slot])[family]
		if list != nil && list.IsUnknown() {
			return types.StringUnknown()
		}
		if addresses := settings.ItemsOf(list); len(addresses) > 0 {
			return types.StringValue(addresses[0])
		}
	}
	return types.StringNull()
}

// SortedSlots returns the slots of a device map in numeric order.
func SortedSlots[V any](devices map[string]V) []string {
	return slices.SortedFunc(maps.Keys(devices), func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
}

// MACs returns the MAC addresses in the state, by slot.
func MACs(state settings.Document) map[string]string {
	macs := map[string]string{}
	for slot, device := range state.Addresses() {
		macs[slot] = settings.TextOf(settings.Fields(device)["mac"])
	}
	return macs
}

// StaticAddresses returns the static addresses that a plan or state configures, by slot.
func StaticAddresses(d settings.Document) map[string][]netip.Addr {
	devices := d.Values["network"] // A container has its addresses in network.
	for _, name := range []string{"cloud_init", "seed"} {
		if group := d.Values[name]; !settings.IsNull(group) {
			devices = settings.Fields(group)["interfaces"]
		}
	}
	found := map[string][]netip.Addr{}
	for slot, device := range settings.Entries(devices) {
		fields := settings.Fields(device)
		address := func(family attr.Value) string { return settings.TextOf(settings.Fields(family)["address"]) }
		if static := ParseAddressing(address(fields["ipv4"]), address(fields["ipv6"])).Static; len(static) > 0 {
			found[slot] = static
		}
	}
	return found
}
