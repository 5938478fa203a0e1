package pvelab

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/clusterca"
)

// clusterState is the state of the cluster and node endpoints.
type clusterState struct {
	nodes map[string]*node
	// clusterName is "" on a standalone node.
	clusterName string
	// newCA has replaced the CA of the nodes' certificates, or is nil.
	newCA *clusterca.Authority
	// id identifies the cluster, or the standalone node.
	id string
	// nodesOn92 are the nodes that the upgrade to 9.3 has left out.
	nodesOn92 []string
	// usedVMIDs are the VMIDs that PVE has recorded as used.
	usedVMIDs map[int]bool
	// vmidLockTimeouts is set by [Faults.TimeOutVMIDLock].
	vmidLockTimeouts int
	// options is the content of datacenter.cfg.
	options map[string]string
	// status is the last broadcast, which is not updated while statdHangs is set. statdAt is the
	// time of pvestatd's last round.
	status                   map[string]broadcast
	statdHangs, statdDelayed bool
	statdAt                  time.Time
}

func (l *Lab) initCluster() {
	l.nodes = map[string]*node{}
	l.clusterState.options = map[string]string{}
	l.clusterState.id = newUID()
	l.usedVMIDs = map[int]bool{}
	l.status = map[string]broadcast{}
	if !l.opts.Standalone {
		l.clusterName = "lab"
	}
	for i, name := range l.opts.Nodes {
		l.nodes[name] = newNode(l, name, i+1)
		l.nodes[name].isARM = slices.Contains(l.opts.ARMNodes, name)
	}
}

func (l *Lab) routeCluster() {
	l.handle("GET", "/version", versionRead)
	l.handle("GET", "/cluster", clusterIndex)
	l.handle("GET", "/cluster/status", clusterStatus)
	l.handle("GET", "/cluster/config/nodes", corosyncNodes)
	l.handle("GET", "/cluster/config/totem", corosyncTotem)
	l.handle("GET", "/cluster/config/qdevice", func(*call) (any, error) { return struct{}{}, nil }) // The lab has none.
	l.handle("GET", "/cluster/resources", clusterResources)
	l.handle("GET", "/cluster/nextid", nextID)
	l.handle("GET", "/cluster/options", optionsRead)
	l.handle("PUT", "/cluster/options", optionsUpdate)
	l.routeNodes()
	l.routeNetwork()
}

func versionRead(c *call) (any, error) {
	r := c.lab.release
	if slices.Contains(c.lab.nodesOn92, cmp.Or(c.params.str("node"), c.via)) {
		r = releases["9.2"]
	}
	return map[string]any{"version": r.number, "release": r.name, "repoid": r.repoid}, nil
}

func clusterIndex(c *call) (any, error) {
	names := words("acme backup backup-info bulk-action ceph config firewall ha jobs log mapping metrics notifications nextid options qemu replication resources status tasks sdn")
	names = c.lab.index(names, bulkActions, "bulk-action")
	names = c.lab.index(names, customCPUModels, "qemu")
	return subdirs("name", names...), nil
}

func clusterStatus(c *call) (any, error) {
	l := c.lab
	out := []map[string]any{}
	clustered := l.clusterName != "" && l.corosync != corosyncNeverRan
	if clustered {
		out = append(out, map[string]any{
			"type": "cluster", "id": "cluster", "name": l.clusterName,
			"version": len(l.nodes), "nodes": len(l.configuredNodes()), "quorate": boolInt(l.seesMajority()),
		})
	}
	for _, name := range l.members() {
		n := l.nodes[name]
		id := n.id
		if !clustered {
			id = 0
		}
		out = append(out, map[string]any{
			"type": "node", "id": "node/" + name, "name": name, "nodeid": id, "ip": n.ip,
			"local": boolInt(name == c.via), "online": boolInt(n.online), "level": "",
		})
	}
	if l.has(clusterID) {
		out[0]["cluster-id"] = l.clusterState.id
	}
	return out, nil
}

func limitOrDefault(limits map[string]string, key string, otherwise int) int {
	if text, ok := limits[key]; ok {
		return number(text)
	}
	return otherwise
}

// parsePairs parses a property string without a default key.
func parsePairs(s string) map[string]string {
	out := map[string]string{}
	for _, pair := range splitList(s) {
		k, v, _ := strings.Cut(pair, "=")
		out[k] = v
	}
	return out
}
