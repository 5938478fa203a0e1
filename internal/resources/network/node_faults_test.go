package network_test

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// operations returns the configurations before and after each operation with several writes.
var operations = map[string]func(m management) (from, to o){
	"into a bond":   func(m management) (from, to o) { return m.installed, m.bonded },
	"out of a bond": func(m management) (from, to o) { return m.bonded, m.installed },
	"to a VLAN":     func(m management) (from, to o) { return m.installed, m.tagged },
	"from a VLAN":   func(m management) (from, to o) { return m.tagged, m.installed },
	"create":        func(management) (from, to o) { return nil, guestNetwork },
	"destroy":       func(management) (from, to o) { return guestNetwork, nil },
}

var guestNetwork = networkOf(o{"bond1": bondOf("eth2"), "vmbr5": bridgeOn("bond1")})

// operation is a node before an operation, whose requests pass through hook.
type operation struct {
	management
	from, to o
	// hook, if set, handles the requests. A shared read may still use it after a killed apply has ended.
	hook atomic.Pointer[hook]
	next http.RoundTripper
}

func (op *operation) RoundTrip(req *http.Request) (*http.Response, error) {
	send := func() (*http.Response, error) { return op.next.RoundTrip(req) }
	if handle := op.hook.Load(); handle != nil {
		return (*handle)(req, send)
	}
	return send()
}

// hook handles a request. send passes it on to the lab.
type hook func(req *http.Request, send func() (*http.Response, error)) (*http.Response, error)

func (op *operation) setHook(handle hook) { op.hook.Store(&handle) }

// newOperation needs the fake clock.
func newOperation(t *testing.T, name string) *operation {
	t.Helper()
	op := &operation{}
	lab := objecttest.NewLab(t)
	lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
		op.next = nodes
		return op
	})
	op.management = managementOn(t, lab)
	op.from, op.to = operations[name](op.management)
	if op.from == nil || op.to == nil {
		op.object = lab.Manage(t, nodeNetwork)
	} else {
		op.from, op.to = allowed(op.from), allowed(op.to)
	}
	if op.from != nil {
		wantRun(t, op.object, op.from)
	}
	return op
}

// save plans the operation, and starts the provider for its apply.
func (op *operation) save(t *testing.T) *protocol.Saved {
	t.Helper()
	op.lab.Restart(t)
	saved := op.object.Save(t, protocol.Step{Config: op.to})
	op.lab.Restart(t)
	return saved
}

func isNetworkCall(req *http.Request) bool {
	return strings.Contains(req.URL.Path, "/pve1/network") || strings.Contains(req.URL.Path, "/pve1/tasks")
}

func isReload(req *http.Request) bool {
	return req.Method == http.MethodPut && strings.HasSuffix(req.URL.Path, objecttest.NetworkPath)
}

// applyWithFault applies the operation with a fault at one of its calls, and reports whether it has that many.
func (op *operation) applyWithFault(t *testing.T, fault string, at int) (diagnostics protocol.Diagnostics, hasFired bool) {
	t.Helper()
	saved := op.save(t)
	ctx, kill := context.WithCancelCause(t.Context())
	defer kill(nil)
	calls := 0
	op.setHook(func(req *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
		if ctx.Err() != nil {
			return nil, protocol.ErrKilled
		}
		if !isNetworkCall(req) {
			return send()
		}
		if calls++; calls != at {
			return send()
		}
		faults := map[string]pvelab.Fault{"failed": {Status: 500, Text: "disk full"}, "not sent": {Drop: pvelab.DropBefore}, "lost response": {Drop: pvelab.DropAfter}}
		if injected, is := faults[fault]; is {
			injected.Path = ".*"
			op.lab.InjectFault(t, injected)
		} else {
			defer kill(protocol.ErrKilled)
		}
		return send()
	})
	diagnostics = saved.Apply(protocol.WithContext(ctx, t))
	op.hook.Store(nil)
	time.Sleep(time.Minute) // A reload that has started ends.
	return diagnostics, calls >= at
}

// TestNodeNetworkSurvivesAFaultAtEachCall expects that no half of a change is ever activated, and that the next apply finishes it.
func TestNodeNetworkSurvivesAFaultAtEachCall(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name := range operations {
		var complete map[any]o
		protocol.OnFakeClock(t, func(t *testing.T) {
			op := newOperation(t, name)
			wantRun(t, op.object, op.to)
			complete = settingsOf(t, op.lab)
		})
		for _, fault := range []string{"failed", "not sent", "lost response", "killed"} {
			t.Run(name+"/"+fault, func(t *testing.T) {
				t.Parallel()
				at := 1
				for hasFired := true; hasFired && !t.Failed(); at++ {
					protocol.OnFakeClock(t, func(t *testing.T) { hasFired = surviveFault(t, name, fault, at, complete) })
				}
				if at < 8 {
					t.Errorf("the test has ended at call %d", at-1)
				}
			})
		}
	}
}

