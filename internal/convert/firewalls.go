package convert

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
)

// finishFirewall confirms a foreign scope, and returns the firewalls that must be applied first.
func (s scope) finishFirewall(res *resource, tree *node) []expr.Expr {
	scope := tree.at(last, "scope")
	scope.position = 0
	if res.isOfGuests() && slices.ContainsFunc(kindsOf(scope.value), isGuestKind) {
		scope.value = guestScope(scope.value)
	}
	kinds := kindsOf(scope.value)
	isGroup := slices.Contains(kinds, "security_group")
	if isGroup || slices.Contains(kinds, "cluster") || slices.Contains(kinds, "node") {
		foreign := expr.True
		if slices.ContainsFunc(kinds, isGuestKind) {
			foreign = "try(" + scope.value.Operand() + ".vm, " + scope.value.Operand() + ".container, null) == null"
		}
		tree.at(0, "foreign").set(foreign, false)
	}
	res.withoutImport = takesOver(func(name string) bool { return tree.find(name) != nil })
	if tree.find("foreign") != nil && !isGroup && !res.withoutImport {
		s.report.add(res.block.DefRange(), Differs, "the whole firewall is imported, so a destroy of this resource also removes what was added by hand")
	}
	if slices.Contains(kinds, "cluster") && tree.find("options") != nil {
		s.report.add(res.block.DefRange(), Differs, "a change of the enabled firewall now fails, unless a rule or the IP set management allows the provider "+
			"TCP ports 8006 and 22. If the nodes stay reachable in another way, set accept_lockout_risk = true")
	}
	var first []expr.Expr
	for _, other := range res.after {
		if isGroup && !strings.HasSuffix(other.typ.From, "security_group") { // The cluster's rules often name the group.
			s.report.note(res.block.DefRange(), "it no longer waits for "+other.newAddress()+", which may depend on it: create a new alias or set before a rule of the group names it")
		} else {
			first = append(first, expr.Expr(other.newAddress()))
		}
	}
	return first
}

// isOfGuests reports whether a part of a firewall names a guest, in all instances that the state has.
func (r *resource) isOfGuests() bool {
	names := func(name string) bool {
		argument := r.block.Body.Attributes[name]
		return argument != nil && r.file.source(argument.Expr.Range()) != string(expr.Null)
	}
	isOfOthers := func(stored stateObject) bool { return stored.get("vm_id") == "" && stored.get("container_id") == "" }
	return (names("vm_id") || names("container_id")) && !slices.ContainsFunc(r.stored(), isOfOthers)
}

// kindsOf returns the kinds among which a scope chooses, such as "vm" and "cluster".
func kindsOf(scope expr.Expr) []string {
	if _, then, otherwise, chooses := scope.Branches(); chooses {
		return append(kindsOf(then), kindsOf(otherwise)...)
	}
	if object, ok := scope.Parse().(*hclsyntax.ObjectConsExpr); ok && len(object.Items) == 1 {
		kind, _ := keyOf(object.Items[0])
		return []string{kind}
	}
	return nil
}

func isGuestKind(kind string) bool { return kind == "vm" || kind == "container" }

// guestScope returns a scope without its choices that are no guests.
func guestScope(scope expr.Expr) expr.Expr {
	condition, then, otherwise, chooses := scope.Branches()
	switch {
	case !chooses:
		return scope
	case !slices.ContainsFunc(kindsOf(otherwise), isGuestKind):
		return guestScope(then)
	case !slices.ContainsFunc(kindsOf(then), isGuestKind):
		return guestScope(otherwise)
	}
	return expr.If(condition, guestScope(then), guestScope(otherwise))
}
