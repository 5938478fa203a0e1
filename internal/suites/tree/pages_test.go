package tree_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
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
	const few = 15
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

var (
	// namedGuide matches a guide's title in a message, and the heading before it if there is one.
	namedGuide = regexp.MustCompile(`(?:"([^"\n]+)" in )?[Tt]he guide "([^"\n]+)"`)
	namedPage  = regexp.MustCompile(`\b(?:guides/[a-z-]+|[A-Z]{5,})\.md\b`)
)

// TestGuidesThatMessagesNameExist checks the titles and headings in the code's strings.
func TestGuidesThatMessagesNameExist(t *testing.T) {
	t.Parallel()

	var guides []string
	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`\.md$`)) {
		if strings.HasPrefix(file, "templates/guides/") {
			guides = append(guides, string(checkout.Read(t, file)))
		}
	}
	mentions := namedGuide.FindAllStringSubmatch(texts(t), -1)
	if len(mentions) == 0 {
		t.Fatal("no message names a guide: this test looks for the wrong pattern")
	}
	for _, mention := range mentions {
		heading, title := mention[1], regexp.QuoteMeta(mention[2])
		i := slices.IndexFunc(guides, regexp.MustCompile(`(?m)^page_title: "`+title+`"$`).MatchString)
		if i < 0 || heading != "" && !strings.Contains(guides[i], "# "+heading+"\n") {
			t.Errorf("a message names %s, which does not exist", mention[0])
		}
	}
}

// TestPagesThatSourcesNameExist checks the file names in programs, scripts and examples.
// internal/docgen/links checks the links of the pages themselves.
func TestPagesThatSourcesNameExist(t *testing.T) {
	t.Parallel()

	pages := checkout.FilesMatching(t, regexp.MustCompile(`\.md$`))
	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`\.(go|sh|tf)$`)) {
		text := string(checkout.Read(t, file))
		if strings.HasSuffix(file, "_test.go") || !strings.Contains(text, ".md") {
			continue
		}
		for _, name := range namedPage.FindAllString(text, -1) {
			if !slices.ContainsFunc(pages, func(page string) bool { return strings.HasSuffix("/"+page, "/"+name) }) {
				t.Errorf("%s names %s, which does not exist", file, name)
			}
		}
	}
}
