package tree_test

import (
	"go/ast"
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// TestPrivateKeysAreDistinct checks that no two keys in one resource's private state have the same string.
func TestPrivateKeysAreDistinct(t *testing.T) {
	t.Parallel()

	declaredIn, stored := map[string][]string{}, string(checkout.Read(t, "internal/server/stored/private.go"))
	for _, file := range pluginFiles(t) {
		for _, spec := range privateKeysOf(parseGo(t, file)) {
			key, isLiteral := stringLiteral(spec.Values[0])
			if !isLiteral || len(spec.Names) > 1 {
				t.Errorf("%s: declare %s on its own, with a string literal", file, spec.Names[0])
			}
			if nameOf(spec.Type.(*ast.IndexExpr).X) == "PrivateKey" && strings.Contains(stored, strconv.Quote(key)) {
				t.Errorf("%s: package stored removes the key %q from every state: choose another name", file, key)
			}
			for _, other := range declaredIn[key] {
				if sharePrivateState(file, other) {
					t.Errorf("%s and %s both declare the private key %q", other, file, key)
				}
			}
			declaredIn[key] = append(declaredIn[key], file)
		}
	}
	if len(declaredIn) == 0 {
		t.Error("found no private key")
	}
}

func TestPrivateStateIsAccessedByDeclaredKeys(t *testing.T) {
	t.Parallel()

	// The first file implements the keys, and the second gives the decision each resource's own type.
	exempt := []string{"internal/tfbase/private.go", "internal/tfbase/plan_value.go"}
	for _, file := range pluginFiles(t) {
		if slices.Contains(exempt, file) {
			continue
		}
		parsed := parseGo(t, file)
		keys := privateKeysOf(parsed)
		ast.Inspect(parsed, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.ValueSpec:
				return !slices.Contains(keys, node)
			case *ast.IndexExpr:
				if isPrivateKeyType(node) {
					t.Errorf("%s has a private key that is not a declared constant", file)
				}
			case *ast.SelectorExpr:
				if name := node.Sel.Name; name == "GetKey" || name == "SetKey" {
					t.Errorf("%s uses %s: declare a tfbase.PrivateKey", file, name)
				}
			}
			return true
		})
	}
}

// privateKeysOf returns a file's constants of type tfbase.PrivateKey or tfbase.PlanField.
func privateKeysOf(file *ast.File) (keys []*ast.ValueSpec) {
	for _, each := range file.Decls {
		declaration, ok := each.(*ast.GenDecl)
		if !ok || declaration.Tok != token.CONST {
			continue
		}
		for _, spec := range declaration.Specs {
			if values := spec.(*ast.ValueSpec); isPrivateKeyType(values.Type) {
				keys = append(keys, values)
			}
		}
	}
	return keys
}

func isPrivateKeyType(expr ast.Expr) bool {
	generic, ok := expr.(*ast.IndexExpr)
	return ok && slices.Contains([]string{"PrivateKey", "PlanField"}, nameOf(generic.X))
}

// sharePrivateState reports whether the keys of two files can be in the same resource's private state.
func sharePrivateState(a, b string) bool {
	first, second := privateStatesOf(a), privateStatesOf(b)
	return first == nil || second == nil || slices.ContainsFunc(first, func(each string) bool { return slices.Contains(second, each) })
}

// privateStatesOf names the resources that have a file's keys. It returns nil if any resource may.
func privateStatesOf(file string) []string {
	switch dir := strings.TrimPrefix(path.Dir(file), "internal/"); {
	case strings.HasPrefix(dir, "resources/"):
		return []string{strings.Split(dir, "/")[1]}
	case strings.HasPrefix(dir, "engine/guest"):
		return []string{"vm", "container"}
	case dir == "engine/objects":
		return []string{dir}
	default:
		return nil
	}
}
