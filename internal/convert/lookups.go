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

// checkGuestFilters returns why the references to a list of guests cannot apply its filters, or "".
func (r *resource) checkGuestFilters() string {
	left := slices.Clone(mapping.GuestFilters)
	for _, block := range r.block.Body.Blocks {
		if i := slices.Index(left, constantText(block.Body, "name")); i >= 0 {
			left = slices.Delete(left, i, i+1)
		} else if !slices.Contains(behaviors, block.Type) {
			return "a filter is dynamic, or its name is computed or repeated: filter the guests of proxmox_guests with a for expression"
		}
	}
	return ""
}

// argumentAt returns the argument that a placeholder names, or nil. See [mapping.Read.Where].
func (r *resource) argumentAt(placeholder string) *hclsyntax.Attribute {
	name, inner, isNested := strings.Cut(placeholder, "__")
	for _, block := range r.block.Body.Blocks {
		if isNested && block.Type == "filter" && constantText(block.Body, "name") == name {
			return block.Body.Attributes[inner]
		}
	}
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
		if slices.ContainsFunc(condition.Names(), func(name string) bool { return r.argumentAt(name) != nil }) {
			conditions = append(conditions, "("+string(condition)+")")
		}
	}
	if len(conditions) == 0 {
		return ""
	}
	return expr.Form(" if " + strings.Join(conditions, " && "))
}

// lookedUp returns the resources and modules that the dropped arguments of a data source refer to. The
// data source must still wait for them, or it would list the objects before a new one exists.
func (r *resource) lookedUp(common *shared) []expr.Expr {
	var all []expr.Expr
	for dropped := range common.drops {
		if !r.data || dropped.value == nil || dropped.name == "node_name" {
			continue
		}
		for _, variable := range dropped.value.Variables() {
			switch root, steps, other := variable.RootName(), stepsOf(variable[1:]), r.module.resourceOf(variable); {
			case other != nil && other.converts() && !other.data && other.role() != mapping.Snippet:
				all = append(all, expr.Expr(other.newAddress()))
			case other != nil && other.converts() || len(steps) == 0:
			case root == "module" || strings.Contains(root, "_"):
				all = append(all, expr.Expr(root+"."+steps[0].name))
			}
		}
	}
	return all
}
