package manual_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/samples"
	"terraform-provider-proxmox/internal/provider"
)

const mockSSHKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me@here"

var (
	declaredVariable  = regexp.MustCompile(`(?m)^variable "(\w+)"`)
	mockProviderBlock = regexp.MustCompile(`(?ms)^mock_provider .*?^}`)
	echoedByOpenTofu  = regexp.MustCompile(`Resource type "(\w+)" returned an actual value for the write-only attribute "\.(?:(\w+)\.)?(\w+)"`)
)

// TestAccMockProvider applies every resource's example in `terraform test`, with the mock_provider
// from the guide on testing modules. The examples are modules of one configuration, so the CLI runs
// once.
func TestAccMockProvider(t *testing.T) {
	t.Parallel()

	workspace := acctest.OnlyLab(t, "a mock provider reaches no node").Workspace(t)
	root, examples := samples.RequiresProvider, []byte{}
	for name := range protocol.New(t, provider.New("test")()).Schemas.ResourceSchemas {
		example := checkout.Read(t, filepath.Join("examples", "resources", name, "resource.tf"))
		examples = append(examples, example...)
		dir := filepath.Join(workspace.Dir(), name)
		acctest.Must(t, os.Mkdir(dir, 0o700))
		write(t, dir, "main.tf", append([]byte(samples.RequiresProvider), example...))
		root += fmt.Sprintf("module %q {\n  source = \"./%[1]s\"\n", name)
		for _, match := range declaredVariable.FindAllSubmatch(example, -1) {
			value := "example-value"
			switch name := string(match[1]); {
			case strings.Contains(name, "ssh"):
				value = mockSSHKey
			case name == "backup_key":
				value = `{"data": "example-value"}`
			}
			root += fmt.Sprintf("  %s = %q\n", match[1], value)
		}
		root += "}\n"
	}
	acctest.Must(t, workspace.Write(root))
	mock := mockProviderBlock.FindString(string(checkout.Read(t, "templates/guides/testing-modules.md")))
	if mock == "" {
		t.Fatal("the guide shows no mock_provider")
	}
	write(t, workspace.Dir(), "examples.tftest.hcl", []byte(mock+"\nrun \"apply\" {}\n"))
	acctest.MustRun(t, workspace, "get")

	// OpenTofu prints cleanup errors and still counts the run as passed. Before 1.11.6, its mock
	// returns the configured write-only values and then rejects them.
	output := acctest.Unwrap(acctest.MustRun(t, workspace, "test"))
	problems := strings.Count(output, "Error:")
	for _, match := range echoedByOpenTofu.FindAllStringSubmatch(output, -1) {
		const inBlock = `(?:[^\n]|\n[^}])*`
		if regexp.MustCompile(`(?m)^resource "` + match[1] + `"` + inBlock + match[2] + inBlock + `\b` + match[3] + ` +=`).Match(examples) {
			problems--
		}
	}
	if problems != 0 || !strings.Contains(output, "1 passed, 0 failed") {
		t.Error(output)
	}
}
