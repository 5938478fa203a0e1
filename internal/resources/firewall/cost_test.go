package firewall_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// ports returns rules for n consecutive ports, starting at first.
func ports(first, n int) []any {
	rules := make([]any, n)
	for i := range rules {
		rules[i] = port(fmt.Sprint(first+i), nil)
	}
	return rules
}

// TestCostIsLinear checks that creating, changing and destroying ten times the entries takes at
// most twelve times the calls and bytes.
func TestCostIsLinear(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const few = 25
	address := func(generation, i int) string { return fmt.Sprintf("10.%d.%d.%d", generation, i/250, 1+i%250) }
	for name, config := range map[string]func(n, generation int) object{
		"rules": func(n, generation int) object {
			return shares(object{"security_group": "many"}, object{"rules": ports(10000*generation, n)})
		},
		"members": func(n, generation int) object {
			set := make([]any, n)
			for i := range set {
				set[i] = address(generation, i)
			}
			return shares(object{"cluster": true}, object{"ip_sets": object{"many": set}})
		},
		"aliases": func(n, generation int) object {
			aliases := object{}
			for i := range n {
				aliases[fmt.Sprint("host", i)] = address(generation, i)
			}
			return shares(object{"cluster": true}, object{"aliases": aliases})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			costs := func(n int) (spent []pvelab.Count) {
				lab := newLab(t)
				firewall := lab.Manage(t, "proxmox_firewall")
				for _, step := range []object{config(n, 1), config(n, 2), nil} {
					before := lab.Counters().Snapshot()
					apply(t, firewall, step)
					spent = append(spent, lab.Counters().Snapshot().Sub(before))
					if step != nil {
						wantEmpty(t, lab, firewall, step)
					}
				}
				return spent
			}
			small, large := costs(few), costs(10*few)
			for i, step := range []string{"create", "change", "destroy"} {
				a, b := small[i], large[i]
				if b.Total > 12*a.Total || b.BytesIn+b.BytesOut > 12*(a.BytesIn+a.BytesOut) {
					t.Errorf("%s: %d calls and %d bytes for %d, but %d and %d for %d", step, a.Total, a.BytesIn+a.BytesOut, few, b.Total, b.BytesIn+b.BytesOut, 10*few)
				}
			}
		})
	}
}

// TestLongListKeepsUnmanagedRule adds an unmanaged rule while a long list is being removed. It shifts
// all positions, and must be kept.
func TestLongListKeepsUnmanagedRule(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	firewall := lab.Manage(t, "proxmox_firewall")
	apply(t, firewall, of(20000, object{"ownership": "tagged", "tag": "mine", "rules": ports(1000, 60)}))
	fifth, err := lab.Faults().Add(pvelab.Fault{Method: http.MethodDelete, Path: ".*/rules/.*", Skip: 4, Hold: true})
	protocol.Must(t, err)
	var meanwhile []struct{ Pos int }
	added := make(chan error, 1)
	go func() {
		defer lab.Faults().Release(fifth)
		added <- errors.Join(
			lab.Faults().Reached(t.Context(), fifth),
			lab.Hand.Call(t.Context(), http.MethodPost, at(20000)+"/rules", byhand.Params{"type": "in", "action": "DROP", "enable": 1}, nil),
			lab.Hand.List(t.Context(), at(20000)+"/rules", nil, &meanwhile),
		)
	}()
	apply(t, firewall, nil)
	if lab.Faults().Hits(fifth) == 0 {
		t.Fatal("no fifth rule was deleted")
	}
	if protocol.Must(t, <-added); len(meanwhile) != 56 {
		t.Errorf("the unmanaged rule was one of %d, want it added when 55 of the others were left", len(meanwhile))
	}
	wantRules(t, lab.Hand, at(20000), "in DROP")
}

// TestOversizedFirewallIsRejected checks that a firewall too large for PVE's file is rejected before any call.
func TestOversizedFirewallIsRejected(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	rules := make([]any, 300)
	for i := range rules {
		rules[i] = allow(object{"comment": strings.Repeat("x", 4000)})
	}
	wantRefused(t, lab, lab.Manage(t, "proxmox_firewall"), shares(object{"security_group": "many"}, object{"rules": rules}), "too large", "1 MiB")
}
