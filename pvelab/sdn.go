package pvelab

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"terraform-provider-proxmox/pvelab/internal/guestconf"
	"terraform-provider-proxmox/pvelab/internal/sectiontypes"
)

// sdnState is the last applied SDN configuration: a copy of each file, by name.
type sdnState struct {
	sdn struct {
		running map[string]*objectFile
		version int
		// lockToken is "" unless the configuration is locked.
		lockToken string
	}
}

const (
	sdnPath         = "/cluster/sdn"
	zonesFile       = "sdn/zones.cfg"
	vnetsFile       = "sdn/vnets.cfg"
	subnetsFile     = "sdn/subnets.cfg"
	controllersFile = "sdn/controllers.cfg"
	dnsFile         = "sdn/dns.cfg"
)

var sdnFiles = []string{zonesFile, vnetsFile, subnetsFile, controllersFile, fabricsFile, fabricNodesFile, prefixListsFile, routeMapsFile}

func (l *Lab) routeSDN() {
	l.handle("GET", sdnPath, sdnIndex)
	l.handle("PUT", sdnPath, sdnApply)
	l.serveSDN(l.sdnZones())
	l.serveSDN(sdnVnets())
	l.serveSDN(sdnSubnets())
	l.serveSDN(l.sdnControllers())
	l.serveSDN(sdnDNS())
	l.routeSDNLock()
	l.routeFabrics()
	l.routeSDNFilters()
	l.routeNodeSDN()
}

func sdnIndex(c *call) (any, error) {
	names := c.lab.index(words("vnets zones controllers ipams dns fabrics prefix-lists route-maps"), sdnFabrics, "fabrics")
	return subdirs("id", c.lab.index(names, routeFilters, "prefix-lists", "route-maps")...), nil
}

// sdnKind returns the settings that all kinds of SDN object share.
func sdnKind(name, key, file string) *objectKind {
	return &objectKind{
		list: sdnPath + "/" + name, key: key, file: file, withDigest: true, named: true,
		view:   func(c *call) *objectFile { return c.sdnFile(file) },
		exists: idError("sdn " + key + " object ID '%s' already defined"),
		missing: map[string]idErrorFunc{
			http.MethodGet: idError("sdn '%s' does not exist"), http.MethodPut: idError("sdn '%s' does not exist"), http.MethodDelete: idError("sdn '%s' does not exist"),
		},
		errorPrefix: map[string]string{
			http.MethodPost: "create sdn " + key + " object failed", http.MethodPut: "update sdn " + key + " object failed",
			http.MethodDelete: "delete sdn " + key + " object failed",
		},
	}
}

var sdnPrivileges = words("SDN.Audit SDN.Allocate")

// anyZone lists the properties common to all zone types.
const anyZone = "nodes mtu dns reversedns dnszone ipam "

func (l *Lab) sdnZones() *objectKind {
	k := sdnKind("zones", "zone", zonesFile)
	k.types = map[string]sectiontypes.Properties{
		"simple": {Optional: words(anyZone + "dhcp dedicated-vrf route")},
		"vlan":   {Required: words("bridge"), Optional: words(anyZone + "bridge-disable-mac-learning")},
		"qinq":   {Required: words("tag bridge"), Optional: words(anyZone + "bridge-disable-mac-learning vlan-protocol")},
		"vxlan":  {Optional: words(anyZone + "peers vxlan-port fabric")},
		"evpn": {
			Required: words("vrf-vxlan controller"),
			Optional: words(anyZone + "exitnodes exitnodes-local-routing exitnodes-primary advertise-subnets disable-arp-nd-suppression bridge-disable-mac-learning rt-import vxlan-port mac"),
		},
	}
	if !l.has(sdnFabrics) {
		k.types["vxlan"] = sectiontypes.Properties{Required: words("peers"), Optional: words(anyZone + "vxlan-port")}
	}
	for method := range k.missing {
		k.missing[method] = l.missingZone(method)
	}
	k.check = checkZone
	k.checkNotInUse = func(c *call, id string) error {
		if err := c.checkZoneRoutes(c.lab.objectFile(zonesFile).byID[id], nil); err != nil {
			return err
		}
		return c.sdnUse(vnetsFile, "zone", id, "zone %s is used by vnet %s", "Network/SDN/Zones/Plugin.pm", lineZoneUsed)
	}
	k.visible = func(c *call, id string, _ params) bool { return c.canAny("/sdn/zones/"+id, sdnPrivileges...) }
	return k
}

