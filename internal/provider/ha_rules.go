package provider

import (
	"sync"

	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/keycheck"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/runfacts"
)

// declareRules lets the plans of guests find the configuration's HA rules, which the CLI plans after them.
// The files are read only once a guest needs a rule.
func declareRules(facts *runfacts.Store, load func() (*keycheck.Config, error)) {
	runfacts.Of[failover.Run](facts).Declared = sync.OnceValue(func() (rules []failover.DeclaredRule) {
		config, err := load()
		if err != nil { // A saved plan may be applied without the files, and may have any rule.
			return []failover.DeclaredRule{{MayApplyTo: func(string, int) bool { return true }}}
		}
		for _, written := range config.StrictRules() {
			rule := proxmox.HARule{Name: written.Name, Strict: true, Avoids: written.Avoids, Priorities: map[string]int{}}
			for _, node := range written.Nodes {
				rule.Priorities[node] = 0
			}
			rules = append(rules, failover.DeclaredRule{Rule: rule, IsComplete: written.IsComplete, MayApplyTo: written.MayApplyTo})
		}
		return rules
	})
}
