package vm_test

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

const templateAddress = "proxmox_template.test"

// golden configures a template in the test's last five VMIDs. Its disk is an enlarged copy of the
// disk of the node's own template.
func golden(t *testing.T, target *acctest.Target, name, body string) string {
	t.Helper()
	facts := target.Facts(t)
	source, err := target.Hand.Config(context.Background(), target.Template)
	acctest.Must(t, err)
	disk, _, _ := strings.Cut(source[facts.BootDisk], ",")

	return target.ProviderWithTemplates() + fmt.Sprintf(`
resource "proxmox_template" "test" {
  name       = %q
  storage    = %q
  os_type    = "l26"
  memory     = { mib = 256 }
  agent      = { enabled = true }
  serial     = { serial0 = {} }
  disks      = { scsi0 = { import_from = %q, size_gib = %d } }
  network    = { net0 = { bridge = %q } }
  cloud_init = {}
  %s
}
`, name, facts.Storage, disk, facts.SizeGiB+1, facts.Bridges[0], body)
}

// TestAccTemplate creates a template and a clone of it in one apply, and waits for the clone's
// agent.
func TestAccTemplate(t *testing.T) {
	t.Parallel()
	acctest.EachVersion(t, func(t *testing.T, target *acctest.Target) {
		const vm = `
resource "proxmox_vm" "test" {
  name         = "acc-cloned"
  template     = proxmox_template.test.vmid
  linked_clone = true # of base images only
  wait_for     = "agent"
}
`
		workspace, made := applied(t, target, golden(t, target, "acc-template", "")+vm)
		acctest.EmptyPlan(t, workspace)
		template := acctest.Resource(t, workspace, templateAddress)
		if made.Values["status"] != "running" || made.Values["template"] != template.Values["vmid"] {
			t.Errorf("got status %v and template %v, want a running clone of the new template", made.Values["status"], made.Values["template"])
		}
		wantInOutput(t, apply(t, workspace, golden(t, target, "acc-template", `tags = ["a"]`)+vm), "1 changed")
		acctest.EmptyPlan(t, workspace)
		acctest.MustRun(t, workspace, destroyArgs...)
		checkNoOrphanedVolumes(t, target)
	}, pvelab.Options{Speed: fast})
}

// TestAccTemplate_killed kills the provider after each change of a create. In the end there is one
// template.
func TestAccTemplate_killed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	ctx := context.Background()
	for skip, more := 0, true; more; skip++ {
		name := fmt.Sprintf("acc-template-%d", skip)
		workspace := target.Workspace(t)
		acctest.Must(t, workspace.Write(golden(t, target, name, "")))
		acctest.MustRun(t, workspace, "plan", "-out", "create.plan")
		more = killedAt(t, target, workspace, proxy.Fault{Changes: true, Skip: skip}, "apply", "create.plan")
		lost := 0
		if more {
			lost = finishedButUnsaved(t, target, workspace, name)
		}
		output, err := workspace.Apply(ctx)
		if err != nil {
			wantInOutput(t, output, "did not finish", "import")
			acctest.MustRun(t, workspace, "import", templateAddress, strconv.Itoa(target.One(t, name).VMID))
			acctest.MustRun(t, workspace, applyArgs...)
		}
		if lost != 0 {
			wantInOutput(t, output, "has the same name", strconv.Itoa(lost))
			acctest.Must(t, target.Hand.Destroy(ctx, lost))
		}
		if one := target.One(t, name).VMID; one != vmidOf(acctest.Resource(t, workspace, templateAddress)) {
			t.Errorf("PVE has template %d, but the state has a different VMID", one)
		}
		acctest.EmptyPlan(t, workspace)
		acctest.MustRun(t, workspace, destroyArgs...)
		checkNoOrphanedVolumes(t, target)
	}
}

// TestAccTemplate_lostResponse checks that only one template is created if the response is lost.
func TestAccTemplate_lostResponse(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: fast})
	fault := target.Proxy.Inject(proxy.Fault{Method: http.MethodPost, Path: createPath, Drop: pvelab.DropAfter})
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(golden(t, target, "acc-template", "")))
	acctest.MustRun(t, workspace, applyArgs...)
	if fault.Hits() == 0 || target.One(t, "acc-template").VMID != vmidOf(acctest.Resource(t, workspace, templateAddress)) {
		t.Error("the response was not dropped, or the state has a different template than PVE")
	}
	acctest.MustRun(t, workspace, destroyArgs...)
	checkNoOrphanedVolumes(t, target)
}
