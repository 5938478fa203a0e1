package pvelab

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// PVE keeps fabrics and their nodes in one file, with one digest. A node's ID is "<fabric>_<node>".
const (
	fabricsFile     = "sdn/fabrics.cfg"
	fabricNodesFile = "sdn/fabrics.cfg nodes"
)

func (l *Lab) routeFabrics() {
	const fabrics, nodes = sdnPath + "/fabrics/fabric", sdnPath + "/fabrics/node/{fabric_id}"
	l.handle("GET", sdnPath+"/fabrics/all", listFabricsAndNodes)
	l.handle("GET", sdnPath+"/fabrics/node", listNodesOfAllFabrics)
	l.handle("GET", fabrics, listFabrics)
	l.handle("GET", fabrics+"/{id}", func(c *call) (any, error) { return c.showFabricSection(c.lab.fabrics().fabric(c.params.str("id"))) })
	l.handle("POST", fabrics, changingFabrics("adding fabric", addFabric))
	l.handle("PUT", fabrics+"/{id}", changingFabrics("updating fabric", updateFabric))
	l.handle("DELETE", fabrics+"/{id}", changingFabrics("deleting fabric", deleteFabric))
	l.handle("GET", nodes, listFabricNodes)
	l.handle("GET", nodes+"/{node_id}", func(c *call) (any, error) { return c.showFabricSection(c.lab.fabrics().node(c.params)) })
	l.handle("POST", nodes, changingFabrics("adding node", addFabricNode))
	l.handle("PUT", nodes+"/{node_id}", changingFabrics("updating node", updateFabricNode))
	l.handle("DELETE", nodes+"/{node_id}", changingFabrics("deleting node", deleteFabricNode))
}

// fabricConfig is the content of the fabrics' file.
type fabricConfig struct{ fabrics, nodes *objectFile }

func (l *Lab) fabrics() fabricConfig {
	return fabricConfig{l.objectFile(fabricsFile), l.objectFile(fabricNodesFile)}
}

func (f fabricConfig) digest() string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(f.fabrics.digest()+f.nodes.digest())))
}

func (f fabricConfig) fabric(id string) (params, error) {
	if found := f.fabrics.byID[id]; found != nil {
		return found, nil
	}
	return nil, fail("fabric '%s' does not exist in configuration", id)
}

func fabricNodeID(p params) string { return p.str("fabric_id") + "_" + p.str("node_id") }

func (f fabricConfig) node(p params) (params, error) {
	if _, err := f.fabric(p.str("fabric_id")); err != nil {
		return nil, err
	}
	if found := f.nodes.byID[fabricNodeID(p)]; found != nil {
		return found, nil
	}
	return nil, fail("node '%s' does not exist in fabric '%s'", p.str("node_id"), p.str("fabric_id"))
}

