package keycheck

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/keycheck/hclinput"
)

// jsonBlocks has the number of labels of the blocks that the check reads, by their parent's type.
var jsonBlocks = map[string]map[string]int{
	"": {
		"resource": 2, "data": 2, "ephemeral": 2, "action": 2,
		"module": 1, "variable": 1, "output": 1, "provider": 1, "check": 1, "locals": 0, "terraform": 0,
	},
	"terraform": {"required_providers": 0},
	"action":    {"config": 0},
	"check":     {"data": 2},
}

// jsonComment is the name of a property that is a comment.
const jsonComment = "//"

// jsonReader turns a JSON file into the body that the native syntax would have.
type jsonReader struct {
	// literal is set while texts are no templates.
	literal bool
	err     error
}

func parseJSON(f *file) (*hclsyntax.Body, error) {
	root, err := hclinput.ParseJSON(f.name, f.content)
	if err != nil {
		return nil, err
	}
	r, kind := &jsonReader{}, ""
	if f.role == values {
		kind = "values"
	}
	body := r.body(root, kind)
	return body, r.err
}

// properties returns those of an object, or of a list of objects, without comments.
func properties(node hcl.Expression) []hcl.KeyValuePair {
	var all []hcl.KeyValuePair
	for _, object := range oneOrMany(node) {
		pairs, _ := hcl.ExprMap(object)
		for _, pair := range pairs {
			if jsonText(pair.Key) != jsonComment {
				all = append(all, pair)
			}
		}
	}
	return all
}

func oneOrMany(node hcl.Expression) []hcl.Expression {
	if items, diags := hcl.ExprList(node); !diags.HasErrors() {
		return items
	}
	return []hcl.Expression{node}
}

// jsonText returns a string as it is written. Without a context, HCL evaluates no template.
func jsonText(node hcl.Expression) string {
	if value, _ := node.Value(nil); value.Type() == cty.String {
		return value.AsString()
	}
	return ""
}

func (r *jsonReader) body(node hcl.Expression, kind string) *hclsyntax.Body {
	body := &hclsyntax.Body{Attributes: hclsyntax.Attributes{}}
	for _, pair := range properties(node) {
		name := jsonText(pair.Key)
		if labels, isBlock := jsonBlocks[kind][name]; isBlock {
			body.Blocks = append(body.Blocks, r.blocks(hclsyntax.Block{Type: name}, pair.Value, labels)...)
			continue
		}
		r.literal = kind == "values" || kind == "variable"
		var value hclsyntax.Expression
		if kind == "variable" && name == "type" {
			value = r.template("${"+jsonText(pair.Value)+"}", pair.Value.Range())
		} else {
			value = r.expression(pair.Value)
		}
		body.Attributes[name] = &hclsyntax.Attribute{Name: name, Expr: value}
	}
	return body
}

// blocks returns the blocks that start with a header, and have some more labels.
func (r *jsonReader) blocks(header hclsyntax.Block, node hcl.Expression, labels int) []*hclsyntax.Block {
	var all []*hclsyntax.Block
	if labels == 0 {
		for _, each := range oneOrMany(node) {
			block := header
			block.Body = r.body(each, header.Type)
			all = append(all, &block)
		}
		return all
	}
	for _, pair := range properties(node) {
		longer := hclsyntax.Block{Type: header.Type}
		longer.Labels = append(append(longer.Labels, header.Labels...), jsonText(pair.Key))
		longer.LabelRanges = append(append(longer.LabelRanges, header.LabelRanges...), pair.Key.Range())
		all = append(all, r.blocks(longer, pair.Value, labels-1)...)
	}
	return all
}

func (r *jsonReader) expression(node hcl.Expression) hclsyntax.Expression {
	at := node.Range()
	if items, diags := hcl.ExprList(node); !diags.HasErrors() {
		tuple := &hclsyntax.TupleConsExpr{SrcRange: at}
		for _, item := range items {
			tuple.Exprs = append(tuple.Exprs, r.expression(item))
		}
		return tuple
	}
	if _, diags := hcl.ExprMap(node); !diags.HasErrors() {
		object := &hclsyntax.ObjectConsExpr{SrcRange: at}
		for _, pair := range properties(node) {
			object.Items = append(object.Items, hclsyntax.ObjectConsItem{KeyExpr: r.expression(pair.Key), ValueExpr: r.expression(pair.Value)})
		}
		return object
	}
	value, _ := node.Value(nil)
	if value.Type() == cty.String && !r.literal {
		return r.template(value.AsString(), at)
	}
	return &hclsyntax.LiteralValueExpr{Val: value, SrcRange: at}
}

func (r *jsonReader) template(text string, at hcl.Range) hclsyntax.Expression {
	parsed, err := hclinput.ParseTemplate(text, at)
	if err != nil {
		r.err = err
	}
	return parsed
}
