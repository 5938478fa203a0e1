package firewall_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/tier"
)

var seed = flag.Uint64("seed", 0, "the only seed that TestEquivalentNotationsHaveNoDiff tries; 0 is many")

// TestEquivalentNotationsHaveNoDiff applies random configurations in unusual notations, and checks that any that
// passes the plan shows no diff afterwards. Use -seed to rerun a failing seed.
func TestEquivalentNotationsHaveNoDiff(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	first, last := uint64(1), uint64(60)
	if testing.Short() {
		last = 10
	}
	if *seed != 0 {
		first, last = *seed, *seed
	}
	t.Logf("seeds %d to %d", first, last)
	for each := first; each <= last; each++ {
		t.Run(fmt.Sprintf("seed=%d", each), func(t *testing.T) {
			r := odd{rand.New(rand.NewPCG(each, 0))}
			firewall := lab.Manage(t, "proxmox_firewall")
			for range 3 {
				config := r.config()
				apply(t, firewall, config)
				if plan, diagnostics := firewall.Plan(t, config); plan == nil || !plan.Empty() {
					t.Errorf("the plan after the apply is not empty: %s", diagnostics)
				}
				wantEmpty(t, lab, firewall, config)
				if t.Failed() {
					t.Fatalf("configuration: %v", config)
				}
			}
			apply(t, firewall, nil)
		})
	}
}

// odd generates configurations in unusual notations.
type odd struct{ *rand.Rand }

func (r odd) of(values ...any) any { return values[r.IntN(len(values))] }

func (r odd) address() any {
	return r.of("10.0.0.1", "10.0.0.1/32", "10.1.0.0/16", "fd00::1", "fd00::1/128", "FD00::1/128", "FD00:0:0::1", "fd01::/64", "FD01:0::/64")
}

func (r odd) members() any {
	all := []any{}
	for range r.IntN(4) {
		if each := r.address(); !slices.Contains(all, each) {
			all = append(all, each)
		}
	}
	return r.of(all, all, []any{"!10.0.9.1/32", "10.0.9.0/24"}, []any{"lan"}, []any{})
}

func (r odd) rule() any {
	rule := object{
		"direction": "in", "action": r.of("ACCEPT", "DROP"), "enabled": r.of(nil, true, false), "macro": r.of(nil, "", "HTTPS"), "interface": r.of(nil, "", "net0"),
		"source":    r.of(nil, "", r.address(), "10.0.0.1/32,10.0.0.2", "10.0.0.1-10.0.0.9", "FD00::1-fd00:0::9", "+admins", "+guest/admins", "lan", "LAN", "guest/Lan"),
		"log_level": r.of(nil, "nolog", "info"), "comment": r.of(nil, "", "Words and Numbers 1"),
	}
	if rule["macro"] != "HTTPS" {
		rule["protocol"] = "tcp" // A rule without any condition gets a warning.
	}
	return rule
}

func (r odd) config() object {
	rules := []any{}
	for range r.IntN(5) {
		rules = append(rules, r.rule())
	}
	return of(20000, object{
		"ownership": r.of(nil, "exclusive"), "foreign": r.of(nil, false), "rules": rules,
		"options": r.of(nil, object{}, object{
			"enabled": r.of(nil, true, false), "policy_in": r.of(nil, "DROP", "ACCEPT"), "dhcp": r.of(nil, true, false), "log_level_in": r.of(nil, "nolog", "info"),
		}),
		"ip_sets":          object{"admins": r.members(), "more": r.of(nil, []any{}, r.members())},
		"aliases":          object{r.of("lan", "Lan", "LAN").(string): r.address(), "none": nil},
		"spoof_protection": r.of(nil, object{}, object{"net0": nil}, object{"net0": []any{}}, object{"net0": []any{r.address()}}),
	})
}

// TestHostAddresses checks that there is no diff when PVE stores 10.0.0.1/32 as 10.0.0.1, or when
// the configuration switches between the two.
func TestHostAddresses(t *testing.T) {
	t.Parallel()
	for name, with := range map[string]func(address string) object{
		"an alias":             func(address string) object { return object{"aliases": object{"monitor": address}} },
		"an IP set":            func(address string) object { return object{"ip_sets": object{"admins": []any{address}}} },
		"spoof protection":     func(address string) object { return object{"spoof_protection": object{"net0": []any{address}}} },
		"a rule's source":      func(address string) object { return object{"rules": []any{allow(object{"source": address})}} },
		"a rule's destination": func(address string) object { return object{"rules": []any{allow(object{"destination": address})}} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			createManagedVM(t, lab, 20000, filtered)
			for _, spellings := range [][]string{{"10.0.0.1/32", "10.0.0.1"}, {"fd00::1/128", "FD00:0::1"}} {
				firewall := lab.Manage(t, "proxmox_firewall")
				apply(t, firewall, of(20000, with(spellings[0])))
				for _, each := range spellings {
					wantEmpty(t, lab, firewall, of(20000, with(each)))
				}
				apply(t, firewall, nil)
			}
		})
	}
}

// TestOldStateWithStoredDefaults covers states of earlier releases, which stored defaults for unconfigured
// attributes.
func TestOldStateWithStoredDefaults(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	createManagedVM(t, lab, 20000, filtered)
	firewall := lab.Manage(t, "proxmox_firewall")
	apply(t, firewall, of(20000, object{"rules": []any{port("22", nil), port("80", nil)}}))
	firewall.State.Want(t, object{"ownership": nil, "options": nil, "ip_sets": nil, "aliases": nil, "spoof_protection": nil, "comment": nil})
	firewall.State["ownership"] = "exclusive"
	for _, rule := range firewall.State["rules"].([]any) {
		if rule.(object)["enabled"] != nil {
			t.Error("the state has a value for the unconfigured enabled, want null")
		}
		rule.(object)["enabled"] = true
	}
	firewall.Forget(t)
	wantEmpty(t, lab, firewall, of(20000, object{"rules": []any{port("22", nil), port("80", nil)}}))

	plan, diagnostics := firewall.Plan(t, of(20000, object{"rules": []any{port("22", nil), port("443", nil)}}))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	rules := plan.After["rules"].([]any)
	if rules[0].(object)["enabled"] != true || rules[1].(object)["enabled"] != nil || plan.After["ownership"] != "exclusive" {
		t.Errorf("the plan is %v, want stored defaults kept except in the changed rule", plan.After)
	}
}
