package failover

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// DeclaredRule is a node rule in the configuration's files. It refers to its guests, so the CLI plans it
// after them.
type DeclaredRule struct {
	// Rule has no priorities if an expression decides which nodes it selects.
	Rule proxmox.HARule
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
}

// PlannedGuests has the HA guests that the run creates or changes, by VMID.
var PlannedGuests runfacts.Map[int, Guest]

// PlanRule records a rule or group as the run leaves it.
func (r *Run) PlanRule(rule proxmox.HARule) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rules = r.rules.With(rule)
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
	confines := func(declared DeclaredRule) bool {
		if declared.Rule.Priorities == nil {
			return len(verdict.Nodes) > 0 && declared.MayApplyTo(name, g.VMID)
		}
		return declared.MayApplyTo(name, g.VMID) && len(c.Check(ctx, g, c.Permitted(g, declared.Rule)).Problems) == 0
	}
	rule, err := c.plannedRuleOf(ctx, g)
	verdict.Problems = c.Check(ctx, g, c.Permitted(g, rule)).Problems
	declared := runfacts.Of[Run](c.client.Facts).Declared
	if err != nil && len(verdict.Nodes) > 0 || len(verdict.Problems) > 0 && declared != nil && slices.ContainsFunc(declared(), confines) {
		verdict.Problems = nil
	}
	return verdict
}
