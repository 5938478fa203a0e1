package failover

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// DeclaredRule is a node rule in the configuration's files. It refers to its guests, so the CLI plans it
// after them.
type DeclaredRule struct {
	// Rule has the name and the nodes that are literal. IsComplete is set if it has no other nodes.
	Rule       proxmox.HARule
	IsComplete bool
	// MayApplyTo reports whether a guest may be one of the rule's. A name of "" and a VMID of 0 are unknown.
	MayApplyTo func(name string, vmid int) bool
}

// Run is the run fact of the rules and guests that the run has planned.
type Run struct {
	// Declared returns the strict node rules of the configuration. It is nil if the provider does not know
	// where the configuration is.
	Declared func() []DeclaredRule

	mu    sync.Mutex
	rules proxmox.HARules
	// relying has the guests whose plans count on a declared rule, by the rule's name and their own.
	relying map[string]map[string]Guest
}

// PlannedGuests has the HA guests that the run creates or changes, by VMID.
var PlannedGuests runfacts.Map[int, Guest]

// PlanRule records a rule or group as the run leaves it.
func (r *Run) PlanRule(rule proxmox.HARule) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rules = r.rules.With(rule)
}

// RelyingOn returns, by name, the guests whose plans have assumed that a rule confines them.
func (r *Run) RelyingOn(rule string) map[string]Guest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.relying[rule])
}

func (r *Run) rely(rule, name string, g Guest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.relying == nil {
		r.relying = map[string]map[string]Guest{}
	}
	if r.relying[rule] == nil {
		r.relying[rule] = map[string]Guest{}
	}
	r.relying[rule][name] = g
}

// plannedRuleOf returns a guest's node rule or group, as far as the run has planned it.
func (c *Cluster) plannedRuleOf(ctx context.Context, g Guest) (proxmox.HARule, error) {
	rules, err := c.client.View.HARules(ctx)
	run := runfacts.Of[Run](c.client.Facts)
	run.mu.Lock()
	defer run.mu.Unlock()
	for _, rule := range run.rules {
		rules = rules.With(rule)
	}
	rule := rules.InEffect().NodeRuleOf(g.VMID, g.Group)
	if g.Group != "" && rule.Name == "" {
		return rule, fmt.Errorf("the HA group %s is not known yet", g.Group)
	}
	return rule, err
}

// CheckPlanned checks a planned guest on all nodes that its rule permits. The verdict's nodes are all
// others on which it can start. While a rule that is not known yet may keep it on those, it has no problems.
func (c *Cluster) CheckPlanned(ctx context.Context, g Guest, name string) Verdict {
	verdict := c.Check(ctx, g, c.Permitted(g, proxmox.HARule{}))
	if len(verdict.Problems) == 0 {
		return verdict
	}
	rule, err := c.plannedRuleOf(ctx, g)
	verdict.Problems = c.Check(ctx, g, c.Permitted(g, rule)).Problems
	canMove := len(verdict.Nodes) > 0
	if err != nil && canMove || len(verdict.Problems) > 0 && c.mayBeConfined(ctx, g, name, canMove) {
		verdict.Problems = nil
	}
	return verdict
}

// mayBeConfined reports whether a declared rule may keep a guest on the nodes where it can start. If only one
// may, that rule's plan checks the guest.
func (c *Cluster) mayBeConfined(ctx context.Context, g Guest, name string, canMove bool) bool {
	run := runfacts.Of[Run](c.client.Facts)
	if run.Declared == nil {
		return false
	}
	var confining []string
	for _, declared := range run.Declared() {
		if !declared.MayApplyTo(name, g.VMID) || !declared.IsComplete && !canMove {
			continue
		}
		showsNodes := declared.IsComplete || declared.Rule.Strict && !declared.Rule.Avoids
		if !showsNodes || len(c.Check(ctx, g, c.Permitted(g, declared.Rule)).Problems) == 0 {
			confining = append(confining, declared.Rule.Name)
		}
	}
	if len(confining) == 1 && confining[0] != "" {
		run.rely(confining[0], name, g)
	}
	return len(confining) > 0
}
