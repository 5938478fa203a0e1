package proxmox

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/runfacts"
)

// An HA rule affects only the rules that it is linked to, by sharing guests with them directly or through others. So a
// check reads only those, and its cost does not grow with the number of all rules.

// HARuleIndex finds the rules that may be linked to each other. Its zero value is empty.
type HARuleIndex struct {
	guests map[string][]int
	names  map[int][]string
}

// Add records guests of a rule, in addition to those that it had before.
func (x *HARuleIndex) Add(name string, guests []int) {
	if x.guests == nil {
		x.guests, x.names = map[string][]int{}, map[int][]string{}
	}
	for _, vmid := range guests {
		if !slices.Contains(x.names[vmid], name) {
			x.guests[name], x.names[vmid] = append(x.guests[name], vmid), append(x.names[vmid], name)
		}
	}
}

// LinkedHARules returns the sorted names of a rule, and of those that any of the indexes link to it.
func LinkedHARules(rule HARule, indexes ...*HARuleIndex) []string {
	names, guests := map[string]bool{}, slices.Clone(rule.Guests)
	add := func(name string) {
		if !names[name] {
			names[name] = true
			for _, x := range indexes {
				guests = append(guests, x.guests[name]...)
			}
		}
	}
	add(rule.Name)
	for len(guests) > 0 {
		guest := guests[0]
		guests = guests[1:]
		for _, x := range indexes {
			for _, name := range x.names[guest] {
				add(name)
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// savedRules are PVE's rules, with what finds them.
type savedRules struct {
	all    HARules
	index  HARuleIndex
	places map[string]int
	// groups has the places of the groups, which any guest may name.
	groups []int
}

func (v *View) savedRules(ctx context.Context) (savedRules, error) {
	return shared(ctx, v, viewKey[savedRules]{viewID{what: objectsRead, id: "ha rules"}}, func(ctx context.Context) (savedRules, error) {
		all, err := v.c.HA.Rules(ctx)
		saved := savedRules{all: all, places: map[string]int{}}
		for i, rule := range all {
			saved.places[rule.Name] = i
			if saved.index.Add(rule.Name, rule.Guests); len(rule.Guests) == 0 {
				saved.groups = append(saved.groups, i)
			}
		}
		return saved, err
	})
}

// plannedRules are the changes of rules and groups that this process has planned.
type plannedRules struct {
	mu      sync.Mutex
	changes map[string]url.Values
	index   HARuleIndex
	groups  []string
}

// plannedRulesOf has one entry. Unlike [runfacts.Of], it is shared with the run's branches.
var plannedRulesOf runfacts.Map[struct{}, *plannedRules]

func (v *View) plannedRules() *plannedRules {
	planned, _ := plannedRulesOf.Claim(v.c.Facts, struct{}{}, &plannedRules{changes: map[string]url.Values{}})
	return planned
}

// record saves the planned values of a rule or group. It has none while one of them is unknown.
func (p *plannedRules) record(name string, values Object, isGroup bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(values) == 0 {
		delete(p.changes, name)
		return
	}
	p.changes[name] = values.Params()
	if p.index.Add(name, HARule{}.After(p.changes[name]).Guests); isGroup {
		p.groups = append(p.groups, name)
	}
}

// LinkedRules are the rules that are linked to one, and all groups.
type LinkedRules struct {
	// Saved has them as PVE does.
	Saved HARules
	// Changes has the parameters that this process has planned for them, by name. Their values must not be modified.
	Changes map[string]url.Values
}

// Planned returns the rules with their planned changes.
func (l LinkedRules) Planned() HARules { return l.Saved.after(l.Changes) }

// HARulesAround returns the cached rules that are linked to one with a name and guests, before or after the planned changes.
// It may return a few more.
func (v *View) HARulesAround(ctx context.Context, rule HARule) (LinkedRules, error) {
	saved, err := v.savedRules(ctx)
	planned := v.plannedRules()
	planned.mu.Lock()
	defer planned.mu.Unlock()
	linked, places := LinkedRules{Changes: map[string]url.Values{}}, slices.Clone(saved.groups)
	for _, name := range append(LinkedHARules(rule, &saved.index, &planned.index), planned.groups...) {
		if place, isSaved := saved.places[name]; isSaved {
			places = append(places, place)
		}
		if params, isPlanned := planned.changes[name]; isPlanned {
			linked.Changes[name] = params
		}
	}
	slices.Sort(places)
	for _, place := range slices.Compact(places) {
		linked.Saved = append(linked.Saved, saved.all[place])
	}
	return linked, err
}
