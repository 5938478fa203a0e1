package firewall_test

import (
	"slices"
	"testing"
)

// edit is a pair of configurations. The tests apply it in both directions.
type edit struct {
	name       string
	one, other settings
}

func ruleList(rules ...string) settings { return settings{rules: rules} }

// In each edit, some traffic gets the same verdict before and after, but for another reason. A wrong order of the calls
// then gives it the other verdict in between.
var ruleEdits = []edit{
	{"an ACCEPT rule comes with its exception", ruleList("in ACCEPT tcp 80"), ruleList("in ACCEPT tcp 80", "in DROP from 10.0.7.5", "in ACCEPT tcp 22")},
	{"both come at the top", ruleList("in ACCEPT tcp 80"), ruleList("in DROP from 10.0.7.5", "in ACCEPT tcp 22", "in ACCEPT tcp 80")},
	{"a DROP rule comes with its exception", ruleList("in ACCEPT tcp"), ruleList("in ACCEPT tcp 22", "in DROP from 10.0.0.0/16", "in ACCEPT tcp")},
	{"ACCEPT rules come below a DROP rule", ruleList("in DROP from 10.0.7.5"), ruleList("in DROP from 10.0.7.5", "in ACCEPT tcp 22", "in ACCEPT tcp 80")},
	{"one ACCEPT rule takes a port from another", ruleList("in ACCEPT tcp 22,8006", "in ACCEPT tcp 80"), ruleList("in ACCEPT tcp 22", "in ACCEPT tcp 80,8006")},
	{"one DROP rule takes a port from another", ruleList("in DROP tcp 22,443", "in DROP tcp 80", "in ACCEPT"), ruleList("in DROP tcp 22", "in DROP tcp 80,443", "in ACCEPT")},
	{"rules are enabled", ruleList("| in DROP from 10.0.7.5", "| in ACCEPT tcp 22"), ruleList("in DROP from 10.0.7.5", "in ACCEPT tcp 22")},
	{
		"the order is reversed",
		ruleList("in DROP from 10.0.7.5", "in ACCEPT tcp 22", "in DROP from 10.0.0.0/16", "in ACCEPT tcp 22,80"),
		ruleList("in ACCEPT tcp 22,80", "in DROP from 10.0.0.0/16", "in ACCEPT tcp 22", "in DROP from 10.0.7.5"),
	},
	{"an allowlist becomes a blocklist", ruleList("in ACCEPT tcp 22"), settings{policy: "ACCEPT", rules: []string{"in DROP tcp 80"}}},
}

