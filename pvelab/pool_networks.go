package pvelab

import (
	"slices"
	"strings"
)

// poolNetwork is a VNet in a pool. Its tag is a VLAN, "*" for all, or "" for none.
type poolNetwork struct{ zone, vnet, tag string }

func (n poolNetwork) String() string {
	return strings.TrimSuffix("vnet/"+n.zone+"/"+n.vnet+"/"+n.tag, "/")
}

func (n poolNetwork) aclPath() string {
	return "/sdn/zones" + strings.TrimSuffix(strings.TrimPrefix(n.String(), "vnet"), "/*")
}

// covers reports whether the pool's roles apply to a path. The member with all VLANs also has the path that ends in "*".
func (n poolNetwork) covers(path string) bool {
	return path == n.aclPath() || (n.tag == "*" && strings.HasPrefix(path, n.aclPath()+"/"))
}

func (n poolNetwork) asAPI() map[string]any {
	label := strings.TrimSuffix(n.vnet+"."+n.tag, ".") + " (" + n.zone + ")"
	return map[string]any{"type": "network", "network-type": "vnet", "id": "network/" + n.String(), "network": n.String(), "text": label}
}

// changeNetwork adds or removes a VNet, whose id the schema has validated.
func (p *pool) changeNetwork(c *call, id string) error {
	parts := strings.Split(id+"/", "/")
	network := poolNetwork{zone: parts[1], vnet: parts[2], tag: parts[3]}
	if err := c.requireAny(network.aclPath(), "Permissions.Modify", "SDN.Allocate"); err != nil {
		return err
	}
	at := slices.Index(p.networks, network)
	if c.params.boolean("delete") {
		if at < 0 {
			return fail("Network resource '%s' is not a pool member", id)
		}
		p.networks = slices.Delete(p.networks, at, at+1)
		return nil
	}
	if err := c.lab.checkPoolNetwork(network); err != nil {
		return err
	}
	if at >= 0 {
		return fail("Network resource '%s' is already a pool member", id)
	}
	p.networks = append(p.networks, network)
	return nil
}

// checkPoolNetwork rejects a VNet that is not in the applied SDN configuration.
func (l *Lab) checkPoolNetwork(n poolNetwork) error {
	if zones := l.sdn.running[zonesFile]; zones == nil || zones.byID[n.zone] == nil {
		return fail("SDN zone '%s' does not exist or is not applied", n.zone)
	}
	vnet := l.sdn.running[vnetsFile].byID[n.vnet]
	switch {
	case vnet == nil:
		return fail("VNet '%s' does not exist or is not applied", n.vnet)
	case vnet.str("zone") != n.zone:
		return fail("VNet '%s' does not belong to zone '%s'", n.vnet, n.zone)
	case n.tag != "" && !vnet.boolean("vlanaware"):
		return fail("VNet '%s' is not VLAN-aware, cannot assign a specific VLAN tag", n.vnet)
	}
	return nil
}

// prunePoolNetworks removes deleted VNets from their pools, and gives the others their configured zone.
func (l *Lab) prunePoolNetworks() {
	vnets := l.objectFile(vnetsFile).byID
	for _, p := range l.pools {
		p.networks = slices.DeleteFunc(p.networks, func(n poolNetwork) bool { return vnets[n.vnet] == nil })
		for i, n := range p.networks {
			p.networks[i].zone = vnets[n.vnet].str("zone")
		}
	}
}
