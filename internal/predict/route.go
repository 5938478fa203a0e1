package predict

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A container has one default route for each address family: through the gateway of its first interface that has one, or
// else from DHCP. In a running container, update_ipconfig of pve-container looks at one interface at a time. It replaces
// the route whenever an interface gets a gateway, and deletes it whenever one gives its gateway up.
//
// So the apply writes the first gateway last, in a request of its own: see [Gateways.Postpone]. Where that is not possible,
// the route is [Stale].

// family has the names of an interface's properties for IPv4 or IPv6.
type family struct{ address, gateway string }

var (
	ipv4     = family{"ip", "gw"}
	ipv6     = family{"ip6", "gw6"}
	families = []family{ipv4, ipv6}
)

// Gateway is where an interface has a gateway: its slot, and "gw" or "gw6".
type Gateway struct{ Slot, Property string }

// Gateways are the gateways that the configuration sets. The apply may take only these away for a moment, because the next
// plan puts them back if it is killed.
type Gateways []Gateway

// Postpone returns the gateways that a running container has to get after the rest of a change, to keep its default routes.
func (g Gateways) Postpone(before, after map[string]string) (postponed Gateways) {
	for _, f := range families {
		if slot := (&routeChange{family: f, before: ValuesOf(before), after: ValuesOf(after)}).postponed(g); slot != "" {
			postponed = append(postponed, Gateway{slot, f.gateway})
		}
	}
	return postponed
}

// Omit returns a configuration without the gateways.
func (g Gateways) Omit(config map[string]string) map[string]string {
	config = maps.Clone(config)
	for _, gateway := range g {
		config[gateway.Slot] = Value{Text: config[gateway.Slot]}.lacking(gateway.Property).Text
	}
	return config
}

// lacking returns the value with a property that is not set.
func (v Value) lacking(property string) Value {
	if props, err := codec.ParseProps(v.Text); err == nil {
		props.Delete(property)
		v.Text = props.Text()
	}
	return v
}

// route is a default route. The zero value stands for none.
type route struct{ slot, gateway string }

// leased is the gateway of a route that comes from DHCP.
const leased = "dhcp"

func (r route) isStatic() bool { return r.gateway != "" && r.gateway != leased }

// routeChange is the change of a container's interfaces, for one family. isOpen is set once something unknown was read.
type routeChange struct {
	family
	before, after Values
	isOpen        bool
}

func (c *routeChange) read(device Value, property string) string {
	text, _ := device.Property(property)
	c.isOpen = c.isOpen || !device.Knows(property)
	return text
}

// slots returns the slots that have an interface before or after, in the order in which Proxmox VE changes them.
func (c *routeChange) slots() []string {
	return slices.DeleteFunc(c.after.keysWith(c.before), func(key string) bool { return !guestconfig.NetworkSlots.Has(key) })
}

// next returns an interface of the running container after the change.
func (c *routeChange) next(slot string) Value {
	if device := c.after.Get(slot); device.Exists() != No || isUnpluggable(slot) {
		return device
	}
	return c.before.Get(slot)
}

// offered returns the routes that the interfaces ask for. The first is the one that the container is to have.
func (c *routeChange) offered(device func(slot string) Value) []route {
	var static, dynamic []route
	for _, slot := range slices.SortedStableFunc(slices.Values(c.slots()), func(a, b string) int { return len(a) - len(b) }) {
		if gateway := c.read(device(slot), c.gateway); gateway != "" {
			static = append(static, route{slot, gateway})
		} else if c.family == ipv4 && c.read(device(slot), c.address) == leased { // In IPv6, a router announces its route again.
			dynamic = append(dynamic, route{slot, leased})
		}
	}
	return append(static, dynamic...)
}

func (c *routeChange) former() route { return cmp.Or(c.offered(c.before.Get)...) }

func (c *routeChange) wanted() route { return cmp.Or(c.offered(c.next)...) }

// follow returns what Proxmox VE makes of a default route. It removes interfaces first.
func (c *routeChange) follow(current route) route {
	if c.next(current.slot).Exists() == No {
		current = route{}
	}
	for _, slot := range c.slots() {
		change := &interfaceChange{before: c.before.Get(slot), after: c.next(slot)}
		isUnchanged := change.after.IsSame(change.before) && change.after.IsKnown()
		if change.after.Exists() == No || isUnchanged {
			continue
		}
		was, is := c.read(change.before, c.gateway), c.read(change.after, c.gateway)
		isCreated := (was+is != "" || current.slot == slot) && change.changes("name", "hwaddr")
		if isCreated {
			was = ""
		}
		if isCreated && current.slot == slot {
			current = route{}
		}
		switch {
		case was == is, isLinkLocal(is), c.family == ipv6 && !isCreated && change.keepsAddress6():
		case is == "":
			current = route{}
		default:
			current = route{slot, is}
		}
		c.isOpen = c.isOpen || change.isOpen
	}
	return current
}

// isLinkLocal reports whether the kernel takes a gateway only together with a device, which Proxmox VE does not name.
func isLinkLocal(gateway string) bool {
	address, _ := netip.ParseAddr(gateway)
	return address.Is6() && address.IsLinkLocalUnicast()
}

