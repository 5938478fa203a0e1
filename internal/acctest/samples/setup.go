package samples

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// RequiresProvider is the block that gives a configuration the provider's address.
var RequiresProvider = fmt.Sprintf("terraform {\n  required_providers {\n    proxmox = { source = %q }\n  }\n}\n", acctest.Source)

// Setup is a configuration with the values that it needs on a lab.
type Setup struct {
	Name, Configuration string
	// Variables is a JSON object.
	Variables json.RawMessage
	// Provider has the expressions of provider settings that the configuration needs.
	Provider map[string]string
}

// Write copies the configuration unchanged into a workspace. An override file points each of its provider
// blocks at the target.
func (s Setup) Write(t *testing.T, workspace *cli.Workspace, target *acctest.Target) {
	t.Helper()

	var missing, override strings.Builder
	if !strings.Contains(s.Configuration, "required_providers") {
		missing.WriteString(RequiresProvider)
	}
	providers := Blocks(t, s.Name, s.Configuration, "provider")
	if len(providers) == 0 {
		missing.WriteString("provider \"proxmox\" {}\n")
		providers = append(providers, &hclsyntax.Block{Body: &hclsyntax.Body{}})
	}
	for _, block := range providers {
		override.WriteString("provider \"proxmox\" {\n")
		for name, value := range s.overrides(block.Body, target) {
			fmt.Fprintf(&override, "  %s = %s\n", name, value)
		}
		override.WriteString("}\n")
	}
	acctest.Must(t, workspace.Write(s.Configuration))
	writeFile(t, workspace.Dir(), "lab.tf", []byte(missing.String()))
	writeFile(t, workspace.Dir(), "lab_override.tf", []byte(override.String()))
	writeFile(t, workspace.Dir(), "terraform.tfvars.json", s.Variables)
}

// overrides returns the endpoint, the credentials, and the defaults that a provider block lacks.
func (s Setup) overrides(block *hclsyntax.Body, target *acctest.Target) map[string]string {
	values := map[string]string{
		"vmid_range": "{ first = 20000, last = 20999 }",
		"defaults":   `{ node = "pve1", storage = "local-lvm", bridge = "vmbr0" }`,
	}
	if strings.Contains(s.Configuration, `resource "proxmox_template"`) {
		values["template_range"] = "{ first = 9100, last = 9199 }"
	}
	maps.Copy(values, s.Provider)
	maps.DeleteFunc(values, func(name, _ string) bool { return block.Attributes[name] != nil })

	source := func(name string) string {
		if block.Attributes[name] == nil {
			return ""
		}
		return string(block.Attributes[name].Expr.Range().SliceBytes([]byte(s.Configuration)))
	}
	if alias := source("alias"); alias != "" {
		values["alias"] = alias
	}
	values["endpoint"], values["fallback_endpoints"], values["ca_file"] = fmt.Sprintf("%q", target.Endpoint), "null", fmt.Sprintf("%q", target.CAFile)
	if values["username"] != "" {
		values["password"] = fmt.Sprintf("%q", target.Lab.RootPassword())
	} else if !strings.HasPrefix(source("token_id"), "proxmox_user_token.") {
		values["token_id"], values["token_secret"], values["token_secret_file"] = fmt.Sprintf("%q", target.TokenID), fmt.Sprintf("%q", target.TokenSecret), "null"
	}
	return values
}

func writeFile(t *testing.T, dir, name string, content []byte) {
	t.Helper()
	acctest.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
}
