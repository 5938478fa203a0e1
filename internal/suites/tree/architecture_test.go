package tree_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// The tests of this file compare the tables of ARCHITECTURE.md with the code.

const recordsDir = "internal/proxmox/records"

func TestArchitectureListsRecords(t *testing.T) {
	t.Parallel()

	var listed []string
	for _, row := range architectureTable(t, "record") {
		listed = append(listed, codeSpans(row[0])...)
	}
	compareWithTable(t, "record", recordKeys(t), listed)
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

func TestArchitectureListsNotes(t *testing.T) {
	t.Parallel()

	var declared, listed []string
	for _, kind := range notes.Kinds {
		declared = append(declared, fmt.Sprintf("`%s` (%s, in .terraform: %t)", kind.Name, lifetime(kind.TTL), kind.InDataDir))
	}
	for _, row := range architectureTable(t, "note") {
		listed = append(listed, fmt.Sprintf("%s (%s, in .terraform: %t)", row[0], row[1], strings.Contains(row[2], "`.terraform`")))
	}
	compareWithTable(t, "note", declared, listed)
}

func lifetime(ttl time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case ttl == 0:
		return "until removed"
	case ttl%day == 0:
		return fmt.Sprintf("%d days", ttl/day)
	default:
		return fmt.Sprintf("%g hours", ttl.Hours())
	}
}

func compareWithTable(t *testing.T, what string, declared, listed []string) {
	t.Helper()

	for _, each := range declared {
		if !slices.Contains(listed, each) {
			t.Errorf("add the %s %s to its table in ARCHITECTURE.md", what, each)
		}
	}
	for _, each := range listed {
		if !slices.Contains(declared, each) {
			t.Errorf("ARCHITECTURE.md lists the %s %s, which the code does not declare", what, each)
		}
	}
}

// architectureTable returns the cells of the table whose first column has this heading.
func architectureTable(t *testing.T, heading string) (rows [][]string) {
	t.Helper()

	_, rest, _ := strings.Cut(string(checkout.Read(t, "ARCHITECTURE.md")), "\n| "+heading+" |")
	table, _, _ := strings.Cut(rest, "\n\n")
	lines := strings.Split(table, "\n")
	if len(lines) < 3 {
		t.Fatalf("ARCHITECTURE.md has no table that starts with the column %q", heading)
	}
	for _, line := range lines[2:] {
		rows = append(rows, strings.Split(strings.Trim(line, "| "), " | "))
	}
	return rows
}

// codeSpans returns what is between backticks.
func codeSpans(cell string) (spans []string) {
	for i, part := range strings.Split(cell, "`") {
		if i%2 == 1 {
			spans = append(spans, part)
		}
	}
	return spans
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

	others := []string{"acctest", "pvetest", "live", "bench", "storm", "docgen", "pvelab", "cmd"}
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
