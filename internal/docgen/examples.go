package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/provider"
)

// writeExamples derives import and list examples for each object kind from the first resource in
// its example. That resource must set its identifying attributes to string literals, not
// references.
func writeExamples(examples string) error {
	for _, kind := range provider.ObjectKinds() {
		if kind.AlwaysExists() {
			continue // Singletons are neither imported nor listed.
		}
		if err := writeExample(examples, kind); err != nil {
			return fmt.Errorf("the example of proxmox_%s: %w", kind.Name, err)
		}
	}
	return nil
}

func writeExample(examples string, kind *objects.Kind) error {
	name := "proxmox_" + kind.Name
	dir := filepath.Join(examples, "resources", name)
	address, values, err := firstResource(filepath.Join(dir, "resource.tf"), name)
	if err != nil {
		return err
	}
	id, names := kind.ID, kind.IDNames()
	width := 0
	for _, attribute := range names {
		if values[attribute] == "" {
			return fmt.Errorf("%s must set %s to a string literal", address, attribute)
		}
		id = strings.Replace(id, "{"+attribute+"}", values[attribute], 1)
		width = max(width, len(attribute))
	}
	var identity strings.Builder
	for _, attribute := range names {
		fmt.Fprintf(&identity, "    %-*s = %q\n", width, attribute, values[attribute])
	}
	for file, content := range map[string]string{
		filepath.Join(dir, "import.sh"):                                              fmt.Sprintf("terraform import %s '%s'\n", address, id),
		filepath.Join(dir, "import-by-string-id.tf"):                                 fmt.Sprintf("import {\n  to = %s\n  id = %q\n}\n", address, id),
		filepath.Join(dir, "import-by-identity.tf"):                                  fmt.Sprintf("import {\n  to = %s\n  identity = {\n%s  }\n}\n", address, &identity),
		filepath.Join(examples, "list-resources", name, "list-resource.tfquery.hcl"): fmt.Sprintf("list %q \"all\" {\n  provider = proxmox\n}\n", name),
	} {
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil { //nolint:gosec // As all of the tree.
			return err
		}
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil { //nolint:gosec // As all of the tree.
			return err
		}
	}
	return nil
}

// firstResource returns the address of the first resource of a type in a file, and its attributes
// that are string literals.
func firstResource(file, kind string) (address string, values map[string]string, err error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return "", nil, err
	}
	parsed, problems := hclsyntax.ParseConfig(source, file, hcl.InitialPos)
	if problems.HasErrors() {
		return "", nil, problems
	}
	body, _ := parsed.Body.(*hclsyntax.Body)
	for _, block := range body.Blocks {
		if block.Type != "resource" || block.Labels[0] != kind {
			continue
		}
		values = map[string]string{}
		for name, attribute := range block.Body.Attributes {
			if value, problems := attribute.Expr.Value(nil); !problems.HasErrors() && value.Type() == cty.String {
				values[name] = value.AsString()
			}
		}
		return kind + "." + block.Labels[1], values, nil
	}
	return "", nil, fmt.Errorf("%s has no such resource", file)
}
