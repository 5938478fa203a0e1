package fleet_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const debian = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"

var otherDomain = object{"dns": object{"domain": "two.test"}}

// newServed creates containers that share one ready_url. isReady gets the name of the one that is checked.
func newServed(t *testing.T, lab *protocol.Lab, size int, isReady func(r *http.Request, name string) bool) *fleet {
	t.Helper()
	url := lab.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		if !isReady(r, path.Base(r.URL.Path)) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	f := newFleet(t, lab, "proxmox_container", size, func(i int) object {
		return object{
			"hostname": fmt.Sprint("dns-", i), "vmid": firstVMID + i, "template": debian, "root_volume": object{"size_gib": 1},
			"dns": object{"domain": "one.test"}, "reboot": "auto",
			"rolling_update": object{"group": "dns", "ready_url": url + "/{name}", "ready_timeout": "4s"},
		}
	})
	f.isReadyAtOnce = true
	return f
}

// The points of a rollout are its stops and starts.
func TestMemberFallsIllAtEachPoint(t *testing.T) {
	t.Parallel()
	const size = 3
	for victim := range size {
		for point := range 2*size + 1 {
			t.Run(fmt.Sprintf("member %d after %d power changes", victim, point), func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					lab := newLab(t)
					f := newServed(t, lab, size, func(_ *http.Request, name string) bool {
						return name != fmt.Sprint("dns-", victim) || len(lab.PowerChanges()) < size+point
					})
					downtime := f.watch()
					for run := range 2 {
						if run == 1 && (victim != 0 || point != 3) {
							break // One case shows that the next apply is halted too.
						}
						if plans := f.apply(t, 10, otherDomain); failures(plans, "ready_url responded with status 503") == 0 {
							t.Errorf("no error names the check:\n%s", said(plans))
						}
					}
					changes := lab.PowerChanges()[size:]
					if len(changes) < point || downtime().most > 1 {
						t.Fatalf("the rollout has %v, want it to reach the illness one member at a time", changes)
					}
					for _, change := range changes[point:] {
						if !change.Running && change.VMID != firstVMID+victim {
							t.Errorf("%d was stopped while %d was ill: %v", change.VMID, firstVMID+victim, changes)
						}
					}
				})
			})
		}
	}
}

func TestIllnessAfterItsTurnKeepsTheNextMembersOldDisks(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 3, object{
			"reinstall":      object{"trigger": "1", "rollback": true},
			"rolling_update": object{"group": "etcd", "ready_command": []any{"systemctl", "is-active", "etcd"}},
		})
		for i := range f.members {
			f.lab.Faults().SetService(firstVMID+i, "etcd", "active")
		}
		hold := f.lab.Hold(t, pvelab.TaskFault{Type: "qmstart", ID: "20001"})
		go func() {
			if f.lab.Faults().Reached(t.Context(), hold) == nil {
				f.lab.Faults().SetService(firstVMID, "etcd", "failed")
				f.lab.Faults().Release(hold)
			}
		}()
		downtime := f.watch()
		plans := f.apply(t, 10, object{"reinstall": object{"trigger": "2", "rollback": true}})
		plans[1].Applying.WantContains(t, "is no longer ready", "20000", "ready_command exited with 3", "old disks are kept")
		plans[2].Applying.WantContains(t, halted, "20000")
		downtime().want(t, 2, 1)
		if unused(f.config(t, 1)) == "" || !strings.Contains(f.config(t, 0)["tags"], "not-ready") || strings.Contains(f.config(t, 1)["tags"], "not-ready") {
			t.Errorf("want the first member not ready, and the second ready with its old disk: %v, %v", f.config(t, 0), f.config(t, 1))
		}
		f.lab.Faults().SetService(firstVMID, "etcd", "active")
		f.mustApply(t, object{"reinstall": object{"trigger": "2", "rollback": true}})
		downtime().want(t, 3, 1)
	})
}

// planApart plans each member in a provider of its own, as separate workspaces do.
func (f *fleet) planApart(t *testing.T, more object) (plans []*protocol.Saved) {
	t.Helper()
	for i, member := range f.members {
		own := f.lab.Another(t, provider.New("test")())
		member.HandTo(own)
		plans = append(plans, member.Save(t, protocol.Step{Config: merged(f.base(i), more)}))
		own.Restart(t)
	}
	return plans
}

const anotherApply = "another apply is taking it down"

