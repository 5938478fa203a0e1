package releases

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/provider"
)

// recordedSource matches the provider's address in a configuration or a state, whichever owner it had
// when the release was recorded.
var recordedSource = regexp.MustCompile(`(source\s*=\s*"|provider\[\\"[\w.]+/)[\w-]+/proxmox\b`)

// readdressed does what a user does after the owner has changed: it edits the source, or runs
// `state replace-provider`.
func readdressed(text string) string {
	return recordedSource.ReplaceAllString(text, "${1}"+acctest.Source)
}

// write copies an example unchanged into a workspace. An override file points each of its provider
// blocks at the target.
func (e example) write(t *testing.T, workspace *cli.Workspace, target *acctest.Target) {
	t.Helper()

	var missing, override strings.Builder
	if !strings.Contains(e.Configuration, "required_providers") {
		fmt.Fprintf(&missing, "terraform {\n  required_providers {\n    proxmox = { source = %q }\n  }\n}\n", acctest.Source)
	}
	providers := e.blocks(t, "provider")
	if len(providers) == 0 {
		missing.WriteString("provider \"proxmox\" {}\n")
		providers = append(providers, &hclsyntax.Body{})
	}
	for _, block := range providers {
		override.WriteString("provider \"proxmox\" {\n")
		for name, value := range e.overrides(block, target) {
			fmt.Fprintf(&override, "  %s = %s\n", name, value)
		}
		override.WriteString("}\n")
	}
	acctest.Must(t, workspace.Write(readdressed(e.Configuration)))
	writeFile(t, workspace.Dir(), "lab.tf", []byte(missing.String()))
	writeFile(t, workspace.Dir(), "lab_override.tf", []byte(override.String()))
	writeFile(t, workspace.Dir(), "terraform.tfvars.json", e.Variables)
}

// overrides returns the endpoint, the credentials, and the defaults that a provider block lacks.
func (e example) overrides(block *hclsyntax.Body, target *acctest.Target) map[string]string {
	values := map[string]string{
		"vmid_range": "{ first = 20000, last = 20999 }",
		"defaults":   `{ node = "pve1", storage = "local-lvm", bridge = "vmbr0" }`,
	}
	if strings.Contains(e.Configuration, `resource "proxmox_template"`) {
		values["template_range"] = "{ first = 9100, last = 9199 }"
	}
	maps.Copy(values, e.Provider)
	maps.DeleteFunc(values, func(name, _ string) bool { return block.Attributes[name] != nil })

	source := func(name string) string {
		if block.Attributes[name] == nil {
			return ""
		}
		return string(block.Attributes[name].Expr.Range().SliceBytes([]byte(e.Configuration)))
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

// blocks returns the bodies of the configuration's top-level blocks of a type.
func (e example) blocks(t *testing.T, kind string) []*hclsyntax.Body {
	t.Helper()

	file, problems := hclsyntax.ParseConfig([]byte(e.Configuration), e.Name, hcl.InitialPos)
	if problems.HasErrors() {
		t.Fatal(problems)
	}
	var bodies []*hclsyntax.Body
	for _, block := range file.Body.(*hclsyntax.Body).Blocks {
		if block.Type == kind {
			bodies = append(bodies, block.Body)
		}
	}
	return bodies
}

// open returns a lab that contains what the example's state describes, and a workspace with that
// state and the provider from this tree.
func (e example) open(t *testing.T) (*acctest.Target, *cli.Workspace) {
	t.Helper()

	target := newLab(t, e.Version)
	workspace := target.Workspace(t)
	if len(e.blocks(t, "action")) != 0 {
		acctest.NeedActions(t, workspace)
	}
	e.write(t, workspace, target)

	renamed := replay(t, target, e.Requests)
	settle(t, target, e.Guests)
	// OpenTofu uses a different registry than the Terraform that recorded the state.
	registry, _, _ := strings.Cut(provider.Address, "/")
	renamed = append(renamed, registry, cmp.Or(os.Getenv("TF_ACC_PROVIDER_HOST"), registry))
	writeFile(t, workspace.Dir(), "terraform.tfstate", []byte(strings.NewReplacer(renamed...).Replace(readdressed(string(e.State)))))
	return target, workspace
}
