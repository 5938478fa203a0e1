package main

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	tfjson "github.com/hashicorp/terraform-json"
)

// shown is a configuration that appears in the documentation.
type shown struct{ file, source string }

var fenced = regexp.MustCompile("(?s)```(?:terraform|hcl)\n(.*?)```")

// configurations returns all examples and the code blocks of the guides and the README.
func configurations(t *testing.T) []shown {
	t.Helper()

	var all []shown
	for _, pattern := range []string{"examples/*/*.tf", "examples/*/*/*.tf", "examples/*/*/*.tfquery.hcl", "templates/*/*.md", "README.md"} {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: no files match (%v)", pattern, err)
		}
		for _, file := range files {
			content, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if filepath.Ext(file) != ".md" {
				all = append(all, shown{file, string(content)})
				continue
			}
			for _, block := range fenced.FindAllStringSubmatch(string(content), -1) {
				all = append(all, shown{file, block[1]})
			}
		}
	}
	return all
}

// shownBlocks returns the top-level blocks of all configurations.
func shownBlocks(t *testing.T) (blocks hclsyntax.Blocks) {
	t.Helper()

	for _, each := range configurations(t) {
		parsed, problems := hclsyntax.ParseConfig([]byte(each.source), each.file, hcl.InitialPos)
		if problems.HasErrors() {
			t.Error(problems)
			continue
		}
		body, _ := parsed.Body.(*hclsyntax.Body)
		blocks = append(blocks, body.Blocks...)
	}
	return blocks
}

// TestActionListAndImportExamplesMatchSchema checks the documented actions, list resources and imports by identity
// against the schema, which a CLI older than Terraform 1.14 cannot do.
func TestActionListAndImportExamplesMatchSchema(t *testing.T) {
	t.Parallel()

	found := read(t)
	seen := map[string]int{}
	for _, block := range shownBlocks(t) {
		seen[block.Type]++
		checkShown(t, found, block)
	}
	for _, kind := range []string{"action", "list", "import"} {
		if seen[kind] == 0 {
			t.Errorf("no %s is shown: this test looks in the wrong place", kind)
		}
	}
}

func checkShown(t *testing.T, found *tfjson.ProviderSchema, block *hclsyntax.Block) {
	t.Helper()

	switch block.Type {
	case "action":
		checkBlock(t, found.ActionSchemas, func(s *tfjson.ActionSchema) *tfjson.SchemaBlock { return s.Block }, block, true)
	case "list":
		checkBlock(t, found.ListResourceSchemas, func(s *tfjson.Schema) *tfjson.SchemaBlock { return s.Block }, block, false)
		for name := range block.Body.Attributes {
			if !slices.Contains([]string{"provider", "include_resource", "limit", "count", "for_each"}, name) {
				t.Errorf("%s: a list block has no %s", block.Range(), name)
			}
		}
	case "import":
		checkIdentity(t, found, block)
	}
}

// checkBlock checks the config of a block against the schema that its label names.
func checkBlock[S any](t *testing.T, known map[string]S, of func(S) *tfjson.SchemaBlock, block *hclsyntax.Block, needed bool) {
	t.Helper()

	kind, exists := known[block.Labels[0]]
	if !exists {
		t.Errorf("%s: there is no %s %s", block.Range(), block.Type, block.Labels[0])
		return
	}
	var given []string
	for _, inner := range block.Body.Blocks {
		if inner.Type != "config" {
			t.Errorf("%s: unexpected block %s in %s", inner.Range(), inner.Type, block.Type)
		}
		given, needed = slices.Collect(maps.Keys(inner.Body.Attributes)), true
	}
	if !needed {
		return
	}
	required := map[string]bool{}
	for name, attribute := range of(kind).Attributes {
		required[name] = attribute.Required
	}
	checkNames(t, block, required, given)
}

// checkIdentity checks the identity in an import block against the identity schema of its target.
func checkIdentity(t *testing.T, found *tfjson.ProviderSchema, block *hclsyntax.Block) {
	t.Helper()

	given, byIdentity := block.Body.Attributes["identity"]
	target, problems := hcl.AbsTraversalForExpr(block.Body.Attributes["to"].Expr)
	if !byIdentity || problems.HasErrors() {
		return
	}
	pairs, problems := hcl.ExprMap(given.Expr)
	if problems.HasErrors() {
		t.Error(problems)
		return
	}
	required := map[string]bool{}
	for name, attribute := range found.ResourceIdentitySchemas[target.RootName()].Attributes {
		required[name] = attribute.RequiredForImport
	}
	var names []string
	for _, pair := range pairs {
		names = append(names, hcl.ExprAsKeyword(pair.Key))
	}
	checkNames(t, block, required, names)
}

// checkNames checks that all given names are known and all required names are given.
func checkNames(t *testing.T, block *hclsyntax.Block, required map[string]bool, given []string) {
	t.Helper()

	for _, name := range given {
		if _, known := required[name]; !known {
			t.Errorf("%s: unknown attribute %q", block.Range(), name)
		}
	}
	for name, needed := range required {
		if needed && !slices.Contains(given, name) {
			t.Errorf("%s: %q is missing", block.Range(), name)
		}
	}
}
