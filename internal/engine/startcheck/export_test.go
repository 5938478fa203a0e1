package startcheck

import "slices"

// Rules returns the path and the summary of each rule.
func Rules() (all [][2]string) {
	for _, r := range slices.Concat(vmRules, containerRules) {
		all = append(all, [2]string{r.at, r.summary})
	}
	return all
}
