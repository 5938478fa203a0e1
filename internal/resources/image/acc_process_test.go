package image_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// TestAccImage_acrossProviderAliases creates an image and its VM in one apply, using two provider
// processes.
func TestAccImage_acrossProviderAliases(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.New(t))
	b.Workspace.Setenv("TMPDIR", shortTempDir(t))
	_, admin, _ := strings.Cut(b.Provider(`alias = "admin"`), `provider "proxmox"`)
	vm := func(image string) string {
		return fmt.Sprintf(`
resource "proxmox_vm" "test" {
  name  = %q
  power = "stopped"
  disks = { scsi0 = { storage = "local-lvm", import_from = %s } }
}
`, b.name, image)
	}
	config := `provider "proxmox"` + admin + b.image("", one, "provider = proxmox.admin")
	b.write(config + vm(`"${proxmox_image.test.volume_id}.raw"`))
	if _, output, err := b.Plan(t.Context()); err == nil || !strings.Contains(output, b.name+".raw.raw") {
		t.Errorf("an image that nothing creates is accepted: %s", output)
	}
	b.apply(config + vm("proxmox_image.test.volume_id"))
	b.One(t, b.name)
}

// TestAccImage_killedWhileUnpacking checks that a kill leaves no file on the storage and no
// temporary file.
func TestAccImage_killedWhileUnpacking(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.New(t))
	downloading := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte("\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff\x00\xff\xff\x00\x00" + disk(one)[:0xfff0])) // Most of a stored gzip block.
		_ = http.NewResponseController(w).Flush()
		close(downloading)
		<-r.Context().Done()
	}))
	defer server.Close()
	temporary := shortTempDir(t)
	b.Workspace.Setenv("TMPDIR", temporary)
	b.write(fmt.Sprintf(`
resource "proxmox_image" "test" {
  storage     = "local"
  content     = "import"
  compression = "gz"
  url         = "%s/%s.raw.gz"
}
`, server.URL, b.name))
	apply, err := b.Workspace.Start(t.Context(), "apply", "-auto-approve")
	acctest.Must(t, err)
	<-downloading
	acctest.Must(t, apply.KillProvider())
	if output, err := apply.Wait(); err == nil {
		t.Fatalf("the apply was not killed: %s", output)
	}
	b.wantFiles()
	left, err := os.ReadDir(temporary)
	acctest.Must(t, err)
	for _, file := range left {
		if strings.HasPrefix(file.Name(), "proxmox-image-") {
			t.Errorf("the temporary file %s was left behind", file.Name())
		}
	}
}

// shortTempDir returns a directory whose path is short enough for the plugin's socket.
func shortTempDir(t *testing.T) string {
	t.Helper()
	directory, err := os.MkdirTemp("", "tmp")
	acctest.Must(t, err)
	t.Cleanup(func() { acctest.Must(t, os.RemoveAll(directory)) })
	return directory
}
