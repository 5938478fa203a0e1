package guestnet

import (
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Expected has the addresses that a wait may ask of a guest. It never has one of a disconnected device. The zero value
// expects nothing.
type Expected struct {
	// Given has the addressing of the connected devices, by slot.
	Given map[string]Addressing
	// wantsAny is set if no address is configured. One IPv4 address on any device then suffices.
	wantsAny bool
}

// Expect returns what a guest with the given addressing is expected to get. values is its configuration in PVE.
func Expect(given map[string]Addressing, values map[string]string) Expected {
	isDisconnected := func(slot string) bool {
		linkDown, _ := settings.Prop{Name: "link_down"}.Get(values[slot])
		return linkDown == "1"
	}
	slots := Devices(values)
	isCutOff := len(slots) > 0 && len(slices.DeleteFunc(slots, isDisconnected)) == 0
	e := Expected{Given: maps.Clone(given), wantsAny: len(given) == 0 && !isCutOff}
	maps.DeleteFunc(e.Given, func(slot string, _ Addressing) bool { return isDisconnected(slot) })
	return e
}

// Devices returns the slots of the network devices in a guest's configuration in PVE, in numeric order.
func Devices(values map[string]string) []string {
	return slices.DeleteFunc(SortedSlots(values), func(key string) bool { return !guestconfig.NetworkSlots.Has(key) })
}

// Leases returns what a creation without wait_for expects, and false if it waits for no lease. Many networks give no
// IPv6 address to a device that asks for one, so such a lease counts only for a guest without IPv4.
func (e Expected) Leases() (_ Expected, hasLease bool) {
	hasIPv4 := slices.ContainsFunc(slices.Collect(maps.Values(e.Given)), Addressing.HasIPv4)
	leases := Expected{Given: map[string]Addressing{}}
	for slot, given := range e.Given {
		given.Leases6 = given.Leases6 && !hasIPv4
		leases.Given[slot], hasLease = given, hasLease || given.Leases4 || given.Leases6
	}
	return leases, hasLease
}

// Missing describes the expected addresses that the guest's devices do not have yet, or returns "" if they have all.
func (e Expected) Missing(f FoundAddresses) string {
	var missing []string
	for _, slot := range SortedSlots(e.Given) {
		missing = append(missing, e.missingOn(slot, f)...)
	}
	if !e.wantsAny {
		return strings.Join(missing, ", and ")
	}
	for slot := range f.Slots {
		if ipv4, _ := f.reachable(slot); len(ipv4) > 0 {
			return ""
		}
	}
	return "no network device has an IPv4 address"
}

// missingOn returns a clause for each expected address that a device lacks.
func (e Expected) missingOn(slot string, f FoundAddresses) (missing []string) {
	given := e.Given[slot]
	ipv4, ipv6 := f.reachable(slot)
	for _, address := range given.Static {
		if !slices.Contains(ipv4, address) && !slices.Contains(ipv6, address) {
			missing = append(missing, slot+" does not have the address "+address.String())
		}
	}
	if given.Leases4 && len(ipv4) == 0 {
		missing = append(missing, slot+" has no IPv4 address from DHCP")
	}
	if given.Leases6 && len(ipv6) == 0 {
		missing = append(missing, slot+" has no IPv6 address from SLAAC or DHCPv6")
	}
	return missing
}
