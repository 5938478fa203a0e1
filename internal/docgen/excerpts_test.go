package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	tfjson "github.com/hashicorp/terraform-json"
	"github.com/zclconf/go-cty/cty/convert"

	"terraform-provider-proxmox/internal/acctest"
)

var (
	codeBlock = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```")
	// ofAnotherProvider matches the types that the guides show beside ours.
	ofAnotherProvider = regexp.MustCompile(`^(terraform_|random_|tls_|ansible_|local_|proxmox_virtual_environment_|proxmox_vm_qemu$|proxmox_lxc$)`)
	metaArguments     = []string{"alias", "count", "depends_on", "for_each", "provider"}
	// argumentsOf has the arguments of Terraform's own blocks.
	argumentsOf = map[string][]string{
		"lifecycle": {"create_before_destroy", "ignore_changes", "prevent_destroy", "replace_triggered_by"},
		"moved":     {"from", "to"},
		"removed":   {"from"},
		"import":    {"for_each", "id", "identity", "provider", "to"},
	}
)

// TestEveryBlockOfTheManualFitsTheSchema checks the names and the literal values in each configuration
// of the guides and the resources' pages. The suites give a CLI only the whole blocks under
// "```terraform"; this test also takes excerpts, and what is under "```hcl".
func TestEveryBlockOfTheManualFitsTheSchema(t *testing.T) {
	t.Parallel()

	schemas, checked := read(t), 0
	files, err := filepath.Glob(filepath.Join(root, "templates/*/*.md"))
	acctest.Must(t, err)
	for _, file := range append(files, filepath.Join(root, "README.md"), filepath.Join(root, "CHANGELOG.md")) {
		page, err := filepath.Rel(root, file)
		acctest.Must(t, err)
		for _, block := range codeBlock.FindAllStringSubmatch(readPage(t, page), -1) {
			if slices.Contains([]string{"sh", "shell", "text", "yaml", "json", "tfvars"}, block[1]) {
				continue
			}
			checked++
			if err := fitText(schemas, block[2]); err != nil {
				t.Errorf("%s: %v\n%s", page, err, block[0])
			}
		}
	}
	if checked < 50 {
		t.Errorf("checked only %d blocks: this test looks in the wrong place", checked)
	}
}

func TestWrongExcerptsDoNotFit(t *testing.T) {
	t.Parallel()

	schemas := read(t)
	for _, text := range []string{
		`memory = {`, `memory = { mb = 1 }`, `memory = { mib = "much" }`, `memory = 1`, `network = { net0 = { tag = 20 } }`,
		`rules = [{ direction = "in", action = "DROP", dport = "22" }]`, `ipv4_addresses = []`, `memory { mib = 1 }`, `lifecycle { prevent_delete = true }`,
		`resource "proxmox_pool" "a" {}`, `resource "proxmox_none" "a" {}`, `provider "proxmox" { url = "" }`,
	} {
		if fitText(schemas, text) == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

// fitText checks a configuration. Arguments outside a block must together fit one resource, or the provider.
func fitText(schemas *tfjson.ProviderSchema, text string) error {
	parsed, invalid := hclsyntax.ParseConfig([]byte(text), "block", hcl.InitialPos)
	if invalid.HasErrors() {
		return invalid
	}
	body, _ := parsed.Body.(*hclsyntax.Body)
	var problems []error
	for _, block := range body.Blocks {
		problems = append(problems, fitBlock(schemas, block))
	}
	candidates := append(slices.Collect(maps.Values(schemas.ResourceSchemas)), schemas.ConfigSchema)
	if !slices.ContainsFunc(candidates, func(s *tfjson.Schema) bool { return fitSome(s.Block.Attributes, arguments(body)) == nil }) {
		problems = append(problems, errors.New("neither a resource nor the provider accepts these arguments"))
	}
	return errors.Join(problems...)
}

func fitBlock(schemas *tfjson.ProviderSchema, block *hclsyntax.Block) error {
	if known, isBuiltIn := argumentsOf[block.Type]; isBuiltIn {
		for name := range block.Body.Attributes {
			if !slices.Contains(known, name) {
				return fmt.Errorf("%s has no argument %s", block.Type, name)
			}
		}
		return nil
	}
	// Actions and lists have a test of their own, and internal/suites/manual runs the tests of modules.
	checkedElsewhere := slices.Contains([]string{"action", "list", "run", "mock_provider"}, block.Type)
	hasNoSchema := slices.Contains([]string{"terraform", "variable", "locals", "output", "module", "check", "provisioner", "connection"}, block.Type)
	if checkedElsewhere || hasNoSchema {
		return nil
	}
	if len(block.Labels) == 0 {
		return fmt.Errorf("there is no block %s", block.Type)
	}
	if ofAnotherProvider.MatchString(block.Labels[0]) {
		return nil
	}
	schema := map[string]map[string]*tfjson.Schema{
		"resource": schemas.ResourceSchemas, "data": schemas.DataSourceSchemas, "ephemeral": schemas.EphemeralResourceSchemas,
		"provider": {"proxmox": schemas.ConfigSchema},
	}[block.Type][block.Labels[0]]
	if schema == nil {
		return fmt.Errorf("there is no %s %s", block.Type, block.Labels[0])
	}
	problems := []error{fitAll(schema.Block.Attributes, arguments(block.Body))}
	for _, inner := range block.Body.Blocks {
		problems = append(problems, fitBlock(schemas, inner))
	}
	return errors.Join(problems...)
}

func arguments(body *hclsyntax.Body) map[string]hcl.Expression {
	given := map[string]hcl.Expression{}
	for name, attribute := range body.Attributes {
		if !slices.Contains(metaArguments, name) {
			given[name] = attribute.Expr
		}
	}
	return given
}

// fitAll is fitSome for a whole object, which must have its required attributes.
func fitAll(known map[string]*tfjson.SchemaAttribute, given map[string]hcl.Expression) error {
	for name, attribute := range known {
		if attribute.Required && given[name] == nil {
			return fmt.Errorf("%s is missing", name)
		}
	}
	return fitSome(known, given)
}

func fitSome(known map[string]*tfjson.SchemaAttribute, given map[string]hcl.Expression) error {
	for name, expr := range given {
		attribute := known[name]
		if attribute == nil || !attribute.Optional && !attribute.Required {
			return fmt.Errorf("%s cannot be set", name)
		}
		if err := fitValue(attribute, expr); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// fitValue checks an expression as far as it is written out.
func fitValue(attribute *tfjson.SchemaAttribute, expr hcl.Expression) error {
	value, unresolved := expr.Value(nil)
	isLiteral, nested := !unresolved.HasErrors(), attribute.AttributeNestedType
	if nested == nil {
		if _, err := convert.Convert(value, attribute.AttributeType); isLiteral {
			return err
		}
		return nil
	}
	if isLiteral && value.Type().IsPrimitiveType() {
		return fmt.Errorf("a %s has no attributes", value.Type().FriendlyName())
	}
	var objects []hcl.Expression
	switch nested.NestingMode {
	case tfjson.SchemaNestingModeSingle:
		objects = append(objects, expr)
	case tfjson.SchemaNestingModeMap:
		objects = slices.Collect(maps.Values(entries(expr)))
	default:
		objects, _ = hcl.ExprList(expr)
	}
	var problems []error
	for _, object := range objects {
		if given := entries(object); len(given) > 0 {
			problems = append(problems, fitAll(nested.Attributes, given))
		}
	}
	return errors.Join(problems...)
}

// entries returns what is written inside { }, by key. A quoted or computed key gets its place as a name.
func entries(expr hcl.Expression) map[string]hcl.Expression {
	given := map[string]hcl.Expression{}
	pairs, _ := hcl.ExprMap(expr)
	for _, pair := range pairs {
		given[cmp.Or(hcl.ExprAsKeyword(pair.Key), pair.Key.Range().String())] = pair.Value
	}
	return given
}
