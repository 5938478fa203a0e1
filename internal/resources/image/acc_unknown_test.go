package image_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccImage_unknownURL checks that a URL that is unknown in the plan and stays the same replaces
// neither the image nor what depends on it, and that its secrets are not logged.
func TestAccImage_unknownURL(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	target.NeedContent(t, "local", "import")
	url := target.Serve(t, map[string]string{"acc-unknown-url.raw": strings.Repeat("x", 1<<20)}) + "acc-unknown-url.raw?sig=example-signature"
	workspace := target.Workspace(t)
	target.DestroyAfterwards(t, workspace)
	workspace.Setenv("TF_LOG_PROVIDER", "debug")
	applyRound := func(round int) string {
		acctest.Must(t, workspace.Write(target.ProviderWithTemplates()+fmt.Sprintf(`
resource "terraform_data" "url" {
  input            = sensitive(%q)
  triggers_replace = %d
}

resource "proxmox_image" "a" {
  storage = "local"
  content = "import"
  url     = sensitive(terraform_data.url.output)
}

resource "proxmox_template" "a" {
  name    = "acc-unknown-url"
  storage = "local-lvm"
  disks   = { scsi0 = { import_from = proxmox_image.a.volume_id } }
}

resource "proxmox_vm" "a" {
  name     = "acc-unknown-url"
  template = proxmox_template.a.vmid
  power    = "stopped"
  lifecycle { replace_triggered_by = [proxmox_image.a] }
}`, url, round)))
		return acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}
	if output := applyRound(1); !strings.Contains(output, "download-url") || strings.Contains(output, "example-signature") {
		t.Errorf("want a log of the download without the signature, got %s", output)
	}
	acctest.OutputContains(t, applyRound(2), "1 added, 0 changed, 1 destroyed")
	acctest.EmptyPlan(t, workspace)
}