var nameEdits = []edit{
	{
		"a new set blocks what a new rule would accept",
		settings{},
		settings{sets: object{"bad": []any{"10.0.7.5"}}, rules: []string{"in DROP from +bad", "in ACCEPT"}},
	},
	{
		"an allowlist grows while its rule narrows",
		settings{sets: object{"good": []any{"10.0.0.5"}}, rules: []string{"in ACCEPT tcp 22,80 from +good"}},
		settings{sets: object{"good": []any{"10.0.0.5", "10.9.0.5"}}, rules: []string{"in ACCEPT tcp 22 from +good"}},
	},
	{
		"a rule takes an address from a blocklist",
		settings{sets: object{"bad": []any{"10.0.7.5", "10.9.0.5"}}, rules: []string{"in DROP from +bad", "in ACCEPT"}},
		settings{sets: object{"bad": []any{"10.0.7.5"}}, rules: []string{"in DROP from +bad", "in DROP from 10.9.0.5", "in ACCEPT"}},
	},
	{
		"an allowlist gets a network with an exception",
		settings{sets: object{"good": []any{"10.9.0.5"}}, rules: []string{"in ACCEPT from +good"}},
		settings{sets: object{"good": []any{"!10.0.7.5", "10.0.0.0/16"}}, rules: []string{"in ACCEPT from +good"}},
	},
	{
		"an allowlist loses an exception while its rule narrows",
		settings{sets: object{"good": []any{"!10.0.7.5", "10.0.0.0/16"}}, rules: []string{"in ACCEPT tcp 22,80 from +good"}},
		settings{sets: object{"good": []any{"10.0.0.0/16"}}, rules: []string{"in ACCEPT tcp 22 from +good"}},
	},
	{
		"a member becomes an exception while the rule widens",
		settings{sets: object{"good": []any{"10.0.0.0/16", "10.0.7.5"}}, rules: []string{"in ACCEPT tcp 22 from +good"}},
		settings{sets: object{"good": []any{"!10.0.7.5", "10.0.0.0/16"}}, rules: []string{"in ACCEPT tcp 22,80 from +good"}},
	},
	{
		"a set both allows and blocks",
		settings{sets: object{"both": []any{"10.0.0.5"}}, rules: []string{"in DROP tcp 22 from +both", "in ACCEPT tcp 80,443 from +both"}},
		settings{sets: object{"both": []any{"10.0.0.5", "10.9.0.5"}}, rules: []string{"in DROP tcp 22 from +both", "in ACCEPT tcp 80 from +both"}},
	},
	{
		"an allowed alias grows while its rule narrows",
		settings{aliases: object{"office": "10.0.0.0/24"}, rules: []string{"in ACCEPT tcp 22,80 from office"}},
		settings{aliases: object{"office": "10.0.0.0/16"}, rules: []string{"in ACCEPT tcp 22 from office"}},
	},
	{
		"a rule takes an address from a blocked alias",
		settings{aliases: object{"lab": "10.0.0.0/16"}, rules: []string{"in DROP from lab", "in ACCEPT"}},
		settings{aliases: object{"lab": "10.0.0.0/24"}, rules: []string{"in DROP from lab", "in DROP from 10.0.7.5", "in ACCEPT"}},
	},
	{
		"a blocked alias moves between two other rules",
		settings{aliases: object{"lab": "10.0.0.5"}, rules: []string{"in DROP from lab", "in DROP from 10.9.0.5", "in ACCEPT"}},
		settings{aliases: object{"lab": "10.9.0.5"}, rules: []string{"in DROP from 10.0.0.5", "in DROP from lab", "in ACCEPT"}},
	},
	{
		"an alias in an allowlist grows while the rule narrows",
		settings{aliases: object{"office": "10.0.0.0/24"}, sets: object{"good": []any{"office"}}, rules: []string{"in ACCEPT tcp 22,80 from +good"}},
		settings{aliases: object{"office": "10.0.0.0/16"}, sets: object{"good": []any{"office"}}, rules: []string{"in ACCEPT tcp 22 from +good"}},
	},
	{
		"a rule takes an address from an alias in a blocklist",
		settings{aliases: object{"lab": "10.0.0.0/16"}, sets: object{"bad": []any{"lab"}}, rules: []string{"in DROP from +bad", "in ACCEPT"}},
		settings{aliases: object{"lab": "10.0.0.0/24"}, sets: object{"bad": []any{"lab"}}, rules: []string{"in DROP from +bad", "in DROP from 10.0.7.5", "in ACCEPT"}},
	},
	{
		"an alias that an allowlist excepts grows while the rule widens",
		settings{aliases: object{"lab": "10.0.0.0/24"}, sets: object{"good": []any{"!lab", "10.0.0.0/8"}}, rules: []string{"in ACCEPT tcp 22 from +good"}},
		settings{aliases: object{"lab": "10.0.0.0/16"}, sets: object{"good": []any{"!lab", "10.0.0.0/8"}}, rules: []string{"in ACCEPT tcp 22,80 from +good"}},
	},
	{
		"an alias is in a set that both allows and blocks",
		settings{aliases: object{"lab": "10.0.0.0/24"}, sets: object{"both": []any{"lab"}}, rules: []string{"in DROP tcp 22 from +both", "in ACCEPT tcp 80,443 from +both"}},
		settings{aliases: object{"lab": "10.0.0.0/16"}, sets: object{"both": []any{"lab"}}, rules: []string{"in DROP tcp 22 from +both", "in ACCEPT tcp 80 from +both"}},
	},
	{
		"a rule takes an address from spoof_protection",
		settings{sources: []any{"10.0.0.5"}},
		settings{sources: []any{"10.0.0.5", "10.9.0.5"}, rules: []string{"out DROP from 10.9.0.5"}},
	},
	{"a rule replaces spoof_protection", settings{sources: []any{"10.0.0.5"}}, ruleList("out DROP from 10.9.0.5")},
}

