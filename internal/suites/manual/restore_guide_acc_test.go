package manual_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/samples"
)

// TestAccGuideRecoversABrokenGuest adds the guide's restore_from to an existing VM, and removes it again.
func TestAccGuideRecoversABrokenGuest(t *testing.T) {
	t.Parallel()

	const vmid = 20100
	target := samples.NewLab(t, "")
	guide := string(checkout.Read(t, "templates/guides/backups-and-snapshots.md"))
	recovery := target.Provider() + exampleWith(t, guide, `resource "proxmox_vm" "db"`)
	usual := regexp.MustCompile(`restore_from = .*`).ReplaceAllString(recovery, "")
	workspace := target.Workspace(t)
	apply := func(configuration string) string {
		acctest.Must(t, workspace.Write(configuration))
		return acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}

	apply(usual)
	const config = "/nodes/pve1/qemu/20100/config"
	samples.Replay(t, target, []samples.Request{
		{Method: http.MethodPost, Path: "/storage", Form: "storage=pbs&type=pbs&server=pbs.example.com&datastore=main&username=lab@pbs"},
		{Method: http.MethodPut, Path: config, Form: "tags=working"},
		{Method: http.MethodPost, Path: "/nodes/pve1/vzdump", Form: "vmid=20100&storage=pbs", At: time.Date(2026, time.January, 31, 2, 30, 0, 0, time.UTC)},
		{Method: http.MethodPut, Path: config, Form: "tags=broken"},
	})

	apply(recovery)
	if output := apply(usual); !strings.Contains(output, "No changes.") {
		t.Errorf("removing restore_from causes a diff:\n%s", output)
	}
	restored, err := target.Hand.Config(t.Context(), vmid)
	if acctest.Must(t, err); restored["tags"] != "working" {
		t.Errorf("the VM has the tags %q, want those of the backup", restored["tags"])
	}
}