func (f fabricConfig) nodesOf(fabric string) []params {
	var nodes []params
	for _, id := range sortedKeys(f.nodes.byID) {
		if node := f.nodes.byID[id]; node["fabric_id"] == fabric {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (c *call) showFabricSection(section params, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	out := map[string]any(maps.Clone(section))
	out["digest"] = c.lab.fabrics().digest()
	return out, nil
}

// listFabricSections lists a view of a file. A new section has even its ID and protocol only among its pending keys.
func (c *call) listFabricSections(name string, visible func(id string) bool) []map[string]any {
	file, out := c.sdnFile(name), []map[string]any{}
	for _, id := range file.order {
		if !visible(id) {
			continue
		}
		entry := map[string]any(maps.Clone(file.byID[id]))
		delete(entry, "type")
		if c.params.boolean("pending") || name == fabricNodesFile && !c.params.boolean("running") {
			entry["digest"] = c.lab.fabrics().digest()
		}
		out = append(out, entry)
	}
	return out
}

func listFabrics(c *call) (any, error) {
	return c.listFabricSections(fabricsFile, func(id string) bool { return c.canAny("/sdn/fabrics/"+id, sdnPrivileges...) }), nil
}

// seesFabricNode reports whether a list shows a node, which it looks up in the ACL under a name.
func (c *call) seesFabricNode(fabric, name string) bool {
	return c.canAny("/sdn/fabrics/"+fabric, sdnPrivileges...) && c.canAny("/nodes/"+name, "Sys.Audit", "Sys.Modify")
}

// listFabricsAndNodes takes a node's whole ID for its name, so privileges on a single node do not show it.
func listFabricsAndNodes(c *call) (any, error) {
	fabrics, err := listFabrics(c)
	return map[string]any{"fabrics": fabrics, "nodes": c.listFabricSections(fabricNodesFile, func(id string) bool {
		fabric, _, _ := strings.Cut(id, "_")
		return c.seesFabricNode(fabric, id)
	})}, err
}

// listNodesOfAllFabrics has a node only with the last of its fabrics.
func listNodesOfAllFabrics(c *call) (any, error) {
	last := map[string]string{}
	for _, id := range c.sdnFile(fabricNodesFile).order {
		fabric, node, _ := strings.Cut(id, "_")
		last[node] = max(last[node], fabric)
	}
	return c.listFabricSections(fabricNodesFile, func(id string) bool {
		fabric, node, _ := strings.Cut(id, "_")
		return last[node] == fabric && c.seesFabricNode(fabric, node)
	}), nil
}

// listFabricNodes needs the fabric in each configuration that it reads, so it has no pending view of a new or deleted one.
func listFabricNodes(c *call) (any, error) {
	fabric, pending, running := c.params.str("fabric_id"), c.params.boolean("pending"), c.params.boolean("running")
	if _, err := (fabricConfig{fabrics: c.lab.runningSDN(fabricsFile)}).fabric(fabric); err != nil && (pending || running) {
		return nil, err
	}
	if _, err := c.lab.fabrics().fabric(fabric); err != nil && (pending || !running) {
		return nil, err
	}
	return c.listFabricSections(fabricNodesFile, func(id string) bool {
		node, ofFabric := strings.CutPrefix(id, fabric+"_")
		return ofFabric && c.seesFabricNode(fabric, node)
	}), nil
}

// changingFabrics changes a copy of the configuration, and stores it if it is valid as a whole.
func changingFabrics(action string, change func(*call, fabricConfig) error) handler {
	return func(c *call) (any, error) {
		if err := c.checkSDNLock(action + " failed"); err != nil {
			return nil, err
		}
		stored := c.lab.fabrics()
		if digest := c.params.str("digest"); digest != "" && digest != stored.digest() {
			return nil, fail("%s failed: detected modified configuration - file changed by other user? Try again.", action)
		}
		changed := fabricConfig{stored.fabrics.copy(), stored.nodes.copy()}
		err := change(c, changed)
		if err == nil {
			err = changed.validate()
		}
		if err != nil {
			return nil, fail("%s failed: %v", action, err)
		}
		*stored.fabrics, *stored.nodes = *changed.fabrics, *changed.nodes
		return nil, nil
	}
}

// withFabricKeys returns a section with a call's changes. PVE ignores the keys of other protocols.
func withFabricKeys(section, p params, keys string) (params, error) {
	if section["protocol"] != p["protocol"] {
		return nil, fail("node has a different protocol than the referenced fabric")
	}
	out := maps.Clone(section)
	for _, key := range words(keys) {
		if !p.has(key) {
			continue
		}
		out[key] = p[key]
		if address, err := netip.ParseAddr(p.str(key)); err == nil {
			out[key] = address.String()
		} else if prefix, err := netip.ParsePrefix(p.str(key)); err == nil {
			out[key] = prefix.String()
		} else if strings.HasSuffix(key, "_interval") {
			out[key] = p.integer(key)
		}
	}
	for _, key := range p.list("delete") {
		if delete(out, key); key == "interfaces" {
			out[key] = []string{}
		}
	}
	return out, nil
}

var fabricKeys = map[string]string{"openfabric": "ip_prefix ip6_prefix hello_interval csnp_interval", "ospf": "ip_prefix ip6_prefix area"}

const fabricNodeKeys = "ip ip6 interfaces"

// addFabric clears the host bits of the prefixes, which an update does not.
func addFabric(c *call, f fabricConfig) error {
	id, protocol := c.params.str("id"), c.params.str("protocol")
	if f.fabrics.byID[id] != nil {
		return fail("fabric '%s' already exists in config", id)
	}
	fabric, err := withFabricKeys(params{"id": id, "protocol": protocol}, c.params, fabricKeys[protocol])
	for _, family := range fabricFamilies {
		if prefix, err := netip.ParsePrefix(fabric.str(family.prefix)); err == nil {
			fabric[family.prefix] = prefix.Masked().String()
		}
	}
	f.fabrics.set(id, fabric)
	return err
}

func updateFabric(c *call, f fabricConfig) error {
	fabric, err := f.fabric(c.params.str("id"))
	if err != nil {
		return err
	}
	fabric, err = withFabricKeys(fabric, c.params, fabricKeys[c.params.str("protocol")])
	f.fabrics.set(c.params.str("id"), fabric)
	return err
}

// deleteFabric also deletes the fabric's nodes.
func deleteFabric(c *call, f fabricConfig) error {
	id := c.params.str("id")
	if _, err := f.fabric(id); err != nil {
		return err
	}
	for _, node := range f.nodesOf(id) {
		if !c.canAny("/nodes/"+node.str("node_id"), "Sys.Modify") {
			return fail("permission check failed: missing 'Sys.Modify' on node %s", node["node_id"])
		}
		f.nodes.remove(fabricNodeID(node))
	}
	for _, user := range []struct{ file, noun string }{{controllersFile, "EVPN controller"}, {zonesFile, "VXLAN zone"}} {
		file := c.lab.objectFile(user.file)
		if at := slices.IndexFunc(file.order, func(name string) bool { return file.byID[name]["fabric"] == id }); at >= 0 {
			return fail("this fabric is still used in the %s %q", user.noun, file.order[at])
		}
	}
	f.fabrics.remove(id)
	return nil
}

func addFabricNode(c *call, f fabricConfig) error {
	fabric, err := f.fabric(c.params.str("fabric_id"))
	if err != nil {
		return err
	}
	empty := params{"fabric_id": fabric["id"], "node_id": c.params["node_id"], "protocol": fabric["protocol"], "interfaces": []string{}}
	node, err := withFabricKeys(empty, c.params, fabricNodeKeys)
	if err == nil && f.nodes.byID[fabricNodeID(empty)] != nil {
		return fail("node '%s' already exists in config for fabric %s", empty["node_id"], fabric["id"])
	}
	f.nodes.set(fabricNodeID(empty), node)
	return err
}

func updateFabricNode(c *call, f fabricConfig) error {
	node, err := f.node(c.params)
	if err != nil {
		return err
	}
	node, err = withFabricKeys(node, c.params, fabricNodeKeys)
	f.nodes.set(fabricNodeID(c.params), node)
	return err
}

func deleteFabricNode(c *call, f fabricConfig) error {
	_, err := f.node(c.params)
	f.nodes.remove(fabricNodeID(c.params))
	return err
}
