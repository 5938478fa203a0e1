package tree_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// TestApplyReadsOnlyWriteOnlyValues checks that no create or update reads its configuration, to which
// the CLI does not apply ignore_changes.
func TestApplyReadsOnlyWriteOnlyValues(t *testing.T) {
	t.Parallel()

	requests := 0
	for _, file := range goFiles(t) {
		if strings.HasSuffix(file, "_test.go") || layerOf(filepath.ToSlash(filepath.Dir(file))) == "server" {
			continue
		}
		positions := token.NewFileSet()
		parsed, err := parser.ParseFile(positions, file, checkout.Read(t, file), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, declaration := range parsed.Decls {
			function, isFunction := declaration.(*ast.FuncDecl)
			if !isFunction || applyRequest(function) == "" {
				continue
			}
			requests++
			ast.Inspect(function.Body, func(node ast.Node) bool {
				switch node := node.(type) {
				case *ast.CallExpr:
					// The second one returns no values.
					return types.ExprString(node.Fun) != "tfbase.WriteOnlyOf" && types.ExprString(node.Fun) != "r.Kind.WrittenPaths"
				case *ast.SelectorExpr:
					if types.ExprString(node) == applyRequest(function)+".Config" {
						t.Errorf("%s reads the configuration: use the plan, tfbase.DecisionOf and tfbase.WriteOnlyOf", positions.Position(node.Pos()))
					}
				}
				return true
			})
		}
	}
	if requests < 20 {
		t.Errorf("found %d functions with a create or update request: this test looks in the wrong place", requests)
	}
}

// applyRequest returns the name of a function's create or update request, or "".
func applyRequest(function *ast.FuncDecl) string {
	for _, parameter := range function.Type.Params.List {
		switch strings.TrimPrefix(types.ExprString(parameter.Type), "*") {
		case "resource.CreateRequest", "resource.UpdateRequest":
			return parameter.Names[0].Name
		}
	}
	return ""
}
