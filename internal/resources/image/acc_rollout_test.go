package image_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccImage_rollout changes an image and its VM in one apply, from a file that the same apply
// writes, and then changes only the contents.
func TestAccImage_rollout(t *testing.T) {
	t.Parallel()
	b := newUploadBench(t, acctest.New(t))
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
  name    = %[3]q
  power   = "stopped"
  replace = "auto"
  memory  = { mib = %[4]d }
  disks   = { scsi0 = { storage = "local-lvm", import_from = proxmox_image.test.volume_id } }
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

// TestAccImage_existingFile keeps a VM whose new image exists already, and replaces it when its image gets a new key or address.
func TestAccImage_existingFile(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.New(t))
	config := func(name, key, file string) string {
		image := strings.Replace(b.image(file, one, fmt.Sprintf("for_each = toset([%q])", key)), `"test"`, strconv.Quote(name), 1)
		return image + fmt.Sprintf(`
resource "proxmox_vm" "test" {
  name    = %q
  power   = "stopped"
  replace = "auto"
  disks   = { scsi0 = { storage = "local-lvm", import_from = proxmox_image.%s[%q].volume_id } }
}`, b.name, name, key)
	}
	for _, each := range []string{config("old", "a", "-a"), config("old", "b", "-a"), config("new", "b", "-a")} {
		b.write(each)
		acctest.MustRun(t, b.Workspace, "apply", "-auto-approve", "-replace=proxmox_vm.test")
		b.unchanged()
	}

	owner := newBench(t, b.Target)
	owner.apply(owner.image("-c", one))
	b.write(config("new", "c", "-c"))
	_, output, err := b.Plan(t.Context())
	acctest.OutputContains(t, fmt.Sprint(output, err), "Cannot create an image", "already exists")
	b.write(config("new", "b", "-a"))
	b.unchanged()
}
