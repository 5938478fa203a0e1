package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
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

// keepComments leaves in place the comments of what has not become an attribute, and those at the
// end of the block.
func (t translation) keepComments(out *node) {
	for _, each := range t.body.items {
		if !each.used || len(each.comments) == 0 {
			continue
		}
		out.remarks = append(out.remarks, remark{each.at.Start.Byte, withoutLine(each.takeComments(), each.name)})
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

// withoutLine returns the comments of a line that is gone, and says which it was.
func withoutLine(comments []string, name string) []string {
	return append(comments, "# ("+strings.Join(strings.Fields(name), "")+" is not needed here.)")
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
