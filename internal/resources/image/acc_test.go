package image_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestMain(m *testing.M) { acctest.Main(m) }

const address = "proxmox_image.test"

// bench is a workspace on a target, with files on a server. The files are zero-filled disks with
// names unique to the test.
type bench struct {
	*testing.T
	*acctest.Target
	*cli.Workspace
	url, name string
}

const (
	one = "one one one one "
	two = "two two two two "
)

func disk(text string) string { return strings.Repeat(text, 32<<10) }

func newBench(t *testing.T, target *acctest.Target) *bench {
	t.Helper()
	b := newUploadBench(t, target)
	b.url = target.Serve(t, map[string]string{"one.raw": disk(one), "two.raw": disk(two)})
	return b
}

// newUploadBench returns a bench without a file server, which a real node may be unable to reach.
func newUploadBench(t *testing.T, target *acctest.Target) *bench {
	t.Helper()
	b := &bench{T: t, Target: target, Workspace: target.Workspace(t), name: fmt.Sprintf("acc-%d", target.First)}
	if target.Lab == nil { // The next test with these VMIDs uses the same names.
		t.Cleanup(func() {
			for _, volid := range b.files() {
				acctest.Must(t, b.Hand.DeleteImage(context.Background(), b.Node, volid))
			}
		})
	}
	return b
}

// image renders the configuration of a disk image for import.
func (b *bench) image(file, content string, more ...string) string {
	return fmt.Sprintf(`
resource "proxmox_image" "test" {
  storage   = "local"
  content   = "import"
  file_name = %q
  url       = %q
  checksum  = %q
  %s
}
`, b.name+file+".raw", b.url+map[string]string{one: "one.raw", two: "two.raw"}[content], sha256of(disk(content)), strings.Join(more, "\n  "))
}

func (b *bench) write(config string) {
	b.Helper()
	acctest.Must(b.T, b.Write(b.Provider()+config))
}

// apply applies, expects an empty plan afterwards, and returns the image.
func (b *bench) apply(config string) cli.Resource {
	b.Helper()
	b.write(config)
	acctest.MustRun(b.T, b.Workspace, "apply", "-auto-approve", "-lock=false")
	b.unchanged()
	return acctest.Resource(b.T, b.Workspace, address)
}

func (b *bench) unchanged() {
	b.Helper()
	changes, output, err := b.Plan(context.Background(), "-lock=false")
	if err != nil || changes {
		b.Fatalf("the plan after the apply is not empty: %v\n%s", err, output)
	}
}

// files returns the volume IDs of the test's files on the storage.
func (b *bench) files() (volids []string) {
	b.Helper()
	var listed []struct {
		VolID string `json:"volid"`
	}
	acctest.Must(b.T, b.Hand.List(context.Background(), "/nodes/"+b.Node+"/storage/local/content", nil, &listed))
	for _, each := range listed {
		if strings.Contains(each.VolID, "/"+b.name) {
			volids = append(volids, each.VolID)
		}
	}
	return volids
}

// wantFiles checks which of the test's files are on the storage.
func (b *bench) wantFiles(want ...string) {
	b.Helper()
	var found []string
	for _, volid := range b.files() {
		_, suffix, _ := strings.Cut(volid, "/"+b.name)
		found = append(found, suffix)
	}
	if len(found) != len(want) || len(want) > 0 && found[0] != want[0] {
		b.Errorf("the files are %v, want %v", found, want)
	}
}

// TestAccImage_lifecycle runs an image through its whole lifecycle.
func TestAccImage_lifecycle(t *testing.T) {
	t.Parallel()
	acctest.EachVersion(t, lifecycle)
}

