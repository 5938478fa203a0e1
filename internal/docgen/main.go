// Command docgen prepares the input of tfplugindocs: the schema as `terraform providers schema
// -json` prints it, and a template for each page with its subcategory, titled examples, privileges
// and timeouts. It also writes the import and list examples of cluster objects.
//
// The schema comes directly from the provider's server, because a CLI prints only the features that
// it supports, and older ones support neither actions nor list resources.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"terraform-provider-proxmox/internal/provider"
)

// address is the only provider address that tfplugindocs looks up.
const address = "registry.terraform.io/hashicorp/proxmox"

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: docgen <templates> <examples> <output directory>")
		os.Exit(2)
	}
	err := writeExamples(os.Args[2])
	if err == nil {
		err = run(context.Background(), os.Args[1], os.Args[2], os.Args[3])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "docgen:", err)
		os.Exit(1)
	}
}

// run writes schema.json and templates/ into a directory.
func run(ctx context.Context, templates, examples, into string) error {
	schemas, err := readSchemas(ctx, provider.Serve(ctx, "docs"))
	if err != nil {
		return err
	}
	abridge(schemas)
	// This comes first, because it removes the attributes for which a page links to another.
	if err := writeTemplates(templates, examples, filepath.Join(into, "templates"), schemas); err != nil {
		return err
	}
	document, err := json.MarshalIndent(map[string]any{
		"format_version": "1.0", "provider_schemas": map[string]any{address: schemas},
	}, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(into, "schema.json"), document, 0o600)
}
