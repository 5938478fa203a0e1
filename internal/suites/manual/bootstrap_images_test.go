package manual_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/cli"
)

// TestAccBootstrapImages applies examples/from-nothing with nothing but the variables that the script
// writes with its step images.
func TestAccBootstrapImages(t *testing.T) {
	t.Parallel()

	workspace := acctest.OnlyLab(t, "the script runs on a simulated node").Workspace(t)
	n := newNode(t, "9.2")
	output, changes, err := n.try(t, []string{"IMAGE_STORAGE=local"}, "role", "images")
	if err == nil || len(changes) != 0 || !strings.Contains(output, "all of which the token could delete") {
		t.Errorf("with a storage for backups, the script made the changes %v (%v), want a refusal:\n%s", changes, err, output)
	}

	n.run(t, []string{"EXTRA_GUEST_PRIVS=VM.Migrate VM.Audit"}, "--env", "role", "seed", "token", "images")
	var role map[string]int
	acctest.Must(t, n.hand(t).Call(t.Context(), "GET", "/access/roles/BootstrapGuests", nil, &role))
	if role["VM.Migrate"] != 1 {
		t.Errorf("the role lacks the extra privilege: %v", role)
	}
	n.configure(t, workspace)
	write(t, workspace.Dir(), "terraform.tfvars", []byte(`
storage  = { images = "terraform-images", seeds = "terraform-seeds", disks = "local-lvm" }
servers  = { a = 20 }
ssh_keys = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me@here"]
image    = { url = "https://images.example.com/a.qcow2", checksum = "sha256:`+strings.Repeat("0a", 32)+`", file_name = "a.qcow2" }
`))
	acctest.Must(t, workspace.Write(string(checkout.Read(t, "examples/from-nothing/main.tf"))))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")

	_, changes = n.run(t, nil, "uninstall")
	for _, want := range []string{"pvesm remove terraform-images", "pveum role delete BootstrapDownloads"} {
		if !strings.Contains(strings.Join(changes, "\n"), want) {
			t.Errorf("uninstall did not run %q: %v", want, changes)
		}
	}
}

// configure gives a workspace the settings that the script has written with --env.
func (n *node) configure(t *testing.T, workspace *cli.Workspace) {
	t.Helper()

	for line := range strings.SplitSeq(n.file(t, "proxmox.env"), "\n") {
		if match := exported.FindStringSubmatch(line); match != nil {
			workspace.Setenv(match[1], match[2])
		}
	}
	write(t, workspace.Dir(), "proxmox-ca.pem", n.lab.CAPEM()) // The lab does not serve the script's certificate.
}
