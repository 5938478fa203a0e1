package fenceaction_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

var scope = protocol.Object{"fence_scope": protocol.Object{"vmids": []any{101, 102}, "nodes": []any{"pve2"}}}

// bench is a lab with VM 101 running on pve2, and an in-process provider.
type bench struct{ *protocol.Lab }

func newBench(t *testing.T, version string) *bench {
	t.Helper()

	lab := protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 300}, provider.New("test")(), "full", scope)
	b := &bench{lab}
	b.make(t, 101)
	return b
}

// next starts a new provider instance, as the CLI does for each plan and apply.
func (b *bench) next(t *testing.T) *protocol.Server {
	t.Helper()

	return b.Another(t, provider.New("test")())
}

func (b *bench) make(t *testing.T, vmid int) {
	t.Helper()

	protocol.Must(t, b.Hand.CreateVM(t.Context(), "pve2", vmid, nil))
	protocol.Must(t, b.Hand.Power(t.Context(), vmid, "start"))
}

func (b *bench) wantPower(t *testing.T, when string, vmid int, want string) {
	t.Helper()

	status, err := b.Hand.Status(t.Context(), vmid)
	protocol.Must(t, err)
	if status != want {
		t.Errorf("%s: VM %d is %s, want %s", when, vmid, status, want)
	}
}

// wantStarts checks the number of guest starts, including those of the lab's setup.
func (b *bench) wantStarts(t *testing.T, want int) {
	t.Helper()
	if n := b.Counters().Snapshot().Requests["POST /nodes/{node}/qemu/{vmid}/status/start"]; n != want {
		t.Errorf("guests were started %d times, want %d", n, want)
	}
}

func ok(t *testing.T, diagnostics protocol.Diagnostics) {
	t.Helper()
	if len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
}

// beforeOf formats the guests in a fence's before attribute, with their requested HA states.
func beforeOf(state protocol.Object) string {
	held, _ := state["before"].(protocol.Object)
	guests, _ := held["guests"].([]any)
	var all []string
	for _, each := range guests {
		guest, _ := each.(protocol.Object)
		all = append(all, fmt.Sprintf("%v %v %v", guest["kind"], guest["vmid"], guest["ha_requested"]))
	}
	return strings.TrimSpace(strings.Join(all, ", "))
}

func stopOf(more protocol.Object) protocol.Object {
	config := protocol.Object{"action": "vm.stop", "node": "pve2", "vmid": 101, "foreign": true, "unfence_on_destroy": true}
	maps.Copy(config, more)
	return config
}

// TestFenceLapseIsReported checks that every refresh warns about a lapsed fence, and that it is not
// repeated until triggers change or refence is set.
func TestFenceLapseIsReported(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		b := newBench(t, version)
		fence := b.Manage(t, "proxmox_fence_action")
		ok(t, fence.Apply(t, stopOf(nil)))
		if diagnostics := fence.Refresh(t); len(diagnostics) != 0 {
			t.Errorf("refreshing a fence that is in effect: got %s, want no diagnostics", diagnostics)
		}
		protocol.Must(t, b.Hand.Power(t.Context(), 101, "start"))
		for range 2 {
			fence.Refresh(t).Warnings().WantContains(t, "The fence has lapsed", "VM 101 is running on pve2", "refence = true")
			if plan, _ := fence.Plan(t, stopOf(nil)); !plan.Empty() {
				t.Errorf("got the changes %v for a lapsed fence, want an empty plan", plan.Changes(t))
			}
		}
		b.wantPower(t, "left alone", 101, "running")
		ok(t, fence.Apply(t, stopOf(protocol.Object{"refence": true})))
		fence.State.Want(t, protocol.Object{"state": "fenced"})
		b.wantPower(t, "fenced again", 101, "stopped")
	})
}

// timedOutFence returns a fence that timed out with diagnostics containing words. prepare makes it
// block at that point. The test must run on the fake clock.
func timedOutFence(t *testing.T, version string, config protocol.Object, prepare func(*bench, *protocol.Resource), words ...string) (b *bench, fence *protocol.Resource) {
	t.Helper()

	b = newBench(t, version)
	fence = b.Manage(t, "proxmox_fence_action")
	prepare(b, fence)
	config["timeout"] = protocol.ShortTimeout
	fence.Apply(t, config).WantContains(t, words...)
	return b, fence
}

