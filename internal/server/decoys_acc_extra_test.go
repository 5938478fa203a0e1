package server_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccExtraKeys passes a rule with more keys than the provider has. The CLI drops those that are
// not declared. A decoy in a list or a map is a string, so the manual has a remedy for others.
func TestAccExtraKeys(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	plan := func(rule string) (string, error) {
		acctest.Must(t, workspace.Write(target.Provider()+target.Translate(fmt.Sprintf(`
locals {
  services = [{ direction = "in", action = "ACCEPT", protocol = "tcp", dport = [22, 80], owners = ["ops"] }]
}

resource "proxmox_vm" "a" {
  name     = "acc-extra"
  template = 9000
  power    = "stopped"
}

resource "proxmox_firewall" "a" {
  scope = { vm = proxmox_vm.a.vmid }
  rules = [for s in local.services : %s]
}
`, rule))))
		return workspace.Run(t.Context(), "plan")
	}
	const rejected, remedy = "string required", `merge(s, { destination_port = join(",", s.dport), dport = null })`
	output, err := plan(`merge(s, { destination_port = join(",", s.dport) })`)
	if err == nil {
		t.Fatalf("the CLI accepts a list as a decoy: %s", output)
	}
	acctest.OutputContains(t, output, rejected)

	if output, err = plan(remedy); err != nil || !strings.Contains(output, `"22,80"`) || strings.Contains(output, "unsupported attribute") {
		t.Errorf("the remedy fails, or the CLI no longer drops unknown keys: %v\n%s", err, output)
	}
	guide, err := os.ReadFile("../../templates/guides/troubleshooting.md")
	acctest.Must(t, err)
	acctest.OutputContains(t, string(guide), rejected, remedy)
}
