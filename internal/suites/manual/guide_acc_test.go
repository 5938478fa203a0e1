package manual_test

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/samples"
)

const firstVMGuide = "../../../templates/guides/first-vm.md"

// TestAccFirstVM follows the guide: it runs the script on a fresh node, and applies the guide's
// configuration with the script's files.
func TestAccFirstVM(t *testing.T) {
	t.Parallel()

	target := acctest.OnlyLab(t, "the script runs on a simulated node")
	blocks := samples.TerraformBlock.FindAllStringSubmatch(string(content(t, firstVMGuide)), -1)
	if len(blocks) != 2 {
		t.Fatalf("the guide shows %d configurations, not 2", len(blocks))
	}
	shown, seed := blocks[0][1], blocks[1][1]
	cloudInit := regexp.MustCompile(`(?s)  cloud_init = \{.*?\n  \}\n`)

	n := newNode(t, labtest.Version())
	n.run(t, []string{"STORAGES=local-lvm", "BRIDGE=vmbr0", "READ_STORAGES=local"}, "--env", "all")
	workspace := target.Workspace(t)
	n.configure(t, workspace)
	home := t.TempDir()
	write(t, filepath.Join(home, ".ssh"), "id_ed25519.pub",
		[]byte("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me@here\n"))
	workspace.Setenv("HOME", home)

	// The script's token also passes the check that the guide on tokens shows.
	check := exampleWith(t, string(checkout.Read(t, "templates/guides/tokens-and-privileges.md")), "proxmox_connection")
	acctest.Must(t, workspace.Write(shown+strings.Replace(check, `"terraform"`, `"bootstrapped"`, 1)))
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), `address = "192.168.1.50"`)
	vm := acctest.Resource(t, workspace, "proxmox_vm.first")
	vmid, _ := vm.Values["vmid"].(float64)
	pool, err := n.hand(t).Pool(t.Context(), int(vmid))
	if acctest.Must(t, err); vm.Values["status"] != "running" || pool != "bootstrapped" {
		t.Errorf("the VM is %v, in pool %s, want running in pool bootstrapped", vm.Values["status"], pool)
	}
	unchanged(t, workspace)

	acctest.Must(t, workspace.Write(cloudInit.ReplaceAllString(shown, strings.ReplaceAll(seed, "$", "$$"))))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if address := acctest.Resource(t, workspace, "proxmox_vm.first").Values["ipv4_address"]; address == nil || address == "192.168.1.50" {
		t.Errorf("the VM has the address %v, want one from DHCP", address)
	}
	unchanged(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// unchanged checks that the plan changes no resource. An IP address that appears later is not a
// change.
func unchanged(t *testing.T, workspace *cli.Workspace) {
	t.Helper()

	_, output, err := workspace.Plan(context.Background())
	if err != nil || strings.Contains(output, "Plan: ") {
		t.Errorf("the plan is not empty: %v\n%s", err, output)
	}
}
