// Package samples finds the configurations that the examples, the guides and the README show, and
// gives each what it needs to be applied on a lab.
package samples

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/acctest/checkout"
)

// notOnTheLab has the reason for each configuration that cannot be applied on the lab, by name.
var notOnTheLab = map[string]string{}

var (
	// TerraformBlock matches a configuration in a guide. Its group is the text between the fences.
	TerraformBlock = regexp.MustCompile("(?s)```terraform\n(.*?)```")
	// readmeBlock matches a configuration in the README, where each is complete.
	readmeBlock = regexp.MustCompile("(?s)```(?:terraform|hcl)\n(.*?)```")
)

// Configuration is what a user would copy into one directory.
type Configuration struct {
	// Name is the path below examples/ or templates/, or README.md with the number of its block.
	Name string
	// Files are its sources, relative to the root.
	Files []string
	Text  string
	// NotOnTheLab is the reason why it cannot be applied on the lab, or empty if it can.
	NotOnTheLab string
}

// All returns the examples that have resources or data sources, and the configurations of the guides
// and the README. Unless actions is set, it omits the blocks that need a CLI with actions.
func All(t *testing.T, actions bool) []Configuration {
	t.Helper()

	all := examples(t, actions)
	for _, file := range checkout.FilesMatching(t, regexp.MustCompile(`\.md$`)) {
		if path.Dir(file) != "templates/guides" {
			continue
		}
		if text := ShownIn(t, file, actions); text != "" {
			all = append(all, Configuration{Name: strings.TrimPrefix(file, "templates/"), Files: []string{file}, Text: text})
		}
	}
	for i, shown := range readmeBlock.FindAllStringSubmatch(string(checkout.Read(t, "README.md")), -1) {
		all = append(all, Configuration{Name: fmt.Sprint("README.md/", i+1), Files: []string{"README.md"}, Text: shown[1]})
	}
	for i := range all {
		all[i].NotOnTheLab = notOnTheLab[all[i].Name]
	}
	return all
}

// examples returns a configuration for each module, which is a directory with a main.tf, and for each
// other file.
func examples(t *testing.T, actions bool) (all []Configuration) {
	t.Helper()

	files := checkout.FilesMatching(t, regexp.MustCompile(`\.tf$`))
	for _, file := range files {
		name, isExample := strings.CutPrefix(file, "examples/")
		if !isExample {
			continue
		}
		if slices.Contains(files, path.Dir(file)+"/main.tf") {
			name = path.Dir(name) + "/main.tf"
		}
		i := slices.IndexFunc(all, func(each Configuration) bool { return each.Name == name })
		if i < 0 {
			i, all = len(all), append(all, Configuration{Name: name})
		}
		all[i].Files = append(all[i].Files, file)
		text := string(checkout.Read(t, file))
		if !actions {
			text = supported(t, file, text, false)
		}
		all[i].Text += text
	}
	return slices.DeleteFunc(all, func(each Configuration) bool { return len(Blocks(t, each.Name, each.Text, "resource", "data")) == 0 })
}

// AppliedAsWritten returns the files that internal/suites/quiet applies without replacing or
// overriding any part. An apply begins with a validation, so they need no other.
func AppliedAsWritten(t *testing.T) map[string]bool {
	t.Helper()

	applied := map[string]bool{}
	for _, each := range All(t, true) {
		fixture := FixtureOf(t, each.Name)
		isAdapted := fixture.names != nil || fixture.lateNames != nil || len(Blocks(t, each.Name, each.Text, "provider")) != 0
		for _, file := range each.Files {
			othersAre, seen := applied[file]
			applied[file] = (othersAre || !seen) && !isAdapted && each.NotOnTheLab == ""
		}
	}
	return applied
}

// ShownIn returns a guide's configurations. It omits list blocks, which do not belong in a
// configuration, and, unless actions is set, the blocks that need a CLI with actions.
func ShownIn(t *testing.T, file string, actions bool) string {
	t.Helper()

	var all strings.Builder
	for _, shown := range TerraformBlock.FindAllStringSubmatch(string(checkout.Read(t, file)), -1) {
		all.WriteString(supported(t, file, shown[1], actions))
	}
	return all.String()
}

// supported returns the blocks of a text that the CLI accepts in a configuration.
func supported(t *testing.T, file, text string, actions bool) string {
	t.Helper()

	var all strings.Builder
	for _, block := range Blocks(t, file, text) {
		if block.Type != "list" && (actions || !isNewer(block)) {
			all.WriteString(text[block.Range().Start.Byte:block.Range().End.Byte] + "\n")
		}
	}
	return all.String()
}

// isNewer reports whether the block needs a CLI that supports actions.
func isNewer(block *hclsyntax.Block) bool {
	_, byIdentity := block.Body.Attributes["identity"]
	triggers := slices.ContainsFunc(block.Body.Blocks, func(inner *hclsyntax.Block) bool {
		return slices.ContainsFunc(inner.Body.Blocks, func(each *hclsyntax.Block) bool { return each.Type == "action_trigger" })
	})
	return block.Type == "action" || byIdentity || triggers
}

// Blocks returns the top-level blocks of a configuration that have one of the types, or all if no
// type is given.
func Blocks(t *testing.T, file, text string, types ...string) hclsyntax.Blocks {
	t.Helper()

	parsed, problems := hclsyntax.ParseConfig([]byte(text), file, hcl.InitialPos)
	if problems.HasErrors() {
		t.Fatal(problems)
	}
	body, ok := parsed.Body.(*hclsyntax.Body)
	if !ok {
		t.Fatalf("%s has a configuration that is not in native HCL syntax", file)
	}
	return slices.DeleteFunc(body.Blocks, func(block *hclsyntax.Block) bool { return len(types) != 0 && !slices.Contains(types, block.Type) })
}
