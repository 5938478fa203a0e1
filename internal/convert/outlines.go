package convert

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
)

// Outlines implements [mapping.Source].
func (t translation) Outlines() []string {
	all := expr.Outlines(t.facts().Of(t.Get("").Parse()))
	for _, stored := range t.stored {
		if text, isSet := stored.get(t.own.name).Text(); isSet {
			all = append(all, text)
		}
	}
	return all
}

// IsText implements [mapping.Source].
func (t translation) IsText() bool {
	for _, stored := range t.stored {
		if _, isText := stored.get(t.own.name).Text(); isText {
			return true
		}
	}
	return slices.ContainsFunc(t.facts().Of(t.Get("").Parse()), func(origin expr.Origin) bool { return origin.Value.Type() == cty.String })
}

// outlinesOf returns the outlines of an expression in a resource's block.
func (r *resource) outlinesOf(node hclsyntax.Expression) []string {
	return expr.Outlines(r.module.facts(r.block.Body).Of(node))
}

// joinedFrom adds the parts of a text to its one origin, if they are known.
func (f *frame) joinedFrom(parts []hclsyntax.Expression, origins []expr.Origin) []expr.Origin {
	if len(parts) == 0 {
		return origins
	}
	origins[0].Parts = func() [][]expr.Origin {
		all := make([][]expr.Origin, len(parts))
		for i, part := range parts {
			all[i] = f.origins(part, nil)
		}
		return all
	}
	return origins
}

var plainVerb = regexp.MustCompile(`%[sdv]`)

// partsOfFormat returns what a call of format joins, or nil unless all its verbs are plain.
func partsOfFormat(call *hclsyntax.FunctionCallExpr) []hclsyntax.Expression {
	spec, values := textOf(call.Args[0]), call.Args[1:]
	texts := plainVerb.Split(spec, -1)
	if spec == "" || len(texts) != len(values)+1 || strings.Count(spec, "%") != len(values) {
		return nil
	}
	var parts []hclsyntax.Expression
	for i, text := range texts {
		parts = append(parts, &hclsyntax.LiteralValueExpr{Val: cty.StringVal(text)})
		if i < len(values) {
			parts = append(parts, values[i])
		}
	}
	return parts
}
