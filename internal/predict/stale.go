package predict

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Proxmox VE stores some changes of a running container without putting them into effect, and does not list them as
// pending. It sets the host name and an MTU only at a start. It starts and stops no DHCP client inside the container, only
// its own for a host-managed interface whose address changes. And it applies trunks only when it connects an interface.
// Nothing signals a change of bridge or VLAN to the container, which keeps its address from DHCP or SLAAC.
// It adds a new IPv6 address before it deletes the old one, which fails if they differ only in the prefix length.
// For the default route, see route.go.

// Stale has what a running container still works with in place of its configuration. Its entries are "hostname",
// or a slot and a property, such as "net0.ip". Private state stores it, so their form never changes.
type Stale map[string]string

const hostnameKey = "hostname"

// byHost is the addressing of an interface that the node configures.
const byHost = "host"

// leaseSuffix ends the entry of a family whose address from DHCP or SLAAC is from another network, such as "net0.ip-lease".
const leaseSuffix = "-lease"

// HasOldLease reports whether an interface still uses DHCP or SLAAC, and has the address of a network that it has left.
func (s Stale) HasOldLease(slot string) bool {
	return slices.ContainsFunc([]string{slot + ".ip", slot + ".ip6"}, func(entry string) bool {
		_, changesMethod := s[entry]
		return s[entry+leaseSuffix] != "" && !changesMethod
	})
}

