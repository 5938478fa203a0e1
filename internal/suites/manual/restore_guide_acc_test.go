package manual_test

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/checkout"
	"terraform-provider-proxmox/internal/acctest/samples"
)

// TestAccGuideRecoversABrokenGuest adds the guide's two lines to an existing VM, and removes them again.
func TestAccGuideRecoversABrokenGuest(t *testing.T) {
	t.Parallel()

	const vmid = 20100
	target := samples.NewLab(t, "")
	guide := string(checkout.Read(t, "templates/guides/backups-and-snapshots.md"))
	recovery := target.Provider() + strings.Replace(exampleWith(t, guide, `resource "proxmox_vm" "db"`), "{", "{\nvmid = 20100", 1)
	usual := regexp.MustCompile(`restore_(from|trigger) += .*`).ReplaceAllString(recovery, "")
	workspace := target.Workspace(t)
	apply := func(configuration string) string {
		acctest.Must(t, workspace.Write(configuration))
		return acctest.MustRun(t, workspace, "apply", "-auto-approve")
	}

	apply(usual)
	const config = "/nodes/pve1/qemu/20100/config"
	samples.Replay(t, target, []samples.Request{
		{Method: http.MethodPost, Path: "/storage", Form: "storage=pbs&type=pbs&server=pbs.example.com&datastore=main&username=lab@pbs"},
		{Method: http.MethodPut, Path: config, Form: "onboot=1"},
		{Method: http.MethodPost, Path: "/nodes/pve1/vzdump", Form: "vmid=20100&storage=pbs", At: time.Date(2026, time.January, 31, 2, 30, 0, 0, time.UTC)},
		{Method: http.MethodPut, Path: config, Form: "onboot=0"},
	})

	apply(recovery)
	calls := len(target.Proxy.Calls())
	apply(usual)
	for _, call := range target.Proxy.Calls()[calls:] {
		if call.Method != http.MethodGet && !strings.Contains(call.Path, "/agent/") {
			t.Errorf("removing restore_from has sent %s", call)
		}
	}
	acctest.EmptyPlan(t, workspace)
	restored, err := target.Hand.Config(t.Context(), vmid)
	if acctest.Must(t, err); restored["onboot"] != "1" {
		t.Errorf("the VM has onboot = %q, want that of the backup", restored["onboot"])
	}
}

// TestAccFixedVMIDWithTheBootstrapToken replaces the README's VM under its VMID, and restores it as the guide says.
func TestAccFixedVMIDWithTheBootstrapToken(t *testing.T) {
	t.Parallel()

	lab := startPrintedLab(t, "-version", "9.3")
	workspace, hand := lab.workspace(t), lab.hand(t)
	lab.useLeastToken(t, workspace, "EXTRA_GUEST_PRIVS=VM.Backup")
	readme := regexp.MustCompile("(?s)```hcl\n(.*?)}\n```").FindStringSubmatch(string(checkout.Read(t, "README.md")))[1]
	apply := func(lines string, flags ...string) string {
		acctest.Must(t, workspace.Write(readme+lines+"\n}\n"))
		output := acctest.MustRun(t, workspace, append([]string{"apply", "-auto-approve"}, flags...)...)
		unchanged(t, workspace)
		return output
	}
	const fixed, replaced = "vmid = 20000\n", "1 added, 0 changed, 1 destroyed"

	apply("")
	acctest.OutputContains(t, apply(fixed, "-replace=proxmox_vm.first"), replaced)

	var backups []struct{ VolID string }
	acctest.Must(t, hand.Call(t.Context(), http.MethodPut, "/storage/shared-nfs", byhand.Params{"content": "images,backup"}, nil))
	acctest.Must(t, hand.Configure(t.Context(), 20000, byhand.Params{"onboot": 1}))
	acctest.Must(t, hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": 20000, "storage": "shared-nfs"}))
	acctest.Must(t, hand.List(t.Context(), "/nodes/pve1/storage/shared-nfs/content", byhand.Params{"content": "backup"}, &backups))
	restores := func(want string, flags ...string) {
		t.Helper()
		acctest.Must(t, hand.Configure(t.Context(), 20000, byhand.Params{"onboot": 0}))
		acctest.OutputContains(t, apply(fixed+"restore_from = "+strconv.Quote(backups[0].VolID)+"\nrestore_trigger = "+strconv.Quote(want), flags...), want)
		restored, err := hand.Config(t.Context(), 20000)
		if acctest.Must(t, err); restored["onboot"] != "1" {
			t.Errorf("the VM has onboot = %q, want that of the backup", restored["onboot"])
		}
	}
	restores("0 added, 1 changed, 0 destroyed")
	restores(replaced, "-replace=proxmox_vm.first")
}
