package network_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

var failedReload = pvelab.TaskFault{Type: "srvreload", Exit: "ifreload failed", After: true}

func isNetworkRead(req *http.Request) bool {
	return req.Method == http.MethodGet && strings.HasSuffix(req.URL.Path, objecttest.NetworkPath)
}

// editListed changes an interface in each list of the node's network.
func (op *operation) editListed(t *testing.T, name string, edit func(listed o)) {
	op.setHook(func(req *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
		resp, err := send()
		if err != nil || !isNetworkRead(req) {
			return resp, err
		}
		defer resp.Body.Close()
		var body o
		if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
			t.Error(err)
		}
		listed, _ := body["data"].([]any)
		for _, each := range listed {
			if keys, _ := each.(map[string]any); keys["iface"] == name {
				edit(keys)
			}
		}
		text, err := json.Marshal(body)
		edited := *resp
		edited.Body, edited.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
		return &edited, err
	})
}

// afterReload runs do once, before the read of the network that follows the first reload.
func (op *operation) afterReload(do func()) {
	var isReloaded bool
	op.setHook(func(req *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
		if isReload(req) {
			isReloaded = true
		} else if isNetworkRead(req) && isReloaded {
			op.hook.Store(nil)
			do()
		}
		return send()
	})
}

// wantReverted expects that the apply fails with some words, and leaves the node as it was after a number of reloads.
func (op *operation) wantReverted(t *testing.T, saved *protocol.Saved, want int, words ...string) {
	t.Helper()
	before := settingsOf(t, op.lab)
	reloads := reloadsDuring(op.lab, func() { saved.Apply(t).Single(t, words...) })
	if now := settingsOf(t, op.lab); reloads != want || !reflect.DeepEqual(now, before) {
		t.Errorf("the node has %v after %d reloads, want %v after %d", now, reloads, before, want)
	}
}

// TestFailedApplyOfANetwork plans the creation of bond1, and of vmbr5 on it.
func TestFailedApplyOfANetwork(t *testing.T) {
	t.Parallel()
	failedWrite := pvelab.Fault{Method: http.MethodPost, Path: objecttest.NetworkPath, Status: 500, Text: "disk full", Skip: 1}
	for name, test := range map[string]func(*testing.T, *operation, *protocol.Saved){
		"an interface stays down": func(t *testing.T, op *operation, saved *protocol.Saved) {
			op.editListed(t, "vmbr5", func(listed o) { delete(listed, "active") })
			if discards := discardsDuring(op.lab, func() { op.wantReverted(t, saved, 2, "vmbr5 did not come up", "were reverted") }); discards != 0 {
				t.Errorf("nothing was pending, but the revert has sent %d discards", discards)
			}
		},
		"the pending changes cannot be discarded": func(t *testing.T, op *operation, saved *protocol.Saved) {
			op.lab.InjectFault(t, failedWrite)
			op.lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: objecttest.NetworkPath, Status: 500, Text: "busy"})
			op.wantReverted(t, saved, 0, "disk full", "taken out of the pending configuration")
		},
		"an operator activates half of the change": func(t *testing.T, op *operation, saved *protocol.Saved) {
			op.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: objecttest.NetworkPath, Status: 500, Text: "no ifupdown2", Skip: 1})
			op.afterWrite(1, func() { objecttest.Reload.Send(t, op.lab) })
			op.wantReverted(t, saved, 3, "no ifupdown2", "were reverted")
		},
		"the node is lost before the reload": func(t *testing.T, op *operation, saved *protocol.Saved) {
			op.afterWrite(1, func() {
				op.lab.InjectFault(t, pvelab.Fault{Path: objecttest.NetworkPath, Drop: pvelab.DropBefore, Times: -1})
			})
			saved.Apply(t).Single(t, "cannot be read, so nothing was reverted", "before it reboots")
		},
		"an operator edits the interface after its failed reload": func(t *testing.T, op *operation, saved *protocol.Saved) {
			labtest.InjectTask(t, op.lab.Lab, failedReload)
			op.afterReload(func() {
				editing("vmbr5", byhand.Params{"type": "bridge", "comments": "theirs"}).Send(t, op.lab)
				editing("bond1", byhand.Params{"type": "bond", "comments": "theirs"}).Send(t, op.lab)
			})
			saved.Apply(t).Single(t, "The changes are still active", "bond1, vmbr5.")
			if theirs := interfacesOf(t, op.lab)["vmbr5"]; theirs["comments"] == nil {
				t.Errorf("the operator's change is lost: %v", theirs)
			}
		},
		"an operator takes the name before the write": func(t *testing.T, op *operation, saved *protocol.Saved) {
			op.setHook(func(req *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
				if req.Method == http.MethodPost {
					op.hook.Store(nil)
					objecttest.Post(t, op.lab, objecttest.NetworkPath, byhand.Params{"iface": "bond1", "type": "bond", "slaves": "eth1"})
				}
				return send()
			})
			saved.Apply(t).Single(t, "cannot write bond1", "The running network is unchanged")
			if theirs := interfacesOf(t, op.lab)["bond1"]; theirs["slaves"] != "eth1" {
				t.Errorf("the operator's bond is lost: %v", theirs)
			}
		},
		"an operator edits the port of another bridge": func(t *testing.T, op *operation, saved *protocol.Saved) {
			op.afterWrite(1, func() { editing("eth0", byhand.Params{"type": "eth", "autostart": 1}).Send(t, op.lab) })
			op.wantReverted(t, saved, 0, "someone else has changed eth0 of node")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				op := newOperation(t, "create")
				test(t, op, op.save(t))
			})
		})
	}
}