func (l *Lab) sdnControllers() *objectKind {
	k := sdnKind("controllers", "controller", controllersFile)
	k.types = map[string]sectiontypes.Properties{
		"evpn": {Required: words("asn"), Optional: words("peers fabric")},
		"bgp":  {Required: words("node asn peers"), Optional: words("bgp-multipath-as-path-relax ebgp ebgp-multihop loopback")},
		"isis": {Required: words("isis-domain isis-net isis-ifaces node"), Optional: words("loopback")},
	}
	if !l.has(sdnFabrics) {
		k.types["evpn"] = sectiontypes.Properties{Required: words("asn peers")}
	}
	for method := range k.missing {
		k.missing[method] = l.missingController
	}
	k.check = checkController
	k.checkNotInUse = func(c *call, id string) error {
		return c.sdnUse(zonesFile, "controller", id, "controller %s is used by %s", "Network/SDN/Controllers/EvpnPlugin.pm", lineControllerUsed)
	}
	k.visible = func(c *call, id string, _ params) bool { return c.canAny("/sdn/controllers/"+id, sdnPrivileges...) }
	return k
}

// checkController rejects a second EVPN controller, and one with both or neither of peers and a fabric.
func checkController(c *call, id string, conf params) error {
	for other, each := range c.lab.objectFile(controllersFile).byID {
		if other != id && conf["type"] == "evpn" && each["type"] == "evpn" {
			return fail("only 1 global evpn controller can be defined")
		}
	}
	if conf["type"] == "evpn" && conf.has("peers") == conf.has("fabric") {
		return fail("must have exactly one of peers / fabric defined")
	}
	return nil
}

// sdnDNS describes the DNS servers that zones refer to. The lab never contacts them.
func sdnDNS() *objectKind {
	k := sdnKind("dns", "dns", dnsFile)
	k.types = map[string]sectiontypes.Properties{"powerdns": {Required: words("url key"), Optional: words("ttl reversemaskv6 fingerprint")}}
	k.view = nil
	k.visible = func(c *call, id string, _ params) bool { return c.canAny("/sdn/dns/"+id, sdnPrivileges...) }
	return k
}

// sdnUse rejects the deletion of an object that another object in file refers to.
func (c *call) sdnUse(file, key, id, text, module string, at perlLine) error {
	f := c.lab.objectFile(file)
	for _, other := range f.order {
		if f.byID[other].str(key) == id {
			return fail(text+"%s", id, other, c.lab.perlLine(module, at))
		}
	}
	return nil
}

// checkZoneServices rejects changing the IPAM of a zone with subnets, and DNS settings without a
// server. The call itself must name the server, even if the zone already has one.
func checkZoneServices(c *call, id string, conf params) error {
	if old := c.lab.objectFile(zonesFile).byID[id]; old != nil && old.str("ipam") != conf.str("ipam") {
		if slices.ContainsFunc(c.lab.objectFile(subnetsFile).order, func(subnet string) bool { return strings.HasPrefix(subnet, id+"-") }) {
			return badParams(map[string]string{"ipam": "can't change ipam if a subnet is already defined in this zone"})
		}
	}
	for _, key := range words("dns reversedns") {
		if server := c.params.str(key); server != "" && c.lab.objectFile(dnsFile).byID[server] == nil {
			return badParams(map[string]string{key: server + " don't exist"})
		}
	}
	if c.params.str("dnszone") != "" && c.params.str("dns") == "" {
		return badParams(map[string]string{"dnszone": "missing dns server"})
	}
	return nil
}

