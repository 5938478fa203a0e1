package claims

import (
	"maps"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/tfbase/claim"
)

// verb is what a resource does with a thing in a run.
type verb int

const (
	imports verb = iota
	// creates, keeps, replaces and destroys are plans.
	creates
	keeps
	replaces
	destroys
	// wrote is an applied create or update.
	wrote
)

// whole is the only part of a thing that resources cannot share.
const whole = ""

func partsOf(thing claim.Thing) []string {
	if thing.Parts == nil {
		return []string{whole}
	}
	return slices.Sorted(maps.Keys(thing.Parts))
}

// part has what the resources of a run do with one part of a thing.
type part struct {
	// count is the number of calls with each verb, and states that of the loaded states that have the part.
	count  [wrote + 1]int
	states int
}

func (p *part) has(v verb) bool { return p.count[v] > 0 }

// conflict returns the verb of a resource that needs the part which another one's plan destroys.
func (p *part) conflict(imported bool) (verb, bool) {
	isKeptAndDeleted := p.has(keeps) && (p.has(destroys) || p.has(replaces))
	isDeletedTwice := p.has(replaces) && p.has(destroys)
	switch {
	case imported && (isKeptAndDeleted || isDeletedTwice):
		return imports, true
	case p.has(keeps):
		return keeps, p.has(destroys)
	default:
		// With a further state, the create is that of a tainted resource, and the destroy that of its
		// deposed object, which the CLI applies after the create.
		return creates, p.has(creates) && p.has(destroys) && p.states <= p.count[destroys]
	}
}

// entry has what a run knows of one thing.
type entry struct {
	// turn is held while a change of the thing is applied.
	turn sync.Mutex

	mu    sync.Mutex
	parts map[string]*part
	// stored is set if a state has the thing. A refresh sets found or gone.
	stored, imported, found, gone bool
	// recreation is used only for a recreatable thing.
	recreation
}

// visit calls do for each part of a thing, and returns the names of those for which it returns true.
func (e *entry) visit(thing claim.Thing, do func(*part) bool) (matching []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, name := range partsOf(thing) {
		if e.parts[name] == nil {
			e.parts[name] = &part{}
		}
		if do(e.parts[name]) {
			matching = append(matching, name)
		}
	}
	return matching
}

// record notes a verb. It returns the parts that are now in conflict, and who needs them.
func (e *entry) record(v verb, thing claim.Thing) (contested []string, by verb) {
	contested = e.visit(thing, func(p *part) bool {
		p.count[v]++
		other, conflicts := p.conflict(e.imported)
		if other == creates && thing.Recreatable {
			return false
		}
		if conflicts {
			by = other
		}
		return conflicts
	})
	return contested, by
}

func (e *entry) set(flag *bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	*flag = true
}

func (e *entry) is(flag *bool) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return *flag
}

func (e *entry) isInState() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.found || (e.stored && !e.gone)
}

// entryOf returns the entry of a thing. One without a name shares its entry with nothing.
func (s *server) entryOf(thing claim.Thing) *entry {
	fresh := &entry{parts: map[string]*part{}}
	if thing.Name == "" {
		return fresh
	}
	known, _ := s.things.LoadOrStore(thing.Name, fresh)
	return known.(*entry)
}
