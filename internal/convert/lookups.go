package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// asMappingList selects the data source for bpg's list of hardware mappings, or returns why it stays.
func (r *resource) asMappingList() string {
	typ := mapping.MappingLists[constantText(r.block.Body, "type")]
	if typ == nil {
		return "its type is computed, and each type of mapping has its own data source here"
	}
	r.typ = typ
	return ""
}

// argumentAt returns the argument that a placeholder names, or nil. "a__b" is the attribute b of a literal object a.
func (r *resource) argumentAt(placeholder string) *hclsyntax.Attribute {
	name, inner, isNested := strings.Cut(placeholder, "__")
	argument := r.block.Body.Attributes[name]
	if argument == nil || !isNested {
		return argument
	}
	if object, isLiteral := argument.Expr.(*hclsyntax.ObjectConsExpr); isLiteral {
		for _, entry := range object.Items {
			if key, _ := keyOf(entry); key == inner {
				return &hclsyntax.Attribute{Name: inner, Expr: entry.ValueExpr}
			}
		}
	}
	return nil
}

// filterOf returns the end of a for expression that applies a data source's filters, or "".
func (r *resource) filterOf(read mapping.Read) expr.Form {
	var conditions []string
	for _, condition := range read.Where {
		if !slices.ContainsFunc(condition.Names(), func(name string) bool { return r.argumentAt(name) == nil }) {
			conditions = append(conditions, "("+string(condition)+")")
		}
	}
	if len(conditions) == 0 {
		return ""
	}
	return expr.Form(" if " + strings.Join(conditions, " && "))
}
