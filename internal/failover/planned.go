package failover

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox"
)

// plannedManager returns the manager with the rules that concern a guest, as far as the run has planned changes to them.
func plannedManager(ctx context.Context, client *proxmox.Client, vmid int) (manager, error) {
	status, err := client.View.HA(ctx)
	if err != nil {
		return manager{}, err
	}
	rules, err := client.View.HARulesAround(ctx, proxmox.HARule{Guests: []int{vmid}})
	return manager{status, rules.Planned().InEffect()}, err
}

// managerOf is [plannedManager], which the guests of a rule share.
func (c *Cluster) managerOf(ctx context.Context, vmid int) (m manager, err error) {
	if slices.ContainsFunc(c.latest.rules, func(rule proxmox.HARule) bool { return slices.Contains(rule.Guests, vmid) }) {
		return c.latest, nil
	}
	if m, err = plannedManager(ctx, c.client, vmid); err == nil {
		c.latest = m
	}
	return m, err
}

// Risk is why a guest may stay down after the failure of its node. The zero value is none.
type Risk struct {
	// Problems are in whole sentences, each with its remedy.
	Problems []string
	// IsCertain is set if the guest can start on none of the nodes that HA may choose.
	IsCertain bool
	// Fit are the other nodes on which it can start, whatever the rules are. NeedsRule is set if confining it
	// to them would help.
	Fit       []string
	NeedsRule bool
	// IsFinal is set if no rule that the CLI plans after the guest can end the risk.
	IsFinal bool
	// IsConfined is set if the only problem is that the rules permit no other node.
	IsConfined bool
	// Blockers are the guests without any one of which the rules would permit a node.
	Blockers []int
}

// Judge returns a guest's risk under the cluster's rules. It judges the configuration, and so counts on the
// return of a node that is offline or in maintenance mode. On a single node, HA only restarts guests.
func (c *Cluster) Judge(ctx context.Context, g Guest) Risk {
	others := c.Permitted(g, proxmox.HARule{})
	if len(others) == 0 {
		return Risk{}
	}
	m, err := c.managerOf(ctx, g.VMID)
	knowsRules := err == nil && (g.Group == "" || m.rules.NodeRuleOf(g.VMID, g.Group).Name != "")
	chosen := others
	if knowsRules {
		chosen = m.recoveryNodes(g, others)
	}
	verdict := c.Check(ctx, g, chosen)
	risk := Risk{Problems: verdict.Problems, IsCertain: len(verdict.Nodes) == 0}
	if len(chosen) == 0 {
		risk.Problems = []string{"HA has no other node for it, because of " + m.limitsOf(g) + ". Permit one more node, or add one to the cluster."}
		risk.Blockers = m.blockersOf(g, others)
	}
	if len(risk.Problems) > 0 {
		risk.Fit = c.Check(ctx, g, others).Nodes
		risk.NeedsRule = slices.ContainsFunc(chosen, func(node string) bool { return !slices.Contains(risk.Fit, node) })
		risk.IsFinal = len(risk.Fit) == 0 || g.Group != ""
	}
	if !knowsRules && len(risk.Fit) > 0 {
		return Risk{}
	}
	if found := c.checkCluster(ctx, m.status, len(c.nodes)); found.text != "" && !found.isUnknown {
		risk.Problems, risk.IsCertain = append(risk.Problems, found.text), true
	}
	risk.IsConfined = len(chosen) == 0 && len(risk.Problems) == 1
	return risk
}
