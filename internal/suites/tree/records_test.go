package tree_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

const recordsDir = "internal/proxmox/records"

// TestRecordsHaveReleasedForms checks that the test of released formats has each record's key.
func TestRecordsHaveReleasedForms(t *testing.T) {
	t.Parallel()

	released := string(checkout.Read(t, path.Join(recordsDir, "released_test.go")))
	for _, key := range recordKeys(t) {
		if !strings.Contains(released, key) {
			t.Errorf("add a case with the record %q to %s/released_test.go", key, recordsDir)
		}
	}
}

// TestOnlyRecordsSpellsRecords checks that no other package has a record's key, or a format for one.
func TestOnlyRecordsSpellsRecords(t *testing.T) {
	t.Parallel()

	isOrdinary := regexp.MustCompile(`^\.?[a-z]+$`).MatchString // Such as "stopped" and ".iso".
	keys := slices.DeleteFunc(recordKeys(t), isOrdinary)
	lineOrTag := regexp.MustCompile(`^(terraform-proxmox-[a-z-]+=|tf-[a-z-]+\.?)(%.*)?$`)
	for _, file := range pluginFiles(t) {
		if path.Dir(file) == recordsDir {
			continue
		}
		for node := range ast.Preorder(parseGo(t, file)) {
			text, _ := stringLiteral(node)
			start, _, _ := strings.Cut(text, "%")
			if slices.Contains(keys, start) || lineOrTag.MatchString(text) {
				t.Errorf("%s has %q: parse and print it in %s", file, text, recordsDir)
			}
		}
	}
}

// recordKeys returns the strings that identify records.
func recordKeys(t *testing.T) (keys []string) {
	t.Helper()

	for _, file := range []string{"keys.go", "tags.go"} {
		for _, key := range stringConstants(parseGo(t, path.Join(recordsDir, file))) {
			keys = append(keys, strings.TrimSpace(key))
		}
	}
	return keys
}

// pluginFiles returns the provider's code, without tests and their support.
func pluginFiles(t *testing.T) []string {
	t.Helper()

	others := []string{"acctest", "pvetest", "live", "bench", "storm", "upstream", "docgen", "pvelab", "cmd"}
	return slices.DeleteFunc(goFiles(t), func(file string) bool {
		return strings.HasSuffix(file, "_test.go") || slices.Contains(others, layerOf(path.Dir(file)))
	})
}

func parseGo(t *testing.T, file string) *ast.File {
	t.Helper()

	parsed, err := parser.ParseFile(token.NewFileSet(), file, checkout.Read(t, file), parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

// stringConstants returns a file's constants that are string literals, by name.
func stringConstants(file *ast.File) map[string]string {
	constants := map[string]string{}
	for node := range ast.Preorder(file) {
		declaration, ok := node.(*ast.GenDecl)
		if !ok || declaration.Tok != token.CONST {
			continue
		}
		for _, spec := range declaration.Specs {
			values := spec.(*ast.ValueSpec)
			for i, value := range values.Values {
				if text, ok := stringLiteral(value); ok {
					constants[values.Names[i].Name] = text
				}
			}
		}
	}
	return constants
}

func stringLiteral(node ast.Node) (string, bool) {
	literal, ok := node.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}

// nameOf returns the name of a constant or function, without its package and type argument.
func nameOf(expr ast.Expr) string {
	switch expr := expr.(type) {
	case *ast.Ident:
		return expr.Name
	case *ast.SelectorExpr:
		return expr.Sel.Name
	case *ast.IndexExpr:
		return nameOf(expr.X)
	default:
		return ""
	}
}
