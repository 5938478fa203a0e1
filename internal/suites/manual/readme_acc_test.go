package manual_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/pvelab"
)

const readmeKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me@here\n"

// TestAccReadme applies the README's first configuration with the variables that the lab prints,
// and validates the second against the schema.
func TestAccReadme(t *testing.T) {
	t.Parallel()

	shown := regexp.MustCompile("(?s)```hcl\n(.*?)```").FindAllStringSubmatch(string(checkout.Read(t, "README.md")), -1)
	if len(shown) != 2 {
		t.Fatalf("the README shows %d configurations, not 2", len(shown))
	}
	workspace := startPrintedLab(t).workspace(t)
	home := t.TempDir()
	write(t, filepath.Join(home, ".ssh"), "id_ed25519.pub", []byte(readmeKey))
	workspace.Setenv("HOME", home)

	acctest.Must(t, workspace.Write(shown[1][1]))
	acctest.MustRun(t, workspace, "validate", "-no-color")
	acctest.Must(t, workspace.Write(shown[0][1]))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	if vm := acctest.Resource(t, workspace, "proxmox_vm.first"); vm.Values["status"] != "running" {
		t.Errorf("the VM is %v, want running", vm.Values["status"])
	}
	unchanged(t, workspace)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}

// TestAccPlanWhileTheTemplatesNodeIsDown applies configurations that look up their template, with the VMs on another node.
func TestAccPlanWhileTheTemplatesNodeIsDown(t *testing.T) {
	t.Parallel()

	lookup := regexp.MustCompile("(?s)data \"proxmox_template\".*?(?:```|$)")
	for _, file := range []string{"README.md", "examples/data-sources/proxmox_template/data-source.tf"} {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			target := acctest.OnlyLab(t, "a node fails", pvelab.Options{Speed: 500})
			acctest.Must(t, target.Lab.Faults().MoveGuestConfig(9000, "pve3"))
			workspace, home := target.Workspace(t), t.TempDir()
			write(t, filepath.Join(home, ".ssh"), "id_ed25519.pub", []byte(readmeKey))
			workspace.Setenv("HOME", home)
			acctest.Must(t, workspace.Write(target.Provider()+strings.TrimSuffix(lookup.FindString(string(checkout.Read(t, file))), "```")))
			acctest.MustRun(t, workspace, "apply", "-auto-approve")

			acctest.Must(t, target.Lab.Faults().NodeOffline("pve3"))
			acctest.Must(t, target.Lab.Clock().Sleep(t.Context(), 10*time.Minute))
			plan := acctest.MustRun(t, workspace, "plan", "-no-color")
			if !strings.Contains(plan, "Node pve3 does not respond") || strings.Contains(plan, "Plan: ") {
				t.Errorf("want the node named, and no change of a resource:\n%s", plan)
			}
		})
	}
}
