package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/template/parse"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	tfjson "github.com/hashicorp/terraform-json"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/server/decoys"
)

func TestMain(m *testing.M) { acctest.Main(m) }

const root = "../.."

func read(t *testing.T) *tfjson.ProviderSchema {
	t.Helper()

	found, err := readSchemas(t.Context(), provider.Serve(t.Context(), "test"))
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// TestPagesAreComplete checks that each page lists its privileges and has an example, and that
// every capability appears on a page.
func TestPagesAreComplete(t *testing.T) {
	t.Parallel()

	left := maps.Clone(pages)
	for dir, names := range pagesOf(read(t)) {
		for _, name := range names {
			if _, known := pageOf(dir + "/" + name); !known {
				t.Errorf("the privileges of %s/%s are not listed in privileges.go", dir, name)
			}
			delete(left, dir+"/"+name)
			if _, err := os.Stat(filepath.Join(root, "examples", dir, name, exampleFiles[dir])); err != nil {
				t.Errorf("%s/%s has no example: %s", dir, name, err)
			}
		}
	}
	for name := range left {
		t.Errorf("privileges.go lists %s, which does not exist", name)
	}
	var used []string
	for name, about := range pages {
		used = append(used, about.capabilities...)
		if len(about.capabilities)+len(about.reads) == 0 && name != "ephemeral-resources/proxmox_ticket" {
			t.Errorf("%s names no privilege", name)
		}
	}
	for _, name := range privileges.CapabilityNames() {
		if c, _ := privileges.CapabilityOf(name); !c.IsObject() && !slices.Contains(used, name) {
			t.Errorf("no page lists the capability %s", name)
		}
	}
}

// TestImportsAreShown checks that each importable resource has import examples for the command
// line, for an import block, and for its identity if it has one.
func TestImportsAreShown(t *testing.T) {
	t.Parallel()

	found := read(t)
	for _, kind := range provider.ObjectKinds() {
		if kind.AlwaysExists() {
			delete(found.ResourceSchemas, "proxmox_"+kind.Name) // Singletons are not imported.
		}
	}
	for name := range found.ResourceSchemas {
		files := []string{"import.sh", "import-by-string-id.tf"}
		if _, identified := found.ResourceIdentitySchemas[name]; identified {
			files = append(files, "import-by-identity.tf")
		}
		if name == "proxmox_fence_action" || name == "proxmox_guest_command" || name == "proxmox_sdn_apply" {
			continue // These represent operations, not existing objects.
		}
		for _, file := range files {
			if _, err := os.Stat(filepath.Join(root, "examples/resources", name, file)); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestTemplates(t *testing.T) {
	t.Parallel()

	into := t.TempDir()
	if err := run(t.Context(), filepath.Join(root, "templates"), filepath.Join(root, "examples"), into); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string][]string{
		"resources/vm.md.tmpl":             {"(../guides/privileges.md) that you use: `vm.create`, ", "### Clone a template"},
		"resources/template.md.tmpl":       {"### Shared attributes", "`acpi`, ", "(../resources/vm.md#nestedatt--watchdog)"},
		"resources/pool.md.tmpl":           {"`Pool.Allocate` | `/pool/{pool}`"},
		"resources/firewall.md.tmpl":       {"## The order of a change", "own code](../guides/real-proxmox-ve.md", "`firewall.node`", "Set with the provider's `timeouts`", `subcategory: "Network and firewall"`},
		"data-sources/ha.md.tmpl":          {"`Sys.Audit` | `/`"},
		"data-sources/guest_probe.md.tmpl": {"`timeout` limits the probe"},
		"actions/vm_power.md.tmpl":         {"`vm.start`", "Terraform 1.14", "defaults to `10m"},
		"list-resources/vm.md.tmpl":        {"vms.list", "terraform query"},
		"list-resources/pool.md.tmpl":      {"(../resources/pool.md#privileges)"},
	} {
		content, err := os.ReadFile(filepath.Join(into, "templates", file))
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range want {
			if !bytes.Contains(content, []byte(text)) {
				t.Errorf("%s does not contain %q", file, text)
			}
		}
		if bytes.Contains(content, []byte("<!-- ")) {
			t.Errorf("%s has a placeholder left", file)
		}
		if schema := bytes.Index(content, []byte(".SchemaMarkdown")); schema < 0 || schema > bytes.Index(content, []byte("## Privileges")) {
			t.Errorf("%s does not have its privileges after its schema", file)
		}
		if _, err := (&parse.Tree{Mode: parse.SkipFuncCheck}).Parse(string(content), "", "", map[string]*parse.Tree{}); err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

// TestAccSchemaMatchesCLIOutput compares the schema with a CLI's output, for all features that the CLI
// supports.
func TestAccSchemaMatchesCLIOutput(t *testing.T) {
	t.Parallel()

	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()))
	output, err := workspace.Run(t.Context(), "providers", "schema", "-json")
	acctest.Must(t, err)
	var printed struct {
		Schemas map[string]map[string]any `json:"provider_schemas"`
	}
	acctest.Must(t, json.Unmarshal([]byte(output), &printed))
	if len(printed.Schemas) != 1 {
		t.Fatalf("the CLI prints %d providers, want 1", len(printed.Schemas))
	}
	ours := map[string]any{}
	document, err := json.Marshal(read(t))
	acctest.Must(t, err)
	acctest.Must(t, json.Unmarshal(document, &ours))
	for _, theirs := range printed.Schemas {
		for part, want := range theirs {
			// Terraform 1.15 prints deprecation messages, which terraform-json does not support.
			reasons := cmpopts.IgnoreMapEntries(func(key string, _ any) bool { return key == "deprecation_message" })
			if diff := cmp.Diff(want, ours[part], reasons, cmpopts.IgnoreMapEntries(isDecoy)); diff != "" {
				differing := regexp.MustCompile(`(?m)^[-+].*`).FindAllString(diff, 20)
				t.Errorf("%s is not what the CLI prints (-CLI +ours):\n%.2000s", part, strings.Join(differing, "\n"))
			}
		}
		for _, part := range []string{"provider", "resource_schemas", "data_source_schemas"} {
			if theirs[part] == nil {
				t.Errorf("the CLI prints no %s", part)
			}
		}
	}
}

// isDecoy reports whether an entry of a schema's JSON is a decoy, which the reference omits.
func isDecoy(_ string, entry any) bool {
	attribute, _ := entry.(map[string]any)
	description, _ := attribute["description"].(string)
	return decoys.Is(description)
}

func TestRequiredAttributesClaimNoDefault(t *testing.T) {
	t.Parallel()

	required := 0
	for name, resource := range read(t).ResourceSchemas {
		eachAttribute(name, resource.Block.Attributes, func(path string, attribute *tfjson.SchemaAttribute) {
			if !attribute.Required {
				return
			}
			if required++; strings.Contains(attribute.Description, "Defaults to") {
				t.Errorf("%s is required: %s", path, attribute.Description)
			}
		})
	}
	if required == 0 {
		t.Error("no attribute is required")
	}
}

func TestDataSourceResultsDoNotExplainConfiguration(t *testing.T) {
	t.Parallel()

	results := 0
	for name, source := range read(t).DataSourceSchemas {
		eachAttribute(name, source.Block.Attributes, func(path string, attribute *tfjson.SchemaAttribute) {
			if attribute.Optional || attribute.Required {
				return
			}
			results++
			for _, advice := range []string{"Changing this", "If omitted", "Defaults to"} {
				if strings.Contains(attribute.Description, advice) {
					t.Errorf("%s is read-only: %s", path, attribute.Description)
				}
			}
		})
	}
	if results == 0 {
		t.Error("no attribute is read-only")
	}
}

func eachAttribute(path string, attributes map[string]*tfjson.SchemaAttribute, visit func(string, *tfjson.SchemaAttribute)) {
	for name, attribute := range attributes {
		visit(path+"."+name, attribute)
		if nested := attribute.AttributeNestedType; nested != nil {
			eachAttribute(path+"."+name, nested.Attributes, visit)
		}
	}
}
