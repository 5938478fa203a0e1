package server_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

func TestAccSourceLinesWithASecretAreNotPrinted(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`
resource "proxmox_vm" "itself" {
  name = "a"
  seed = {
    storage     = "local"
    password_wo = "literal-itself"
  }
}

resource "proxmox_vm" "sibling" {
  name       = "b"
  cloud_init = { type = "other", password_wo = "literal-sibling", password_wo_version = 1 }
}

resource "proxmox_vm" "plain" {
  name       = "e"
  cloud_init = { type = "other", user = "no-secret" }
}
`))
	output, err := workspace.Run(t.Context(), "validate")
	if err == nil {
		t.Fatal("the configuration is accepted")
	}
	for _, name := range []string{"itself", "sibling"} {
		if strings.Contains(output, "literal-"+name) {
			t.Errorf("the CLI prints the secret of %s", name)
		}
	}
	if !t.Failed() {
		acctest.OutputContains(t, output, "proxmox_vm.itself", "proxmox_vm.sibling", "This concerns cloud_init.type.")
	}
	if !t.Failed() && !acctest.IsOpenTofu(t, workspace) { // OpenTofu quotes the resource's first line for a nested attribute.
		acctest.OutputContains(t, output, "no-secret")
	}
}
