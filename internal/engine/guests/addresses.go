package guests

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Found are the addresses of a guest's network devices, by slot.
type Found struct {
	// Stale means that who should know them was not asked or did not answer, so
	// that they are the configured ones at best.
	Stale bool
	Slots map[string][]netip.Prefix
	// Given is how each device is configured to have its addresses.
	Given map[string]Addressing
}

// Addressing is how a network device has its addresses.
type Addressing struct {
	Static []netip.Addr
	// Leases4 and Leases6 are set where it gets one by DHCP, or by SLAAC.
	Leases4, Leases6 bool
	// Told is set where it has some that only the guest can tell.
	Told bool
}

// AddressingOf reads a property string with PVE's "ip" and "ip6".
func AddressingOf(value string) Addressing {
	ipv4, _ := settings.Prop{Name: "ip"}.Get(value)
	ipv6, _ := settings.Prop{Name: "ip6"}.Get(value)
	return ParseAddressing(ipv4, ipv6)
}

// ParseAddressing reads what is configured for each family: an address with its
// prefix, or the way to get one.
func ParseAddressing(ipv4, ipv6 string) Addressing {
	a := Addressing{Leases4: ipv4 == "dhcp", Leases6: ipv6 == "dhcp" || ipv6 == "auto"}
	for _, text := range []string{ipv4, ipv6} {
		if prefix, err := netip.ParsePrefix(text); err == nil {
			a.Static = append(a.Static, prefix.Addr())
		} else if text != "" {
			a.Told = true
		}
	}
	return a
}

// Configured are the addresses that the configuration gives.
func Configured(given map[string]Addressing) Found {
	found := Found{Slots: map[string][]netip.Prefix{}, Given: given}
	for slot, addressing := range given {
		for _, address := range addressing.Static {
			found.Slots[slot] = append(found.Slots[slot], netip.PrefixFrom(address, address.BitLen()))
		}
	}
	return found
}

// AddByMAC adds what a guest reports to the devices that have these addresses of
// their own, by MAC in upper case. Names of interfaces are the guest's own and say
// nothing.
func (f Found) AddByMAC(slots map[string]string, interfaces []proxmox.AgentInterface) {
	for _, each := range interfaces {
		if slot, ours := slots[strings.ToUpper(each.MAC)]; ours {
			f.Slots[slot] = append(f.Slots[slot], each.IPs...)
		}
	}
}

// Complete reports whether each device has the addresses that it is configured to
// have; where nothing is configured, whether one has an IPv4 address.
func (f Found) Complete() bool {
	for slot, given := range f.Given {
		ipv4, ipv6 := f.reachable(slot)
		for _, address := range given.Static {
			if !slices.Contains(ipv4, address) && !slices.Contains(ipv6, address) {
				return false
			}
		}
		if given.Leases4 && len(ipv4) == 0 || given.Leases6 && len(ipv6) == 0 {
			return false
		}
	}
	if len(f.Given) > 0 {
		return true
	}
	for slot := range f.Slots {
		if ipv4, _ := f.reachable(slot); len(ipv4) > 0 {
			return true
		}
	}
	return false
}

// reachable are the addresses of a slot by family, without those that nobody can
// reach a guest by from elsewhere. The guest's own come first, as configured, then
// in their order. One that wanders between guests, such as keepalived's, is mostly a
// network of its own.
func (f Found) reachable(slot string) (ipv4, ipv6 []netip.Addr) {
	rank := func(prefix netip.Prefix) int {
		switch {
		case slices.Contains(f.Given[slot].Static, prefix.Addr()):
			return 0
		case !prefix.IsSingleIP():
			return 1
		}
		return 2
	}
	ordered := slices.SortedStableFunc(slices.Values(f.Slots[slot]), func(a, b netip.Prefix) int { return cmp.Compare(rank(a), rank(b)) })
	for _, prefix := range ordered {
		switch address := prefix.Addr(); {
		case slices.Contains(ipv4, address), slices.Contains(ipv6, address):
		case address.IsLinkLocalUnicast() || address.IsLoopback() || address.IsMulticast() || address.IsUnspecified():
		case address.Is4():
			ipv4 = append(ipv4, address)
		default:
			ipv6 = append(ipv6, address)
		}
	}
	return ipv4, ipv6
}

