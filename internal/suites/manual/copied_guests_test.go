package manual_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
)

// TestDocumentedVMsHaveAnAddress checks the VMs and templates that readers copy.
func TestDocumentedVMsHaveAnAddress(t *testing.T) {
	t.Parallel()

	resources := regexp.MustCompile(`(?ms)^resource "proxmox_(vm|template)" "\w+" \{$.*?^\}`)
	login := regexp.MustCompile(`(?s)cloud_init += .*\b(user|ssh_keys|password_wo) += `)
	checked := 0
	for _, pattern := range []string{"README.md", "templates/*/*.md", "examples/*/*.tf", "examples/*/*/*.tf"} {
		names, err := filepath.Glob(filepath.Join(checkout.Root, pattern))
		acctest.Must(t, err)
		for _, name := range names {
			text, err := os.ReadFile(name)
			acctest.Must(t, err)
			for _, resource := range resources.FindAllString(string(text), -1) {
				checked++
				if login.MatchString(resource) && !strings.Contains(resource, "interfaces") {
					t.Errorf("%s: a login lacks interfaces:\n%s", name, resource)
				}
			}
		}
	}
	if checked == 0 {
		t.Error("no VM was found")
	}
}
