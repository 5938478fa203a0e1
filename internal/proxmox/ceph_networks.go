package proxmox

import (
	"context"
	"net/netip"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// CephNetworks are the networks of the Ceph that the nodes run.
type CephNetworks struct {
	// Public carries the traffic of monitors and clients. Cluster, which may be empty, carries that between the OSDs.
	Public, Cluster []netip.Prefix
	// Monitors has the address of each monitor by its ID, which defaults to the name of its node.
	Monitors map[string]string
}

// CephNetworks reads ceph.conf through the first of the nodes that responds and has Ceph. It returns nil if the nodes run
// no Ceph, or one without a pool. It needs Sys.Audit on /.
func (c *Client) CephNetworks(ctx context.Context, nodes []ClusterNode) (*CephNetworks, error) {
	for _, node := range nodes {
		var file string
		err := c.get(ctx, at("nodes", node.Name, "ceph", "cfg", "raw"), nil, &file)
		if apierrors.IsWithoutCeph(err) || apierrors.IsUnavailable(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		// A Ceph that cannot list its pools may have some.
		var pools []struct{}
		if err := c.wire.GetOnce(ctx, at("nodes", node.Name, "ceph", "pool"), &pools); err == nil && len(pools) == 0 {
			return nil, nil
		}
		return parseCephNetworks(file), nil
	}
	return nil, nil
}

// parseCephNetworks parses ceph.conf, in whose keys spaces, hyphens and underscores are the same.
func parseCephNetworks(file string) *CephNetworks {
	networks, section := &CephNetworks{Monitors: map[string]string{}}, ""
	for line := range strings.Lines(file) {
		line, _, _ = strings.Cut(line, "#")
		key, value, isSetting := strings.Cut(line, "=")
		if key = strings.TrimSpace(key); !isSetting && strings.HasPrefix(key, "[") {
			section = strings.Trim(key, "[]")
		}
		switch strings.NewReplacer(" ", "_", "-", "_").Replace(key) {
		case "public_network":
			networks.Public = append(networks.Public, prefixesIn(value)...)
		case "cluster_network":
			networks.Cluster = append(networks.Cluster, prefixesIn(value)...)
		case "public_addr":
			if id, isMonitor := strings.CutPrefix(section, "mon."); isMonitor {
				networks.Monitors[id] = strings.TrimSpace(value)
			}
		}
	}
	return networks
}

func prefixesIn(list string) (prefixes []netip.Prefix) {
	for item := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		if prefix, err := netip.ParsePrefix(item); err == nil {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}
