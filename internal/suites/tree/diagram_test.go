package tree_test

import (
	"path"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// diagram returns the line of each directory in the diagram of ARCHITECTURE.md, and the line below which nothing
// knows Terraform.
func diagram(t *testing.T) (lines map[string]int, rule int) {
	t.Helper()

	_, rest, _ := strings.Cut(string(checkout.Read(t, "ARCHITECTURE.md")), "```\n")
	text, _, _ := strings.Cut(rest, "\n```")
	lines = map[string]int{}
	for i, line := range strings.Split(text, "\n") {
		if strings.HasPrefix(line, "─") {
			rule = i
			continue
		}
		names, _, _ := strings.Cut(line, "  ")
		for name := range strings.SplitSeq(names, ", ") {
			lines[name] = i
		}
	}
	return lines, rule
}

// directoryOf returns the directory of internal/ that contains a path, or "".
func directoryOf(inside string) string {
	below, isInternal := strings.CutPrefix(inside, "internal/")
	if !isInternal {
		return ""
	}
	name, _, _ := strings.Cut(below, "/")
	return name
}

func TestTheDiagramHasTheOrderOfImports(t *testing.T) {
	t.Parallel()

	lines, rule := diagram(t)
	exists := map[string]bool{}
	for _, file := range goFiles(t) {
		from := directoryOf(file)
		if isForTests := strings.HasSuffix(file, "_test.go") || path.Base(path.Dir(file)) == "pvetest"; from == "" || isForTests {
			continue
		}
		line, isDrawn := lines[from]
		if exists[from] = true; !isDrawn {
			t.Fatalf("the diagram in ARCHITECTURE.md lacks %s", from)
		}
		for _, imported := range imports(t, file) {
			to := directoryOf(strings.TrimPrefix(imported, checkout.Module+"/"))
			if to != "" && to != from && lines[to] <= line {
				t.Errorf("%s imports %s, which the diagram in ARCHITECTURE.md does not have below %s", file, imported, from)
			}
			if line > rule && strings.HasPrefix(imported, "github.com/hashicorp/") {
				t.Errorf("%s imports %s, but the diagram in ARCHITECTURE.md has %s below its line", file, imported, from)
			}
		}
	}
	for name := range lines {
		if !exists[name] {
			t.Errorf("the diagram in ARCHITECTURE.md has %s, which is no directory of internal/", name)
		}
	}
}