// Both applies have read the group before either tags its member.
func TestTwoAppliesAtOnce(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const checksBeforeTheTag = 4 // Of itself and of the other, before its first change and before its turn.
		var (
			requests, ended atomic.Int64
			partner         = make(chan struct{})
		)
		f := newServed(t, newLab(t), 2, func(r *http.Request, _ string) bool {
			if requests.Add(1) > 2*checksBeforeTheTag {
				return ended.Load() > 0
			}
			select {
			case partner <- struct{}{}:
			case <-partner:
			case <-r.Context().Done():
			}
			return true
		})
		more := merged(otherDomain, object{"rolling_update": merged(f.base(0).At(t, "rolling_update"), object{"ready_timeout": nil})})
		plans, downtime := f.planApart(t, more), f.watch()
		var all sync.WaitGroup
		for _, plan := range plans {
			all.Go(func() {
				plan.Apply(t)
				ended.Add(1)
			})
		}
		all.Wait()
		if failures(plans, anotherApply) != 1 || failures(plans, "Cannot") != 1 {
			t.Errorf("want one apply that gives way:\n%s", said(plans))
		}
		downtime().want(t, 1, 1)
		for i, member := range f.members {
			if member.Refresh(t); member.State.Get(t, "rolling_update.ready") != true {
				t.Errorf("member %d is left not ready", i)
			}
		}
	})
}

// The first member has its turn, but still runs and passes its checks.
func TestSecondApplyDuringATurn(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newVMs(t, 2, nil)
		plans, downtime := f.planApart(t, moreCores), f.watch()
		hold, err := f.lab.Faults().Add(pvelab.Fault{Method: "PUT", Path: ".*/20000/config", Hold: true})
		protocol.Must(t, err)
		var first sync.WaitGroup
		first.Go(func() { plans[0].Apply(t) })
		protocol.Must(t, f.lab.Faults().Reached(t.Context(), hold))
		plans[1].Apply(t).WantContains(t, halted, anotherApply)
		f.lab.Faults().Release(hold)
		first.Wait()
		if downtime().want(t, 1, 1); len(plans[0].Applying.Errors()) != 0 {
			t.Error(plans[0].Applying)
		}
	})
}

func TestMembersGoInTheOrderOfTheirNames(t *testing.T) {
	t.Parallel()
	f := newVMs(t, 3, nil)
	base, names := f.base, []string{"etcd-10", "etcd-9", "etcd-1"}
	f.base = func(i int) object { return merged(base(i), object{"name": names[i]}) }
	f.mustApply(t, nil)
	seen := len(f.lab.PowerChanges())
	f.mustApply(t, moreCores)
	var order []int
	for _, change := range f.lab.PowerChanges()[seen:] {
		order = append(order, change.VMID-firstVMID)
	}
	if order = slices.Compact(order); !slices.Equal(order, []int{2, 1, 0}) {
		t.Errorf("the order is %v, want etcd-1, etcd-9, etcd-10", order)
	}
}

func TestNodeDiesDuringATurn(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newFleet(t, newLab(t), "proxmox_container", 2, func(i int) object {
			return object{
				"hostname": fmt.Sprint("web-", i), "vmid": firstVMID + i, "template": debian, "root_volume": object{"size_gib": 1}, "node": fmt.Sprint("pve", 3-i),
				"dns": object{"domain": "one.test"}, "reboot": "auto", "rolling_update": object{"group": "web"},
			}
		})
		hold := f.lab.Hold(t, pvelab.TaskFault{Type: "vz(reboot|shutdown)"})
		go func() {
			if f.lab.Faults().Reached(t.Context(), hold) == nil {
				_ = f.lab.Faults().NodeOffline("pve3")
			}
		}()
		downtime := f.watch()
		plans := f.apply(t, 10, otherDomain)
		plans[0].Applying.WantContains(t, "the node pve3 went offline during its turn")
		plans[1].Applying.WantContains(t, halted, "20000")
		if slices.Contains(downtime().stopped, firstVMID+1) {
			t.Error("the second member was stopped")
		}
	})
}

func TestCopyOfAMemberIsNoMember(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		f := newFleet(t, newLab(t), "proxmox_vm", 2, spread(object{"allowed_nodes": nil, "placement": nil, "node": "pve1", "reboot": "auto", "rolling_update": object{"group": "control"}}))
		protocol.Must(t, f.lab.Hand.Clone(t.Context(), firstVMID, firstVMID+50, "copy", byhand.Params{"full": 1, "target": "pve2"}))
		plans := f.plan(t, moreCores)
		if plans[1].Planning.WantContains(t, "share a node", "pve2 has no member"); strings.Contains(said(plans), "blocked") {
			t.Errorf("the copy blocks the group:\n%s", said(plans))
		}
		f.mustApply(t, moreCores)

		// Only its node can tell it from a member.
		protocol.Must(t, f.lab.Faults().NodeOffline("pve2"))
		more := object{"cpu": object{"cores": 3, "sockets": 2}}
		f.apply(t, 10, more)[0].Applying.WantContains(t, halted, "20050", "may be a copy", "raise max_unavailable")
		downtime := f.watch()
		f.mustApply(t, merged(more, object{"rolling_update": object{"group": "control", "max_unavailable": 2}}))
		downtime().want(t, 2, 1)
	})
}
