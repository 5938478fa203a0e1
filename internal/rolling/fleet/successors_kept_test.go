package fleet_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var workingVM = object{
	"name": "web", "template": 9000, "replace": "auto", "agent": object{"enabled": true}, "wait_for": "agent",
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

// TestAccOldGuestStaysUnderANewKey has a dependent resource, for which the CLI puts the destroy last.
func TestAccOldGuestStaysUnderANewKey(t *testing.T) {
	t.Parallel()
	const record = `resource "terraform_data" "record" { input = [for vm in proxmox_vm.web : vm.vmid] }`
	for title, test := range map[string]struct {
		name, lastRelease string
		isTargeted        bool
	}{
		"namesake": {name: "acc-key", lastRelease: "v3"},
		"member":   {name: "acc-key-${each.key}", lastRelease: "v3"},
		"removed":  {name: "acc-key"},
		"targeted": {name: "acc-key", lastRelease: "v3", isTargeted: true},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			target := acctest.New(t, pvelab.Options{Speed: speed})
			workspace := target.Workspace(t)
			// Only the service of v2 never works.
			configure := func(release string) {
				acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "web" {
  for_each       = toset(compact([%q]))
  name           = "%s"
  template       = %d
  agent          = { enabled = true }
  rolling_update = { group = "acc-key", ready_command = [each.key == "v2" ? "false" : "true"], ready_timeout = each.key == "v2" ? "1s" : "5m" }

  lifecycle { create_before_destroy = true }
}
%s
`, release, test.name, target.Template, record)))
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
			if test.isTargeted {
				workspace.RunAsPlugin() // The CLI now starts the provider, which recognizes a destroy by the command line.
				output := acctest.MustRun(t, workspace, "destroy", "-auto-approve", `-target=proxmox_vm.web["v1"]`)
				acctest.OutputContains(t, output, "terraform_data.record: Destruction complete", "2 destroyed")
				acctest.MustRun(t, workspace, "apply", "-auto-approve")
			} else {
				if target.Lab != nil { // The plan of v1 has to outlast the refresh of v2, to learn that v2 is destroyed too.
					slow := fmt.Sprintf("/nodes/%s/qemu/%d/(pending|config)", target.Node, target.First+1)
					labtest.Inject(t, target.Lab, pvelab.Fault{Method: http.MethodGet, Path: slow, Delay: speed * 2 * time.Second})
				}
				if output, err := workspace.Apply(t.Context()); err != nil { // The CLI no longer puts a destroy last once it has failed.
					acctest.OutputContains(t, output, keptForSuccessor, "takes one more apply")
					acctest.MustRun(t, workspace, "apply", "-auto-approve")
				}
			}
			acctest.EmptyPlan(t, workspace)
			acctest.MustRun(t, workspace, "destroy", "-auto-approve")
		})
	}
}

// TestKeptGuestStaysUntilItsSuccessorServes also covers the record of a successor that had no VMID yet. Each later destroy
// comes before the successor's update.
func TestKeptGuestStaysUntilItsSuccessorServes(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{vmType, containerType} {
		for _, hadBegun := range []bool{true, false} {
			onFakeClock(t, fmt.Sprint(resource, " ", hadBegun), func(t *testing.T) {
				lab := newLab(t)
				var serves atomic.Bool
				url := lab.Serve(t, func(w http.ResponseWriter, _ *http.Request) {
					if !serves.Load() {
						w.WriteHeader(http.StatusServiceUnavailable)
					}
				})
				member := object{"rolling_update": object{"group": "app", "ready_url": url, "ready_timeout": "3s"}}
				blue := newCreateFirst(t, lab, resource, merged(guestNamed(resource, "blue"), member))
				if !hadBegun {
					blue.SetPrivate(t, "kept_for", []object{{"vmid": 0, "uid": "", "name": "green"}})
					blue.Run(t, protocol.Step{}).Applying.Single(t, keptForSuccessor, "not been created yet")
				}
				removal, green, step := blue.Save(t, protocol.Step{}), lab.Manage(t, resource), protocol.Step{Config: merged(guestNamed(resource, "green"), member)}
				green.Run(t, step)
				if hadBegun {
					removal.Apply(t).Single(t, keptForSuccessor, "status 503")
				}
				for range 2 {
					refused := blue.Run(t, protocol.Step{})
					refused.Planning.Single(t, "is kept until its successor is ready")
					refused.Applying.Single(t, keptForSuccessor, "status 503")
					time.Sleep(time.Minute)
				}
				lab.NextRun(t)
				green.Save(t, step) // This time the plan learns the successor's VMID.
				removal = blue.Save(t, protocol.Step{})
				lab.Restart(t)
				removal.Apply(t).Single(t, keptForSuccessor, fmt.Sprint(firstVMID+1), "status 503")
				wantNoStop(t, lab.Lab, firstVMID)
				serves.Store(true)
				if said := blue.Run(t, protocol.Step{}).Applying; blue.State != nil {
					t.Fatalf("the old guest stays: %s", said)
				}
				green.Run(t, step)
				green.WantSettled(t, step)
			})
		}
	}
}

func TestKeptGuestOutlivesTheReplacementOfItsSuccessor(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "the destroy comes before the create", func(t *testing.T) {
		lab := newLab(t)
		old := newCreateFirst(t, lab, vmType, workingVM)
		old.SetPrivate(t, "kept_for", []object{{"vmid": firstVMID + 50, "uid": "deleted", "name": "web"}})
		creation, removal := lab.Manage(t, vmType).Save(t, protocol.Step{Config: workingVM}), old.Save(t, protocol.Step{})
		lab.Restart(t)
		removal.Apply(t).Single(t, keptForSuccessor, "not been created yet", "one more apply")
		creation.Apply(t)
		if said := old.Run(t, protocol.Step{}).Applying; old.State != nil {
			t.Errorf("the old guest stays: %s", said)
		}
	})
}

func TestFirstGuestThatFailedItsWaitCanBeReplaced(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "with create_before_destroy", func(t *testing.T) {
		lab := newLab(t)
		(&fleet{lab: lab}).breakTemplate()
		r := &createFirst{Resource: lab.Manage(t, vmType), lab: lab}
		r.apply(t, merged(workingVM, object{"template": 9001}), false)
		r.State.Want(t, object{"provisioned": false})
		r.settle(t, workingVM)
	})
}

func TestRevertedKeyDoesNotBlockALaterReplacement(t *testing.T) {
	t.Parallel()
	onFakeClock(t, "its successor was never created", func(t *testing.T) {
		r := newCreateFirst(t, newLab(t), vmType, workingVM)
		r.SetPrivate(t, "kept_for", []object{{"vmid": 0, "uid": "", "name": "green"}})
		r.settle(t, merged(workingVM, object{"template": 9001}))
	})
}

func TestKeptGuestWhoseSuccessorWasDeleted(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{vmType, containerType} {
		keep := func(t *testing.T) *createFirst {
			blue := newCreateFirst(t, newLab(t), resource, guestNamed(resource, "blue"))
			blue.SetPrivate(t, "kept_for", []object{{"vmid": firstVMID + 50, "uid": "deleted", "name": "green"}})
			blue.lab.NextRun(t)
			return blue
		}
		wantDestroyed := func(t *testing.T, blue *createFirst) {
			if said := blue.Run(t, protocol.Step{}).Diagnostics(); blue.State != nil {
				t.Errorf("the old guest stays: %s", said)
			}
		}
		onFakeClock(t, resource+" for good", func(t *testing.T) { wantDestroyed(t, keep(t)) })
		onFakeClock(t, resource+" and is planned late", func(t *testing.T) {
			blue := keep(t)
			lab, green := blue.lab, blue.lab.Manage(t, resource)
			step := protocol.Step{Config: merged(guestNamed(resource, "green"), object{"power": "stopped", "vmid": firstVMID + 50})}
			green.Run(t, step)
			deleted := *green // Its destroy leaves the guest in the state of green.
			deleted.Run(t, protocol.Step{})
			lab.NextRun(t)
			blue.Save(t, protocol.Step{})
			green.Save(t, step).Planning.Errors().Single(t, "its successor has to be created first", "-target")
			lab.NextRun(t)
			green.Run(t, step)
			for _, isInTime := range []bool{false, true} {
				lab.NextRun(t)
				if isInTime {
					green.Save(t, step)
				}
				removal := blue.Save(t, protocol.Step{})
				lab.Restart(t)
				removal.Apply(t).Single(t, keptForSuccessor, "It is not running")
			}
			step.Config = merged(step.Config, object{"power": "running"})
			green.Run(t, step)
			time.Sleep(time.Minute)
			wantDestroyed(t, blue)
			green.WantSettled(t, step)
		})
	}
}
