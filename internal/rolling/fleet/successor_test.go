package fleet_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const keptForSuccessor = "its successor is not ready"

// createFirst is a resource with create_before_destroy, and the deposed objects that its runs have left.
type createFirst struct {
	*protocol.Resource
	lab     *protocol.Lab
	deposed []*protocol.Resource
}

func newCreateFirst(t *testing.T, lab *protocol.Lab, resource string, config object) *createFirst {
	t.Helper()
	r := &createFirst{Resource: lab.Manage(t, resource), lab: lab}
	r.settle(t, config)
	time.Sleep(time.Minute) // The cluster's list shows its name.
	return r
}

// apply plans and applies, and returns the errors.
func (r *createFirst) apply(t *testing.T, config object, replace bool) protocol.Diagnostics {
	t.Helper()
	problems := r.Run(t, protocol.Step{Config: config, CreateFirst: true, Replace: replace}).Diagnostics().Errors()
	if len(problems) == 0 {
		r.deposed = slices.DeleteFunc(r.deposed, func(old *protocol.Resource) bool {
			problems = append(problems, old.Apply(t, nil).Errors()...)
			return old.State == nil
		})
	}
	if r.Deposed != nil {
		r.deposed, r.Deposed = append(r.deposed, r.Deposed), nil
	}
	return problems
}

func (r *createFirst) settle(t *testing.T, config object) {
	t.Helper()
	if problems := r.apply(t, config, false); len(problems)+len(r.deposed) != 0 {
		t.Fatalf("%d deposed objects are left: %s", len(r.deposed), problems)
	}
	r.WantSettled(t, protocol.Step{Config: config})
}

func wantNoStop(t *testing.T, lab *pvelab.Lab, vmid int) {
	t.Helper()
	if stopped := slices.ContainsFunc(lab.PowerChanges(), func(c pvelab.PowerChange) bool { return c.VMID == vmid && !c.Running }); stopped {
		t.Fatalf("the old guest %d was stopped", vmid)
	}
}

func TestOldMemberStaysUntilItsSuccessorPassesItsChecks(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{vmType, containerType} {
		for _, test := range []struct{ name, onTimeout string }{{"web", "warn"}, {"web", "fail"}, {"renamed", "fail"}} {
			onFakeClock(t, fmt.Sprint(resource, test), func(t *testing.T) {
				lab := newLab(t)
				var serves atomic.Bool // The first guest of a group is not checked.
				url := lab.Serve(t, func(w http.ResponseWriter, _ *http.Request) {
					if !serves.Load() {
						w.WriteHeader(http.StatusServiceUnavailable)
					}
				})
				more := object{"on_wait_timeout": test.onTimeout, "rolling_update": object{"group": "web", "ready_url": url, "ready_timeout": "3s", "allow_replace": true}}
				r, next := newCreateFirst(t, lab, resource, merged(guestNamed(resource, "web"), more)), merged(guestNamed(resource, test.name), more)
				problems := r.apply(t, next, true)
				problems.WantContains(t, "status 503", "To go on", "To keep the old guest")
				if test.name == "renamed" {
					r.Refresh(t)
				}
				r.State.At(t, "rolling_update").Want(t, object{"ready": false})
				r.apply(t, next, false).WantContains(t, "status 503", "To keep the old guest", "A revert alone")
				wantNoStop(t, lab.Lab, firstVMID)
				serves.Store(true)
				r.settle(t, next)
			})
		}
	}
}

func TestOldGuestStaysWhileItsSuccessorHasABrokenImage(t *testing.T) {
	t.Parallel()
	good := workingVM
	for _, name := range []string{"web", "renamed"} {
		for way, last := range map[string]object{"corrected": good, "destroyed": nil} {
			onFakeClock(t, name+" "+way, func(t *testing.T) {
				r := newCreateFirst(t, newLab(t), vmType, good)
				(&fleet{lab: r.lab}).breakTemplate()
				for range 2 {
					r.apply(t, merged(good, object{"name": name, "template": 9001}), false).Single(t, keptForSuccessor, "20001", "guest agent", "correct its source")
				}
				wantNoStop(t, r.lab.Lab, firstVMID)
				r.settle(t, last)
			})
		}
	}
}

func TestOldGuestStaysWhileItsSuccessorIsCreated(t *testing.T) {
	t.Parallel()
	fails := object{"on_wait_timeout": "fail"}
	for name, test := range map[string]struct {
		resource, task, want string
		config               object
	}{
		"VM":                   {vmType, "qmclone", keptForSuccessor, guestNamed(vmType, "db")},
		"container":            {containerType, "vzcreate", keptForSuccessor, guestNamed(containerType, "db")},
		"VM that fails":        {vmType, "qmclone", "With create_before_destroy, do that", merged(guestNamed(vmType, "db"), fails)},
		"container that fails": {containerType, "vzcreate", "With create_before_destroy, do that", merged(guestNamed(containerType, "db"), fails)},
		"template": {"proxmox_template", "qmcreate", keptForSuccessor, object{
			"name": "db", "disks": object{"scsi0": object{"import_from": "local:import/debian-13-genericcloud-amd64.qcow2"}},
		}},
	} {
		onFakeClock(t, name, func(t *testing.T) {
			config := merged(test.config, object{"timeouts": object{"create": protocol.ShortTimeout}})
			r := newCreateFirst(t, newLab(t), test.resource, config)
			held := r.lab.Hold(t, pvelab.TaskFault{Type: test.task})
			r.apply(t, config, true).Single(t, test.want, "To go on")
			wantNoStop(t, r.lab.Lab, firstVMID)
			r.lab.Faults().Release(held)
			time.Sleep(time.Minute)
			r.Tainted = false
			r.settle(t, config)
		})
	}
}

