package remedies

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/proxy"
)

// TestAccFleet checks what depends on the CLI: it folds warnings by their summaries, and plans the
// configuration before a destroy.
func TestAccFleet(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	target.NeedSmallSCSIDisk(t)
	workspace := target.Workspace(t)
	write := func(scratch string) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`resource "proxmox_vm" "a" {
  count    = 3
  vmid     = %d + count.index
  name     = "acc-${count.index}"
  template = 9000
  power    = "stopped"
  disks    = { scsi0 = { size_gib = 10 }, %s }
}
`, target.First, scratch)))
	}
	write(`scsi1 = { size_gib = 1, on_removal = "destroy" }`)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	write("")
	plan := acctest.MustRun(t, workspace, "plan")
	if strings.Count(plan, "- scsi1: ") != 3 || strings.Contains(plan, `- "scsi0"`) || strings.Contains(plan, `- "net0"`) {
		t.Errorf("want three deleted volumes, and no other removal:\n%s", plan)
	}
	acctest.Must(t, target.Hand.Task(t.Context(), http.MethodPut, fmt.Sprintf("/nodes/%s/qemu/%d/resize", target.Node, target.First), params{"disk": "scsi0", "size": "+10G"}))
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "destroy", "-auto-approve"), "3 destroyed")
}

// TestAccForgottenGuest checks that a protected guest can leave the state while a new one gets its name.
// OpenTofu refreshes such a guest, and never plans it.
func TestAccForgottenGuest(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	const protected = `resource "proxmox_vm" %q {
  name       = "acc-db"
  template   = 9000
  power      = "stopped"
  protection = true
}
`
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(protected, "old")))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(protected, "new")+"removed {\n  from = proxmox_vm.old\n  lifecycle { destroy = false }\n}\n"))
	for range 3 { // The order of the two resources is random.
		acctest.OutputContains(t, acctest.MustRun(t, workspace, "plan", "-parallelism=1"), "1 to add, 0 to change, 0 to destroy")
	}
}

// TestAccMessagesFitTheCommand checks the messages that depend on the CLI's command line.
func TestAccMessagesFitTheCommand(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	workspace.Setenv("PROXMOX_CHECK_KEYS", "") // The provider runs in a process of its own.
	write := func(template int) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`resource "proxmox_vm" "a" {
  name     = "acc-web"
  template = %d
  replace  = "auto"
  power    = "stopped"
}
`, template)))
	}
	write(target.Template)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	write(999999)
	for flag, wantsHint := range map[string]bool{"-lock=false": false, "-destroy": true} {
		if said, err := workspace.Run(t.Context(), "plan", flag); err == nil || strings.Contains(said, "-refresh=false") != wantsHint {
			t.Errorf("plan %s: want an error, with the hint at a destroy: %t\n%s", flag, wantsHint, said)
		}
	}
}

// TestAccReplacement_failedRead checks that the CLI lets the destroy tell the plan of its own replacement, also for a tainted guest.
func TestAccReplacement_failedRead(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+target.Translate(`resource "proxmox_vm" "a" {
  count    = 2
  name     = "acc-${count.index}"
  template = 9000
  power    = "stopped"
  cpu      = { type = "qemu64" }
}
`)))
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.MustRun(t, workspace, "taint", "proxmox_vm.a[0]")
	acctest.MustRun(t, workspace, "plan", "-replace=proxmox_vm.a[1]", "-out=saved")
	target.Proxy.Inject(proxy.Fault{Path: "/nodes/[^/]+/capabilities/qemu/cpu", Status: http.StatusInternalServerError, Text: "cannot list", Times: -1})
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "saved"), "2 added, 0 changed, 2 destroyed", "A guest is created although")
	acctest.MustRun(t, workspace, "plan", "-detailed-exitcode")
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