// release lets the held tasks continue and waits for them, because they hold their guests' locks.
func (b *bench) release(t *testing.T) {
	t.Helper()

	b.Faults().Clear()
	for range 6000 {
		var active []any
		protocol.Must(t, b.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve2/tasks", byhand.Params{"source": "active"}, &active))
		if len(active) == 0 {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatal("timed out waiting for the tasks to end")
}

// TestPartialFenceIsResumed times a fence out partway. What it stopped stays in the state, the
// replacement resumes it without starting anything, and everything is restored in the end. With
// create_before_destroy the replacement cannot know about it, and a warning lists what will not be
// restored.
func TestPartialFenceIsResumed(t *testing.T) {
	t.Parallel()

	for createFirst, remembered := range map[bool]string{false: "vm 101 , vm 102", true: ""} {
		t.Run(fmt.Sprintf("create first %t", createFirst), func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				config := protocol.Object{"action": "node.stop-guests", "node": "pve2", "foreign": true, "unfence_on_destroy": true, "guest_timeout": "30s"}
				b, fence := timedOutFence(t, "9.2", config, func(b *bench, _ *protocol.Resource) {
					b.make(t, 102)
					b.Hold(t, pvelab.TaskFault{Type: "qmshutdown", ID: "102"})
				}, "the result could not be verified", "Already stopped or disconnected, and not restored: VM 101")
				fence.State.Want(t, protocol.Object{"state": "unknown", "fenced_at": nil})
				if got := beforeOf(fence.State); got != "vm 101 , vm 102" {
					t.Errorf("unexpected guests in before: %q", got)
				}
				b.release(t)

				config["timeout"] = "1m"
				fence.HandTo(b.next(t))
				ok(t, fence.Refresh(t))
				apply := b.next(t)
				apply.CheckClaims(t)
				diagnostics := fence.Replace(t, config, createFirst, apply)
				ok(t, diagnostics)
				fence.State.Want(t, protocol.Object{"state": "fenced"})
				if got := beforeOf(fence.State); got != remembered {
					t.Errorf("unexpected guests in the replacement's before: %q", got)
				}
				b.wantStarts(t, 2)
				if createFirst {
					diagnostics.Warnings().WantContains(t, "will not be restored", "VM 101, VM 102")
					return
				}
				diagnostics.Warnings().WantContains(t, "The old fence is not undone", "VM 101, VM 102", "If the apply ends before")
				fence.HandTo(b.next(t))
				ok(t, fence.Apply(t, nil))
				b.wantPower(t, "restored", 101, "running")
				b.wantPower(t, "restored", 102, "running")
			})
		})
	}
}

// TestPartialFenceIsUndoneOnDestroy destroys a fence that failed partway.
func TestPartialFenceIsUndoneOnDestroy(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		protocol.OnFakeClock(t, func(t *testing.T) {
			b, fence := timedOutFence(t, version, stopOf(nil), func(b *bench, _ *protocol.Resource) {
				protocol.Must(t, b.Hand.Call(t.Context(), http.MethodPost, "/cluster/ha/resources", byhand.Params{"sid": "vm:101", "state": "started"}, nil))
				b.Faults().HangHA(true)
			}, "The fence changed the requested HA state of these guests", "VM 101 is running on pve2", "Nothing has been stopped so far")
			if got := beforeOf(fence.State); got != "vm 101 started" {
				t.Errorf("unexpected guests in before: %q", got)
			}
			b.Faults().HangHA(false)
			power(t, b.Hand, unmanagedVMID, "stopped")
			fence.HandTo(b.next(t))
			fence.State["timeout"] = "2m" // HA may stop the VM once more, and the start is then repeated.
			fence.Forget(t)               // The only change is the timeout in the state.
			ok(t, fence.Apply(t, nil))
			power(t, b.Hand, unmanagedVMID, "running")
		})
	})
}

// TestRejectedFenceLeavesNoState checks that a rejected fence is not saved, but keeps the record of
// what an earlier attempt stopped.
func TestRejectedFenceLeavesNoState(t *testing.T) {
	t.Parallel()

	protocol.OnFakeClock(t, func(t *testing.T) {
		refused := protocol.Object{"precondition": protocol.Object{"replication": protocol.Object{"job": "101-0"}}}
		b, fence := timedOutFence(t, "9.2", stopOf(nil), func(b *bench, fence *protocol.Resource) {
			fence.Apply(t, stopOf(refused)).WantContains(t, "no replication job 101-0")
			if fence.State != nil {
				t.Errorf("got the state %v for a rejected fence, want none", fence.State)
			}
			b.Hold(t, pvelab.TaskFault{Type: "qmstop"})
		}, "may still be running")
		b.release(t)
		ok(t, fence.Refresh(t))
		fence.Replace(t, stopOf(refused), false, b.next(t)).WantContains(t, "no replication job 101-0")
		if got := beforeOf(fence.State); got != "vm 101" {
			t.Errorf("unexpected guests in before: %q", got)
		}
	})
}

// TestFailedFenceUpdateIsRetried checks that a failed repeat keeps the record of what the fence stopped, and
// that the next apply tries again.
func TestFailedFenceUpdateIsRetried(t *testing.T) {
	t.Parallel()

	protocol.OnFakeClock(t, func(t *testing.T) {
		again := protocol.Object{"triggers": protocol.Object{"reason": "second"}}
		b, fence := timedOutFence(t, "9.2", stopOf(again), func(b *bench, fence *protocol.Resource) {
			ok(t, fence.Apply(t, stopOf(nil)))
			protocol.Must(t, b.Hand.Power(t.Context(), 101, "start"))
			b.Hold(t, pvelab.TaskFault{Type: "qmstop"})
		}, "may still be running")
		if got := beforeOf(fence.State); got != "vm 101" || fence.State["triggers"] != nil {
			t.Errorf("got %q in before and the triggers %v, want vm 101 and none", got, fence.State["triggers"])
		}
		b.release(t)
		again["timeout"] = "1m"
		ok(t, fence.Apply(t, stopOf(again)))
		fence.State.Want(t, protocol.Object{"state": "fenced"})
	})
}

// TestFenceMovesToAnotherTarget checks that a fence is undone when its target changes, even if the
// new target is already fenced.
func TestFenceMovesToAnotherTarget(t *testing.T) {
	t.Parallel()

	b := newBench(t, "9.2")
	b.make(t, 102)
	other := stopOf(protocol.Object{"vmid": 102})
	first, second := b.Manage(t, "proxmox_fence_action"), b.Manage(t, "proxmox_fence_action")
	ok(t, first.Apply(t, stopOf(nil)))
	ok(t, second.Apply(t, other))
	ok(t, second.Refresh(t))
	ok(t, first.Replace(t, other, false, b.next(t)))
	b.wantPower(t, "no longer fenced", 101, "running")
	b.wantPower(t, "fenced", 102, "stopped")
}