// addressType is the type of what is reported of one network device.
var addressType = types.ObjectType{AttrTypes: map[string]attr.Type{
	"mac": types.StringType, "ipv4": types.ListType{ElemType: types.StringType}, "ipv6": types.ListType{ElemType: types.StringType},
}}

// addressesUnknown are the attributes about addresses.
var addressesUnknown = []string{"addresses", "addresses_stale", "ipv4_address", "ipv6_address"}

// device is what is reported of a slot. Where the addresses are stale, those that were
// known last stay.
func (f Found) device(slot, mac string, last attr.Value) attr.Value {
	list := func(family string, addresses []netip.Addr) attr.Value {
		var texts []string
		for _, address := range addresses {
			texts = append(texts, address.String())
		}
		if known := settings.Fields(last)[family]; f.Stale && settings.IsKnown(known) && len(settings.ItemsOf(known)) > 0 {
			return known
		}
		return types.ListValueMust(types.StringType, settings.Texts(texts))
	}
	four, six := f.reachable(slot)
	return types.ObjectValueMust(addressType.AttrTypes, map[string]attr.Value{
		"mac": types.StringValue(mac), "ipv4": list("ipv4", four), "ipv6": list("ipv6", six),
	})
}

// reportAddresses writes the addresses into a state, where last is what was known of
// them. With settle only what was to be known after apply.
func (k *Kind) reportAddresses(state settings.Document, config *guestconfig.Config, found Found, last attr.Value, settle bool) {
	devices := map[string]attr.Value{}
	for key, value := range Wanted(config) {
		if slot, isNIC := k.Network.Slots.SlotOf(key, value); isNIC {
			mac, _ := k.MAC(value)
			devices[slot] = found.device(slot, mac, settings.Entries(last)[slot])
		}
	}
	if planned := settings.Entries(state.Values["addresses"]); settle && planned != nil {
		devices = settleAddresses(planned, devices)
	}
	state.Values["addresses"] = types.MapValueMust(addressType, devices)
	state.Values["addresses_stale"] = types.BoolValue(found.Stale)
	for _, family := range []string{"ipv4", "ipv6"} {
		state.Values[family+"_address"] = firstAddress(devices, family)
	}
}

// settleAddresses fills in what was to be known after apply of the devices that were
// planned: the CLI wants no others.
func settleAddresses(planned, real map[string]attr.Value) map[string]attr.Value {
	for slot, device := range planned {
		fields, found := settings.Fields(device), settings.Fields(real[slot])
		for name, value := range fields {
			switch {
			case !value.IsUnknown():
			case found != nil:
				fields[name] = found[name]
			case name == "mac":
				fields[name] = types.StringNull()
			default:
				fields[name] = types.ListNull(types.StringType)
			}
		}
		planned[slot] = types.ObjectValueMust(addressType.AttrTypes, fields)
	}
	return planned
}

// firstAddress is the first address of a family, in order of the slots; null for none.
func firstAddress(devices map[string]attr.Value, family string) attr.Value {
	for _, slot := range SortedSlots(devices) {
		if addresses := settings.ItemsOf(settings.Fields(devices[slot])[family]); len(addresses) > 0 {
			return types.StringValue(addresses[0])
		}
	}
	return types.StringNull()
}

// SortedSlots are the slots of a map of devices, by number.
func SortedSlots(devices map[string]attr.Value) []string {
	return slices.SortedFunc(maps.Keys(devices), func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
}

// MACs are the addresses of a guest's network devices, by slot, as a state has them.
func MACs(state settings.Document) map[string]string {
	macs := map[string]string{}
	for slot, device := range settings.Entries(state.Values["addresses"]) {
		macs[slot] = settings.TextOf(settings.Fields(device)["mac"])
	}
	return macs
}
