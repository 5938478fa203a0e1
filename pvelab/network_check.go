package pvelab

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// portKeys are the parameters that name an interface's ports.
var portKeys = words("bridge_ports ovs_ports slaves ovs_bonds")

// portsFree rejects ports that another interface uses.
func (i interfaces) portsFree(p params, name string) error {
	for _, k := range portKeys {
		for _, port := range p.list(k) {
			if other := i.portOf(port, name); other != "" {
				return badParams(map[string]string{k: fmt.Sprintf("%s is already used on interface '%s'.", port, other)})
			}
		}
	}
	return nil
}

// portOf returns the interface other than except that uses a port, or "".
func (i interfaces) portOf(port, except string) string {
	for _, name := range i.order {
		for _, k := range portKeys {
			if name != except && slices.Contains(i.byName[name].list(k), port) {
				return name
			}
		}
	}
	return ""
}

// gatewaysFree rejects a second default gateway.
func (i interfaces) gatewaysFree(p params, name string) error {
	for _, key := range []string{"gateway", "gateway6"} {
		what := map[string]string{"gateway": "Default gateway", "gateway6": "Default ipv6 gateway"}[key]
		for _, other := range i.order {
			if p.has(key) && other != name && i.byName[other][key] != nil {
				return badParams(map[string]string{key: fmt.Sprintf("%s already exists on interface '%s'.", what, other)})
			}
		}
	}
	return nil
}

