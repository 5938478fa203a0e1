package tree_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// quoted matches the provider's messages that the troubleshooting guide quotes.
var quoted = regexp.MustCompile(`"([^"\n]+)"`)

// TestQuotedMessagesExist checks that each message quoted in a first column of the troubleshooting
// guide appears in the code.
func TestQuotedMessagesExist(t *testing.T) {
	t.Parallel()

	printed := texts(t)
	seen := 0
	for line := range strings.SplitSeq(string(checkout.Read(t, "templates/guides/troubleshooting.md")), "\n") {
		symptom, _, row := strings.Cut(strings.TrimPrefix(line, "| "), " | ")
		if !row || !strings.HasPrefix(line, "| ") {
			continue
		}
		for _, match := range quoted.FindAllStringSubmatch(symptom, -1) {
			seen++
			for part := range strings.SplitSeq(match[1], "…") {
				if part = strings.TrimSpace(part); len(part) > 1 && !strings.Contains(printed, part) {
					t.Errorf("no code prints %q, of %q", part, match[1])
				}
			}
		}
	}
	const few = 40
	if seen < few {
		t.Errorf("only %d messages are quoted: this test looks in the wrong place", seen)
	}
}

// texts returns all strings in the code, one per line. Concatenated literals count as one string.
func texts(t *testing.T) string {
	t.Helper()

	var all strings.Builder
	for _, file := range goFiles(t) {
		if strings.HasSuffix(file, "_test.go") || !strings.HasPrefix(file, "internal/") {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(checkout.Root, file), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.BasicLit:
				all.WriteString(literal(n) + "\n")
			case *ast.BinaryExpr:
				all.WriteString(literal(n) + "\n")
			}
			return true
		})
	}
	return all.String()
}

// literal joins the literals of an expression, with "…" for anything else.
func literal(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); e.Kind == token.STRING && err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			return literal(e.X) + literal(e.Y)
		}
	}
	return "…"
}

var link = regexp.MustCompile(`\]\(([^)#:\s]+)(?:#[^)]*)?\)`)

// TestLinkTargetsExist checks that the targets of a page's links exist.
func TestLinkTargetsExist(t *testing.T) {
	t.Parallel()

	// Generated pages are checked instead of their templates.
	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`\.md$`)) {
		for _, match := range link.FindAllStringSubmatch(string(checkout.Read(t, file)), -1) {
			// Pages under templates/ are published under docs/.
			dir := strings.Replace(filepath.Dir(file), "templates", "docs", 1)
			if _, err := os.Stat(filepath.Join(checkout.Root, dir, match[1])); err != nil {
				t.Errorf("%s links to %s: %s", file, match[1], err)
			}
		}
	}
}
