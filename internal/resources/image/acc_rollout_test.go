package image_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccImage_rollout changes an image and its VM in one apply, from a file that the same apply
// writes, and then changes only the contents.
func TestAccImage_rollout(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	b := &bench{T: t, Target: target, Workspace: target.Workspace(t), name: fmt.Sprintf("acc-%d", target.First)}
	dir := filepath.ToSlash(t.TempDir())
	config := func(release string, memory int) string {
		return fmt.Sprintf(`
resource "terraform_data" "build" {
  triggers_replace = %[2]q
  provisioner "local-exec" {
    command = "head -c 1048576 /dev/zero > %[1]s/%[2]s.raw"
  }
}

resource "proxmox_image" "test" {
  storage     = "local"
  content     = "import"
  source_file = "%[1]s/%[2]s.raw"
  file_name   = "%[3]s-%[2]s.raw"
  depends_on  = [terraform_data.build]
}

resource "proxmox_vm" "test" {
  name   = %[3]q
  power  = "stopped"
  memory = { mib = %[4]d }
  disks  = { scsi0 = { storage = "local-lvm", import_from = proxmox_image.test.volume_id } }
}
`, dir, release, b.name, memory)
	}
	uid := func() string { return fmt.Sprint(acctest.Resource(t, b.Workspace, "proxmox_vm.test").Values["uid"]) }
	b.apply(config("one", 512))
	first := uid()

	b.write(config("two", 1024))
	acctest.OutputContains(t, acctest.MustRun(t, b.Workspace, "apply", "-auto-approve"), "proxmox_vm.test must be replaced", "does not exist yet")
	b.unchanged()
	b.wantFiles("-two.raw")
	second := uid()
	if second == first {
		t.Error("the VM created from the old image was not replaced")
	}

	acctest.Must(t, os.WriteFile(filepath.Join(dir, "two.raw"), []byte(disk(two)), 0o600))
	acctest.OutputContains(t, acctest.MustRun(t, b.Workspace, "apply", "-auto-approve"), "guests that were created from it are not")
	b.unchanged()
	if uid() != second {
		t.Error("new content under the same volume id replaced the VM")
	}
}