// check rejects a configuration that cannot be written to the file.
func (i interfaces) check(l *Lab) error {
	if err := i.wireSwitches(); err != nil {
		return err
	}
	for _, name := range i.order {
		f := i.byName[name]
		check := map[any]func(string, iface) error{"OVSBond": i.checkOVSBond, "bond": i.checkBond, "bridge": i.checkBridge, "vlan": i.checkVLAN}[f["type"]]
		if check == nil {
			continue
		}
		err := check(name, f)
		if err == errNoRawDevice { //nolint:errorlint // the value itself.
			return fail("missing vlan-raw-device option%s", l.perlLine(interfacesModule(l), lineRawDevice))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// errNoRawDevice is the error for a VLAN without a parent device.
var errNoRawDevice = fail("missing vlan-raw-device option")

// interfacesModule returns the Perl module of PVE that writes the file.
func interfacesModule(l *Lab) string {
	if l.has(newPerlLines) {
		return "Network/Interfaces.pm"
	}
	return "INotify.pm"
}

func (i interfaces) checkBond(name string, f iface) error {
	for _, slave := range f.list("slaves") {
		if kind := i.byName[slave].text("type"); kind != "eth" && kind != "bond" {
			return fail("bond '%s' - wrong interface type on slave '%s' ('%s' != 'eth or bond')", name, slave, kind)
		}
		i.byName[slave]["autostart"] = 1
		if err := i.checkMTU(name, slave); err != nil {
			return err
		}
	}
	if primary := f.text("bond-primary"); primary != "" && f.text("slaves") != "" && !slices.Contains(f.list("slaves"), primary) {
		return fail("bond '%s' - bond-primary interface is not a slave", name)
	}
	return nil
}

func (i interfaces) checkOVSBond(name string, f iface) error {
	for _, slave := range f.list("ovs_bonds") {
		if kind := i.byName[slave].text("type"); kind != "eth" {
			return fail("OVS bond '%s' - wrong interface type on slave '%s' ('%s' != 'eth')", name, slave, kind)
		}
		i.byName[slave]["autostart"] = 1
		if err := i.checkMTU(name, slave); err != nil {
			return err
		}
	}
	return nil
}

func (i interfaces) checkBridge(name string, f iface) error {
	for _, port := range f.list("bridge_ports") {
		p := i.byName[port]
		switch {
		case p == nil && strings.Contains(port, "."):
			// A VLAN without a stanza has the MTU of its parent.
			parent, _, _ := strings.CutLast(port, ".")
			implied := interfaces{byName: map[string]iface{name: f, port: {"type": "vlan", "mtu": i.byName[parent].text("mtu")}}}
			if err := implied.checkMTU(port, name); err != nil {
				return err
			}
			continue
		case p == nil:
			return fail("bridge '%s' - unable to find bridge port '%s'", name, port)
		case p["method"] == "static" || p["method6"] == "static":
			return fail("iface %s - ip address can't be set on interface if bridged in %s", port, name)
		}
		if err := i.checkMTU(port, name); err != nil {
			return err
		}
	}
	return nil
}

func (i interfaces) checkVLAN(name string, f iface) error {
	parent, _, isDotted := strings.CutLast(name, ".")
	if !isDotted {
		parent = f.text("vlan-raw-device")
	}
	switch kind := i.byName[parent].text("type"); {
	case parent == "":
		return errNoRawDevice
	case !isDotted && !vlanNameRE.MatchString(name) && f["vlan-id"] == nil:
		return fail("missing vlan-id option")
	case i.byName[parent] == nil:
		return fail("vlan '%s' - unable to find parent '%s'", name, parent)
	case !slices.Contains(words("eth bridge bond vlan"), kind):
		return fail("vlan '%s' - wrong interface type on parent '%s' ('%s' != 'eth|bond|bridge|vlan' )", name, parent, kind)
	}
	return i.checkMTU(parent, name)
}

// checkMTU rejects an MTU larger than the parent interface's.
func (i interfaces) checkMTU(parent, child string) error {
	size := i.byName[child].text("mtu")
	below := orDefault(i.byName[parent].text("mtu"), "1500")
	if size == "" || i.byName[parent]["type"] == "bond" && i.byName[parent].text("mtu") == "" || number(below) >= number(size) {
		return nil
	}
	return fail("interface '%s' - mtu %s is lower than '%s' - mtu %s", parent, below, child, size)
}

// normalize normalizes the interfaces to what PVE reads back after writing them: in its order, with
// defaults, and without what the file cannot express.
func (i *interfaces) normalize(created string) {
	places := map[string]int{}
	for _, name := range i.order {
		places[name] = i.sortKey(name, name == created)
	}
	slices.SortFunc(i.order, func(a, b string) int {
		return cmp.Or(cmp.Compare(places[a], places[b]), strings.Compare(a, b))
	})
	for name, f := range i.byName {
		f.normalize(name)
	}
}

// ifaceTypeOrder are the sort weights of the interface types in the file.
var ifaceTypeOrder = map[string]int{
	"eth": 200000, "OVSPort": 200000, "OVSIntPort": 300000, "OVSBond": 400000, "bond": 400000,
	"bridge": 500000, "OVSBridge": 500000, "vlan": 600000,
}

// sortKey returns an interface's sort key: the type of its base interface first, then its previous
// position. A new interface sorts last within its type.
func (i *interfaces) sortKey(name string, created bool) int {
	const unplaced = 50000
	root, rest, _ := strings.Cut(name, ".")
	place := ifaceTypeOrder[i.byName[root].text("type")]
	if rest != "" {
		place++
	}
	if created {
		return place + unplaced
	}
	return place + slices.Index(i.order, name)
}

var (
	bondRE     = regexp.MustCompile(`^bond\d+$`)
	vlanNameRE = regexp.MustCompile(`^vlan(\d+)$`)
)

// normalize fills in an interface's defaults and drops the properties that are not written for its
// type and address families.
func (f iface) normalize(name string) {
	families, _ := f["families"].([]string)
	for _, family := range []string{"", "6"} {
		if families != nil && !slices.Contains(families, "inet"+family) {
			for _, k := range words("address netmask gateway options") {
				delete(f, k+family)
			}
		}
	}
	usual := func(k, v string) {
		if f[k] == nil {
			f[k] = v
		}
	}
	switch f["type"] {
	case "bridge":
		usual("bridge_ports", "")
		usual("bridge_stp", "off")
		if f["bridge_stp"] == "off" {
			usual("bridge_fd", "0")
		}
		if f["bridge_vlan_aware"] == nil {
			delete(f, "bridge_vids")
			break
		}
		usual("bridge_vids", "2-4094")
	case "bond":
		f.normalizeBond(name, usual)
	case "vlan":
		if raw, id, ok := strings.CutLast(name, "."); ok {
			f["vlan-raw-device"], f["vlan-id"] = raw, id
		} else if m := vlanNameRE.FindStringSubmatch(name); m != nil {
			f["vlan-id"] = m[1]
		}
	case "OVSBridge":
		f["ovs_type"] = f["type"]
	case "OVSIntPort", "OVSBond", "OVSPort":
		f.normalizeOVSPort(name)
	}
}

func (f iface) normalizeBond(name string, usual func(k, v string)) {
	usual("slaves", "")
	usual("bond_miimon", "100")
	usual("bond_mode", "balance-rr")
	if f["bond_mode"] != "balance-xor" && f["bond_mode"] != "802.3ad" {
		delete(f, "bond_xmit_hash_policy")
	}
	if f["bond_mode"] != "active-backup" {
		delete(f, "bond-primary")
	}
	if !bondRE.MatchString(name) {
		f["type"] = "unknown" // PVE recognizes bonds by name.
	}
}
