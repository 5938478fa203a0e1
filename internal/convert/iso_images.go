package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
)

// IsInISO implements [mapping.Source].
func (t translation) IsInISO() bool {
	if t.own == nil {
		return false
	}
	found, body := strings.Contains(string(t.Get("")+expr.Join(t.Examples(), "")), ":iso/"), t.owner.block.Body
	flow{module: t.module}.repeating("each", body).visit(body, "", func(in flow, _ string, attribute *hclsyntax.Attribute) {
		if attribute.SrcRange.Overlaps(t.own.value.Range()) && in.trace(t.own.value).hasISO() {
			found = true
		}
	})
	return found
}

func (c cargo) hasISO() bool {
	return slices.ContainsFunc(c, func(each carried) bool { return each.inISO })
}

// mayStayInISO reports whether an instance of a resource, which may be nil, may be a file of the content
// type iso after the conversion.
func (r *resource) mayStayInISO() bool {
	if r == nil || r.diskImage && r.converts() {
		return false
	}
	argument := r.block.Body.Attributes["content_type"]
	if stored := r.stored(); argument == nil || len(stored) > 0 && textOf(argument.Expr) == "" {
		return slices.ContainsFunc(stored, func(each stateObject) bool { return each.get("content_type") == expr.String("iso") })
	}
	return slices.ContainsFunc(r.module.facts(r.block.Body).Of(argument.Expr), func(origin expr.Origin) bool {
		if !origin.Value.IsKnown() {
			return !origin.Input || origin.Required
		}
		return !origin.Overridden && origin.Value.RawEquals(cty.StringVal("iso"))
	})
}
