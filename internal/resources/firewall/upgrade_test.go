package firewall_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestEarlierStatesWithAnAddedRule begins with states that have the whole list, as earlier releases stored them.
func TestEarlierStatesWithAnAddedRule(t *testing.T) {
	t.Parallel()
	const added, own = "DROP 25", "ACCEPT 80"
	applied := object{"rules": []any{object{"Type": "in", "Action": "ACCEPT", "Enabled": true, "Protocol": "tcp", "DestinationPort": "80"}}}
	for name, form := range map[string]struct {
		ownership any
		key       string
		value     any
	}{
		"applied rules":      {nil, "before_added", applied},
		"summaries":          {nil, "added", []any{"in DROP protocol tcp port 25"}},
		"a stored ownership": {"exclusive", "before_added", applied},
	} {
		for _, noRefresh := range []bool{false, true} {
			for action, next := range map[string]struct {
				config object
				want   []string
			}{
				"edit":     {nodeWith(own, "ACCEPT 443"), []string{added, own, "ACCEPT 443"}},
				"adoption": {nodeWith(added, own), []string{added, own}},
				"destroy":  {nil, []string{added}},
			} {
				t.Run(fmt.Sprintf("%s, %s, no refresh %t", name, action, noRefresh), func(t *testing.T) {
					t.Parallel()
					o := operator{t, newLab(t)}
					wall := o.lab.Manage(t, "proxmox_firewall")
					apply(t, wall, nodeWith(added, own).With(t, "ownership", form.ownership))
					wall.SetPrivate(t, "exclusive", false)
					wall.SetPrivate(t, form.key, form.value)

					saved := wall.Run(t, protocol.Step{Config: nodeWith(own), NoRefresh: noRefresh})
					if said := saved.Diagnostics().Without(withoutEffect); saved.Verb != protocol.NoOp || len(said) > 0 {
						t.Errorf("the first plan is %s: %s", saved.Verb, said)
					}
					if said := wall.Run(t, protocol.Step{Config: next.config, NoRefresh: noRefresh}).Diagnostics().Without(withoutEffect); len(said) > 0 {
						t.Fatal(said)
					}
					o.want(next.want...)
					if action == "adoption" {
						settle(t, wall, nodeWith(own))
						o.want(own)
					}
				})
			}
		}
	}
}