func TestApplyingAgainReplacesAGuestThatFailedToStart(t *testing.T) {
	t.Parallel()
	for resource, task := range map[string]string{vmType: "qmstart", containerType: "vzstart"} {
		for _, way := range []string{"first guest", "successor", "member", "untainted"} {
			onFakeClock(t, resource+" "+way, func(t *testing.T) {
				lab, config := newLab(t), guestNamed(resource, "web")
				if way == "member" {
					config["rolling_update"] = object{"group": "web", "allow_replace": true}
				}
				r := &createFirst{Resource: lab.Manage(t, resource), lab: lab}
				if way != "first guest" {
					r = newCreateFirst(t, lab, resource, config)
				}
				for attempt := range 2 {
					labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: task, Exit: "out of memory", Times: 1})
					problems := r.apply(t, config, attempt == 0 && way != "first guest")
					if problems.Single(t, "out of memory"); problems.Contains("beside an unfinished one") {
						t.Errorf("the error asks for a needless step: %s", problems)
					}
					time.Sleep(time.Minute)
				}
				wantNoStop(t, lab.Lab, firstVMID)
				r.Tainted = way != "untainted"
				r.settle(t, config)
				r.State.Want(t, object{"status": "running", "provisioned": true})
			})
		}
	}
}

func TestOldVMOutlivesAFailedRestore(t *testing.T) {
	t.Parallel()
	for _, onTimeout := range []string{"warn", "fail"} {
		onFakeClock(t, onTimeout, func(t *testing.T) {
			config := object{"name": "db", "template": 9000, "on_wait_timeout": onTimeout, "timeouts": object{"create": protocol.ShortTimeout}}
			r := newCreateFirst(t, newLab(t), vmType, config)
			_, err := r.lab.Do(http.MethodPost, "/nodes/pve1/vzdump", map[string]string{"vmid": fmt.Sprint(firstVMID), "storage": "local"})
			protocol.Must(t, err)
			time.Sleep(time.Minute)
			for _, v := range r.lab.Volumes() {
				if v.Content == "backup" {
					config["restore_from"], config["restore_trigger"] = v.ID, "1"
				}
			}
			held := r.lab.Hold(t, pvelab.TaskFault{Type: "qmrestore", Exit: "No space left on device"})
			r.apply(t, config, true).Single(t, "To go on")
			r.lab.Faults().Release(held)
			time.Sleep(time.Minute)
			if !r.Tainted {
				r.apply(t, config, false).Single(t, "No space left on device", "repair or destroy the new guest")
			}
			wantNoStop(t, r.lab.Lab, firstVMID)
			r.lab.Faults().Unlock(firstVMID + 1) // The injected failure leaves the lock.
			protocol.Must(t, r.lab.Hand.Destroy(t.Context(), firstVMID+1))
			r.settle(t, config)
		})
	}
}

// TestAccCreateBeforeDestroy fails if a CLI no longer orders or plans the destroy of a deposed object as
// the guard expects.
func TestAccCreateBeforeDestroy(t *testing.T) {
	t.Parallel()
	target := acctest.New(t, pvelab.Options{Speed: speed})
	workspace := target.Workspace(t)
	// Only the service of the first VM never works. The last VM goes with the first replacement.
	configure := func(generation, count int) {
		acctest.Must(t, workspace.Write(target.Provider()+fmt.Sprintf(`
resource "proxmox_vm" "web" {
  count    = %d
  name     = "acc-web-${count.index}"
  vmid     = %d + count.index
  template = %d
  agent    = { enabled = true }
  replace  = "auto"

  rolling_update = count.index > 0 ? null : { group = "acc-web", ready_command = ["false"], ready_timeout = "1s" }

  lifecycle { create_before_destroy = true }
}
`, count, target.First+3*generation, target.Template)))
	}
	fail := func(words string) {
		t.Helper()
		output, err := workspace.Run(t.Context(), "apply", "-auto-approve")
		if err == nil || strings.Count(output, "Error:") != 1 {
			t.Fatalf("want one error:\n%s", output)
		}
		acctest.OutputContains(t, output, words, "To keep the old guest")
		if state := acctest.MustRun(t, workspace, "state", "pull"); strings.Count(state, `"deposed":`) != 1 || strings.Contains(state, "acc-web-2") {
			t.Fatalf("want only the first VM deposed, and the last one destroyed:\n%s", output)
		}
	}
	configure(0, 3)
	acctest.MustRun(t, workspace, "apply", "-auto-approve")
	configure(1, 2)
	fail(keptForSuccessor)
	fail("timed out waiting")

	configure(0, 1)
	acctest.MustRun(t, workspace, "state", "rm", "proxmox_vm.web[0]")
	acctest.MustRun(t, workspace, "import", "proxmox_vm.web[0]", fmt.Sprint(target.First))
	acctest.Must(t, target.Hand.Destroy(t.Context(), target.First+3))
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "0 added")
	acctest.EmptyPlan(t, workspace)

	configure(2, 1)
	fail(keptForSuccessor)
	acctest.MustRun(t, workspace, "destroy", "-auto-approve")
}
