package plan

import (
	"slices"
	"sort"
)

// match pairs a position among the owned rules with one among the wanted rules.
type match struct{ i, j int }

// anchors returns the longest sequence of rules that both lists have in the same order. Duplicate
// rules are matched in order: first with first, and so on.
func anchors(current []Rule, owned []int, wanted []Rule) []match {
	places := map[Rule][]int{}
	for i, at := range owned {
		places[current[at]] = append(places[current[at]], i)
	}
	var matches []match
	for j, rule := range wanted {
		if left := places[rule]; len(left) > 0 {
			matches, places[rule] = append(matches, match{left[0], j}), left[1:]
		}
	}
	// ends[k] is the match that ends the best increasing subsequence of length k+1.
	var ends []int
	previous := make([]int, len(matches))
	for at, m := range matches {
		k := sort.Search(len(ends), func(k int) bool { return matches[ends[k]].i > m.i })
		previous[at] = -1
		if k > 0 {
			previous[at] = ends[k-1]
		}
		if k == len(ends) {
			ends = append(ends, at)
		}
		ends[k] = at
	}
	var longest []match
	if len(ends) > 0 {
		for at := ends[len(ends)-1]; at >= 0; at = previous[at] {
			longest = append(longest, matches[at])
		}
	}
	slices.Reverse(longest)
	return longest
}
