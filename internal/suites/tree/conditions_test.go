package tree_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// TestConditionsShowTheirPrecedence finds && inside || without parentheses, in the code of the plugin.
func TestConditionsShowTheirPrecedence(t *testing.T) {
	t.Parallel()
	positions := token.NewFileSet()
	for _, name := range goFiles(t) {
		directories := strings.Split(path.Dir(name), "/")
		isPlugin := directories[0] == "internal" && !slices.Contains([]string{"acctest", "suites", "docgen", "convert"}, directories[1])
		if !isPlugin || slices.Contains(directories, "pvetest") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, name, checkout.Read(t, name), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			either := asOperation(node, token.LOR)
			if either == nil {
				continue
			}
			if asOperation(either.X, token.LAND) != nil || asOperation(either.Y, token.LAND) != nil {
				t.Errorf("%s mixes && and ||: name the parts, or add parentheses", positions.Position(either.Pos()))
			}
		}
	}
}

// asOperation returns a node if it applies the operator, and otherwise nil.
func asOperation(node ast.Node, operator token.Token) *ast.BinaryExpr {
	if operation, isBinary := node.(*ast.BinaryExpr); isBinary && operation.Op == operator {
		return operation
	}
	return nil
}
