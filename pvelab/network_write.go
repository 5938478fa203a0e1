package pvelab

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

var noInterface = badParams(map[string]string{"iface": "interface does not exist"})

func networkCreate(c *call) (any, error) {
	n, name := c.lab.nodes[c.node], c.params.str("iface")
	file := n.configured().clone()
	if file.byName[name] != nil {
		return nil, badParams(map[string]string{"iface": "interface already exists"})
	}
	if n.lacksOVS && strings.HasPrefix(c.params.str("type"), "OVS") {
		return nil, fail("Open VSwitch is not installed (need package 'openvswitch-switch')")
	}
	if err := file.joinSwitch(name, c.params); err != nil {
		return nil, err
	}
	return null(n.write(c, file, name, iface{}))
}

func networkUpdate(c *call) (any, error) {
	n, name := c.lab.nodes[c.node], c.params.str("iface")
	file := n.configured().clone()
	f := file.byName[name]
	if f == nil {
		return nil, noInterface
	}
	for _, k := range c.params.list("delete") {
		delete(f, k)
		if k == "cidr" || k == "cidr6" {
			family := strings.TrimPrefix(k, "cidr")
			delete(f, "address"+family)
			delete(f, "netmask"+family)
		}
	}
	return null(n.write(c, file, name, f))
}

// null responds with null, or with the error.
func null(err error) (any, error) { return nil, err }

// write applies a request's parameters to an interface and stores the result as the pending file.
func (n *node) write(c *call, file interfaces, name string, f iface) error {
	if err := splitCIDR(c.params); err != nil {
		return err
	}
	for _, check := range []func(params, string) error{file.gatewaysFree, file.portsFree} {
		if err := check(c.params, name); err != nil {
			return err
		}
	}
	if err := checkHostIPv6(c.params.str("address6")); err != nil {
		return err
	}
	f.deriveMethods(c.params)
	for _, k := range c.params.names() {
		if !slices.Contains(words("node iface delete"), k) {
			f.apply(k, c.params.str(k))
		}
	}
	created := ""
	if file.byName[name] == nil {
		created = name
	}
	file.set(name, f)
	return n.stageNetwork(c.lab, file, created)
}

// stageNetwork validates a file and makes it the pending one. created names a new interface that has no
// position in the file yet.
func (n *node) stageNetwork(l *Lab, file interfaces, created string) error {
	if err := file.check(l); err != nil {
		return err
	}
	file.normalize(created)
	file.generated = true
	n.pendingNetwork = &file
	return nil
}

// splitCIDR converts the cidr parameters to address and netmask.
func splitCIDR(p params) error {
	for _, family := range []string{"", "6"} {
		cidr := p.str("cidr" + family)
		if cidr == "" {
			continue
		}
		for _, k := range []string{"address" + family, "netmask" + family} {
			if p.has(k) {
				return badParams(map[string]string{k: k + " conflicts with cidr" + family})
			}
		}
		p["address"+family], p["netmask"+family], _ = strings.Cut(cidr, "/")
		delete(p, "cidr"+family)
	}
	return nil
}

// deriveMethods derives the methods and families only from the addresses in the request. An address that
// an update omits is therefore dropped, or written with the method manual.
func (f iface) deriveMethods(p params) {
	families := []string{}
	for _, family := range []string{"", "6"} {
		if f["method"+family] = "manual"; p.has("address" + family) {
			f["method"+family] = "static"
			families = append(families, "inet"+family)
		}
	}
	if len(families) == 0 {
		families = []string{"inet"}
	}
	f["families"] = families
}

// apply sets a key as it reads back from the file.
func (f iface) apply(k, v string) {
	switch k {
	case "autostart":
		delete(f, k)
		if v == "1" {
			f[k] = 1
		}
	case "bridge_vlan_aware":
		f[k] = 1 // PVE checks only whether it is defined, so 0 also enables it.
	case "comments", "comments6":
		if f[k] = storedComments(v); f[k] == "" {
			delete(f, k)
		}
	case "bridge_vids", "slaves", "bridge_ports":
		f[k] = strings.Join(splitList(v), " ")
	default:
		f[k] = v
	}
}

// storedComments returns comments as they read back, without trailing whitespace on each line.
func storedComments(sent string) string {
	if sent == "0" {
		return ""
	}
	var b strings.Builder
	for line := range strings.Lines(strings.TrimRight(sent, "\n")) {
		b.WriteString(strings.TrimRight(line, " \t\r\n") + "\n")
	}
	return b.String()
}

func networkDelete(c *call) (any, error) {
	n, name := c.lab.nodes[c.node], c.params.str("iface")
	file := n.configured().clone()
	f := file.byName[name]
	if f == nil {
		return nil, noInterface
	}
	if bridge := file.byName[f.text("ovs_bridge")]; bridge != nil {
		bridge["ovs_ports"] = strings.Join(slices.DeleteFunc(bridge.list("ovs_ports"), func(p string) bool { return p == name }), " ")
	}
	file.remove(name)
	return null(n.stageNetwork(c.lab, file, ""))
}

func networkRevert(c *call) (any, error) {
	c.lab.nodes[c.node].pendingNetwork = nil
	return nullResponse(c)
}

func networkApply(c *call) (any, error) { return c.lab.reloadNetwork(c, c.node), nil }

// reloadNetwork applies a node's pending network changes and its part of the SDN.
func (l *Lab) reloadNetwork(c *call, name string) (upid string) {
	n := l.nodes[name]
	before := n.network
	n.takePending()
	n.releasedPorts = n.network.portsLostSince(before)
	return l.startTask(c, name, "srvreload", "networking", func(t *task) error {
		if err := t.sleep(500 * time.Millisecond); err != nil {
			return err
		}
		var failures []string
		l.locked(func() {
			n.reload(before)
			failures = n.attachPorts()
		})
		for _, line := range failures {
			t.logf("%s", line)
		}
		if len(failures) > 0 {
			return fail("command 'ifreload -a' failed: exit code 1") // All other interfaces are configured.
		}
		return nil
	})
}

// takePending makes the pending file the current one.
func (n *node) takePending() {
	if n.pendingNetwork != nil {
		n.previousNetwork, n.network, n.pendingNetwork = n.network, *n.pendingNetwork, nil
	}
}

// reload brings up autostart interfaces and takes down deleted ones. A node whose address no frame
// reaches goes offline.
func (n *node) reload(before interfaces) {
	n.bringUp()
	// A device that leaves the SDN's file is deleted, even if guests use it too.
	devices := n.generateSDN(before)
	maps.DeleteFunc(n.guestVLANs, func(name, _ string) bool { return n.sdnDevices.ports[name] != "" && devices.ports[name] == "" })
	n.sdnVersion, n.sdnDevices = n.lab.sdn.version, devices
	if !n.hasAddress() {
		n.lab.dropNode(n.name)
	}
}

func (n *node) bringUp() {
	maps.DeleteFunc(n.active, func(name string, _ bool) bool { return n.network.byName[name] == nil })
	for name, f := range n.network.byName {
		if f["autostart"] == 1 {
			n.active[name] = true
		}
	}
}

// checkHostIPv6 rejects addresses that a host cannot have.
func checkHostIPv6(address string) error {
	if !strings.HasPrefix(strings.ToLower(address), "2001:db8:") {
		return nil
	}
	return badParams(map[string]string{
		"address": fmt.Sprintf("%s with type 'DOCUMENTATION', cannot be used as host IPv6 address.", address),
	})
}
