// Package renames knows what the arguments of other providers are called in this one. Its list is generated from
// package mapping, whose tables the provider would otherwise build at every start.
package renames

import (
	_ "embed" // For the list.
	"strings"
)

// list has lines of a type, an old name and its new names. A "#" at the end of an old name stands for a number.
//
//go:embed renames.txt
var list string

// NewNames returns the names that an argument of the other providers has in one of this provider's types.
func NewNames(typ, old string) []string {
	starts := []string{typ + " " + old + " "}
	if stem := strings.TrimRight(old, "0123456789"); stem != old {
		starts = append(starts, typ+" "+stem+"# ")
	}
	var names []string
	for line := range strings.Lines(list) {
		for _, start := range starts {
			if rest, found := strings.CutPrefix(line, start); found {
				names = append(names, strings.Fields(rest)...)
			}
		}
	}
	return names
}
