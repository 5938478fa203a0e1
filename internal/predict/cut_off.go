package predict

import (
	"slices"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// CutOff returns what a change takes from a running container until its next start, such as "the IPv4 address of net0".
func (s Stale) CutOff(before, after map[string]string, configured Gateways) (lost []string) {
	first := configured.Postpone(before, after).Omit(after)
	next, was, is := s.After(before, first, nil).After(first, after, nil), ValuesOf(before), ValuesOf(after)
	for _, slot := range is.Keys(guestconfig.NetworkSlots) {
		address, _ := was.Get(slot).Property(ipv4.address)
		isDown, _ := is.Get(slot).Property("link_down")
		hadAddress := address != "" && address != "manual" && !s.lacksClient(slot)
		switch {
		case isDown == "1":
		case hadAddress && next.lacksClient(slot) && is.Get(slot).usesDHCP():
			lost = append(lost, "the IPv4 address of "+slot)
		case next.HasOldLease(slot) && !s.HasOldLease(slot):
			lost = append(lost, "an address in the new network of "+slot)
		}
	}
	for _, f := range families {
		_, wasStale := s.After(before, before, nil).takeRoute(f)
		inEffect, isStale := next.takeRoute(f)
		former := (&routeChange{family: f, before: was, after: is}).former()
		isLost := former != (route{}) && inEffect != former
		if isStale && !wasStale && isLost {
			lost = append(lost, "its default route")
		}
	}
	return slices.Compact(lost)
}

// lacksClient reports whether nothing gets an interface its IPv4 address until the next start.
func (s Stale) lacksClient(slot string) bool {
	inEffect, isStale := s[slot+"."+ipv4.address]
	return isStale && inEffect == ""
}

func (v Value) usesDHCP() bool {
	address, _ := v.Property(ipv4.address)
	return address == leased
}
