// Package guestnet describes the network of a guest: the IP addresses that are configured for it, the addresses that it
// reports, and the bridges and VLANs that its network devices are attached to.
package guestnet

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
)

// FoundAddresses contains the IP addresses of a guest's network devices, by slot.
type FoundAddresses struct {
	// Stale is set if the guest was not queried or did not respond. [FoundAddresses.Slots] then contains at most the
	// configured addresses.
	Stale bool
	// Err is the error of a query that has failed.
	Err error
	// FromAgent is set if Slots contains only what a VM's agent reported.
	FromAgent bool
	Slots     map[string][]netip.Prefix
	// Interfaces are the names of the devices inside the guest.
	Interfaces map[string]string
	// Given has how each network device is configured to get its addresses, by slot.
	Given map[string]Addressing
	// Booted is set if the guest has booted with its configured addressing since its addresses were last read.
	Booted bool
	// Former has the static addresses that were configured before the guest last booted, as far as they are known.
	Former map[string][]netip.Addr
}

// OrReported returns the addresses that the guest itself reports, which it gets from the function query. If the
// argument asks is false or the query fails, it returns the configured addresses in f, marked as stale.
func (f FoundAddresses) OrReported(asks bool, query func() (FoundAddresses, error)) FoundAddresses {
	if asks {
		var reported FoundAddresses
		if reported, f.Err = query(); f.Err == nil {
			return reported
		}
	}
	f.Stale = true
	return f
}

// AddReported assigns the addresses that a guest reports for its interfaces to its network devices. macs has the
// devices' MAC addresses, by slot.
func (f FoundAddresses) AddReported(macs map[string]string, interfaces []proxmox.AgentInterface) {
	slots := SortedSlots(macs)
	devices := make([]proxmox.NetworkDevice, len(slots))
	for i, slot := range slots {
		given := f.Given[slot]
		devices[i] = proxmox.NetworkDevice{MAC: macs[slot], Static: given.Static, Leases: given.Leases4 || given.Leases6}
	}
	for i, each := range proxmox.AssignAddresses(devices, interfaces) {
		if slot := slots[i]; each.Name != "" || len(each.IPs) > 0 {
			f.Slots[slot] = append(f.Slots[slot], each.IPs...)
			f.Interfaces[slot] = cmp.Or(f.Interfaces[slot], each.Name)
		}
	}
}

// reachable returns the [proxmox.ReachableAddresses] of the device in a slot, split into IPv4 and IPv6.
func (f FoundAddresses) reachable(slot string) (ipv4, ipv6 []netip.Addr) {
	all := proxmox.ReachableAddresses(f.Slots[slot], f.Given[slot].Static)
	ipv4 = slices.DeleteFunc(slices.Clone(all), netip.Addr.Is6)
	return ipv4, slices.DeleteFunc(all, netip.Addr.Is4)
}

// Element returns the entry of the addresses attribute for a slot. The argument last is the previous entry. If f is
// stale, the previous addresses are kept, unless the guest has since booted with other addresses.
func (f FoundAddresses) Element(slot, mac string, last attr.Value) attr.Value {
	list := func(family string, addresses []netip.Addr) attr.Value {
		var texts []string
		for _, address := range addresses {
			texts = append(texts, address.String())
		}
		if known := settings.Fields(last)[family]; f.Stale && settings.IsKnown(known) && f.keeps(slot, settings.ItemsOf(known), addresses) {
			return known
		}
		return types.ListValueMust(types.StringType, settings.Texts(texts))
	}
	four, six := f.reachable(slot)
	name := f.Interfaces[slot]
	if f.Stale {
		name = cmp.Or(name, settings.TextOf(settings.Fields(last)[InterfaceName]))
	}
	inside := types.StringNull()
	if name != "" {
		inside = types.StringValue(name)
	}
	return types.ObjectValueMust(ElementType.AttrTypes, map[string]attr.Value{
		"mac": types.StringValue(mac), InterfaceName: inside, "ipv4": list("ipv4", four), "ipv6": list("ipv6", six),
	})
}

// keeps reports whether a device may still have its last known addresses of one IP version.
func (f FoundAddresses) keeps(slot string, known []string, configured []netip.Addr) bool {
	isNew := func(address netip.Addr) bool { return !slices.Contains(known, address.String()) }
	isDropped := func(address netip.Addr) bool { return !isNew(address) && !slices.Contains(configured, address) }
	isReplaced := slices.ContainsFunc(configured, isNew) || slices.ContainsFunc(f.Former[slot], isDropped)
	return len(known) > 0 && (!f.Booted || !isReplaced)
}

// Addressing describes how a network device gets its addresses.
type Addressing struct {
	Static []netip.Addr
	// Leases4 and Leases6 are set if the device gets an address by DHCP or SLAAC.
	Leases4, Leases6 bool
	// Dynamic is set if the device has addresses that only the guest can report.
	Dynamic bool
}

// HasIPv4 reports whether the device gets an IPv4 address, static or by DHCP.
func (a Addressing) HasIPv4() bool { return a.Leases4 || slices.ContainsFunc(a.Static, netip.Addr.Is4) }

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
