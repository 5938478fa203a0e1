package pvelab

import (
	"cmp"
	"slices"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
)

// A running container keeps the host name of its start. When an interface changes, PVE sets static addresses and
// rewrites the system's files, but runs no network service of the container.

// ctLink is how an interface of a running container works.
type ctLink struct {
	families [2]ctAddressing
	trunks   string
	// addresses6 are the static IPv6 addresses with their prefix lengths, separated by spaces.
	addresses6 string
	// mtu is 0 for the bridge's, which a hotplugged interface gets whatever is configured.
	mtu int64
	// wasReaddressed is set once a change has made PVE configure the interface of the running container.
	wasReaddressed bool
}

// ctAddressing is what looks after the address of one family.
type ctAddressing struct {
	// inside is "dhcp" or "auto" if the container's system does.
	inside string
	byNode bool
	// leasedIn is the network of the address from DHCP or SLAAC, if there is one. A container does not notice that
	// its interface moves to another network.
	leasedIn segment
}

var addressProperties = [2]string{"ip", "ip6"}

// linkAtStart returns how an interface works after a start.
func linkAtStart(p guestconf.Props) ctLink {
	link := ctLink{trunks: p["trunks"], mtu: parseCount(p["mtu"]), addresses6: ctLink{}.withAddress6("", p["ip6"])}
	for i, name := range addressProperties {
		if p["host-managed"] == "1" {
			link.families[i].byNode = p[name] != "" && p[name] != "manual"
		} else if p[name] == "dhcp" || p[name] == "auto" {
			link.families[i].inside = p[name]
		}
		if p[name] == "dhcp" || p[name] == "auto" {
			link.families[i].leasedIn = segmentOf(p)
		}
	}
	return link
}

func (g *guest) link(slot string) ctLink {
	if link, hasChanged := g.run.links[slot]; hasChanged {
		return link
	}
	return linkAtStart(guestconf.ParseProps(g.conf[slot], ""))
}

// followChange records how a running container works once it has another configuration.
func (g *guest) followChange(next guestConfig) {
	if g.run.startedAs == "" && next["hostname"] != g.conf["hostname"] {
		g.run.startedAs = g.ctName()
	}
	g.followRoutes(next)
	links := map[string]ctLink{}
	for slot, value := range next {
		if guestconf.IsNet(slot) {
			links[slot] = g.link(slot).changed(guestconf.ParseProps(g.conf[slot], ""), guestconf.ParseProps(value, ""))
		}
	}
	g.run.links = links
}

func (link ctLink) changed(old, next guestconf.Props) ctLink {
	isCreated, started := !sameProps(old, next, "name", "hwaddr"), linkAtStart(next)
	if isCreated {
		link = ctLink{addresses6: started.addresses6}
	} else {
		link.addresses6 = link.withAddress6(old["ip6"], next["ip6"])
	}
	if isCreated && next["ip6"] == "auto" { // That is the kernel's default.
		link.families[1] = ctAddressing{inside: "auto", leasedIn: segmentOf(next)}
	}
	if isCreated || !sameProps(old, next, "bridge", "tag", "firewall", "link_down") {
		link.trunks = started.trunks
	}
	for i, name := range addressProperties {
		if isCreated || old[name] != next[name] {
			link.families[i], link.wasReaddressed = link.families[i].readdressed(started.families[i]), true
		}
	}
	return link
}

// readdressed returns a family's addressing after its option has changed. The node starts and stops only its own client.
func (a ctAddressing) readdressed(atStart ctAddressing) ctAddressing {
	switch {
	case a.inside != "":
		a.byNode = atStart.byNode
		return a
	case atStart.byNode:
		return atStart
	}
	return ctAddressing{}
}

// AwaitingStart returns the sorted keys of a running container whose changes take effect only at its next start,
// although Proxmox VE does not list them as pending.
func (l *Lab) AwaitingStart(vmid int) (keys []string) {
	l.locked(func() {
		g := l.guests[vmid]
		if g == nil || g.run == nil {
			return
		}
		if g.run.startedAs != "" && g.run.startedAs != g.ctName() {
			keys = append(keys, "hostname")
		}
		for _, slot := range sortedKeys(g.run.links) {
			nic := guestconf.ParseProps(g.conf[slot], "")
			now, started, ofBridge := g.link(slot), linkAtStart(nic), l.nodes[g.node].network.mtuOf(nic["bridge"], 0)
			now.mtu, started.mtu = cmp.Or(now.mtu, ofBridge), cmp.Or(started.mtu, ofBridge)
			started.wasReaddressed = now.wasReaddressed
			if g.conf[slot] != "" && now != started {
				keys = append(keys, slot)
			}
		}
		for i, started := range routesAtStart(g.conf) {
			if g.run.otherRoutes[i] != nil {
				keys = append(keys, started.slot)
			}
		}
	})
	slices.Sort(keys)
	return slices.Compact(keys)
}
