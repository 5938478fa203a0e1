package convert

import (
	"regexp"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// selection is a for_each that takes those entries of a map which meet some conditions. Its texts
// have no blanks between tokens, and have fixed names in place of the loop's variables.
type selection struct {
	entries    string
	conditions []string
}

// selection returns what a resource's for_each selects. Its entries are "" without for_each.
func (r *resource) selection() selection {
	kind, repeat := repetitionOf(r.block.Body)
	if kind != "for_each" {
		return selection{}
	}
	loop, isLoop := expr.Unwrap(repeat.Expr).(*hclsyntax.ForExpr)
	if !isLoop || loop.KeyExpr == nil || loop.Group {
		return selection{entries: r.normalized(repeat.Expr, nil) + ":#key=>#value"}
	}
	found := selection{entries: r.normalized(loop.CollExpr, nil) + ":" + r.normalized(loop.KeyExpr, loop) + "=>" + r.normalized(loop.ValExpr, loop)}
	for _, condition := range conjuncts(loop.CondExpr) {
		found.conditions = append(found.conditions, r.normalized(condition, loop))
	}
	return found
}

var blanksOrText = regexp.MustCompile(`\s+|("(?:[^"\\]|\\.)*")`)

// normalized returns the text of an expression for a [selection]. The loop around it may be nil.
func (r *resource) normalized(node hclsyntax.Expression, loop *hclsyntax.ForExpr) string {
	var edits []edit
	for _, variable := range node.Variables() {
		switch name := variable.RootName(); {
		case loop == nil:
		case name == loop.KeyVar:
			edits = append(edits, replace(variable[0].SourceRange(), "#key"))
		case name == loop.ValVar:
			edits = append(edits, replace(variable[0].SourceRange(), "#value"))
		}
	}
	return blanksOrText.ReplaceAllString(r.file.apply(node.Range().Start.Byte, node.Range().End.Byte, edits), "$1")
}

// conjuncts splits a condition, which may be nil, at each &&.
func conjuncts(condition hclsyntax.Expression) []hclsyntax.Expression {
	if condition == nil {
		return nil
	}
	condition = expr.Unwrap(condition)
	if both, ok := condition.(*hclsyntax.BinaryOpExpr); ok && both.Op == hclsyntax.OpLogicalAnd {
		return append(conjuncts(both.LHS), conjuncts(both.RHS)...)
	}
	return []hclsyntax.Expression{condition}
}

// isWithin reports whether another selection always has all entries of this one.
func (s selection) isWithin(other selection) bool {
	isLacking := func(condition string) bool { return !slices.Contains(s.conditions, condition) }
	return s.entries != "" && s.entries == other.entries && !slices.ContainsFunc(other.conditions, isLacking)
}

// guestOfSameEntries returns the one guest that computes its VMID from the same entries as a part, or nil.
// If the part may select more entries, the state must show that each of its instances has such a guest.
func (r *resource) guestOfSameEntries(vmid hclsyntax.Expression) *resource {
	var found []*resource
	own := r.selection()
	for _, guest := range r.module.resources {
		theirs := guest.block.Body.Attributes["vm_id"]
		if theirs == nil || !guest.converts() || guest.role() != mapping.Guest || guest.vmidText(theirs.Expr) != r.vmidText(vmid) {
			continue
		}
		if selected := guest.selection(); own.isWithin(selected) || selected.isWithin(own) && r.isStoredWithin(guest) {
			found = append(found, guest)
		}
	}
	if len(found) != 1 {
		return nil
	}
	return found[0]
}

// isStoredWithin reports whether the state has instances of a resource, and one of another with each of their keys.
func (r *resource) isStoredWithin(other *resource) bool {
	theirs := map[string]bool{}
	for _, each := range r.module.instancesOf(other.address()) {
		theirs[each.address("")] = true
	}
	own := r.module.instancesOf(r.address())
	return len(own) > 0 && !slices.ContainsFunc(own, func(each instance) bool { return !theirs[each.address("")] })
}
