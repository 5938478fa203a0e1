package proxmox

import (
	"context"
	"strings"
)

// NodeDNS is what PVE reads from a node's /etc/resolv.conf. Each value may be empty.
type NodeDNS struct {
	// Search is the first search domain, which is the only one that guests inherit.
	Search string `json:"search"`
	First  string `json:"dns1"`
	Second string `json:"dns2"`
	Third  string `json:"dns3"`
}

// DNS returns a node's name servers and search domain. It needs Sys.Audit on the node. They are read
// again after a change of an object, which may be the node's settings.
func (v *View) DNS(ctx context.Context, node string) (NodeDNS, error) {
	return shared(ctx, v, viewKey[NodeDNS]{viewID{what: objectsRead, node: node}}, func(ctx context.Context) (dns NodeDNS, err error) {
		err = v.c.get(ctx, at("nodes", node, "dns"), nil, &dns)
		dns.Search, _, _ = strings.Cut(dns.Search, " ")
		return dns, err
	})
}
