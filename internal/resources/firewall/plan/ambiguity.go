package plan

import "slices"

// Ambiguity returns a wanted rule and one that is not owned, if their order matters and does not follow from the two
// lists. It follows for a rule that stays or takes the place of another, and for one at either end of the owned rules.
func Ambiguity(current, wanted []Rule, o Options) (own, other Rule, found bool) {
	slots := merge(current, wanted, o)
	leaving := map[Rule]int{}
	for i, s := range slots {
		if s.isRemoved() {
			leaving[*s.old] = i
		}
	}
	for i, s := range slots {
		if s.old != nil {
			continue
		}
		var passed []*slot
		if from, isMoved := leaving[*s.want]; isMoved {
			passed = slots[min(from, i):max(from, i)]
		} else {
			passed = gapAround(slots, i)
		}
		for _, each := range passed {
			if each.isForeign && orderMatters(*s.want, *each.old) {
				return *s.want, *each.old, true
			}
		}
	}
	return own, other, false
}

func (s *slot) isRemoved() bool { return s.old != nil && s.want == nil }

// gapAround returns the slots among which a new rule could be anywhere.
func gapAround(slots []*slot, i int) []*slot {
	isBound := func(s *slot) bool { return s.old != nil && !s.isForeign }
	start, end := i, i
	for start > 0 && !isBound(slots[start-1]) {
		start--
	}
	for end < len(slots) && !isBound(slots[end]) {
		end++
	}
	isAtOneEnd := (start == 0) != (end == len(slots))
	replacesNext := end == i+1 && end < len(slots) && slots[end].isRemoved()
	if isAtOneEnd || replacesNext {
		return nil
	}
	return slots[start:end]
}

// orderMatters reports whether two rules may decide a packet differently.
func orderMatters(a, b Rule) bool {
	switch {
	case !a.Enabled || !b.Enabled:
		return false
	case a.Type == typeGroup || b.Type == typeGroup:
		return true // A group's rules are not known here.
	case a.Type != b.Type || (a.Action == accept) == (b.Action == accept):
		return false
	}
	return !areDisjoint(a, b)
}

// areDisjoint reports whether no packet is known to match both rules.
func areDisjoint(a, b Rule) bool {
	if eachPair(a.Source, b.Source, networksDiffer) || eachPair(a.Destination, b.Destination, networksDiffer) {
		return true
	}
	hasMacro := a.Macro != "" || b.Macro != ""
	return !hasMacro && (protocolsDiffer(a.Protocol, b.Protocol) || eachPair(a.DestinationPort, b.DestinationPort, portsDiffer))
}

func eachPair(listA, listB string, holds func(a, b string) bool) bool {
	return each(listA, func(a string) bool { return each(listB, func(b string) bool { return holds(a, b) }) })
}

func networksDiffer(a, b string) bool {
	first, isNetwork := Network(a)
	second, isNetworkToo := Network(b)
	return isNetwork && isNetworkToo && !first.Overlaps(second)
}

func portsDiffer(a, b string) bool {
	first, last, isNumeric := PortRange(a)
	low, high, isNumericToo := PortRange(b)
	return isNumeric && isNumericToo && (last < low || high < first)
}

// protocolsDiffer compares only the usual names, because a protocol also has a number, and may have several names.
func protocolsDiffer(a, b string) bool {
	usual := []string{"tcp", "udp", "icmp"}
	return a != b && slices.Contains(usual, a) && slices.Contains(usual, b)
}
