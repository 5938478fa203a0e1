package keycheck

import (
	"strings"

	"github.com/agext/levenshtein"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// maxName is longer than the name of any attribute.
const maxName = 40

// dropped describes an unknown key. One that looks like no name may be a value, and is not quoted.
func dropped(owner, name string) string {
	if len(name) > maxName || !hclsyntax.ValidIdentifier(name) {
		name = "such key"
	}
	return owner + " has no " + name + ", which the CLI would drop"
}

// advice ends the message about an unknown key. resembles is set if it names one attribute.
type advice struct {
	text      string
	resembles bool
}

// suggestion names the attribute that is spelled alike, or else all.
func suggestion(name string, names []string) advice {
	best := closest(name, names, len(name)/3+1, func(each string) bool {
		return strings.HasPrefix(each, name+"_") || strings.HasPrefix(name, each+"_")
	})
	switch {
	case best != "":
		return advice{": did you mean " + best + "?", true}
	case len(names) == 0:
		return advice{}
	}
	return advice{text: ": it has " + strings.Join(names, ", ")}
}

// misspelled returns the name that differs only by a slip, or "".
func misspelled(name string, names []string) string {
	return closest(name, names, min(len(name)/3, 2), func(string) bool { return false })
}

// closest returns the name with the fewest edits, up to a limit, or "". A related name counts as one edit.
func closest(name string, names []string, limit int, related func(string) bool) string {
	if len(name) > maxName {
		return ""
	}
	best := ""
	for _, each := range names {
		edits := levenshtein.Distance(name, each, nil)
		if related(each) {
			edits = min(edits, 1)
		}
		if edits <= limit {
			best, limit = each, edits-1
		}
	}
	return best
}
