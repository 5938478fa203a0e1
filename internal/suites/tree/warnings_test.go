package tree_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// fixedWords matches the expressions that may be part of a warning's summary: they have only a few
// values, such as the kind of a guest.
var fixedWords = regexp.MustCompile(`^(k|kind|policy\.Group|limit|noun|verb|operation|being|summary|hidden\.Summary|twoDrivesSummary|foreignSystemSummary|e\.limit|e\.outcome\(\)|v\.what|at\.String\(\)|\w+\.Kind)(\.(title|String)\(\))?$`)

// aboutData matches the summaries of the warnings that a plan deletes data, takes guests down or resets settings.
// Those of engine/consequences are judged by the histories.
var aboutData = regexp.MustCompile(`deletes volumes|destroys its data|has data disks|has snapshots|Old copies|removal is still pending|does not bring back|holds volumes of|An earlier run left|Removed settings (get|change)|inherited device`)

// TestOnlyWarningsAboutDataNameTheirObject checks that the CLI can fold a warning that a thousand guests have,
// which it does if their summaries are the same, and that it cannot hide a deletion in that way.
func TestOnlyWarningsAboutDataNameTheirObject(t *testing.T) {
	t.Parallel()
	checked, positions := 0, token.NewFileSet()
	for _, directory := range []string{
		"engine/guests", "engine/guestplan", "engine/guestcheck", "engine/guestapply", "engine/successor", "engine/losses", "resources/volume", "engine/seedconfig",
		"resources/vm", "resources/vm/vmplan", "resources/vm/vmmodel", "resources/container", "resources/container/ctplan", "resources/container/ctmodel",
	} {
		names, _ := filepath.Glob(filepath.Join(checkout.Root, "internal", directory, "*.go")) // The pattern is valid.
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(positions, name, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			for node := range ast.Preorder(file) {
				summary := summaryOfWarning(node)
				if summary == nil {
					continue
				}
				checked++
				switch text := types.ExprString(summary); {
				case aboutData.MatchString(text) && isFixedText(summary):
					t.Errorf("%s: the summary %s is about data, so it must name its object", positions.Position(node.Pos()), text)
				case !aboutData.MatchString(text) && !isFixedText(summary):
					t.Errorf("%s: the summary %s may name an object; name it in the detail", positions.Position(node.Pos()), text)
				}
			}
		}
	}
	if checked == 0 {
		t.Error("no warning was found")
	}
}

// summaryOfWarning returns the summary of a call that adds a warning, or nil for any other node.
func summaryOfWarning(node ast.Node) ast.Expr {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return nil
	}
	switch function := types.ExprString(call.Fun); {
	case function == "warn", strings.HasPrefix(function, "explain.AddWarning"), strings.HasSuffix(function, ".AddAttributeWarning"):
		return call.Args[1]
	case strings.HasSuffix(function, ".AddWarning"), strings.HasSuffix(function, ".warnUnfinished"):
		return call.Args[0]
	}
	return nil
}

// isFixedText reports whether a text consists of literals and [fixedWords].
func isFixedText(text ast.Expr) bool {
	switch text := text.(type) {
	case *ast.BasicLit:
		return true
	case *ast.BinaryExpr:
		return isFixedText(text.X) && isFixedText(text.Y)
	case *ast.CallExpr:
		if types.ExprString(text.Fun) == "fmt.Sprintf" {
			return !slices.ContainsFunc(text.Args, func(argument ast.Expr) bool { return !isFixedText(argument) })
		}
	}
	return fixedWords.MatchString(types.ExprString(text))
}
