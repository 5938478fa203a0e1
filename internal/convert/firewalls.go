package convert

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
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
	var isKnown bool
	scope.value, isKnown = withKindOfGuest(res, scope.value)
	res.hasUnknownKind = !isKnown
	kinds := kindsOf(scope.value)
	isGroup := slices.Contains(kinds, "security_group")
	if isGroup || slices.Contains(kinds, "cluster") || slices.Contains(kinds, "node") {
		foreign := expr.True
		if slices.ContainsFunc(kinds, isGuestKind) {
			foreign = "try(" + scope.value.Operand() + ".vm, " + scope.value.Operand() + ".container, null) == null"
		}
		tree.at(0, "foreign").set(foreign, false)
	}
	mayBeNewGroup := isGroup && s.module.state == nil
	res.withoutImport = res.isOfGuests() || mayBeNewGroup || takesOver(func(name string) bool { return tree.find(name) != nil })
	if tree.find("foreign") != nil && !isGroup && !res.withoutImport {
		s.report.add(res.block.DefRange(), Differs, "the firewall is imported, so a destroy of this resource leaves it as it is, until an apply has updated the resource")
	}
	if slices.Contains(kinds, "cluster") && tree.find("options") != nil {
		s.report.add(res.block.DefRange(), Differs, "a change of the enabled firewall now fails, unless a rule or the IP set management allows the provider "+
			"TCP ports 8006 and 22. If the nodes stay reachable in another way, set accept_lockout_risk = true")
	}
	var first []expr.Expr
	for _, other := range res.after {
		if other.module != res.module || isGroup && other.needs(res) {
			s.report.note(res.block.DefRange(), "it no longer waits for "+other.newAddress()+", which may depend on it: create a new alias or set before a rule here names it")
		} else {
			first = append(first, expr.Expr(other.newAddress()))
		}
	}
	return first
}

// reportUnprotected reports an ignore_changes that cannot protect a firewall during the switch.
func (s scope) reportUnprotected(res *resource, ignored ignoreList) {
	mayExist := s.module.state == nil || len(res.stored()) > 0
	ignoresChanges := ignored.all || len(ignored.paths) > 0
	if res.withoutImport && mayExist && ignoresChanges {
		s.report.manual(res.block.DefRange(), res.newAddress()+" is created without an import, so the switch overwrites what ignore_changes covers: "+
			"before you apply, copy what was changed in Proxmox VE into the configuration", "")
	}
}

// needs reports whether a firewall's rules may name a security group, or whether one of its parts depends on the group.
// The group then cannot wait for the firewall.
func (r *resource) needs(group *resource) bool {
	search := dependencySearch{module: r.module, wanted: group, seen: map[hclsyntax.Node]bool{}}
	search.resource(r)
	name := constantText(group.block.Body, "name")
	for _, part := range append([]*resource{r}, r.parts...) {
		visitAttributes(part.block.Body, "", func(_ string, argument *hclsyntax.Attribute) {
			isReference := slices.ContainsFunc(argument.Expr.Variables(), func(each hcl.Traversal) bool { return r.module.resourceOf(each) != nil })
			if argument.Name == "security_group" && !isReference && !isNull(argument.Expr) {
				named := textOf(argument.Expr)
				search.found = search.found || named == "" || name == "" || named == name
			}
		})
	}
	return search.found
}

// dependencySearch follows the references within a module, as they are once the parts of each resource are merged.
type dependencySearch struct {
	module *module
	wanted *resource
	seen   map[hclsyntax.Node]bool
	found  bool
}

func (d *dependencySearch) resource(res *resource) {
	d.found = d.found || res.leader == d.wanted
	for _, part := range append([]*resource{res.leader}, res.leader.parts...) {
		d.body(part.block.Body)
	}
}

func (d *dependencySearch) body(body *hclsyntax.Body) {
	if !d.seen[body] {
		d.seen[body] = true
		visitAttributes(body, "", func(_ string, argument *hclsyntax.Attribute) { d.expression(argument.Expr) })
	}
}

func (d *dependencySearch) expression(node hclsyntax.Expression) {
	if node == nil || d.seen[node] {
		return
	}
	d.seen[node] = true
	for _, reference := range node.Variables() {
		names := []string{reference.RootName()}
		for _, each := range stepsOf(reference[1:]) {
			names = append(names, each.name)
		}
		switch res := d.module.resourceOf(reference); {
		case res != nil:
			d.resource(res)
		case names[0] == "local" && len(names) > 1:
			d.expression(d.module.locals[names[1]].node)
		case names[0] == "module" || names[0] == "data" || names[0] == "resource":
			d.block(names[0], names[1:])
		default:
			d.block("resource", names)
		}
	}
}

// block follows the block of a type whose labels begin the names.
func (d *dependencySearch) block(typ string, names []string) {
	for _, block := range d.module.blocks {
		if block.Type == typ && slices.Equal(block.Labels, names[:min(len(names), len(block.Labels))]) {
			d.body(block.Body)
		}
	}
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