// optionEdits lets a rule take over from each filter of a scope. One side leaves the option to its default.
func (s scope) optionEdits() (edits []edit) {
	for _, f := range s.filters {
		e := edit{f.attribute, ruleList("in ACCEPT tcp 22,80"), ruleList("in ACCEPT tcp 22")}
		if f.blocksByDefault {
			e.other.options = object{f.attribute: !f.blocksIf}
		} else {
			e.one.options = object{f.attribute: f.blocksIf}
		}
		edits = append(edits, e)
	}
	return edits
}

// eachUpdate applies in both directions the edits that the scope supports, and passes each update's moments to judge.
func (w *watched) eachUpdate(t *testing.T, edits []edit, judge func(name string, moments []moment)) {
	t.Helper()
	for _, e := range edits {
		if w.supports(e.one) && w.supports(e.other) {
			w.apply(t, e.one)
			judge(e.name, w.update(t, e.other))
			judge(e.name+", reverted", w.update(t, e.one))
		}
	}
}

// wantNever fails if a packet gets a verdict during an update that it gets neither before nor after.
func (w *watched) wantNever(t *testing.T, isAllowed bool, name string, moments []moment) {
	t.Helper()
	if len(moments) < 3 {
		t.Errorf("%s: the update takes %d calls, so it has no order to test", name, len(moments)-1)
	}
	before, after := moments[0], moments[len(moments)-1]
	for _, p := range w.probes() {
		if before.allows(p) == isAllowed || after.allows(p) == isAllowed {
			continue
		}
		if i := slices.IndexFunc(moments, func(m moment) bool { return m.allows(p) == isAllowed }); i >= 0 {
			t.Errorf("%s: after call %d, but neither before nor after the update, allowed is %t for %+v\n%+v", name, i, isAllowed, p, moments[i])
			return
		}
	}
}

// Only a guest's rules may block more for a while. Those of another scope could lock the provider out.
func TestUpdateOfRulesIsNeverMoreOpenAndLocksNobodyOut(t *testing.T) {
	t.Parallel()
	eachScope(t, func(t *testing.T, w *watched) {
		w.eachUpdate(t, ruleEdits, func(name string, moments []moment) {
			w.wantNever(t, true, name, moments)
			if !w.isGuest {
				w.wantNever(t, false, name, moments)
			}
		})
	})
}

func TestUpdateOfOptionsSetsAndAliasesIsNeverMoreOpen(t *testing.T) {
	t.Parallel()
	eachScope(t, func(t *testing.T, w *watched) {
		w.eachUpdate(t, append(w.optionEdits(), nameEdits...), func(name string, moments []moment) { w.wantNever(t, true, name, moments) })
	})
}

func TestFirewallIsEnabledLastAndDisabledFirst(t *testing.T) {
	t.Parallel()
	enabling := edit{"enabling", settings{isDisabled: true, rules: []string{"in DROP tcp 22"}}, ruleList("in ACCEPT tcp 8006", "in ACCEPT tcp 22")}
	eachScope(t, func(t *testing.T, w *watched) {
		w.eachUpdate(t, []edit{enabling}, func(name string, moments []moment) {
			w.wantNever(t, false, name, moments)
			if slices.ContainsFunc(moments[1:len(moments)-1], func(m moment) bool { return !m.Off }) {
				t.Errorf("%s: the firewall is enabled while its rules change: %+v", name, moments)
			}
		})
	})
}

// A guest's firewall and a disabled one change each rule in place.
func TestUpdateTakesNoMoreCallsThanItsScopeNeeds(t *testing.T) {
	t.Parallel()
	one, other := ruleList("in ACCEPT tcp 22,8006", "in ACCEPT tcp 80"), ruleList("in ACCEPT tcp 22", "in ACCEPT tcp 80,8006")
	eachScope(t, func(t *testing.T, w *watched) {
		one, other := one, other
		one.isDisabled, other.isDisabled = !w.isGuest, !w.isGuest
		w.eachUpdate(t, []edit{{"two rules change", one, other}}, func(name string, moments []moment) {
			if calls := len(moments) - 1; calls != 2 {
				t.Errorf("%s: the update takes %d calls, want 2", name, calls)
			}
		})
	})
}
