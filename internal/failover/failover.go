// Package failover predicts whether HA can start a guest on another node, and whether a replica is usable.
// It changes nothing.
//
// The plans of guests and HA rules share this check with proxmox_failover. A guest's refresh runs it
// with the cluster's rules, and leaves the result to the guest's plan as a run fact.
package failover

import (
	"context"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
)

// The keys of a planned guest's drives whose slot is not known: its seed, and the disks of a template that
// does not exist yet.
const (
	SeedKey   = "seed"
	SourceKey = "the source's disk"
)

// Guest is a guest as it is, or as a plan leaves it.
type Guest struct {
	// VMID is 0 if it is not known yet.
	VMID int
	Node string
	// Group is its HA group on PVE 8.
	Group string
	// Values is its configuration in PVE's syntax. A volume that does not exist yet may have any name.
	Values map[string]string
	// Targets are the nodes that it is replicated to.
	Targets []string
	// AwaitsSystem is set for a new guest if its node depends on the architecture of a source that is not known yet.
	AwaitsSystem bool
}

// ReadGuest reads an existing guest, with the pending changes that its next start applies.
func ReadGuest(ctx context.Context, client *proxmox.Client, listed proxmox.Resource) (Guest, error) {
	config, err := client.View.GuestConfig(ctx, guestconfig.Kind(listed.Type), listed.Node, listed.VMID)
	if err != nil {
		return Guest{}, err
	}
	g := Guest{VMID: listed.VMID, Node: listed.Node, Values: config.WantedValues()}
	jobs, err := client.View.ReplicationJobs(ctx)
	for _, job := range jobs {
		if int(job.Guest) == g.VMID && job.Removing == "" {
			g.Targets = append(g.Targets, job.TargetFrom(g.Node))
		}
	}
	return g, err
}

// Verdict is whether a guest can start on the nodes that HA may choose.
type Verdict struct {
	// Nodes are those of them against which nothing was found, sorted.
	Nodes []string
	// Problems are the reasons why it would not start, and Unknowns what could not be checked. Each is
	// in whole sentences, with its remedy.
	Problems, Unknowns []string
}

// Cluster checks guests against one reading of the cluster. It is not safe for concurrent use.
type Cluster struct {
	client *proxmox.Client
	// nodes and online are sorted.
	nodes, online []string
	// replicas is nil in a plan, which expects jobs to succeed and storages to be active.
	replicas *Replicas
	// isRefresh is set if the guests are as they were read, so that their files must exist.
	isRefresh bool
	// latest is the last result of [Cluster.managerOf].
	latest manager
}

// ForPlan returns a Cluster that judges configurations, and counts what the run creates as existing, also in a refresh.
func ForPlan(ctx context.Context, client *proxmox.Client) (*Cluster, error) {
	nodes, err := client.View.Nodes(ctx)
	return newCluster(client.Planned(), nodes), err
}

func newCluster(client *proxmox.Client, nodes []proxmox.Node) *Cluster {
	c := &Cluster{client: client}
	for _, node := range nodes {
		if c.nodes = append(c.nodes, node.Node); node.Online() {
			c.online = append(c.online, node.Node)
		}
	}
	slices.Sort(c.nodes)
	slices.Sort(c.online)
	return c
}

// Online returns those of the nodes that are online.
func (c *Cluster) Online(nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !slices.Contains(c.online, node) })
}

// probeTimeout is how long a refresh waits for a node that is not its guest's.
const probeTimeout = 10 * time.Second

// silentNodes are listed as online, but have not responded in this run.
var silentNodes runfacts.Set[string]

// canRead reports whether a node can be asked. One that does not respond must not delay the refresh of every guest.
func (c *Cluster) canRead(ctx context.Context, node string) bool {
	if isOnline := slices.Contains(c.online, node); !isOnline || !c.isRefresh {
		return isOnline
	}
	if silentNodes.Has(c.client.Facts, node) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := c.client.View.Bridges(ctx, node)
	if err != nil {
		silentNodes.Add(c.client.Facts, node)
	}
	return err == nil
}

// Permitted returns the other nodes that a guest's node rule or group does not forbid.
func (c *Cluster) Permitted(g Guest, rule proxmox.HARule) []string {
	selected := rule.NodesAmong(c.nodes)
	return slices.DeleteFunc(slices.Clone(c.nodes), func(node string) bool {
		_, isSelected := selected[node]
		isForbidden := rule.Strict && !isSelected
		return node == g.Node || isForbidden
	})
}

// Check reports whether a guest can start on each of the nodes. A cause is listed once, with all nodes
// that have it.
func (c *Cluster) Check(ctx context.Context, g Guest, nodes []string) Verdict {
	return c.checkNeeds(ctx, g, append(g.needs(), need{kind: needsProcessor}), nodes)
}

func (c *Cluster) checkNeeds(ctx context.Context, g Guest, needs []need, nodes []string) Verdict {
	var verdict Verdict
	var causes []obstacle
	where := map[obstacle][]string{}
	for _, node := range nodes {
		isFit := true
		for _, n := range needs {
			found := c.obstacleTo(ctx, g, n, node)
			if found.text == "" || slices.Contains(where[found], node) {
				continue
			}
			if where[found] == nil {
				causes = append(causes, found)
			}
			where[found], isFit = append(where[found], node), isFit && found.isUnknown
		}
		if isFit {
			verdict.Nodes = append(verdict.Nodes, node)
		}
	}
	for _, cause := range causes {
		cause.text = "On " + strings.Join(where[cause], ", ") + ": " + cause.text
		verdict.add(cause)
	}
	return verdict
}

func (v *Verdict) add(found obstacle) {
	switch {
	case found.isUnknown:
		v.Unknowns = append(v.Unknowns, found.text)
	case found.text != "":
		v.Problems = append(v.Problems, found.text)
	}
}
