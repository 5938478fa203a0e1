package plan

// slot is a position in the merged list of old and new rules. A nil rule means that the slot is
// empty at that time.
type slot struct {
	old, now, want *Rule
	// index is the slot's position in the merged list.
	index int
	// isForeign is set for a rule that is not owned.
	isForeign bool
}

// Alignment costs, in calls times scale. The remainder below scale favors pairing similar rules.
const (
	scale      = 32
	costChange = scale
	costRemove = scale
	costAdd    = 3 * scale
	// costTop is the cost of a rule added before all existing ones, which needs no move.
	costTop = scale + 1
	// costHard is just below the cost of an add plus a remove.
	costHard = costAdd + costRemove - 1
	// costInfinite exceeds the cost of any alignment.
	costInfinite = 1 << 30
)

// merge aligns the wanted rules with the current ones at the least cost. A new rule goes directly
// after the owned rule that precedes it.
func merge(current, wanted []Rule, o Options) []*slot {
	var owned []int
	for i := range current {
		if o.Owned == nil || o.Owned[i] {
			owned = append(owned, i)
		}
	}
	partner := align(current, owned, wanted, o)

	var slots []*slot
	next := 0
	keepUntil := func(end int) {
		for ; next < end; next++ {
			slots = append(slots, currentSlot(current, next, o))
		}
	}
	for j := range wanted {
		i := partner[j]
		if i < 0 && j == 0 && o.Owned != nil {
			keepUntil(beginning(partner, owned))
		}
		if i < 0 {
			slots = append(slots, &slot{want: &wanted[j]})
			continue
		}
		keepUntil(i)
		slots = append(slots, pair(&current[i], &wanted[j], o)...)
		next = i + 1
	}
	keepUntil(len(current))
	return slots
}

// beginning returns where the owned rules start in a shared list: at the first kept rule, else at
// the first removed rule, else at the top.
func beginning(partner, owned []int) int {
	for _, i := range partner {
		if i >= 0 {
			return i
		}
	}
	if len(owned) > 0 {
		return owned[0]
	}
	return 0
}

func currentSlot(current []Rule, i int, o Options) *slot {
	s := &slot{old: &current[i], now: &current[i]}
	if o.Owned != nil && !o.Owned[i] {
		s.want, s.isForeign = s.old, true
	}
	return s
}

// pair returns the slot of a rule that is kept or changed in place. If the change may both tighten
// and loosen, it returns separate slots for the new and the old rule.
func pair(old, want *Rule, o Options) []*slot {
	if o.Live && change(*old, *want, o) == hard {
		return []*slot{{want: want}, {old: old, now: old}}
	}
	return []*slot{{old: old, now: old, want: want}}
}

// window is the number of rules of each list that are aligned optimally at once. That takes
// quadratic time.
const window = 32

// align returns, for each wanted rule, the index of the current rule that it comes from, or -1.
// Long lists are split at the rules that stay in order, and the gaps between those into windows.
func align(current []Rule, owned []int, wanted []Rule, o Options) []int {
	pairs := newPairing(current, owned, wanted, o)
	partner := make([]int, len(wanted))
	end := match{len(owned), len(wanted)}
	var fixed []match
	if max(end.i, end.j) > window {
		fixed = anchors(current, owned, wanted)
	}
	var from match
	for _, anchor := range append(fixed, end) {
		for from.j < anchor.j {
			to := match{min(from.i+window, anchor.i), min(from.j+window, anchor.j)}
			pairs.align(from, to, partner)
			from = to
		}
		if anchor != end {
			partner[anchor.j] = owned[anchor.i]
		}
		from = match{anchor.i + 1, anchor.j + 1}
	}
	if o.Live && len(wanted) > window {
		unpairTop(current, wanted, partner, o)
	}
	return partner
}

// unpairTop puts the new rules at the start of a list before all old ones, instead of next to the
// rules they replace. There a rule takes one call instead of three.
func unpairTop(current, wanted []Rule, partner []int, o Options) {
	for j, i := range partner {
		if i >= 0 && change(current[i], wanted[j], o) != hard {
			return
		}
		partner[j] = -1
	}
}

// align aligns the rules of a window.
func (p *pairing) align(from, to match, partner []int) {
	n, m := to.i-from.i, to.j-from.j
	cost := make([][]int, n+1)
	for i := range cost {
		cost[i] = make([]int, m+1)
	}
	add := func(i int) int {
		if from.i+i == 0 && !p.options.Live {
			return costTop
		}
		return costAdd
	}
	for i := n; i >= 0; i-- {
		for j := m; j >= 0; j-- {
			switch {
			case i == n && j == m:
			case i == n:
				cost[i][j] = cost[i][j+1] + add(i)
			case j == m:
				cost[i][j] = cost[i+1][j] + costRemove
			default:
				cost[i][j] = min(cost[i+1][j+1]+p.cost(from.i+i, from.j+j), cost[i+1][j]+costRemove, cost[i][j+1]+add(i))
			}
		}
	}
	i, j := 0, 0
	for j < m {
		switch {
		case i < n && cost[i][j] == cost[i+1][j+1]+p.cost(from.i+i, from.j+j):
			partner[from.j+j] = p.owned[from.i+i]
			i, j = i+1, j+1
		case i < n && cost[i][j] == cost[i+1][j]+costRemove:
			i++
		default:
			partner[from.j+j] = -1
			j++
		}
	}
}

// pairing computes the cost of turning a current rule into a wanted one.
type pairing struct {
	current, wanted []Rule
	owned           []int
	options         Options
	// surplus is, for each rule, the current count minus the wanted count.
	surplus map[Rule]int
}

func newPairing(current []Rule, owned []int, wanted []Rule, o Options) *pairing {
	p := &pairing{current: current, wanted: wanted, owned: owned, options: o, surplus: map[Rule]int{}}
	for _, i := range owned {
		p.surplus[current[i]]++
	}
	for _, rule := range wanted {
		p.surplus[rule]--
	}
	return p
}

func (p *pairing) cost(i, j int) int {
	old, want := p.current[p.owned[i]], p.wanted[j]
	switch {
	case old == want:
		return 0
	case p.surplus[old] <= 0 || p.surplus[want] >= 0:
		// One of them appears elsewhere in the other list, so it is moved instead.
		return costInfinite
	case p.options.Live && change(old, want, p.options) == hard:
		return costHard
	default:
		return costChange + differences(old, want)
	}
}

// differences counts the fields that differ.
func differences(a, b Rule) int {
	n := 0
	for _, same := range []bool{
		a.Type == b.Type, a.Action == b.Action, a.Enabled == b.Enabled, a.Macro == b.Macro, a.Protocol == b.Protocol,
		a.SourcePort == b.SourcePort, a.DestinationPort == b.DestinationPort, a.ICMPType == b.ICMPType, a.Source == b.Source,
		a.Destination == b.Destination, a.Interface == b.Interface, a.LogLevel == b.LogLevel, a.Comment == b.Comment,
	} {
		if !same {
			n++
		}
	}
	return n
}
