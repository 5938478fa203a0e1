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

// FoundAddresses contains the IP addresses of a guest's network devices, by slot.
type FoundAddresses struct {
	// Stale is set if the guest was not queried or did not respond. Slots then contains at most the
	// configured addresses.
	Stale bool
	// FromAgent is set if Slots contains only what a VM's agent reported.
	FromAgent bool
	Slots     map[string][]netip.Prefix
	// Interfaces are the names of the devices inside the guest.
	Interfaces map[string]string
	// Given is the configured addressing of each device.
	Given map[string]Addressing
}

// OrReported returns what the guest reports to query if asks is set. Without a response it returns
// the configured addresses in f, marked as stale.
func (f FoundAddresses) OrReported(asks bool, query func() (FoundAddresses, error)) FoundAddresses {
	if asks {
		if reported, err := query(); err == nil {
			return reported
		}
	}
	f.Stale = true
	return f
}

// Addressing describes how a network device gets its addresses.
type Addressing struct {
	Static []netip.Addr
	// Leases4 and Leases6 are set if the device gets an address by DHCP or SLAAC.
	Leases4, Leases6 bool
	// Dynamic is set if the device has addresses that only the guest can report.
	Dynamic bool
}

// AddressingOf parses the "ip" and "ip6" properties of a PVE property string.
func AddressingOf(value string) Addressing {
	ipv4, _ := settings.Prop{Name: "ip"}.Get(value)
	ipv6, _ := settings.Prop{Name: "ip6"}.Get(value)
	return ParseAddressing(ipv4, ipv6)
}

// ParseAddressing parses the setting of each address family: a CIDR address, or a method such as
// "dhcp".
func ParseAddressing(ipv4, ipv6 string) Addressing {
	a := Addressing{Leases4: ipv4 == "dhcp", Leases6: ipv6 == "dhcp" || ipv6 == "auto"}
	for _, text := range []string{ipv4, ipv6} {
		if prefix, err := netip.ParsePrefix(text); err == nil {
			a.Static = append(a.Static, prefix.Addr())
		} else if text != "" {
			a.Dynamic = true
		}
	}
	return a
}

// ConfiguredAddresses returns the static addresses in the configuration.
func ConfiguredAddresses(given map[string]Addressing) FoundAddresses {
	found := FoundAddresses{Slots: map[string][]netip.Prefix{}, Interfaces: map[string]string{}, Given: given}
	for slot, addressing := range given {
		for _, address := range addressing.Static {
			found.Slots[slot] = append(found.Slots[slot], netip.PrefixFrom(address, address.BitLen()))
		}
	}
	return found
}

// AddByMAC adds the addresses that a guest reports to the matching devices. slots maps uppercase
// MAC addresses to slots. Bridges and VLANs inside the guest share the MAC address of a device, which
// is listed before them.
func (f FoundAddresses) AddByMAC(slots map[string]string, interfaces []proxmox.AgentInterface) {
	for _, each := range interfaces {
		if slot, ours := slots[strings.ToUpper(each.MAC)]; ours {
			f.Slots[slot] = append(f.Slots[slot], each.IPs...)
			f.Interfaces[slot] = cmp.Or(f.Interfaces[slot], each.Name)
		}
	}
}

// Complete reports whether every device has its configured addresses. If none are configured, it
// reports whether any device has an IPv4 address.
func (f FoundAddresses) Complete() bool {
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

// reachable returns a slot's addresses by family, omitting those that cannot be reached from
// outside. Configured addresses come first, then the rest in reported order. Host addresses (/32,
// /128) come last, because they are usually floating addresses such as keepalived's.
func (f FoundAddresses) reachable(slot string) (ipv4, ipv6 []netip.Addr) {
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

// interfaceName is the attribute of an element of addresses that has the name inside the guest.
const interfaceName = "interface"

// addressType is the type of one element of the addresses attribute.
var addressType = types.ObjectType{AttrTypes: map[string]attr.Type{
	"mac": types.StringType, interfaceName: types.StringType, "ipv4": types.ListType{ElemType: types.StringType}, "ipv6": types.ListType{ElemType: types.StringType},
}}

// addressAttributes lists the attributes that report addresses.
var addressAttributes = []string{"addresses", "addresses_stale", "ipv4_address", "ipv6_address"}

// device returns the addresses element for a slot. If f is stale, the last known addresses are
// kept.
func (f FoundAddresses) device(slot, mac string, last attr.Value) attr.Value {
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
	name := f.Interfaces[slot]
	if f.Stale {
		name = cmp.Or(name, settings.TextOf(settings.Fields(last)[interfaceName]))
	}
	inside := types.StringNull()
	if name != "" {
		inside = types.StringValue(name)
	}
	return types.ObjectValueMust(addressType.AttrTypes, map[string]attr.Value{
		"mac": types.StringValue(mac), interfaceName: inside, "ipv4": list("ipv4", four), "ipv6": list("ipv6", six),
	})
}

// reportAddresses writes the addresses to state; last is their previous value. With settle, it
// fills in only the values that were unknown in the plan.
func (k *Kind) reportAddresses(state settings.Document, config *guestconfig.Config, found FoundAddresses, last attr.Value, settle bool) {
	devices := map[string]attr.Value{}
	for key, value := range EffectiveValues(config) {
		if slot, isNIC := k.Network.Slots.SlotOf(key, value); isNIC {
			mac, _ := k.MAC(value)
			devices[slot] = found.device(slot, mac, settings.Entries(last)[slot])
		}
	}
	if planned := state.Addresses(); settle && planned != nil {
		devices = settleAddresses(planned, devices)
	}
	state.Values["addresses"] = types.MapValueMust(addressType, devices)
	state.Values["addresses_stale"] = types.BoolValue(found.Stale)
	for _, family := range []string{"ipv4", "ipv6"} {
		state.Values[family+"_address"] = firstAddress(devices, family)
	}
}

// settleAddresses fills in the unknown values of the planned devices. It adds no devices, because
// the CLI would reject them.
func settleAddresses(planned, actual map[string]attr.Value) map[string]attr.Value {
	for slot, device := range planned {
		fields, found := settings.Fields(device), settings.Fields(actual[slot])
		for name, value := range fields {
			switch {
			case !value.IsUnknown():
			case found != nil:
				fields[name] = found[name]
			case name == "mac", name == interfaceName:
				fields[name] = types.StringNull()
			default:
				fields[name] = types.ListNull(types.StringType)
			}
		}
		planned[slot] = types.ObjectValueMust(addressType.AttrTypes, fields)
	}
	return planned
}

// firstAddress returns the first address of a family in slot order, or null. It is unknown if
// an unknown list comes first.
func firstAddress(devices map[string]attr.Value, family string) attr.Value {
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
func SortedSlots(devices map[string]attr.Value) []string {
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
