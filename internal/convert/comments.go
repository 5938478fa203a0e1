package convert

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// remark has comments that belong to no attribute. They keep their position among the others.
type remark struct {
	position int
	comments []string
}

// takeComments returns the comments of an item, which may be nil, for the one place that gets them.
func (i *item) takeComments() []string {
	if i == nil {
		return nil
	}
	comments := i.comments
	i.comments = nil
	return comments
}

// saveComments returns a function that gives a block its comments back, to convert it once more.
func (i *item) saveComments() (restore func()) {
	comments, content := i.comments, i.content
	var closing remark
	var inner []func()
	if content != nil {
		closing = content.closing
		for _, each := range content.items {
			inner = append(inner, each.saveComments())
		}
	}
	return func() {
		if i.comments = comments; content != nil {
			content.closing = closing
		}
		for _, each := range inner {
			each()
		}
	}
}

// keepComments leaves in place the comments that have found no attribute, and those at the end of the
// block. A line that is dropped takes its own comments with it.
func (t translation) keepComments(out *node) {
	for _, each := range t.body.items {
		if !each.used || len(each.comments) == 0 {
			continue
		}
		comments := each.takeComments()
		if _, constant := expr.Evaluate(each.value, nil); !each.read || constant {
			comments = t.withoutOwn(comments, each.at)
		}
		if len(comments) > 0 {
			out.remarks = append(out.remarks, remark{each.at.Start.Byte, comments})
		}
	}
	if len(t.body.closing.comments) > 0 {
		out.remarks, t.body.closing = append(out.remarks, t.body.closing), remark{}
	}
}

// liftComments gives a block that is dropped the comments inside it.
func (f *file) liftComments(dropped *item) {
	for _, comment := range f.commentsBetween(dropped.at.Start.Byte, dropped.at.End.Byte) {
		if dropped.value == nil && !slices.Contains(dropped.comments, comment) {
			dropped.comments = append(dropped.comments, comment)
		}
	}
}

var commentedCode = regexp.MustCompile(`(?m)^(#|//|/\*)?\s*([\w-]+\s*[={]|})`)

// withoutOwn returns comments without those that describe a dropped range: the ones in it, at the end
// of its line, and directly above it, unless these are code.
func (s scope) withoutOwn(comments []string, dropped hcl.Range) []string {
	f, start := s.file, dropped.Start.Byte
	for i := f.firstComment(start) - 1; i >= 0; i-- {
		at := f.comments[i].Range
		indent := f.text[strings.LastIndexByte(f.text[:at.Start.Byte], '\n')+1 : at.Start.Byte]
		if strings.Trim(indent+f.text[at.End.Byte:start], " \t") != "" {
			break
		}
		start = at.Start.Byte
	}
	if slices.ContainsFunc(f.commentsBetween(start, dropped.Start.Byte), commentedCode.MatchString) {
		start = dropped.Start.Byte
	}
	own := f.commentsBetween(start, f.lineEnd(dropped.End.Byte))
	return slices.DeleteFunc(slices.Clone(comments), func(comment string) bool {
		isOwn := slices.Contains(own, comment)
		s.run.goneComments[comment] = s.run.goneComments[comment] || isOwn
		return isOwn
	})
}

// commented returns a text below comments.
func commented(comments []string, text string) string {
	return strings.Join(append(slices.Clone(comments), text), "\n")
}

// commentsAbove returns the comments on the lines directly above a top-level block, and their offset.
func (f *file) commentsAbove(block *hclsyntax.Block) (comments []string, start int) {
	end := block.Range().Start.Byte
	start = end
	for i := f.firstComment(end) - 1; i >= 0 && f.comments[i].Range.End.Byte == start && f.comments[i].Range.Start.Column == 1; i-- {
		start = f.comments[i].Range.Start.Byte
	}
	return f.commentsBetween(start, end), start
}
