package plan

import "slices"

// planner computes the steps. Each phase holds its tasks in list order.
type planner struct {
	options Options
	slots   []*slot
	present present
	steps   []Step

	first, adds, removes, last []task
}

func newPlanner(slots []*slot, o Options) *planner {
	p := &planner{options: o, slots: slots, present: make(present, len(slots))}
	for i, s := range slots {
		s.index = i
		if s.now != nil {
			p.present.add(i, 1)
		}
	}
	return p
}

// put records the rule that a slot now contains, or nil for none.
func (p *planner) put(s *slot, rule *Rule) {
	switch {
	case s.now == nil && rule != nil:
		p.present.add(s.index, 1)
	case s.now != nil && rule == nil:
		p.present.add(s.index, -1)
	}
	s.now = rule
}

// task is a change to a slot. from is the source slot of a moved rule.
type task struct {
	slot, from *slot
}

// sort assigns each change to its phase.
func (p *planner) sort() {
	moved := p.moves()
	for _, s := range p.slots {
		switch {
		case moved[s]:
		case s.old == nil:
			p.adds = append(p.adds, task{slot: s})
		case s.want == nil:
			p.removes = append(p.removes, task{slot: s})
		case *s.old != *s.want:
			p.schedule(task{slot: s}, change(*s.old, *s.want, p.options))
		}
	}
	byPlace := func(a, b task) int { return a.slot.index - b.slot.index }
	slices.SortStableFunc(p.adds, byPlace)
	slices.SortStableFunc(p.removes, byPlace)
}

func (p *planner) schedule(t task, e effect) {
	switch e {
	case neutral, tighter:
		p.first = append(p.first, t)
	case enables:
		p.adds = append(p.adds, t)
	case disables:
		p.removes = append(p.removes, t)
	case looser:
		p.last = append(p.last, t)
	case hard:
		// This happens only in an inactive list: otherwise pair has split the change.
		p.first = append(p.first, t)
	}
}

// moves pairs removed rules with equal added ones, where a single move can do both. It returns the
// slots that need no other step.
func (p *planner) moves() map[*slot]bool {
	done := map[*slot]bool{}
	leaving := map[Rule][]*slot{}
	for _, s := range p.slots {
		if s.old != nil && s.want == nil {
			leaving[*s.old] = append(leaving[*s.old], s)
		}
	}
	for _, to := range p.slots {
		if to.old != nil || to.want == nil || len(leaving[*to.want]) == 0 {
			continue
		}
		from := leaving[*to.want][0]
		e := shift(*to.want, from.index < to.index, p.options)
		if e == hard && p.options.Live {
			continue
		}
		p.schedule(task{slot: to, from: from}, e)
		done[to], done[from], leaving[*to.want] = true, true, leaving[*to.want][1:]
	}
	return done
}

// live orders the steps for an active list.
func (p *planner) live() {
	final := p.combineLast()
	for _, t := range p.first {
		p.do(t)
	}
	p.addOnTop()
	for _, t := range p.adds {
		p.do(t)
	}
	if p.options.Turn {
		p.steps = append(p.steps, Step{Kind: Turn})
	}
	if final.slot != nil {
		p.do(final)
	}
	for _, t := range slices.Backward(p.removes) {
		p.do(t)
	}
	for _, t := range p.last {
		p.do(t)
	}
}

// combineLast extracts the last add and the last remove if one call can do both, as a replace or a move.
// Nothing may happen between the two, so the policy must not change.
func (p *planner) combineLast() task {
	if p.options.Turn || len(p.adds) == 0 || len(p.removes) == 0 {
		return task{}
	}
	comes, goes := p.adds[len(p.adds)-1].slot, p.removes[len(p.removes)-1].slot
	if comes.old != nil || goes.want != nil {
		return task{}
	}
	if *comes.want != *goes.old && !p.adjacent(comes, goes) {
		return task{}
	}
	p.adds, p.removes = p.adds[:len(p.adds)-1], p.removes[:len(p.removes)-1]
	return task{slot: comes, from: goes}
}

// adjacent reports whether no rule lies between two slots at the time they change.
func (p *planner) adjacent(a, b *slot) bool {
	i, j := a.index, b.index
	for _, s := range p.slots[min(i, j)+1 : max(i, j)] {
		if s.now != nil || s.want != nil {
			return false
		}
	}
	return true
}

