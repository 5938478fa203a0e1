package convert

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
)

// interfaceLists are bpg's lists with one element for each interface of a VM.
var interfaceLists = []string{"ipv4_addresses", "ipv6_addresses", "mac_addresses", "network_interface_names"}

// lookup finds an interface in one of a VM's lists, and reads that position in others. Unless it can
// find the loopback interface, its result stays the same if all of those lists lose their first element.
type lookup struct {
	lists []hclsyntax.Expression
	// searched is the name of the list that is searched, and misses reports whether an element is never found.
	searched string
	misses   func(element cty.Value) bool
}

// lookupOf returns the lookup of the list that a reference starts with.
func (r *readers) lookupOf(node hclsyntax.Expression) (lookup, bool) {
	switch n := node.(type) {
	case *hclsyntax.IndexExpr:
		return r.lookupOf(n.Collection)
	case *hclsyntax.SplatExpr:
		return r.lookupOf(n.Source)
	case *hclsyntax.RelativeTraversalExpr:
		if _, isList := r.lookups[n]; !isList {
			return r.lookupOf(n.Source)
		}
	}
	found, ok := r.lookups[node]
	return found, ok
}

// lookupIn returns the lookup that a node is, or one without lists.
func (f *file) lookupIn(node hclsyntax.Expression) lookup {
	if loop, ok := node.(*hclsyntax.ForExpr); ok {
		return f.lookupByLoop(loop)
	}
	list, position := indexing(node)
	search, ok := position.(*hclsyntax.FunctionCallExpr)
	if !ok || search.Name != "index" || len(search.Args) != 2 {
		return lookup{}
	}
	keys, key := search.Args[0], search.Args[1]
	loop, isMapped := keys.(*hclsyntax.ForExpr)
	if isMapped && loop.CondExpr == nil && loop.KeyVar == "" && referenceText(withoutCase(loop.ValExpr)) == loop.ValVar {
		keys = loop.CollExpr
	}
	vm, searched := f.interfaceList(keys)
	if other, _ := f.interfaceList(list); vm == "" || other != vm {
		return lookup{}
	}
	return lookup{[]hclsyntax.Expression{list, keys}, searched, func(element cty.Value) bool { return f.differs(key, vm, element) }}
}

// lookupByLoop recognizes `for i, mac in vm.mac_addresses : vm.ipv4_addresses[i] if …`.
func (f *file) lookupByLoop(loop *hclsyntax.ForExpr) lookup {
	vm, searched := f.interfaceList(loop.CollExpr)
	if vm == "" || loop.KeyVar == "" || hidesNameOf(loop, loop.CollExpr) {
		return lookup{}
	}
	lists := []hclsyntax.Expression{loop.CollExpr}
	var needsPosition func(hclsyntax.Expression) bool
	needsPosition = func(node hclsyntax.Expression) bool {
		if inner, ok := node.(*hclsyntax.ForExpr); ok && (binds(inner, loop.KeyVar) || hidesNameOf(inner, loop.CollExpr)) {
			return true
		}
		list, position := indexing(node)
		if other, _ := f.interfaceList(list); other == vm && referenceText(position) == loop.KeyVar {
			lists = append(lists, list)
			return false
		}
		return rootOf(node) == loop.KeyVar || slices.ContainsFunc(expr.Children(node), needsPosition)
	}
	if slices.ContainsFunc(expr.Children(loop)[1:], needsPosition) {
		return lookup{}
	}
	return lookup{lists, searched, func(element cty.Value) bool {
		test, ok := expr.Unwrap(loop.CondExpr).(*hclsyntax.BinaryOpExpr)
		isKey := ok && test.Op == hclsyntax.OpEqual && referenceText(withoutCase(test.LHS)) == loop.ValVar
		return isKey && f.differs(test.RHS, vm, element) || isFalse(loop.CondExpr, iteration(loop, element))
	}}
}

func binds(loop *hclsyntax.ForExpr, name string) bool {
	return loop.KeyVar == name || loop.ValVar == name
}

// hidesNameOf reports whether the text of a node would mean something else inside a loop.
func hidesNameOf(loop *hclsyntax.ForExpr, node hclsyntax.Expression) bool {
	return slices.ContainsFunc(node.Variables(), func(variable hcl.Traversal) bool { return binds(loop, variable.RootName()) })
}

// indexing returns the parts of `list[position]` or `element(list, position)`, or nil.
func indexing(node hclsyntax.Expression) (list, position hclsyntax.Expression) {
	if index, ok := node.(*hclsyntax.IndexExpr); ok {
		return index.Collection, index.Key
	}
	if call, ok := node.(*hclsyntax.FunctionCallExpr); ok && call.Name == "element" && len(call.Args) == 2 {
		return call.Args[0], call.Args[1]
	}
	return nil, nil
}

// interfaceList splits a reference to one of [interfaceLists] into the VM's text and the list's name.
func (f *file) interfaceList(node hclsyntax.Expression) (vm, name string) {
	base, steps := flatten(node)
	if rootOf(base) == "" || slices.ContainsFunc(steps, func(s step) bool { return s.splat }) {
		return "", ""
	}
	for _, name := range interfaceLists {
		if vm, ok := strings.CutSuffix(f.source(node.Range()), "."+name); ok {
			return vm, name
		}
	}
	return "", ""
}

var deviceMAC = regexp.MustCompile(`^\.network_device(\[[\w.]+\]|\.\d+)\.mac_address$`)

// differs reports whether a key is known not to be the loopback interface's name or MAC address.
func (f *file) differs(key hclsyntax.Expression, vm string, loopback cty.Value) bool {
	key = withoutCase(key)
	if text, isText := expr.TextOf(loopback); isText && textOf(key) != "" {
		return !strings.EqualFold(textOf(key), text)
	}
	path, isOfVM := strings.CutPrefix(f.source(key.Range()), vm)
	return isOfVM && deviceMAC.MatchString(path)
}

// withoutCase returns the argument of upper or lower, and any other node as it is.
func withoutCase(node hclsyntax.Expression) hclsyntax.Expression {
	if call, ok := node.(*hclsyntax.FunctionCallExpr); ok && (call.Name == "upper" || call.Name == "lower") && len(call.Args) == 1 {
		return call.Args[0]
	}
	return node
}

// isTestedForElements reports whether a node is the list in `length(list) > 0`, which often guards a lookup.
func (r *readers) isTestedForElements(node hclsyntax.Expression) bool {
	call, isCall := r.parents[node].(*hclsyntax.FunctionCallExpr)
	test, isTest := r.parents[r.parents[node]].(*hclsyntax.BinaryOpExpr)
	return isCall && isTest && call.Name == "length" && test.Op == hclsyntax.OpGreaterThan && textOf(test.RHS) == "0"
}

// hasNetworkDevice reports whether each instance of a VM is known to have a network device.
func (r *resource) hasNetworkDevice() bool {
	return slices.ContainsFunc(r.block.Body.Blocks, func(block *hclsyntax.Block) bool {
		return block.Type == "network_device" && (block.Body.Attributes["enabled"] == nil || constantText(block.Body, "enabled") == "true")
	})
}
