package rolling_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var workingVM = object{
	"name": "web", "template": 9000, "agent": object{"enabled": true}, "wait_for": "agent",
	"timeouts": object{"create": protocol.ShortTimeout, "update": protocol.ShortTimeout},
}

func TestOldGuestStaysIfItsBrokenSuccessorIsStopped(t *testing.T) {
	t.Parallel()
	for name, onTimeouts := range map[string][]string{"web": {"warn", "fail"}, "renamed": {"warn"}} {
		for _, onTimeout := range onTimeouts {
			onFakeClock(t, name+" "+onTimeout, func(t *testing.T) {
				r := newCreateFirst(t, newLab(t), vmType, workingVM)
				(&fleet{lab: r.lab}).breakTemplate()
				broken := merged(workingVM, object{"name": name, "template": 9001, "on_wait_timeout": onTimeout})
				r.apply(t, broken, false).WantContains(t, "guest agent")
				for range 2 {
					r.apply(t, merged(broken, object{"power": "stopped"}), false).Single(t, keptForSuccessor, "It is not running")
				}
				r.apply(t, merged(broken, object{"power": "running", "on_wait_timeout": "warn"}), false).Single(t, keptForSuccessor, `wait_for = "agent"`)
				wantNoStop(t, r.lab.Lab, firstVMID)
				r.settle(t, merged(broken, object{"power": "running", "wait_for": "none"}))
			})
		}
	}
}

func TestAStoppedSuccessorIsNotCheckedAtTheFirstAttempt(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{vmType, containerType} {
		onFakeClock(t, resource, func(t *testing.T) {
			r := newCreateFirst(t, newLab(t), resource, guestNamed(resource, "web"))
			if problems := r.apply(t, merged(guestNamed(resource, "web"), object{"power": "stopped"}), true); len(problems)+len(r.deposed) != 0 {
				t.Errorf("%d deposed objects are left: %s", len(r.deposed), problems)
			}
		})
	}
}

// TestAccOldGuestStaysUnderANewKey covers both orders of the CLI: with a dependent resource the destroy comes last, and
// without one it runs beside the create.
func TestAccOldGuestStaysUnderANewKey(t *testing.T) {
	t.Parallel()
	const record = `resource "terraform_data" "record" { input = [for vm in proxmox_vm.web : vm.vmid] }`
	for title, test := range map[string]struct{ name, dependent, lastRelease string }{
		"last":    {"acc-key", record, "v3"},
		"renamed": {"acc-key-${each.key}", "", "v3"},
		"beside":  {"acc-key", "", ""},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t, pvelab.Options{Speed: speed})
			workspace := target.Workspace(t)
			workspace.Setenv("TF_IN_AUTOMATION", "1") // The provider then runs as its own process, which reads the files.
			// Only the service of v2 never works.
			configure := func(release string) {
				acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "web" {
  for_each       = toset(compact([%q]))
  name           = "%s"
  template       = %d
  agent          = { enabled = true }
  rolling_update = each.key != "v2" ? null : { group = "acc-key", ready_command = ["false"], ready_timeout = "1s" }

  lifecycle { create_before_destroy = true }
}
%s
`, release, test.name, target.Template, test.dependent)))
			}
			configure("v1")
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			configure("v2")
			for range 2 {
				output, err := workspace.Run(t.Context(), "apply", "-auto-approve")
				if status, _ := target.Hand.Status(t.Context(), target.First); err == nil || status != "running" || !strings.Contains(output, keptForSuccessor) {
					t.Fatalf("the old VM is %q, want it kept:\n%s", status, output)
				}
			}
			configure(test.lastRelease)
			acctest.MustRun(t, workspace, "apply", "-auto-approve")
			acctest.EmptyPlan(t, workspace)
			acctest.MustRun(t, workspace, "destroy", "-auto-approve")
		})
	}
}

func TestAccOldGuestWaitsOnlyForItsOwnSuccessor(t *testing.T) {
	t.Parallel()
	target := acctest.OnlyLab(t, "It makes a clone fail.")
	workspace := target.Workspace(t)
	workspace.Setenv("TF_IN_AUTOMATION", "1") // The provider then runs as its own process, which reads the files.
	configure := func(release string, workers, others int) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "terraform_data" "slow" {
  for_each = toset([%[1]q])
  provisioner "local-exec" { command = each.key == "v1" ? "true" : "sleep 3" }
}
resource "proxmox_vm" "web" {
  for_each    = toset([%[1]q])
  name        = "web-${each.key}"
  template    = 9000
  description = terraform_data.slow[each.key].id
  lifecycle { create_before_destroy = true }
}
resource "proxmox_vm" "worker" {
  count    = %[2]d
  name     = "worker-${count.index}"
  template = 9000
  lifecycle { create_before_destroy = true }
}
resource "proxmox_vm" "batch" {
  count    = %[3]d
  name     = "batch"
  template = 9000
  lifecycle { create_before_destroy = true }
}
`, release, workers, others)))
	}
	configure("v1", 1, 0)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")

	labtest.InjectTask(t, target.Lab, pvelab.TaskFault{Type: "qmclone", Exit: "disk full", Times: 2})
	configure("v2", 0, 1)
	output, _ := workspace.Run(t.Context(), "apply", "-auto-approve")
	if state := acctest.MustRun(t, workspace, "state", "list"); !strings.Contains(state, `proxmox_vm.web["v1"]`) || strings.Contains(state, "worker") {
		t.Fatalf("want only the old web server kept, got %s:\n%s", state, output)
	}
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	acctest.EmptyPlan(t, workspace)
}
