package plan_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/traffic"
	"terraform-provider-proxmox/internal/resources/firewall/plan"
)

// TestLongListsNeverMoreOpen checks that lists aligned in windows never allow extra traffic either.
func TestLongListsNeverMoreOpen(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		r := rand.New(rand.NewPCG(seed, 11))
		w := scenario{policy: "DROP", newPolicy: "DROP", options: plan.Options{Live: true, Exact: seed%2 == 0}}
		for len(w.before) < 70 {
			w.before = append(w.before, sample(r, 10)...)
		}
		w.after = slices.Concat(sample(r, 40), edited(r, edited(r, w.before, 20), 20))
		w.walk(t, fmt.Sprint("seed ", seed))
	}
}

// TestLongListsFewSteps checks that a change takes no more steps in a long list than in a short
// one.
func TestLongListsFewSteps(t *testing.T) {
	t.Parallel()
	long := make([]plan.Rule, 2000)
	for i := range long {
		long[i] = traffic.Rule(fmt.Sprint("in ACCEPT tcp ", 1+i))
	}
	commented, others := slices.Clone(long), slices.Clone(long)
	for i := range long {
		commented[i].Comment, others[i].Protocol = "new", "udp"
	}
	for name, test := range map[string]struct {
		after []plan.Rule
		steps int
	}{
		"one removed":   {slices.Delete(slices.Clone(long), 700, 701), 1},
		"one inserted":  {slices.Insert(slices.Clone(long), 700, traffic.Rule("in DROP")), 3},
		"one moved":     {slices.Concat(long[1:], long[:1]), 1},
		"all replaced":  {others, 2 * len(long)},
		"all commented": {commented, len(long)},
	} {
		list, steps := plan.NewList(long), plan.Rules(long, test.after, plan.Options{Live: true})
		for _, step := range steps {
			list.Apply(step)
		}
		if len(steps) != test.steps || !slices.Equal(list.Rules(), test.after) {
			t.Errorf("%s: got %d steps, want %d; or the resulting list is wrong", name, len(steps), test.steps)
		}
	}
}