func surviveFault(t *testing.T, name, fault string, at int, complete map[any]o) (hasFired bool) {
	op := newOperation(t, name)
	before, started := settingsOf(t, op.lab), reloadTasks(t, op.lab)
	diagnostics, hasFired := op.applyWithFault(t, fault, at)
	now, reloads := settingsOf(t, op.lab), reloadTasks(t, op.lab)-started
	situation := fmt.Sprintf("call %d, %d reloads: %s", at, reloads, diagnostics)
	switch {
	case reloads > 1, reloads == 1 && !reflect.DeepEqual(now, complete):
		t.Fatalf("%s: the running network is %v, want %v", situation, now, complete)
	case reloads == 0 && fault != "killed" && (!reflect.DeepEqual(now, before) || len(diagnostics.Errors()) == 0):
		t.Fatalf("%s: the node has %v, want an error and %v", situation, now, before)
	}

	// A run that was killed after the reload has created interfaces that are in no state.
	if run := op.object.Run(t, protocol.Step{Config: op.to}); reloads == 1 && run.Planning.Contains("adopt = true") {
		for each := range op.to["interfaces"].(o) {
			op.to = op.to.With(t, `interfaces["`+each+`"].adopt`, true)
		}
		if run = op.object.Run(t, protocol.Step{Config: op.to}); len(run.Diagnostics()) != 0 {
			t.Fatalf("%s: %s", situation, run.Diagnostics())
		}
	} else if len(run.Diagnostics()) != 0 {
		t.Fatalf("%s: the next run has %s", situation, run.Diagnostics())
	}
	op.object.WantSettled(t, protocol.Step{Config: op.to})
	if now, reloads = settingsOf(t, op.lab), reloadTasks(t, op.lab)-started; !reflect.DeepEqual(now, complete) || reloads == 0 {
		t.Fatalf("%s: the next run leaves %v after %d reloads, want %v", situation, now, reloads, complete)
	}
	return hasFired
}

func reloadTasks(t *testing.T, lab *protocol.Lab) int {
	t.Helper()
	var tasks []o
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/tasks", byhand.Params{"typefilter": "srvreload", "source": "all"}, &tasks))
	return len(tasks)
}

// afterWrite runs do once, after the nth write of an interface.
func (op *operation) afterWrite(n int, do func()) {
	op.setHook(func(req *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
		resp, err := send()
		if req.Method != http.MethodGet && isNetworkCall(req) {
			if n--; n == 0 {
				op.hook.Store(nil)
				do()
			}
		}
		return resp, err
	})
}

// TestNodeNetworkLeavesAnOperatorsChange stages a change before the apply, and after each of its writes.
func TestNodeNetworkLeavesAnOperatorsChange(t *testing.T) {
	t.Parallel()
	for writes := range 4 {
		protocol.OnFakeClock(t, func(t *testing.T) {
			op := newOperation(t, "into a bond")
			before, saved := settingsOf(t, op.lab), op.save(t)
			theirs := func() { objecttest.PendingManualBridge.Send(t, op.lab) }
			if op.afterWrite(writes, theirs); writes == 0 {
				theirs()
			}
			reloads := reloadsDuring(op.lab, func() { saved.Apply(t).Errors().Single(t, "someone else", "vmbr9") })
			now := settingsOf(t, op.lab)
			if now["vmbr9"] == nil || reloads != 0 {
				t.Fatalf("after %d writes: want vmbr9 pending, got %v and %d reloads", writes, now, reloads)
			}
			if delete(now, "vmbr9"); !reflect.DeepEqual(now, before) {
				t.Errorf("after %d writes, the operator would activate %v, want %v", writes, now, before)
			}
			wantRefusalByApply(t, op.lab, op.object, op.to, "pending network changes that someone else made", "vmbr9")
			discardPending.Send(t, op.lab)
			wantReloads(t, op.lab, op.object, op.to, 1)
		})
	}
}

func TestNodeNetworkLeavesAnOperatorsChangeOfACard(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithCards(t)
		protocol.Must(t, lab.Faults().PlugNIC("pve1", "eth2"))
		editing("eth2", byhand.Params{"type": "eth", "mtu": 9000}).Send(t, lab)
		wantRefusalByApply(t, lab, lab.Manage(t, nodeNetwork), allowed(networkOf(o{"vmbr5": bridgeOn("eth1")})), "pending network changes that someone else made", "mtu 9000")
	})
}

