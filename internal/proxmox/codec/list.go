package codec

import "strings"

// SplitAny splits a list at any of the separators and drops empty items.
func SplitAny(list, separators string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(separators, r) })
}

// SplitList splits a PVE list, such as tags, at semicolons, commas and spaces.
func SplitList(list string) []string { return SplitAny(list, ";, ") }
