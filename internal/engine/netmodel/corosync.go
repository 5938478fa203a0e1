package netmodel

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox"
)

// CorosyncLinks has, for each of the eight links that corosync can have, the addresses of the nodes by their names.
type CorosyncLinks [8]map[string]netip.Addr

// ReadCorosyncLinks returns the links of all nodes. A host name is resolved with the /etc/hosts of the
// given node. With an error, it returns those that it could read.
func ReadCorosyncLinks(ctx context.Context, client *proxmox.Client, node string) (links CorosyncLinks, _ error) {
	members, err := client.View.List(ctx, "/cluster/config/nodes", nil, nil)
	for number := range links {
		links[number] = map[string]netip.Addr{}
		for _, member := range members {
			host := member[fmt.Sprintf("ring%d_addr", number)]
			address, err := netip.ParseAddr(host)
			if err != nil && host != "" {
				if address, err = lookUpHost(ctx, client, node, host); err != nil {
					return links, err
				}
			}
			if address.IsValid() {
				links[number][member["node"]] = address
			}
		}
	}
	return links, err
}

// lookUpHost resolves a name with a node's /etc/hosts. It returns the zero address if the name is
// not in it.
func lookUpHost(ctx context.Context, client *proxmox.Client, node, host string) (netip.Addr, error) {
	files, err := client.View.List(ctx, "/nodes/{node}/hosts", map[string]string{"node": node}, nil)
	for _, file := range files {
		for line := range strings.Lines(file["data"]) {
			entry, _, _ := strings.Cut(line, "#")
			if words := strings.Fields(strings.ToLower(entry)); slices.Contains(words, strings.ToLower(host)) {
				address, _ := netip.ParseAddr(words[0])
				return address, nil
			}
		}
	}
	return netip.Addr{}, err
}
