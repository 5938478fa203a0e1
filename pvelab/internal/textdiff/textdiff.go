// Package textdiff writes unified diffs. The provider parses them, so an added stanza must begin where `diff -u`
// begins it. go-udiff begins it inside the previous stanza if both end in the same lines.
package textdiff

import (
	"fmt"
	"slices"
	"strings"
)

// diffContext is how many unchanged lines surround a change.
const diffContext = 3

// Hunks returns the unified diff of two texts without its header, or "" if they are equal.
func Hunks(was, is []string) string {
	script := editScript(was, is)
	var b strings.Builder
	for end := 0; ; {
		next := slices.IndexFunc(script[end:], isEdit)
		if next < 0 {
			break
		}
		start, last := max(end+next-diffContext, 0), end+next
		for at := last; at < len(script) && at <= last+2*diffContext+1; at++ {
			if isEdit(script[at]) {
				last = at
			}
		}
		end = min(last+diffContext+1, len(script))
		before, hunk := script[:start], script[start:end]
		fmt.Fprintf(&b, "@@ -%d,%d +%d,%d @@\n%s\n", countExcept(before, "+")+1, countExcept(hunk, "+"), countExcept(before, "-")+1, countExcept(hunk, "-"), strings.Join(hunk, "\n"))
	}
	return b.String()
}

func isEdit(line string) bool { return line[0] != ' ' }

// countExcept counts the lines of an edit script that do not start with mark.
func countExcept(script []string, mark string) (count int) {
	for _, line := range script {
		if !strings.HasPrefix(line, mark) {
			count++
		}
	}
	return count
}

// editScript marks each line of two texts with " ", "-" or "+", by their longest common
// subsequence.
func editScript(was, is []string) []string {
	common := make([][]int, len(was)+1)
	for a := range common {
		common[a] = make([]int, len(is)+1)
	}
	for a, wa := range slices.Backward(was) {
		for b := len(is) - 1; b >= 0; b-- {
			if common[a][b] = max(common[a+1][b], common[a][b+1]); wa == is[b] {
				common[a][b] = common[a+1][b+1] + 1
			}
		}
	}
	var script []string
	for a, b := 0, 0; a < len(was) || b < len(is); {
		switch {
		case a < len(was) && b < len(is) && was[a] == is[b]:
			script, a, b = append(script, " "+was[a]), a+1, b+1
		case b == len(is) || a < len(was) && common[a+1][b] >= common[a][b+1]:
			script, a = append(script, "-"+was[a]), a+1
		default:
			script, b = append(script, "+"+is[b]), b+1
		}
	}
	return script
}