// killAfterWrite applies the operation until it has sent some writes.
func (op *operation) killAfterWrite(t *testing.T, n int) {
	t.Helper()
	saved := op.save(t)
	ctx, kill := context.WithCancelCause(t.Context())
	defer kill(nil)
	op.afterWrite(n, func() {
		op.setHook(func(*http.Request, func() (*http.Response, error)) (*http.Response, error) {
			return nil, protocol.ErrKilled
		})
		kill(protocol.ErrKilled)
	})
	saved.Apply(protocol.WithContext(ctx, t))
	op.hook.Store(nil)
}

func TestNodeNetworkAfterAKill(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*testing.T, *operation){
		"the configuration is reverted": func(t *testing.T, op *operation) {
			before := settingsOf(t, op.lab)
			op.killAfterWrite(t, 1)
			op.lab.Restart(t)
			op.object.Refresh(t)
			op.object.State.Want(t, o{"applied": false})
			wantRun(t, op.object, op.from)
			if now := settingsOf(t, op.lab); !reflect.DeepEqual(now, before) {
				t.Errorf("the node has %v, want %v", now, before)
			}
		},
		"the first write has moved the stanza of a card": func(t *testing.T, op *operation) {
			objecttest.Post(t, op.lab, objecttest.NetworkPath, byhand.Params{"iface": "vmbr8", "type": "bridge"})
			objecttest.Reload.Send(t, op.lab)
			protocol.Must(t, op.lab.Faults().PlugNIC("pve1", "eth7")) // It is last in the file, as the installer writes it.
			op.killAfterWrite(t, 2)
			wantReloads(t, op.lab, op.object, op.to, 1)
		},
		"allow_lockout is removed": func(t *testing.T, op *operation) {
			op.killAfterWrite(t, 1)
			wantRefusal(t, op.object, networkOf(o{"vmbr0": op.tagged.At(t, "interfaces", "vmbr0")}), "may cut the provider off")
		},
		"an operator adds an interface": func(t *testing.T, op *operation) {
			op.killAfterWrite(t, 2)
			objecttest.PendingManualBridge.Send(t, op.lab)
			wantRefusalByApply(t, op.lab, op.object, op.to, "someone else made", "vmbr9")
		},
		"an operator edits the new interface": func(t *testing.T, op *operation) {
			op.killAfterWrite(t, 2)
			editing("vmbr0.10", byhand.Params{"type": "vlan", "comments": "theirs"}).Send(t, op.lab)
			wantRefusal(t, op.object, op.to, "someone else made", "#theirs")
		},
		"an operator edits a listed interface after the plan": func(t *testing.T, op *operation) {
			op.killAfterWrite(t, 1)
			saved := op.save(t)
			editing("vmbr0", byhand.Params{"type": "bridge", "comments": "theirs"}).Send(t, op.lab)
			if writes := writesDuring(op.lab, func() { saved.Apply(t).Single(t, "someone else made", "#theirs") }); writes != 0 {
				t.Errorf("the apply has sent %d writes", writes)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) { test(t, newOperation(t, "to a VLAN")) })
		})
	}
}

// TestNodeNetworkOutlastsTheOutage lets the node be unreachable for two minutes, from each call after the reload's request.
func TestNodeNetworkOutlastsTheOutage(t *testing.T) {
	t.Parallel()
	for _, from := range []string{"the reload", "its task", "the confirmation"} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			op := newOperation(t, "into a bond")
			saved := op.save(t)
			refused := op.cutOff(t, from, 2*time.Minute)
			if reloads := reloadsDuring(op.lab, func() { saved.Apply(t) }); len(saved.Applying) != 0 || reloads != 1 || *refused == 0 {
				t.Errorf("from %s: %d reloads and %d refused calls: %s", from, reloads, *refused, saved.Applying)
			}
			op.object.WantSettled(t, protocol.Step{Config: op.to})
		})
	}
}

// cutOff makes the node unreachable after the reload's request. It returns the number of refused calls.
func (op *operation) cutOff(t *testing.T, from string, duration time.Duration) *int {
	var until time.Time
	var refused int
	var mu sync.Mutex // The guests of a bridge are read concurrently.
	isReloading := false
	op.setHook(func(req *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
		mu.Lock()
		begins := map[string]bool{
			"the reload": isReload(req), "its task": isReloading, "the confirmation": isReloading && strings.HasSuffix(req.URL.Path, "/network"),
		}
		isReloading = isReloading || isReload(req)
		drop := pvelab.DropBefore
		if begins[from] && until.IsZero() {
			until, drop = time.Now().Add(duration), pvelab.DropAfter
		}
		if time.Now().Before(until) {
			refused++
			op.lab.InjectFault(t, pvelab.Fault{Path: ".*", Drop: drop})
		}
		mu.Unlock()
		return send()
	})
	return &refused
}