func TestInterfaceThatComesUpLate(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "create")
		saved := op.save(t)
		upAt := time.Now().Add(10 * time.Second)
		op.editListed(t, "vmbr5", func(listed o) {
			if time.Now().Before(upAt) {
				delete(listed, "active")
			}
		})
		if reloads := reloadsDuring(op.lab, func() { saved.Apply(t) }); reloads != 1 || len(saved.Applying) != 0 {
			t.Errorf("%d reloads: %s", reloads, saved.Applying)
		}
	})
}

func TestRevertNamesAnInterfaceThatItLeavesDown(t *testing.T) {
	t.Parallel()
	for _, wasUp := range []bool{true, false} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			op := newOperation(t, "destroy")
			saved, reloads := op.save(t), reloadTasks(t, op.lab)
			labtest.InjectTask(t, op.lab.Lab, failedReload)
			op.editListed(t, "vmbr5", func(listed o) {
				if !wasUp || reloadTasks(t, op.lab) > reloads {
					delete(listed, "active")
				}
			})
			if said := saved.Apply(t); !said.Contains("were reverted") || said.Contains("vmbr5 is down") != wasUp {
				t.Errorf("vmbr5 was up: %t, but: %s", wasUp, said)
			}
		})
	}
}

// TestReloadWithAnUnknownResultIsNotReverted expects no write beside a reload that may still run, or may have succeeded.
func TestReloadWithAnUnknownResultIsNotReverted(t *testing.T) {
	t.Parallel()
	const isUnknown = "its result is unknown, so nothing was reverted"
	confirmLate := func(_ *testing.T, op *operation) { op.afterReload(func() { time.Sleep(3 * time.Minute) }) }
	for name, test := range map[string]struct {
		timeout any
		delay   func(*testing.T, *operation)
		cause   string
	}{
		"the task times out":         {protocol.ShortTimeout, func(t *testing.T, op *operation) { op.lab.Hold(t, pvelab.TaskFault{Type: "srvreload"}) }, "may still be running"},
		"the confirmation times out": {protocol.ShortTimeout, confirmLate, isUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				op := newOperation(t, "create")
				op.to = op.to.With(t, "timeouts.create", test.timeout)
				saved := op.save(t)
				test.delay(t, op)
				if writes := writesDuring(op.lab, func() { saved.Apply(t).Single(t, test.cause, "adopt = true") }); writes != 3 {
					t.Errorf("got %d writes, want two interfaces and the reload", writes)
				}
			})
		})
	}
}

// TestReloadThatHasActivatedNothingIsNotRepeated fails a reload's task while the file is still pending. A second reload
// would activate the accepted changes of others, in an apply that has failed.
func TestReloadThatHasActivatedNothingIsNotRepeated(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "create")
		// Each reload of the lab activates the file, so the provider gets the task of an earlier one instead.
		labtest.InjectTask(t, op.lab.Lab, failedReload)
		var failedTask string
		protocol.Must(t, op.lab.Hand.Call(t.Context(), http.MethodPut, objecttest.NetworkPath, nil, &failedTask))
		time.Sleep(time.Minute)
		objecttest.PendingManualBridge.Send(t, op.lab)
		op.object, op.to = op.lab.Manage(t, objecttest.NetworkCourse.Kind), named("vmbr5", o{"bridge": o{}, "apply_waiting": true})
		saved, reloads := op.save(t), 0
		op.setHook(func(req *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
			if !isReload(req) {
				return send()
			}
			if reloads++; reloads > 1 {
				return send()
			}
			response := httptest.NewRecorder()
			pvetest.Respond(response, pvetest.On("").Data(failedTask))
			return response.Result(), nil
		})
		saved.Apply(t).Errors().Single(t, "ifreload failed", "taken out of the pending configuration")
		now := interfacesOf(t, op.lab)
		if isPending := now["vmbr9"] != nil && now["vmbr9"]["active"] == nil; reloads != 1 || !isPending || now["vmbr5"] != nil {
			t.Errorf("the node has %v after %d reloads, want vmbr9 pending and no vmbr5 after one", now, reloads)
		}
	})
}

func TestLeftoversThatCannotBeDiscardedAreNotActivated(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "create")
		op.killAfterWrite(t, 1)
		op.lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: objecttest.NetworkPath, Status: 500, Text: "busy"})
		op.wantReverted(t, op.save(t), 0, "still has pending network changes")
		wantReloads(t, op.lab, op.object, op.to, 1)
	})
}

func TestRevertRecreatesAnInterfaceWithoutARejectedOption(t *testing.T) {
	t.Parallel()
	for key, value := range map[string]any{"vrf": "red", "ip-forward": 0} {
		lab := objecttest.LabOf(t, "9.3")
		object := newInterface(t, lab, named("vmbr5", o{"bridge": o{}}))
		objecttest.Put(t, lab, objecttest.NetworkPath+"/vmbr5", byhand.Params{"type": "bridge", key: value})
		objecttest.Reload.Send(t, lab)
		labtest.InjectTask(t, lab.Lab, failedReload)
		lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: objecttest.NetworkPath, Status: 400, Text: "rejected"})
		object.Run(t, protocol.Step{}).Applying.Single(t, "were reverted", "could not restore", `"`+key)
	}
}

func TestSlowConfirmationOfANodeThatRespondsIsNoOutage(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		op := newOperation(t, "create")
		saved := op.save(t)
		op.afterReload(func() { time.Sleep(3 * time.Minute) })
		if said := saved.Apply(t); len(said) != 0 {
			t.Error(said)
		}
	})
}