// Keys returns the sorted configuration keys that wait for a start.
func (s Stale) Keys() (keys []string) {
	for entry := range s {
		key, _, _ := strings.Cut(entry, ".")
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// After returns what is stale once the configuration of the running container has changed. See [Steps.StandardBridges].
func (s Stale) After(before, after map[string]string, standardBridges []string) Stale {
	next, was, is := Stale(maps.Collect(maps.All(s))), ValuesOf(before), ValuesOf(after)
	for _, f := range families {
		next.writeRoute(&routeChange{family: f, before: was, after: is})
	}
	for _, key := range is.Changed(was) {
		next.write(key, was.Get(key), is.Get(key), standardBridges)
	}
	return next
}

// ForgetMatching drops the entries in which a configuration has the value that the container works with. lastKnown has
// the devices of the last state, because an interface that somebody has replaced since has lost its former values.
func (s Stale) ForgetMatching(config, lastKnown map[string]string) {
	values, former := ValuesOf(config), ValuesOf(lastKnown)
	for _, f := range families {
		s.writeRoute(&routeChange{family: f, before: values, after: values})
	}
	for _, key := range s.Keys() {
		change := interfaceChange{before: former.Get(key), after: values.Get(key)}
		if lastKnown[key] == "" || !change.changes("name", "hwaddr") {
			change.before = change.after
		}
		s.write(key, change.before, change.after, nil)
	}
}

// write follows the change of one key, and reports whether the values were known well enough for that.
func (s Stale) write(key string, before, after Value, standardBridges []string) (isCertain bool) {
	switch {
	case key == hostnameKey:
		was, knowsOld := before.Plain()
		is, knowsNew := after.Plain()
		s.set(key, s.inEffect(key, was), is)
		return knowsOld && knowsNew
	case !guestconfig.NetworkSlots.Has(key):
		return true
	case after.Exists() == No:
		maps.DeleteFunc(s, func(entry, _ string) bool { return strings.HasPrefix(entry, key+".") })
		return true
	}
	change := &interfaceChange{before: before, after: after}
	for _, family := range []string{"ip", "ip6"} {
		entry, wanted := key+"."+family, change.addressing(after, family)
		former := s.inEffect(entry, change.addressing(before, family))
		s.set(entry, change.addressingInEffect(family, former, wanted), wanted)
		lease := entry + leaseSuffix
		if change.keepsLease(family, former) {
			s.set(lease, s.inEffect(lease, change.network(before)), change.network(after))
		} else {
			delete(s, lease)
		}
	}
	entry, wanted := key+".addresses6", change.address6(after)
	s.set(entry, change.addresses6InEffect(s.inEffect(entry, change.address6(before))), wanted)
	entry, wanted = key+".trunks", change.read(after, "trunks")
	trunks := s.inEffect(entry, change.read(before, "trunks"))
	if trunks != wanted && change.changes(interruptingInContainer...) {
		trunks = wanted
	}
	s.set(entry, trunks, wanted)
	entry, wanted = key+".mtu", change.read(after, "mtu")
	s.set(entry, change.mtuInEffect(s.inEffect(entry, change.read(before, "mtu")), wanted, standardBridges), wanted)
	return !change.isOpen
}

func (s Stale) inEffect(entry, configured string) string {
	if value, isStale := s[entry]; isStale {
		return value
	}
	return configured
}

func (s Stale) set(entry, inEffect, wanted string) {
	if s[entry] = inEffect; inEffect == wanted {
		delete(s, entry)
	}
}

// interfaceChange is the change of a container's network interface. isOpen is set once an unknown property was read.
type interfaceChange struct {
	before, after Value
	isOpen        bool
}

func (c *interfaceChange) read(device Value, property string) string {
	text, _ := device.Property(property)
	c.isOpen = c.isOpen || !device.Knows(property)
	return text
}

// changes reports whether the interface is new, or differs in one of some properties.
func (c *interfaceChange) changes(properties ...string) bool {
	return c.before.Exists() == No || slices.ContainsFunc(properties, func(name string) bool { return c.read(c.before, name) != c.read(c.after, name) })
}

// addressing returns who gets the address of a family: "dhcp" or "auto" inside the container, the node, or nobody.
func (c *interfaceChange) addressing(device Value, family string) string {
	switch address := c.read(device, family); {
	case address == "" || address == "manual":
		return ""
	case c.read(device, "host-managed") == "1":
		return byHost
	case strings.Contains(address, "/"):
		return ""
	default:
		return address
	}
}

// addressingInEffect returns the addressing that the interface has after the change.
func (c *interfaceChange) addressingInEffect(family, former, wanted string) string {
	if former == "" && wanted == "" {
		return ""
	}
	isCreated, isInside := c.changes("name", "hwaddr"), former != "" && former != byHost
	switch {
	case !isCreated && (isInside || !c.changes(family)):
		return former
	case wanted == byHost, wanted == "auto" && isCreated: // The kernel does SLAAC on a new interface.
		return wanted
	}
	return ""
}

// keepsLease reports whether the interface has an address from DHCP or SLAAC that outlasts the change. former is
// its addressing in effect before the change.
func (c *interfaceChange) keepsLease(family, former string) bool {
	if former == "" || c.changes("name", "hwaddr") {
		return false
	}
	if former != byHost {
		return true
	}
	return c.read(c.before, family) == "dhcp" && !c.changes(family)
}

// network returns the bridge of an interface with its VLAN.
func (c *interfaceChange) network(device Value) string {
	return c.read(device, "bridge") + "," + c.read(device, "tag")
}

// address6 returns the static IPv6 address with its prefix length, in one spelling, or "".
func (c *interfaceChange) address6(device Value) string {
	if prefix, err := netip.ParsePrefix(c.read(device, ipv6.address)); err == nil {
		return prefix.String()
	}
	return ""
}

func isSameAddress(prefix, other string) bool {
	address, _, _ := strings.Cut(prefix, "/")
	return strings.HasPrefix(other, address+"/")
}

// keepsAddress6 reports whether the IPv6 address gets only another prefix length or spelling. Proxmox VE then skips the gateway too.
func (c *interfaceChange) keepsAddress6() bool {
	return c.changes(ipv6.address) && isSameAddress(c.address6(c.before), c.address6(c.after))
}

// addresses6InEffect returns the static IPv6 addresses that the interface has after the change, separated by spaces.
func (c *interfaceChange) addresses6InEffect(former string) string {
	old, wanted, addresses := c.address6(c.before), c.address6(c.after), strings.Fields(former)
	switch {
	case former == "" || former == wanted || c.changes("name", "hwaddr"):
		return wanted
	case !c.changes(ipv6.address) || slices.ContainsFunc(addresses, func(each string) bool { return isSameAddress(wanted, each) }):
		return former
	}
	addresses = slices.DeleteFunc(addresses, func(each string) bool { return each == old })
	return strings.TrimSpace(strings.Join(append(addresses, wanted), " "))
}

// mtuInEffect returns the MTU that the interface has after the change, or "" for its bridge's. If that is the wanted
// one, it has the same spelling.
func (c *interfaceChange) mtuInEffect(former, wanted string, standardBridges []string) string {
	if former != "" && c.changes("name", "hwaddr") {
		former = ""
	}
	isStandard := func(mtu string, device Value) bool {
		return mtu == "1500" || (mtu == "" && slices.Contains(standardBridges, c.read(device, "bridge")))
	}
	first := c.before
	if first.Exists() == No {
		first = c.after
	}
	if former != wanted && isStandard(wanted, c.after) && isStandard(former, first) {
		return wanted
	}
	return former
}

// isRunningContainer reports whether changes can become [Stale].
func (r *run) isRunningContainer() bool { return r.isUp && r.Kind == guestconfig.KindContainer }

// staleSoFar returns a copy of what the container has not taken of earlier applies, unless it was restarted since.
func (r *run) staleSoFar() Stale {
	stale := Stale{}
	if r.GoesDown == No {
		maps.Copy(stale, r.steps.Stale)
	}
	return stale
}

// staysStale tells whether a key of a running container still waits for a start after a write, apart from the default routes.
func (r *run) staysStale(key string, before, after Value) Fact {
	if !r.isRunningContainer() {
		return No
	}
	stale := r.staleSoFar()
	for _, f := range families {
		stale.takeRoute(f)
	}
	isCertain := stale.write(key, before, after, r.steps.StandardBridges)
	return Known(slices.Contains(stale.Keys(), key)).Unless(!isCertain)
}