// TestNodeNetworkThatStaysUnreachable expects the new bond in the state, so that the next apply needs no adoption.
func TestNodeNetworkThatStaysUnreachable(t *testing.T) {
	t.Parallel()
	for from, result := range map[string]string{
		"the reload": "either active or pending", "its task": "has not responded since the reload", "the confirmation": "has not responded since the reload",
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			op := newOperation(t, "into a bond")
			op.to = op.to.With(t, `interfaces["vmbr0"].ipv6`, o{"address": "fd00::7/64"})
			saved := op.save(t)
			op.cutOff(t, from, 3*time.Minute)
			said := saved.Apply(t)
			if said.Single(t, result, "at its console", "fd00::7 on vmbr0", "tls_fingerprint"); said.Contains("Nothing is lost") {
				t.Error(said)
			}
			op.hook.Store(nil)
			op.object.State.Want(t, o{"applied": false})
			wantRun(t, op.object, op.to)
		})
	}
}

func TestOwnTimeoutOutlastsALongerOutage(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "into a bond")
		op.to = op.to.With(t, "timeouts.update", "10m")
		saved := op.save(t)
		op.cutOff(t, "its task", 5*time.Minute)
		if said := saved.Apply(t); len(said) != 0 {
			t.Error(said)
		}
	})
}

func TestSlowReloadIsNoLockout(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "into a bond")
		saved := op.save(t)
		held := op.lab.Hold(t, pvelab.TaskFault{Type: "srvreload"})
		time.AfterFunc(6*time.Minute, func() { op.lab.Faults().Release(held) })
		if reloads := reloadsDuring(op.lab, func() { saved.Apply(t) }); len(saved.Applying) != 0 || reloads != 1 {
			t.Errorf("%d reloads: %s", reloads, saved.Applying)
		}
	})
}

func TestSingleInterfaceThatCutsTheNodeOff(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "create")
		op.object = objecttest.ImportInNextRun(t, op.lab, objecttest.NetworkCourse.Kind, "pve1/vmbr0")
		op.to = allowed(named("vmbr0", objecttest.With(bridgeOn("eth0"), o{"ipv4": o{"address": "10.99.0.7/24"}})))
		op.save(t).Apply(t).Errors().Single(t, "has not responded since the reload", "10.99.0.7 on vmbr0")
	})
}

func TestNodeNetworkRevertsAFailedReload(t *testing.T) {
	t.Parallel()
	for name := range operations {
		protocol.OnFakeClock(t, func(t *testing.T) {
			op := newOperation(t, name)
			before := settingsOf(t, op.lab)
			labtest.InjectTask(t, op.lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true})
			reloads := reloadsDuring(op.lab, func() { op.save(t).Apply(t).Single(t, "ifreload failed", "The changes were reverted") })
			if now := settingsOf(t, op.lab); !reflect.DeepEqual(now, before) || reloads != 2 {
				t.Errorf("%s: the node has %v after %d reloads, want %v", name, now, reloads, before)
			}
			op.object.WantSettled(t, protocol.Step{Config: op.from})
		})
	}
}

func TestNodeNetworkDoesNotActivateAChangeWithItsRevert(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "into a bond")
		saved := op.save(t)
		labtest.InjectTask(t, op.lab.Lab, pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true})
		op.afterWrite(4, func() { objecttest.PendingManualBridge.Send(t, op.lab) })
		reloads := reloadsDuring(op.lab, func() { saved.Apply(t).Single(t, "their revert is pending", "vmbr9") })
		if theirs := interfacesOf(t, op.lab)["vmbr9"]; theirs == nil || theirs["active"] != nil || reloads != 1 {
			t.Errorf("want vmbr9 pending, got %v after %d reloads", theirs, reloads)
		}
		objecttest.Reload.Send(t, op.lab)
		op.object.WantSettled(t, protocol.Step{Config: op.from})
	})
}

func TestNodeNetworkRepeatsAReloadThatFailedAfterAKill(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	config := networkOf(o{"vmbr5": o{"bridge": o{}, "mtu": 1400}})
	object := objecttest.Created(t, lab, nodeNetwork, networkOf(o{"vmbr5": o{"bridge": o{}}}))
	editing("vmbr5", byhand.Params{"type": "bridge", "mtu": 1400}).Send(t, lab)
	failReload(t, lab)
	if reloads := reloadsDuring(lab, func() { object.Run(t, protocol.Step{Config: config}).Diagnostics().Single(t, "may not be active") }); reloads != 1 {
		t.Errorf("the apply has reloaded %d times", reloads)
	}
	object.WantSettled(t, protocol.Step{Config: config})
}
