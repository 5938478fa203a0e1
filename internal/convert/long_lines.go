package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"terraform-provider-proxmox/internal/convert/expr"
)

// longestLine is the length that a rewritten reference or a message may give a line.
const longestLine = 160

// breakLongLines lays out the blocks in which rewritten references have made a line too long.
func (f *file) breakLongLines() {
	for _, block := range f.body.Blocks {
		at := block.Range()
		isInside := func(e edit) bool { return e.start > at.Start.Byte && e.end < at.End.Byte }
		isOutside := func(e edit) bool { return e.end <= at.Start.Byte || e.start >= at.End.Byte }
		inside := slices.DeleteFunc(slices.Clone(f.edits), isOutside)
		if slices.ContainsFunc(inside, func(e edit) bool { return !isInside(e) }) {
			continue // The block is replaced as a whole.
		}
		if text := f.apply(at.Start.Byte, at.End.Byte, inside); longLines(text) > longLines(f.source(at)) {
			f.edits = append(slices.DeleteFunc(f.edits, isInside), replace(at, expr.Format(text, f.linesOf(at))))
		}
	}
}

// continuation starts the further lines of a message behind [Marker].
const continuation = "#             "

// markedComment returns a message as a comment, broken between words.
func markedComment(message string) string {
	const width = longestLine - len(Marker) - len("    ") // It may be indented.
	var lines []string
	for word := range strings.SplitSeq(message, " ") {
		if n := len(lines) - 1; n >= 0 && len(lines[n])+len(word) < width {
			lines[n] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return Marker + strings.Join(lines, "\n"+continuation) + "\n"
}

// restOfMessage returns what the lines at the start of a text add to the marked comment before it.
func restOfMessage(text string) string {
	var rest strings.Builder
	for line := range strings.Lines(text) {
		words, continues := strings.CutPrefix(strings.TrimSpace(line), continuation)
		if !continues {
			break
		}
		rest.WriteString(" " + words)
	}
	return rest.String()
}

func longLines(text string) int {
	return len(slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return len(line) <= longestLine }))
}

// linesOf returns the lines of a range without their indentation.
func (f *file) linesOf(at hcl.Range) map[string]bool {
	lines := map[string]bool{}
	for line := range strings.Lines(f.source(at)) {
		lines[strings.TrimSpace(line)] = true
	}
	return lines
}
