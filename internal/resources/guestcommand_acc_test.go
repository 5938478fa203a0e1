package resources_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/proxy"
	"terraform-provider-proxmox/pvelab"
)

// TestAccGuestCommandAndFile writes a file with a command, copies it through an ephemeral resource
// and reads the copy, in a VM that is created, reinstalled and replaced.
func TestAccGuestCommandAndFile(t *testing.T) {
	t.Parallel()
	const secret, text = "only-in-the-guest", "Büro – 日本"
	target := acctest.New(t)
	target.NeedInGuest(t, "/var/tmp", "test -d /var/tmp")
	workspace := target.Workspace(t)
	createFirst := false
	configure := func(vmid any, generation int, more string) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
variable "secret" {
  type      = string
  ephemeral = true
}

resource "proxmox_vm" "web" {
  name      = "acc-guest-command"
  vmid      = %v
  node      = %q
  template  = %d
  reinstall = { trigger = "%d" }
}

resource "proxmox_guest_command" "write" {
  vmid     = proxmox_vm.web.vmid
  command  = ["tee", "-a", "/var/tmp/first"]
  input    = %q

  lifecycle {
    create_before_destroy = %t
  }
}

resource "proxmox_guest_command" "secret" {
  vmid    = proxmox_vm.web.vmid
  command = ["true"]
  input   = var.secret
}

ephemeral "proxmox_guest_file" "first" {
  vmid       = proxmox_vm.web.vmid
  path       = "/var/tmp/first"
  depends_on = [proxmox_guest_command.write]
}

resource "proxmox_guest_command" "copy" {
  vmid    = proxmox_vm.web.vmid
  command = ["tee", "-a", "/var/tmp/copy"]
  input   = ephemeral.proxmox_guest_file.first.content
}

data "proxmox_guest_file" "copy" {
  vmid = proxmox_guest_command.copy.vmid
  path = "/var/tmp/copy"
}
`, vmid, target.Node, target.Template, generation, text, createFirst)+more))
	}
	run := func(args ...string) string {
		return acctest.MustRun(t, workspace, append(args, "-var=secret="+secret)...)
	}
	apply := func(args ...string) {
		t.Helper()
		output := run(append([]string{"apply", "-auto-approve"}, args...)...)
		run("plan", "-detailed-exitcode")
		if got := acctest.Resource(t, workspace, "data.proxmox_guest_file.copy").Values["content"]; got != text {
			t.Errorf("the copy is %q, want %q once", got, text)
		}
		state, err := os.ReadFile(filepath.Join(workspace.Dir(), "terraform.tfstate"))
		if acctest.Must(t, err); strings.Contains(string(state)+output, secret) || strings.Contains(output, text) {
			t.Error("the state or the CLI's output shows an input or a sensitive result")
		}
	}

	configure(target.First, 0, "")
	apply()
	configure(target.First, 1, "")
	apply()
	configure("null", 1, "")
	apply("-replace=proxmox_vm.web")

	// A lost response taints the new resource, and no apply repeats it.
	loseResponse := func() {
		target.Proxy.Inject(proxy.Fault{Method: http.MethodPost, Path: ".*/agent/exec", Drop: pvelab.DropAfter})
		output, err := workspace.Apply(t.Context(), "-var=secret="+secret, "-replace=proxmox_guest_command.write")
		if acctest.OutputContains(t, output, "the result is unknown"); err == nil {
			t.Error("the apply succeeded")
		}
	}
	loseResponse()
	for _, createFirst = range []bool{true, false} {
		configure("null", 1, "")
		output, _ := workspace.Apply(t.Context(), "-var=secret="+secret, fmt.Sprint("-refresh=", !createFirst))
		acctest.OutputContains(t, output, "will not be run again")
		acctest.OutputContains(t, output, "may have run already: its result is unknown")
	}
	acctest.MustRun(t, workspace, "untaint", "proxmox_guest_command.write")
	apply("-replace=proxmox_guest_command.write")

	if workspace.HasActions(t.Context()) {
		configure("null", 1, `
action "proxmox_guest_command" "show" {
  config {
    vmid        = proxmox_vm.web.vmid
    command     = ["cat", "/var/tmp/first"]
    input       = var.secret
    show_output = true
  }
}`)
		if output := run("apply", "-auto-approve", "-invoke=action.proxmox_guest_command.show"); strings.Count(output, text) != 3 {
			t.Errorf("want the text of three runs:\n%s", output)
		}
	}
	loseResponse()
	run("destroy", "-auto-approve")
}

// TestAccNeedInGuest checks that a test on a real node is skipped only if the guest lacks something.
func TestAccNeedInGuest(t *testing.T) {
	t.Parallel()
	for command, wantSkip := range map[string]bool{"exit 0": false, "exit 127": true} {
		target, skipped := *acctest.New(t), false
		target.Lab = nil
		t.Run(command, func(t *testing.T) {
			defer func() { skipped = t.Skipped() }()
			target.NeedInGuest(t, "a program", command)
		})
		if left := target.Named(t, "acc-probe"); skipped != wantSkip || len(left) != 0 {
			t.Errorf("%s: skipped is %t and %v are left, want %t and no guest", command, skipped, left, wantSkip)
		}
	}
}
