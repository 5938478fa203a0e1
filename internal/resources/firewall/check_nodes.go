package firewall

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// plannedHosts collects the changes of the cluster's and the nodes' firewalls that this run has planned so far.
type plannedHosts struct {
	mu sync.Mutex
	// byID has a resource's latest plan.
	byID map[string]check
}

// add records a plan, and returns all of them.
func (p *plannedHosts) add(c check) []check {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byID == nil {
		p.byID = map[string]check{}
	}
	if c.scope.Kind != proxmox.FirewallGroup {
		p.byID[fmt.Sprint(c.planned.identifier(c.scope), c.want.managed)] = c // A resource without rules may share the id.
	}
	var all []check
	for _, id := range slices.Sorted(maps.Keys(p.byID)) {
		all = append(all, p.byID[id])
	}
	return all
}

// betweenNodes rejects a plan that cuts the nodes off from each other. What depends on unknown values is left to the apply.
func (c *check) betweenNodes(ctx context.Context, creates bool) {
	isGroupInUse := c.scope.Kind == proxmox.FirewallGroup && !creates
	if c.scope.Kind != proxmox.FirewallCluster && c.scope.Kind != proxmox.FirewallNode && !isGroupInUse {
		return
	}
	changes := runfacts.Of[plannedHosts](c.client.Facts).add(*c)
	planned, undecided := runfacts.Of[plannedDefinitions](c.client.Facts).merged()
	if undecided || !c.fullyKnown() || slices.ContainsFunc(changes, func(each check) bool { return !each.fullyKnown() }) {
		return
	}
	if err := c.rejectCutOff(ctx, planned, changes); !apierrors.IsPermission(err) {
		explain.AddWarning(c.diags, cutOffAction, err)
	}
}

const cutOffAction = "check whether the firewall cuts the nodes off from each other"

// rejectCutOff adds an error if the changes block a connection between two nodes that may pass now.
func (c *check) rejectCutOff(ctx context.Context, planned definitions, changes []check) error {
	if c.planned.AcceptRisk.ValueBool() {
		return nil
	}
	blocked, err := c.newlyBlocked(ctx, planned, changes)
	if len(blocked) == 0 {
		return err
	}
	var examples, sources []string
	for i, each := range blocked {
		if i == 0 || each.name != blocked[i-1].name {
			examples = append(examples, each.String())
		}
		sources = append(sources, each.from.address.String())
	}
	slices.Sort(sources)
	c.diags.AddError("The firewall would cut the nodes off from each other",
		fmt.Sprintf("After this change to %s, the firewall blocks:\n\n- %s\n\nAccept the nodes' traffic before any rule that blocks it:\n\n"+
			"  { direction = \"in\", action = \"ACCEPT\", source = %q }\n\n"+
			"If outgoing traffic is blocked, also add that rule with the direction \"out\" and these addresses as its destination. "+
			"Proxmox VE's own rules come after yours, and have none for Ceph. If another resource configures the rule, add that resource to depends_on. "+
			"If the nodes do not need this traffic, set accept_lockout_risk = true.",
			c.scope, strings.Join(examples, "\n- "), strings.Join(slices.Compact(sources), ",")))
	return nil
}

// newlyBlocked returns the flows that are blocked after the changes, but not now.
func (c *check) newlyBlocked(ctx context.Context, planned definitions, changes []check) ([]flow, error) {
	now, after := newDefinitions(), newDefinitions()
	if err := now.fillOptions(ctx, c.client); err != nil {
		return nil, err
	}
	after.put(now)
	if after.put(planned); !isActive(proxmox.FirewallCluster, after.options) {
		return nil, nil
	}
	status, err := c.client.Cluster.Status(ctx)
	if err != nil || len(status.Nodes) < 2 {
		return nil, err
	}
	flows, err := readFlows(ctx, c.client, status.Nodes)
	if err != nil {
		return nil, err
	}
	has, err := c.readHosts(ctx, status.Nodes)
	if err != nil {
		return nil, err
	}
	hosts, err := has.after(changes).firewalls(ctx, c.client, after)
	if flows = slices.DeleteFunc(flows, hosts.pass); err != nil || len(flows) == 0 {
		return nil, err
	}
	if hosts, err = has.firewalls(ctx, c.client, now); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(flows, func(f flow) bool { return !hosts.pass(f) }), nil
}

// hostRules has the rules and options of the nodes by their names, and the cluster's rules under "".
type hostRules map[string]ruleset

// readHosts reads the rules of the cluster, and the firewalls of the nodes that the change concerns and that are online.
func (c *check) readHosts(ctx context.Context, nodes []proxmox.ClusterNode) (hostRules, error) {
	ofCluster, err := readNormalizedRules(ctx, c.client, proxmox.FirewallScope{Kind: proxmox.FirewallCluster})
	if err != nil {
		return nil, err
	}
	hosts := hostRules{"": {rules: ofCluster.Rules}}
	for _, node := range nodes {
		isConcerned := c.scope.Kind != proxmox.FirewallNode || c.scope.Node == node.Name
		if !node.Online || !isConcerned {
			continue
		}
		j := &job{client: c.client, scope: proxmox.FirewallScope{Kind: proxmox.FirewallNode, Node: node.Name}, want: ruleset{managed: true}}
		if err := j.read(ctx); err == nil {
			hosts[node.Name] = j.found()
		} else if !isOutOfReach(err) {
			return nil, err
		}
	}
	return hosts, nil
}

// after returns the rules and options once the changes are applied.
func (h hostRules) after(changes []check) hostRules {
	h = maps.Clone(h)
	for _, c := range changes {
		host, isRead := h[c.scope.Node]
		if !isRead {
			continue
		}
		if c.planned.hasUntaggedRules() {
			host.rules = c.resultingRules()
		} else {
			lists := c.possibleRules(host.rules)
			host.rules = lists[len(lists)-1]
		}
		if enable, changes := c.defined().options[keyEnable]; changes {
			host.options = map[string]string{keyEnable: enable}
		}
		h[c.scope.Node] = host
	}
	return h
}

// hostFirewalls has the firewalls of the nodes by their names.
type hostFirewalls map[string]hostFirewall

// firewalls returns what filters each node, and reads the definitions that d lacks.
func (h hostRules) firewalls(ctx context.Context, client *proxmox.Client, d definitions) (hostFirewalls, error) {
	hosts := hostFirewalls{}
	if !isActive(proxmox.FirewallCluster, d.options) {
		return hosts, nil
	}
	var lists [][]proxmox.FirewallRule
	for _, each := range h {
		lists = append(lists, each.rules)
	}
	if err := d.fill(ctx, client, lists...); err != nil {
		return nil, err
	}
	for node, own := range h {
		hosts[node] = hostFirewall{definitions: d, isActive: isActive(proxmox.FirewallNode, own.options), rules: d.expand(slices.Concat(own.rules, h[""].rules))}
	}
	return hosts, nil
}

// pass reports whether a flow may leave one node and enter the other.
func (h hostFirewalls) pass(f flow) bool {
	return !h[f.from.node].blocks(f, "out") && !h[f.to.node].blocks(f, directionIn)
}
