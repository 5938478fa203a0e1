package image_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/cli"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// TestAccImage_interrupted sends Ctrl-C during a download. The task is stopped, nothing is left
// behind, and the next apply starts over.
func TestAccImage_interrupted(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.OnlyLab(t, "the task has to be held"))
	labtest.InjectTask(t, b.Lab, pvelab.TaskFault{Type: "download", Hold: true})
	b.write(b.image("", one))
	output, _ := b.StopAt(t, b.Workspace, proxy.Fault{Path: proxy.Polls("download")}, (*cli.Process).Interrupt, "apply", "-auto-approve")
	acctest.OutputContains(t, output, "it was interrupted", "The partial file was removed")
	b.wantFiles()
	b.apply(b.image("", one))
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
}

// TestAccImage_timeout does the same with a timeout.
func TestAccImage_timeout(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.OnlyLab(t, "the task has to be held"))
	labtest.InjectTask(t, b.Lab, pvelab.TaskFault{Type: "download", Hold: true})
	b.write(b.image("", one, `timeouts = { create = "20s" }`)) // Long enough for a busy machine to reach the download.
	output, err := b.Apply(context.Background())
	if err == nil {
		t.Errorf("the apply succeeded, want a timeout:\n%s", output)
	}
	acctest.OutputContains(t, output, "timed out", "timeouts")
	b.wantFiles()
	b.apply(b.image("", one))
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
}

// TestAccImage_faults checks recovery from a lost response to each mutating call.
func TestAccImage_faults(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := newBench(t, acctest.New(t))
	local := filepath.Join(t.TempDir(), "a.raw")
	acctest.Must(t, os.WriteFile(local, []byte(disk(two)), 0o600))
	uploaded := fmt.Sprintf(`
resource "proxmox_image" "test" {
  storage     = "local"
  content     = "import"
  file_name   = "%s.raw"
  source_file = %q
}
`, b.name, local)
	for _, fault := range []proxy.Fault{
		{Method: http.MethodPost, Drop: pvelab.DropBefore},
		{Method: http.MethodPost, Drop: pvelab.DropAfter},
		{Method: http.MethodPost, Status: 596, Text: "gone", Done: true},
		{Method: http.MethodDelete, Drop: pvelab.DropBefore},
		{Method: http.MethodDelete, Drop: pvelab.DropAfter},
	} {
		for _, config := range []string{b.image("", one), uploaded} {
			fault.Path = "/nodes/[^/]+/storage/.+"
			broken := b.Proxy.Inject(fault)
			b.apply(config)
			b.wantFiles(".raw")
			acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
			b.wantFiles()
			if broken.Hits() != 1 {
				t.Errorf("%+v fired %d times, want once", fault, broken.Hits())
			}
		}
	}
}

// TestAccImage_budget counts the calls for one image, excluding polls and calls that a run makes
// once for all resources.
func TestAccImage_budget(t *testing.T) {
	t.Parallel()
	b := newBench(t, acctest.New(t))
	b.write(b.image("", one))
	planned := b.Proxy.During(func() { acctest.MustRun(t, b.Workspace, "plan", "-out", "create.plan") })
	count := b.Proxy.During(func() { acctest.MustRun(t, b.Workspace, "apply", "create.plan") })
	const permissions = "GET /access/permissions"
	if n := count.ExcludingPolls() - count.Requests[permissions]; n > 5 {
		t.Errorf("the download took %d calls, want at most 5: %v", n, count.Requests)
	}
	if n := planned.ExcludingPolls() - 1; n > 2 {
		t.Errorf("the plan took %d calls, want at most 2: %v", n, planned.Requests)
	}
	if count := b.Proxy.During(b.unchanged); count.ExcludingPolls() > 2 {
		t.Errorf("the refresh took %v, want at most 2 calls", count.Requests)
	}
	acctest.MustRun(t, b.Workspace, "destroy", "-auto-approve")
}
