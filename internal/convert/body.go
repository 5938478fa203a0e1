package convert

import (
	"slices"
	"strconv"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// body is the content of a block. It records what was converted, so that the rest can be reported.
type body struct {
	items []*item
	// arguments finds the items that are not blocks.
	arguments map[string]*item
	// closing has the comments after the last item.
	closing remark
}

// item is an argument or a nested block.
type item struct {
	name     string
	at       hcl.Range
	comments []string
	// used is set once a row has handled it, and read once a row has taken its value.
	used, read bool
	// value is that of an argument.
	value hclsyntax.Expression
	// blocks are what an argument's object, or list of objects, amounts to.
	blocks []*item
	// field is set if the argument is an attribute of value, and whole if the block is a computed object.
	field expr.Form
	whole hclsyntax.Expression

	// content is that of a block. It is nil once nothing in it needs to be converted.
	content *body
	// over and iterator are those of a dynamic block.
	over     hclsyntax.Expression
	iterator string
}

func newBody(items []*item) *body {
	b := &body{items: items, arguments: map[string]*item{}}
	for _, each := range items {
		if each.value != nil {
			b.arguments[each.name] = each
		}
	}
	return b
}

// readBody reads a block. Each item gets the comments above it and at the end of its line.
func (f *file) readBody(block *hclsyntax.Block) *body {
	var items []*item
	for _, attribute := range block.Body.Attributes {
		items = append(items, &item{name: attribute.Name, at: attribute.SrcRange, value: attribute.Expr})
	}
	for _, nested := range block.Body.Blocks {
		each := &item{name: nested.Type, at: nested.Range()}
		over := nested.Body.Attributes["for_each"]
		if inner := nested.Body.Blocks; nested.Type == "dynamic" && len(nested.Labels) == 1 && over != nil && len(inner) == 1 && inner[0].Type == "content" {
			each.name, each.over, each.iterator, nested = nested.Labels[0], over.Expr, iteratorOf(nested), inner[0]
		}
		each.content = f.readBody(nested)
		// A dynamic block may have comments around its content.
		each.comments = append(f.commentsBetween(each.at.Start.Byte, nested.Range().Start.Byte), f.commentsBetween(nested.Range().End.Byte, each.at.End.Byte)...)
		if each.over != nil {
			copied := f.commentsBetween(each.over.Range().Start.Byte, each.over.Range().End.Byte)
			each.comments = slices.DeleteFunc(each.comments, func(comment string) bool { return slices.Contains(copied, comment) })
		}
		items = append(items, each)
	}
	slices.SortFunc(items, func(a, b *item) int { return a.at.Start.Byte - b.at.Start.Byte })
	from := block.OpenBraceRange.End.Byte
	for _, each := range items {
		end := min(f.lineEnd(each.at.End.Byte), block.CloseBraceRange.Start.Byte)
		each.comments = slices.Concat(f.commentsBetween(from, each.at.Start.Byte), each.comments, f.commentsBetween(each.at.End.Byte, end))
		from = end
	}
	content := newBody(items)
	content.closing = remark{from, f.commentsBetween(from, block.CloseBraceRange.Start.Byte)}
	return content
}

// asBlocks returns an item as blocks. An argument qualifies if it is an object with literal keys,
// a list of such objects, or null.
func (i *item) asBlocks() ([]*item, bool) {
	if i.value == nil {
		return []*item{i}, true
	}
	if i.blocks != nil || isNull(i.value) {
		return i.blocks, true
	}
	objects := []hclsyntax.Expression{i.value}
	if tuple, ok := i.value.(*hclsyntax.TupleConsExpr); ok {
		objects = tuple.Exprs
	}
	var blocks []*item
	for _, each := range objects {
		object, ok := each.(*hclsyntax.ObjectConsExpr)
		if !ok {
			return nil, false
		}
		var items []*item
		for _, entry := range object.Items {
			name, literal := keyOf(entry)
			if !literal {
				return nil, false
			}
			items = append(items, &item{name: name, at: hcl.RangeBetween(entry.KeyExpr.Range(), entry.ValueExpr.Range()), value: entry.ValueExpr})
		}
		blocks = append(blocks, &item{name: i.name, at: object.Range(), content: newBody(items)})
	}
	if i.blocks = blocks; len(blocks) > 0 {
		blocks[0].comments = i.takeComments()
	}
	return blocks, true
}

func isNull(node hclsyntax.Expression) bool {
	literal, ok := node.(*hclsyntax.LiteralValueExpr)
	return ok && literal.Val.IsNull()
}

// keyOf returns the key of an object's entry, if it is constant.
func keyOf(entry hclsyntax.ObjectConsItem) (string, bool) {
	value, constant := expr.Evaluate(entry.KeyExpr, nil)
	if !constant {
		return "", false
	}
	return expr.TextOf(value)
}

// indexOf returns a step's constant index.
func indexOf(s step) (int, bool) {
	i, err := strconv.Atoi(s.name)
	return i, err == nil && i >= 0
}

// leftovers yields what no row has converted, with its path.
func (b *body) leftovers(path string, yield func(path string, left *item)) {
	for _, each := range b.items {
		switch {
		case !each.used:
			yield(path+each.name, each)
		case each.content != nil:
			each.content.leftovers(path+each.name+".", yield)
		default:
			for _, block := range each.blocks {
				(&body{items: []*item{block}}).leftovers(path, yield)
			}
		}
	}
}