// inactive produces the fewest steps for an inactive list. New rules are added last and in reverse
// order, since each is inserted at the top.
func (p *planner) inactive() {
	for _, t := range slices.Concat(p.first, p.last) {
		p.do(t)
	}
	for _, t := range slices.Backward(p.removes) {
		p.do(t)
	}
	for _, t := range slices.Backward(p.adds) {
		p.do(t)
	}
	if p.options.Turn {
		p.steps = append(p.steps, Step{Kind: Turn})
	}
}

// do appends the steps of one change.
func (p *planner) do(t task) {
	s := t.slot
	switch {
	case t.from != nil:
		p.moveOrReplace(t.from, s)
	case s.now == nil:
		p.add(s)
	case s.want == nil:
		p.steps = append(p.steps, Step{Kind: Remove, At: p.position(s)})
	default:
		p.steps = append(p.steps, Step{Kind: Replace, At: p.position(s), Rule: *s.want})
	}
	p.put(s, s.want)
}

// moveOrReplace moves a rule to another slot, or replaces it in place.
func (p *planner) moveOrReplace(from, to *slot) {
	at, target := p.position(from), p.position(to)
	p.put(from, nil)
	if *from.old != *to.want {
		p.steps = append(p.steps, Step{Kind: Replace, At: at, Rule: *to.want})
		return
	}
	// Before is a position in the current list, which still includes the moved rule.
	if target != at && target != at+1 {
		p.steps = append(p.steps, Step{Kind: Move, At: at, Before: target})
	}
}

// addOnTop adds the rules that precede all existing ones, in reverse order and without moves. A
// rule that decides the same way as all new rules before it is enabled immediately: until they
// exist it may match their packets, with the same result. The others are added disabled, and
// enabled from first to last like any new rule.
func (p *planner) addOnTop() {
	end := slices.IndexFunc(p.slots, func(s *slot) bool { return s.now != nil })
	onTop := func(t task) bool { return t.from == nil && (end < 0 || t.slot.index < end) }
	top := slices.DeleteFunc(slices.Clone(p.adds), func(t task) bool { return !onTop(t) })
	if len(top) < 2 {
		return
	}
	var waiting []task
	// decisions has one rule for each direction and action seen so far.
	var decisions []Rule
	rules := make([]Rule, len(top))
	for i, t := range top {
		rules[i] = *t.slot.want
		if conflicts(rules[i], decisions, p.options) {
			rules[i].Enabled = false
			waiting = append(waiting, t)
		}
		if decision := decisionOf(*t.slot.want); t.slot.want.Enabled && !slices.Contains(decisions, decision) {
			decisions = append(decisions, decision)
		}
	}
	for i, t := range slices.Backward(top) {
		p.steps = append(p.steps, Step{Kind: Insert, Rule: rules[i]})
		p.put(t.slot, &rules[i])
	}
	p.adds = slices.Concat(waiting, slices.DeleteFunc(p.adds, onTop))
}

// decisionOf returns the fields of a rule that [conflicts] uses.
func decisionOf(rule Rule) Rule {
	if rule.Type == typeGroup {
		return Rule{Type: typeGroup}
	}
	return Rule{Type: rule.Type, Action: rule.Action}
}

// conflicts reports whether a new rule may decide a packet differently than a rule before it.
func conflicts(rule Rule, before []Rule, o Options) bool {
	return rule.Enabled && slices.ContainsFunc(before, func(first Rule) bool {
		switch {
		case rule.Type == typeGroup || first.Type == typeGroup:
			return true // A group's rules are not known here.
		case first.Type != rule.Type:
			return false
		case rule.Action == accept:
			return first.Action != accept
		}
		return o.Exact && first.Action == accept
	})
}

// add inserts a rule. It starts at the top, so it stays disabled until it has been moved into
// place.
func (p *planner) add(s *slot) {
	target, rule := p.position(s), *s.want
	waits := p.options.Live && rule.Enabled && target > 0
	rule.Enabled = rule.Enabled && !waits
	p.steps = append(p.steps, Step{Kind: Insert, Rule: rule})
	if target > 0 {
		p.steps = append(p.steps, Step{Kind: Move, Before: target + 1})
	}
	if waits {
		p.steps = append(p.steps, Step{Kind: Replace, At: target, Rule: *s.want})
	}
}

// position returns the position of a slot among the existing rules.
func (p *planner) position(s *slot) int { return p.present.before(s.index) }