// postponed returns the slot whose gateway has to be written last, or "". Of several gateways, any may have the route by
// now, since that depends on the container's system and on what others have changed.
func (c *routeChange) postponed(configured Gateways) string {
	wanted := c.wanted()
	canRestore := slices.Contains(configured, Gateway{wanted.slot, c.gateway}) && wanted.isStatic() && !isLinkLocal(wanted.gateway)
	if !canRestore || c.read(c.next(wanted.slot), "link_down") == "1" {
		return ""
	}
	isLost := c.follow(c.former()) != wanted || slices.ContainsFunc(c.offered(c.before.Get), func(other route) bool {
		result := c.follow(other)
		return other.isStatic() && result != other && result != wanted
	})
	if !isLost {
		return ""
	}
	return wanted.slot
}

// takeRoute removes the entry for a family's default route, and returns the route that is in effect if there was one.
func (s Stale) takeRoute(f family) (inEffect route, isStale bool) {
	for entry, value := range s {
		if strings.HasSuffix(entry, "."+f.gateway) {
			inEffect.slot, inEffect.gateway, _ = strings.Cut(value, " ")
			isStale = true
			delete(s, entry)
		}
	}
	return inEffect, isStale
}

// writeRoute follows a default route. Its entry belongs to the interface that is to have the route.
func (s Stale) writeRoute(c *routeChange) {
	former, wasStale := s.takeRoute(c.family)
	if !wasStale {
		former = c.former()
	}
	inEffect, wanted := c.follow(former), c.wanted()
	isLeftToDHCP := !wasStale && !former.isStatic() && !wanted.isStatic()
	if inEffect != wanted && wanted != (route{}) && !isLeftToDHCP {
		s[wanted.slot+"."+c.gateway] = strings.TrimSpace(inEffect.slot + " " + inEffect.gateway)
	}
}

// mayMoveRoute reports whether an interface that may have a gateway gets another, or is removed or created again.
func (c *routeChange) mayMoveRoute() bool {
	return slices.ContainsFunc(c.slots(), func(slot string) bool {
		before, after := c.before.Get(slot), c.next(slot)
		isRelevant := func(property string) bool { return property == c.gateway || property == "name" || property == "hwaddr" }
		return (c.mayHaveGateway(before) || c.mayHaveGateway(after)) && before.differsIn(after, isRelevant) != No
	})
}

func (c *routeChange) mayHaveGateway(device Value) bool {
	gateway, isKnown := device.Property(c.gateway)
	return gateway != "" || !isKnown
}

// followRoutes follows the default routes of a running container through the writes. before has its values without them.
func (r *run) followRoutes(before Values) {
	stale := r.staleSoFar()
	for _, f := range families {
		earlier := stale.Keys()
		c := &routeChange{family: f, before: before, after: r.Current}
		if _, wasStale := maps.Clone(stale).takeRoute(f); !wasStale && !c.mayMoveRoute() {
			continue
		}
		slot := c.postponed(r.steps.Gateways)
		if slot != "" {
			first := &routeChange{family: f, before: before, after: r.Current.Clone()}
			first.after.Set(slot, r.Current.Get(slot).lacking(f.gateway))
			stale.writeRoute(first)
			stale.writeRoute(&routeChange{family: f, before: first.after, after: r.Current})
		} else {
			stale.writeRoute(c)
		}
		if c.isOpen {
			stale.takeRoute(f)
			r.doubtRoute(c)
			continue
		}
		if isDown, _ := before.Get(slot).Property("link_down"); slot != "" && isDown != "1" && c.mayHaveGateway(before.Get(slot)) {
			r.Disconnected[slot] = Yes
		}
		for _, key := range earlier {
			if _, isWritten := r.steps.writes[key]; !isWritten && !slices.Contains(stale.Keys(), key) && r.Pending[key] == Yes {
				delete(r.Pending, key)
			}
		}
	}
	for entry := range stale {
		if slot, property, _ := strings.Cut(entry, "."); property == ipv4.gateway || property == ipv6.gateway {
			r.Pending[slot] = Yes
		}
	}
}

// doubtRoute records what may happen to each interface that may get the default route, after a change that is not fully known.
func (r *run) doubtRoute(c *routeChange) {
	mayLease := func(slot string) bool {
		address, isKnown := c.next(slot).Property(c.address)
		return c.family == ipv4 && (address == leased || !isKnown)
	}
	involved := slices.DeleteFunc(c.slots(), func(slot string) bool {
		return !c.mayHaveGateway(c.before.Get(slot)) && !c.mayHaveGateway(c.next(slot)) && !mayLease(slot)
	})
	for _, slot := range involved {
		if c.next(slot).Exists() == No {
			continue
		}
		isOnlyStaticIPv4 := len(involved) == 1 && c.family == ipv4 && !mayLease(slot)
		if isOnlyStaticIPv4 {
			continue
		}
		r.Pending[slot] = max(r.Pending[slot], Maybe)
		if len(involved) > 1 && c.mayHaveGateway(c.before.Get(slot)) {
			r.Disconnected[slot] = max(r.Disconnected[slot], Maybe)
		}
	}
}
