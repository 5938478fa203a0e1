package pvelab

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// A container has one default route for each address family. When it runs, PVE changes that route for each interface by
// itself, without regard to the others: a new gateway replaces the route, and a removed one deletes it. Where a command
// inside the container fails, PVE skips the rest for that family, and stores the new value all the same.

var gatewayProperties = [2]string{"gw", "gw6"}

// ctRoute is a default route. Its gateway is "dhcp" if it comes from a lease. The zero value stands for none.
type ctRoute struct{ slot, gateway string }

func (r ctRoute) isStatic() bool { return r.gateway != "" && r.gateway != "dhcp" }

// routesAtStart returns the default routes after a start. The lab's systems use the first gateway.
func routesAtStart(conf guestConfig) (routes [2]ctRoute) {
	slots := slices.DeleteFunc(sortedKeys(conf), func(key string) bool { return !guestconf.IsNet(key) })
	slices.SortStableFunc(slots, func(a, b string) int { return len(a) - len(b) })
	var leased ctRoute
	for _, slot := range slots {
		nic := guestconf.ParseProps(conf[slot], "")
		for i, name := range gatewayProperties {
			if nic[name] != "" {
				routes[i] = cmp.Or(routes[i], ctRoute{slot, nic[name]})
			}
		}
		if nic["ip"] == "dhcp" {
			leased = cmp.Or(leased, ctRoute{slot, "dhcp"})
		}
	}
	routes[0] = cmp.Or(routes[0], leased)
	return routes
}

// routes returns the default routes of a running container.
func (g *guest) routes() [2]ctRoute {
	routes := routesAtStart(g.conf)
	for i, other := range g.run.otherRoutes {
		if other != nil {
			routes[i] = *other
		}
	}
	return routes
}

// followRoutes changes the default routes for another configuration: first for the removed interfaces, then for the others
// in the order of their keys. Whether a DHCP client runs is a matter of its [ctLink].
func (g *guest) followRoutes(next guestConfig) {
	for i, before := range g.routes() {
		route, started := before, routesAtStart(next)[i]
		if next[route.slot] == "" {
			route = ctRoute{}
		}
		for _, slot := range sortedKeys(next) {
			if guestconf.IsNet(slot) {
				route = g.routeAfter(route, slot, i, guestconf.ParseProps(next[slot], ""))
			}
		}
		isLeftToDHCP := g.run.otherRoutes[i] == nil && !before.isStatic() && !started.isStatic()
		if g.run.otherRoutes[i] = &route; route == started || isLeftToDHCP || started == (ctRoute{}) {
			g.run.otherRoutes[i] = nil
		}
	}
}

// routeAfter returns the default route of a family after one interface has got its next value.
func (g *guest) routeAfter(route ctRoute, slot string, family int, next guestconf.Props) ctRoute {
	old, name := guestconf.ParseProps(g.conf[slot], ""), gatewayProperties[family]
	isCreated := !sameProps(old, next, "name", "hwaddr")
	if isCreated {
		old = nil
	}
	if isCreated && route.slot == slot {
		route = ctRoute{}
	}
	gateway, _ := netip.ParseAddr(next[name])
	switch {
	case old[name] == next[name]:
		return route
	case family == 1 && !isCreated && old["ip6"] != next["ip6"] && g.link(slot).hasAddress6(next["ip6"]):
		return route
	case gateway.Is6() && gateway.IsLinkLocalUnicast(): // PVE names no device, which the kernel needs for such a gateway.
		return route
	case next[name] == "":
		return ctRoute{}
	}
	return ctRoute{slot, next[name]}
}

// hasAddress6 reports whether an interface has an IPv6 address, with any prefix length. The kernel does not add it again.
func (link ctLink) hasAddress6(cidr string) bool {
	wanted, err := netip.ParsePrefix(cidr)
	return err == nil && slices.ContainsFunc(strings.Fields(link.addresses6), func(each string) bool {
		has, _ := netip.ParsePrefix(each)
		return has.Addr() == wanted.Addr()
	})
}

// withAddress6 returns the static IPv6 addresses of an interface after PVE has added the next one and deleted the old one.
func (link ctLink) withAddress6(old, next string) string {
	if old == next || link.hasAddress6(next) {
		return link.addresses6
	}
	deleted, _ := netip.ParsePrefix(old)
	addresses := slices.DeleteFunc(strings.Fields(link.addresses6), func(each string) bool { return each == deleted.String() })
	if added, err := netip.ParsePrefix(next); err == nil {
		addresses = append(addresses, added.String())
	}
	return strings.Join(addresses, " ")
}

// DefaultGateways returns the gateways of a running container's default routes, that of IPv4 first. A route from a lease
// has the gateway "dhcp".
func (l *Lab) DefaultGateways(vmid int) (gateways []string) {
	l.locked(func() {
		g := l.guests[vmid]
		if g == nil || g.run == nil || g.kind != kindLXC {
			return
		}
		for _, route := range g.routes() {
			if route.gateway != "" {
				gateways = append(gateways, route.gateway)
			}
		}
	})
	return gateways
}
