package codec

import "strings"

// SplitAny takes a list apart at each of the separators, and leaves empty items out.
func SplitAny(list, separators string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(separators, r) })
}

// SplitList takes apart PVE's usual list, such as of tags: with semicolons, commas or blanks.
func SplitList(list string) []string { return SplitAny(list, ";, ") }
