package pvelab

import (
	"regexp"
	"slices"
	"strings"
)

// joinSwitch adds a new Open vSwitch port to its bridge.
func (i interfaces) joinSwitch(name string, p params) error {
	if kind := p.str("type"); kind != "OVSIntPort" && kind != "OVSBond" {
		return nil
	}
	to := p.str("ovs_bridge")
	bridge := i.byName[to]
	var text string
	switch {
	case to == "":
		text = "parameter is required"
	case bridge == nil:
		text = "bridge '" + to + "' does not exist"
	case bridge["type"] != "OVSBridge":
		text = "interface '" + to + "' is no OVS bridge"
	default:
		bridge["ovs_ports"] = strings.TrimSpace(bridge.text("ovs_ports") + " " + name)
		return nil
	}
	return badParams(map[string]string{"ovs_bridge": text})
}

func isOVSPort(kind any) bool { return kind == "OVSPort" || kind == "OVSIntPort" || kind == "OVSBond" }

// physicalRE matches the names that PVE treats as physical NICs.
var physicalRE = regexp.MustCompile(`^(eth\d+|en[^:.]+|ib[^:.]+|(nic|if)\d+)$`)

// wireSwitches does what PVE's writer does for Open vSwitch: a port that no bridge lists becomes a
// plain interface without settings, and a NIC that a bridge lists becomes its port.
func (i interfaces) wireSwitches() error {
	for _, name := range i.order {
		if !isOVSPort(i.byName[name]["type"]) || i.portOf(name, name) != "" {
			continue
		}
		switch i.byName[name] = (iface{"type": "unknown"}); {
		case physicalRE.MatchString(name):
			i.byName[name]["type"] = "eth"
		case bondRE.MatchString(name):
			i.byName[name]["type"] = "bond"
		}
	}
	for _, name := range i.order {
		for _, each := range i.byName[name].list("ovs_ports") {
			switch port := i.byName[each]; {
			case port == nil:
				return fail("OVS bridge '%s' - unable to find port '%s'", name, each)
			case port["type"] == "eth":
				port["type"], port["ovs_bridge"] = "OVSPort", name
			case isOVSPort(port["type"]):
				port["ovs_bridge"] = name
			default:
				return fail("interface '%s' is not defined as OVS port/bond", each)
			}
			if err := i.checkMTU(name, each); err != nil {
				return err
			}
		}
	}
	return nil
}

// normalizeOVSPort normalizes a port or a bond to what PVE reads back. PVE parses the options into a
// hash, which loses their order and any words without "=". The lab returns them in reverse sorted
// order.
func (f iface) normalizeOVSPort(name string) {
	f["ovs_type"], f["autostart"] = f["type"], 1
	options := map[string]string{}
	for word := range strings.FieldsSeq(f.text("ovs_options")) {
		if key, _, ok := strings.Cut(word, "="); ok && key != "" {
			options[key] = word
		}
	}
	if tag := options["tag"]; tag != "" && f["ovs_tag"] == nil {
		f["ovs_tag"] = strings.TrimPrefix(tag, "tag=")
	}
	delete(options, "tag")
	if f["type"] == "OVSBond" {
		f["bond_mode"] = orDefault(f.text("bond_mode"), "active-backup")
		delete(options, "bond_mode")
		delete(options, "lacp")
	}
	var kept []string
	for _, key := range slices.Backward(sortedKeys(options)) {
		kept = append(kept, options[key])
	}
	if f["ovs_options"] = strings.Join(kept, " "); kept == nil {
		delete(f, "ovs_options")
	}
	if (f["type"] == "OVSBond") != bondRE.MatchString(name) || f["type"] == "OVSIntPort" && physicalRE.MatchString(name) {
		f["type"] = "unknown" // PVE recognizes these types by name.
	}
}

// writtenOVSOptions returns the ovs_options line, which also contains the tag and a bond's mode.
func (f iface) writtenOVSOptions() string {
	options := strings.Fields(f.text("ovs_options"))
	if tag := f.text("ovs_tag"); tag != "" {
		options = append(options, "tag="+tag)
	}
	if mode, lacp := strings.CutPrefix(f.text("bond_mode"), "lacp-"); lacp {
		options = append(options, "lacp=active", "bond_mode="+mode)
	} else if mode != "" {
		options = append(options, "bond_mode="+mode)
	}
	return strings.Join(options, " ")
}
