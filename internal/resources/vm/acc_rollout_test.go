package vm_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/pvelab"
)

// TestAccTemplate_sparseRollout rebuilds a nearly empty template whose disk is larger than the free space of its
// clones' storage, and replaces those clones on three nodes with a saved plan.
func TestAccTemplate_sparseRollout(t *testing.T) {
	t.Parallel()
	target := acctest.NewOn(t, 3, pvelab.Options{Speed: fast})
	target.NeedSharedStorage(t)
	target.NeedStorageType(t, "shared-nfs", "nfs", "dir", "rbd")
	target.NeedStorageType(t, "local-lvm", "lvmthin", "dir", "nfs", "rbd")
	var status struct{ Avail int64 }
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, "/nodes/"+target.Node+"/storage/"+target.Translate("local-lvm")+"/status", nil, &status))
	source, err := target.Hand.Config(t.Context(), target.Template)
	acctest.Must(t, err)
	image, _, _ := strings.Cut(source[target.Facts(t).BootDisk], ",")

	workspace := target.Workspace(t)
	wantSpread := func(output string) {
		t.Helper()
		nodes, template := map[any]bool{}, acctest.Resource(t, workspace, "proxmox_template.image").Values["vmid"]
		for i := range 3 {
			vm := acctest.Resource(t, workspace, fmt.Sprintf("proxmox_vm.web[%d]", i)).Values
			if vm["status"] == "running" && vm["template"] == template {
				nodes[vm["node"]] = true
			}
		}
		if len(nodes) != 3 || strings.Contains(output, "no room") {
			t.Fatalf("clones of template %v run on %v, want three nodes and no warning:\n%s", template, nodes, output)
		}
		acctest.EmptyPlan(t, workspace)
	}
	wantSpread(apply(t, workspace, target.ProviderWithTemplates()+fmt.Sprintf(`
resource "proxmox_template" "image" {
  name   = "acc-sparse"
  node   = %q
  memory = { mib = 256 }
  disks  = { scsi0 = { import_from = %q, storage = "shared-nfs", size_gib = %d } }
}

resource "proxmox_vm" "web" {
  count         = 3
  name          = "acc-sparse-${count.index}"
  template      = proxmox_template.image.vmid
  replace       = "auto"
  storage       = "local-lvm"
  allowed_nodes = ["pve1", "pve2", "pve3"]
  placement     = "spread"
  anti_affinity = "acc-sparse"
}
`, target.Node, image, status.Avail>>30+8)))

	planned := acctest.MustRun(t, workspace, "plan", "-replace=proxmox_template.image", "-out=tfplan")
	output := acctest.MustRun(t, workspace, "apply", "tfplan")
	wantInOutput(t, output, "4 added, 0 changed, 4 destroyed")
	wantSpread(planned + output)
	acctest.MustRun(t, workspace, destroyArgs...)
	checkNoOrphanedVolumes(t, target)
}
