package main

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/provider"
)

func TestSplitDescription(t *testing.T) {
	t.Parallel()

	for description, want := range map[string][2]string{
		"Manages a VM.":                           {"Manages a VM.", ""},
		"Manages a VM.\n\nIt is cloned. Or not.":  {"Manages a VM.", "It is cloned. Or not."},
		"Needs PVE 8.4 or `a.b`. `name` is free.": {"Needs PVE 8.4 or `a.b`.", "`name` is free."},
	} {
		if opening, rest := settings.SplitDescription(description); opening != want[0] || rest != want[1] {
			t.Errorf("%q is split into %q and %q", description, opening, rest)
		}
	}
}

// TestExamplesHaveTitles checks that each example starts with "# Example: …", except the one-liners
// of list resources.
func TestExamplesHaveTitles(t *testing.T) {
	t.Parallel()

	for dir, names := range pagesOf(read(t)) {
		for _, name := range names {
			shown, err := examplesIn(filepath.Join(root, "examples", dir, name), exampleFiles[dir])
			acctest.Must(t, err)
			if dir != "list-resources" && slices.ContainsFunc(shown, func(example string) bool { return !strings.HasPrefix(example, "### ") }) {
				t.Errorf("%s/%s has an example without a title", dir, name)
			}
		}
	}
}

// TestArgumentsFollowOneExample checks that a reader reaches the arguments of each reference page
// after one example, and before any other section but the index's on authentication and the VM's rules.
func TestArgumentsFollowOneExample(t *testing.T) {
	t.Parallel()

	const maxWords = 600
	schemas := read(t)
	reference := pagesOf(schemas)
	reference["."] = []string{"index"}
	for name := range schemas.Functions {
		reference["functions"] = append(reference["functions"], name)
	}
	arguments := regexp.MustCompile(`(?m)^## (Schema|Signature)$`)
	for dir, names := range reference {
		for _, name := range names {
			page := filepath.Join("docs", dir, strings.TrimPrefix(name, "proxmox_")+".md")
			before := arguments.Split(readPage(t, page), 2)[0]
			if dir == "resources" && name == "proxmox_vm" {
				acctest.OutputContains(t, before, "## Ten rules")
				before, _, _ = strings.Cut(before, "\n## How it works\n")
			}
			if words := len(strings.Fields(before)); words > maxWords {
				t.Errorf("%s has %d words before its arguments, want at most %d: split its first example", page, words, maxWords)
			}
			if name == "index" {
				before = strings.Replace(before, "\n## Authentication\n", "", 1)
			}
			if examples, sections := strings.Count(before, "```terraform"), strings.Count(before, "\n## "); examples != 1 || sections != 1 {
				t.Errorf("%s has %d examples and %d sections before its arguments, want one of each", page, examples, sections)
			}
		}
	}
}

// withFunction is the provider with a function added.
type withFunction struct{ tfprotov6.ProviderServer }

func (w withFunction) GetProviderSchema(ctx context.Context, req *tfprotov6.GetProviderSchemaRequest) (*tfprotov6.GetProviderSchemaResponse, error) {
	resp, err := w.ProviderServer.GetProviderSchema(ctx, req)
	resp.Functions = map[string]*tfprotov6.Function{"sum": {
		Summary: "Adds.", Return: &tfprotov6.FunctionReturn{Type: tftypes.Number},
		Parameters:        []*tfprotov6.FunctionParameter{{Name: "first", Type: tftypes.Number}},
		VariadicParameter: &tfprotov6.FunctionParameter{Name: "others", Type: tftypes.Number, AllowNullValue: true},
	}}
	return resp, err
}

func TestSchemaHasProviderFunctions(t *testing.T) {
	t.Parallel()

	found, err := readSchemas(t.Context(), withFunction{provider.Serve(t.Context(), "test")})
	acctest.Must(t, err)
	if sum := found.Functions["sum"]; sum.Summary != "Adds." || sum.ReturnType != cty.Number || sum.Parameters[0].Name != "first" || !sum.VariadicParameter.IsNullable {
		t.Errorf("the function is %+v", sum)
	}
}
