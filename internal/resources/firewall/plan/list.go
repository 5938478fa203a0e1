package plan

import "slices"

// List is a list of rules to which the steps of a plan are applied without copying it each time.
type List struct{ rules []*Rule }

// NewList returns a List of the rules. It does not modify them.
func NewList(rules []Rule) *List {
	l := &List{make([]*Rule, len(rules))}
	for i := range rules {
		l.rules[i] = &rules[i]
	}
	return l
}

// Apply applies a step.
func (l *List) Apply(s Step) {
	switch s.Kind {
	case Insert:
		l.rules = slices.Insert(l.rules, 0, &s.Rule)
	case Replace:
		l.rules[s.At] = &s.Rule
	case Remove:
		l.rules = slices.Delete(l.rules, s.At, s.At+1)
	case Move:
		moved, to := l.rules[s.At], min(s.Before, len(l.rules))
		if to > s.At {
			to--
		}
		l.rules = slices.Insert(slices.Delete(l.rules, s.At, s.At+1), to, moved)
	case Turn:
	}
}

// Len returns the number of rules.
func (l *List) Len() int { return len(l.rules) }

// At returns the rule at a position.
func (l *List) At(position int) Rule { return *l.rules[position] }

// Rules returns the current rules.
func (l *List) Rules() []Rule {
	rules := make([]Rule, len(l.rules))
	for i, rule := range l.rules {
		rules[i] = *rule
	}
	return rules
}

// present is a Fenwick tree that counts the occupied slots in logarithmic time.
type present []int

func (p present) add(index, n int) {
	for i := index + 1; i <= len(p); i += i & -i {
		p[i-1] += n
	}
}

// before returns the number of rules in the slots before an index.
func (p present) before(index int) int {
	n := 0
	for i := index; i > 0; i -= i & -i {
		n += p[i-1]
	}
	return n
}