func lifecycle(t *testing.T, target *acctest.Target) {
	t.Helper()
	b := newBench(t, target)
	first := b.apply(b.image("", one))
	b.wantFiles(".raw")
	if got, want := fmt.Sprint(first.Values["size_bytes"]), fmt.Sprint(len(disk(one))); got != want {
		t.Errorf("it has %s bytes, want %s", got, want)
	}
	b.write(strings.Replace(b.image("", one), `"sha256:`, `"\nSHA-256: `, 1))
	b.unchanged()
	// A new file of the same name replaces it, even if only -replace requests that.
	second := b.apply(b.image("", two))
	if second.Values["sha256"] == first.Values["sha256"] {
		t.Errorf("sha256 is unchanged, want that of the new file: %v", second.Values)
	}
	acctest.MustRun(t, b.Workspace, "apply", "-auto-approve", "-replace="+address)
	b.unchanged()
	b.wantFiles(".raw")

	// With a different name, the new file is created before the old one is deleted.
	const early = "lifecycle { create_before_destroy = true }"
	b.apply(b.image("", two, early))
	output, err := b.Workspace.Run(context.Background(), "apply", "-auto-approve", "-replace="+address)
	if err == nil {
		t.Errorf("an existing file was overwritten, want an error:\n%s", output)
	}
	acctest.OutputContains(t, output, "already exists", "create_before_destroy")
	b.apply(b.image("-b", one, early))
	b.wantFiles("-b.raw")

	// After an import, the file is verified against the configuration and not downloaded again.
	acctest.MustRun(t, b.Workspace, "state", "rm", address)
	output, err = b.Apply(context.Background())
	if err == nil {
		t.Errorf("an existing file was adopted, want an error:\n%s", output)
	}
	acctest.OutputContains(t, output, "already exists", `id = "`+b.Node+"/local:import/"+b.name+`-b.raw"`)
	acctest.MustRun(t, b.Workspace, "import", address, b.Node+"/local:import/"+b.name+"-b.raw")
	before := b.Proxy.Count()
	b.apply(b.image("-b", one))
	if n := b.Proxy.Count().Since(before).Requests["DELETE /nodes/{node}/storage/{storage}/content/{volume}"]; n != 0 {
		t.Errorf("%d files were deleted, want none", n)
	}
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
	b.wantFiles()
}

// TestAccImage_upload uploads a local file, and replaces and removes it while it is in a drive.
func TestAccImage_upload(t *testing.T) {
	t.Parallel()
	b := newUploadBench(t, acctest.New(t))
	b.Workspace.RunAsPlugin() // Only a provider that the CLI starts itself reads a saved plan.
	local := filepath.Join(t.TempDir(), b.name+".iso")
	acctest.Must(t, os.WriteFile(local, []byte(disk(one)), 0o600))
	image := fmt.Sprintf(`
resource "proxmox_image" "test" {
  storage     = "local"
  content     = "iso"
  source_file = %q
}
`, local)
	vm := func(volume string) string {
		return fmt.Sprintf(`
resource "proxmox_vm" "test" {
  name     = "%s"
  template = %d
  power    = "stopped"
  cdrom    = { ide0 = { volume_id = %s } }
}
`, b.name, b.Template, volume)
	}
	b.apply(image + vm("proxmox_image.test.volume_id"))
	b.wantFiles(".iso")

	// The VM's plan has no change, and still carries its promise through a plan file.
	acctest.MustRun(t, b.Workspace, "plan", "-replace="+address, "-out=replace.plan")
	acctest.MustRun(t, b.Workspace, "apply", "replace.plan")
	b.unchanged()

	b.apply(strings.Replace(image, "}", `file_name = "`+b.name+"-2.iso\"\n}", 1) + vm("proxmox_image.test.volume_id"))
	b.wantFiles("-2.iso")
	b.write(vm(`"none"`))
	acctest.MustRun(t, b.Workspace, "apply", "-auto-approve")
	b.unchanged()
	b.wantFiles()
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
}

// TestAccImage_killed kills the provider after each change that a create makes on the storage. The
// next apply downloads the file, or explains how to import the existing one.
func TestAccImage_killed(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := newBench(t, acctest.New(t))
	ctx := context.Background()
	b.write(b.image("", one))
	imported, stopped := 0, true
	for call := 0; stopped; call++ {
		acctest.MustRun(t, b.Workspace, "plan", "-out", "create.plan", "-lock=false")
		_, stopped = b.StopAt(t, b.Workspace, proxy.Fault{Changes: true, Path: "/nodes/[^/]+/storage.*", Skip: call},
			(*cli.Process).KillProvider, "apply", "-lock=false", "create.plan")
		b.settle()
		output, err := b.Workspace.Run(ctx, "apply", "-auto-approve", "-lock=false")
		if err != nil {
			acctest.OutputContains(t, output, "already exists", "import {")
			acctest.MustRun(t, b.Workspace, "import", "-lock=false", address, b.Node+"/local:import/"+b.name+".raw")
			acctest.MustRun(t, b.Workspace, "apply", "-auto-approve", "-lock=false")
			imported++
		}
		b.unchanged()
		b.wantFiles(".raw")
		acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve", "-lock=false")
		b.wantFiles()
	}
	if imported == 0 {
		t.Error("no kill left a file to import, want at least one")
	}
}

// settle waits for the downloads that a killed provider started.
func (b *bench) settle() {
	b.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		var tasks []struct{ Type string }
		acctest.Must(b.T, b.Hand.Call(context.Background(), http.MethodGet, "/nodes/"+b.Node+"/tasks", byhand.Params{"source": "active", "typefilter": "download"}, &tasks))
		if len(tasks) == 0 {
			return
		}
		if time.Now().After(end) {
			b.Fatalf("timed out waiting for the tasks to end: %v", tasks)
		}
	}
}