func checkZone(c *call, id string, conf params) error {
	if err := c.checkZoneReferences(); err != nil {
		return err
	}
	if err := checkZoneServices(c, id, conf); err != nil {
		return err
	}
	for _, k := range []string{"nodes", "exitnodes"} {
		if conf.has(k) {
			conf[k] = strings.Join(slices.Sorted(slices.Values(conf.list(k))), ",")
		}
	}
	switch conf["type"] {
	case "simple":
		return c.checkZoneRoutes(c.lab.objectFile(zonesFile).byID[id], conf)
	case "vxlan":
		if conf.has("peers") == conf.has("fabric") {
			const text = "must have exactly one of peers / fabric defined"
			return badParams(map[string]string{"peers": text, "fabric": text})
		}
	case "evpn":
		if c.lab.objectFile(controllersFile).byID[conf.str("controller")] == nil {
			return c.lab.unknownController(conf.str("controller"))
		}
		for other, each := range c.lab.objectFile(zonesFile).byID {
			if other != id && each.str("vrf-vxlan") == conf.str("vrf-vxlan") {
				return fail("vrf-vxlan %s is already declared in %s", conf["vrf-vxlan"], other)
			}
		}
		if !conf.has("mac") {
			conf["mac"] = guestconf.RandomMAC()
		}
	}
	return nil
}

// sdnFile returns the view that a GET reads: the configuration, the running configuration, or the
// latter with its pending changes.
func (c *call) sdnFile(name string) *objectFile {
	running := c.lab.runningSDN(name)
	switch {
	case c.params.boolean("pending"):
		return pendingSDN(running, c.lab.objectFile(name))
	case c.params.boolean("running"):
		return running
	default:
		return c.lab.objectFile(name)
	}
}

func (l *Lab) runningSDN(name string) *objectFile {
	if f := l.sdn.running[name]; f != nil {
		return f
	}
	return &objectFile{}
}

// pendingSDN returns the running objects, each with its pending changes.
func pendingSDN(running, configured *objectFile) *objectFile {
	out := &objectFile{byID: map[string]params{}}
	for _, id := range running.order {
		out.set(id, pendingObject(running.byID[id], configured.byID[id]))
	}
	for _, id := range configured.order {
		if running.byID[id] == nil {
			out.set(id, pendingObject(nil, configured.byID[id]))
		}
	}
	return out
}

func pendingObject(running, configured params) params {
	out, waits := maps.Clone(running), params{}
	state := ""
	switch {
	case configured == nil:
		state = "deleted"
	case running == nil:
		out, state = params{"type": configured["type"]}, "new"
	}
	for name, value := range configured {
		if name != "type" && text(value) != text(running[name]) {
			waits[name] = value
		}
	}
	for name := range running {
		if configured != nil && !configured.has(name) {
			waits[name] = "deleted"
		}
	}
	if state == "" && len(waits) > 0 {
		state = "changed"
	}
	if state != "" {
		out["state"], out["pending"] = state, waits
	}
	return out
}

// commitSDN makes the configuration the running one, which each node loads at its next reload.
func (l *Lab) commitSDN() {
	l.sdn.version++
	l.sdn.running = map[string]*objectFile{}
	for _, name := range sdnFiles {
		l.sdn.running[name] = l.objectFile(name).copy()
	}
}

// sdnApply applies the configuration and reloads the network on every node. A failure on a node
// appears only in the task log.
func sdnApply(c *call) (any, error) {
	l := c.lab
	if err := c.checkSDNLock("could not commit SDN config"); err != nil {
		return nil, err
	}
	if err := l.pruneSDNAccess(); err != nil {
		return nil, err
	}
	if !c.params.has("release-lock") || c.params.boolean("release-lock") {
		l.sdn.lockToken = ""
	}
	l.commitSDN()
	asRoot := &call{lab: l, auth: principal{user: rootUser}, instant: c.instant}
	return l.startTask(c, c.node, "reloadnetworkall", "", func(t *task) error {
		for _, name := range l.configuredNodes() {
			t.logf("%s: reloading network config", name)
			var upid string
			l.locked(func() {
				if l.nodes[name].online {
					upid = l.reloadNetwork(asRoot, name)
				}
			})
			reload, _ := l.tasks.find(name, upid)
			if reload == nil {
				t.logf("command 'pvesh set /nodes/%s/network --regenerate-frr 0' failed: exit code 255", name)
				continue
			}
			<-reload.done
		}
		return nil
	}), nil
}
