package plan

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// effect is how an in-place change affects traffic.
type effect int

const (
	// neutral changes only comments or logging.
	neutral effect = iota
	// enables enables a rule, leaves disables one.
	enables
	disables
	// tighter blocks more or allows less, looser does the opposite.
	tighter
	looser
	// hard may both tighten and loosen.
	hard
)

// change returns the effect of replacing one rule with another.
func change(old, want Rule, o Options) effect {
	switch {
	case sameEffect(old, want):
		return neutral
	case !old.Enabled:
		return enables
	case !want.Enabled:
		return disables
	case o.Exact || old.Type == typeGroup || want.Type == typeGroup:
		return hard
	}
	wasAccept, accepts := old.Action == accept, want.Action == accept
	narrower, wider := covers(old, want), covers(want, old)
	switch {
	case wasAccept && !accepts:
		return tighter
	case accepts && !wasAccept:
		return looser
	case narrower && wider:
		return neutral
	case accepts && narrower, !accepts && wider:
		return tighter
	case accepts && wider, !accepts && narrower:
		return looser
	}
	return hard
}

const (
	accept    = "ACCEPT"
	typeGroup = "group"
)

// sameEffect reports whether two rules affect traffic in the same way.
func sameEffect(a, b Rule) bool {
	if !a.Enabled && !b.Enabled {
		return true
	}
	a.Comment, b.Comment = "", ""
	a.LogLevel, b.LogLevel = "", ""
	return a == b
}

// shift returns the effect of moving a rule up or down.
func shift(rule Rule, down bool, o Options) effect {
	switch {
	case !rule.Enabled:
		return neutral
	case o.Exact || rule.Type == typeGroup:
		return hard
	case (rule.Action == accept) == down:
		return tighter
	}
	return looser
}

// covers reports whether a rule is known to match all traffic that another one matches, regardless
// of their actions.
func covers(wide, narrow Rule) bool {
	if wide.Type != narrow.Type || !blankOr(wide.Interface, narrow.Interface, equal) {
		return false
	}
	if !blankOr(wide.Source, narrow.Source, networksCover) || !blankOr(wide.Destination, narrow.Destination, networksCover) {
		return false
	}
	if wide.Macro != narrow.Macro {
		return wide.Macro == "" && wide.Protocol == "" && narrow.Macro != ""
	}
	if wide.Macro != "" {
		hasSamePorts := wide.SourcePort == narrow.SourcePort && wide.DestinationPort == narrow.DestinationPort
		return wide.Protocol == narrow.Protocol && hasSamePorts && wide.ICMPType == narrow.ICMPType
	}
	coversProtocol := blankOr(wide.Protocol, narrow.Protocol, equal) && blankOr(wide.ICMPType, narrow.ICMPType, equal)
	return coversProtocol && blankOr(wide.SourcePort, narrow.SourcePort, portsCover) && blankOr(wide.DestinationPort, narrow.DestinationPort, portsCover)
}

// Widens reports whether a rule matches all the traffic of an old one, and either decides it alike or matches no other.
func Widens(old, now Rule) bool {
	return covers(now, old) && (old.Action == now.Action || (old.Type != typeGroup && covers(old, now)))
}

func equal(a, b string) bool { return a == b }

// blankOr reports whether one restriction covers another. An empty restriction covers everything.
func blankOr(wide, narrow string, cover func(wide, narrow string) bool) bool {
	if wide == "" || wide == narrow {
		return true
	}
	return narrow != "" && cover(wide, narrow)
}

// networksCover reports whether each address or network of the narrow list lies within one of the
// wide list. Names and ranges never count as covered.
func networksCover(wide, narrow string) bool {
	return each(narrow, func(inner string) bool {
		return some(wide, func(outer string) bool { return Contains(outer, inner) })
	})
}

// portsCover reports whether each port or range of the narrow list lies within one of the wide
// list. A service name covers only itself.
func portsCover(wide, narrow string) bool {
	return each(narrow, func(inner string) bool {
		first, last, numeric := PortRange(inner)
		return some(wide, func(outer string) bool {
			low, high, ok := PortRange(outer)
			areNumeric := numeric && ok
			isWithin := areNumeric && low <= first && last <= high
			return inner == outer || isWithin
		})
	})
}

func each(list string, holds func(string) bool) bool {
	return !some(list, func(item string) bool { return !holds(item) })
}

func some(list string, holds func(string) bool) bool {
	return slices.ContainsFunc(strings.Split(list, ","), holds)
}

// Contains reports whether an address or a network lies inside another one.
func Contains(outer, inner string) bool {
	wide, ok := Network(outer)
	narrow, ok2 := Network(inner)
	if !ok || !ok2 {
		return false
	}
	return wide.Bits() <= narrow.Bits() && wide.Contains(narrow.Addr())
}

// Network parses a network, or an address as a single-host network.
func Network(text string) (netip.Prefix, bool) {
	if address, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(address, address.BitLen()), true
	}
	prefix, err := netip.ParsePrefix(text)
	return prefix, err == nil
}

// PortRange parses a port, or a range such as "80:90". For a service name, numeric is false.
func PortRange(item string) (first, last int, numeric bool) {
	low, high, isRange := strings.Cut(item, ":")
	if !isRange {
		high = low
	}
	first, err := strconv.Atoi(low)
	last, err2 := strconv.Atoi(high)
	return first, last, err == nil && err2 == nil
}
