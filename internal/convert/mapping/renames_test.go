package mapping

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// TestRenames checks that the list of package renames shows the table.
func TestRenames(t *testing.T) {
	t.Parallel()
	newNames := map[string][]string{}
	var collect func(typ string, rows []Row)
	collect = func(typ string, rows []Row) {
		for _, row := range rows {
			for _, old := range append(strings.Split(row.From, "|"), row.Others()...) {
				for name := range strings.SplitSeq(row.To, ".") {
					key, isAttribute := typ+" "+old, name != "" && !strings.ContainsAny(name, "#@{")
					if old != "" && isAttribute && name != old && !slices.Contains(newNames[key], name) {
						newNames[key] = append(newNames[key], name)
					}
				}
			}
			collect(typ, row.Rows)
		}
	}
	for _, provider := range Providers {
		for _, typ := range provider.Types {
			collect(typ.To, typ.Rows)
		}
	}
	var list strings.Builder
	list.WriteString("# Generated from internal/convert/mapping.\n")
	for _, key := range slices.Sorted(maps.Keys(newNames)) {
		list.WriteString(key + " " + strings.Join(newNames[key], " ") + "\n")
	}
	wantGenerated(t, "../renames/renames.txt", list.String())
}
