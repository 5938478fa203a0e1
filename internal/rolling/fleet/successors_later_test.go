package fleet_test

import (
	"fmt"
	"maps"
	"net/http"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// renamedFleet is a group whose members are replaced with create_before_destroy, by members with other names.
type renamedFleet struct {
	lab           *protocol.Lab
	resource, url string
	current, old  []*protocol.Resource
	// edit changes the configuration of the generation "old" or "new".
	edit func(generation string, i int, config object)
	// broken is the set of names whose ready_url fails.
	broken sync.Map
}

func withRenamedFleet(t *testing.T, name string, size int, test func(*testing.T, *renamedFleet)) {
	t.Helper()
	withEditedFleet(t, name, size, func(string, int, object) {}, test)
}

func withEditedFleet(t *testing.T, name string, size int, edit func(string, int, object), test func(*testing.T, *renamedFleet)) {
	t.Helper()
	for _, resource := range []string{vmType, containerType} {
		onFakeClock(t, resource+" "+name, func(t *testing.T) {
			f := &renamedFleet{lab: newLab(t), resource: resource, edit: edit}
			f.url = f.lab.Serve(t, func(w http.ResponseWriter, r *http.Request) {
				if _, isBroken := f.broken.Load(r.URL.Query().Get("name")); isBroken {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			}) + "?name={name}"
			for i := range size {
				f.current = append(f.current, newCreateFirst(t, f.lab, resource, f.config("old", i)).Resource)
			}
			test(t, f)
		})
	}
}

func (f *renamedFleet) config(generation string, i int) object {
	policy := object{"group": "web", "ready_url": f.url, "ready_timeout": "3s", "allow_replace": true}
	config := merged(guestNamed(f.resource, fmt.Sprint(generation, i)), object{"rolling_update": policy})
	f.edit(generation, i, config)
	return config
}

// keepName gives the old members the names of the new ones.
func keepName(_ string, i int, config object) {
	for _, key := range []string{"name", "hostname"} {
		if config[key] != nil {
			config[key] = fmt.Sprint("new", i)
		}
	}
}

func (f *renamedFleet) path(vmid int, rest string) string {
	kind := map[string]string{vmType: "qemu", containerType: "lxc"}[f.resource]
	return fmt.Sprintf("/nodes/pve1/%s/%d/%s", kind, vmid, rest)
}

func (f *renamedFleet) tagNotReady(t *testing.T, vmid int) {
	t.Helper()
	var config struct{ Tags string }
	path := f.path(vmid, "config")
	protocol.Must(t, f.lab.Hand.Call(t.Context(), http.MethodGet, path, nil, &config))
	protocol.Must(t, f.lab.Hand.Call(t.Context(), http.MethodPut, path, byhand.Params{"tags": config.Tags + ";tf-rolling-not-ready"}, nil))
}

// createSuccessors is an apply up to the destroys of the old members.
func (f *renamedFleet) createSuccessors(t *testing.T) {
	t.Helper()
	var plans []*protocol.Saved
	for i, r := range f.current {
		plans = append(plans, r.Save(t, protocol.Step{Config: f.config("new", i), CreateFirst: true, Replace: true}))
	}
	f.lab.Restart(t)
	for i, plan := range plans {
		if !plan.ApplyChange(t, f.config("new", i)) {
			t.Fatal(plan.Diagnostics())
		}
		f.old = append(f.old, f.current[i].Deposed)
	}
	time.Sleep(time.Minute)
}

// destroyOld destroys the old members that are left, all at once, and returns the errors.
func (f *renamedFleet) destroyOld(t *testing.T) (problems protocol.Diagnostics) {
	t.Helper()
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, old := range f.old {
		if old.State != nil {
			all.Go(func() {
				found := old.Apply(t, nil).Errors()
				mu.Lock()
				defer mu.Unlock()
				problems = append(problems, found...)
			})
		}
	}
	all.Wait()
	return problems
}

// applyAgain is a later run, and returns its errors.
func (f *renamedFleet) applyAgain(t *testing.T, noRefresh bool) protocol.Diagnostics {
	t.Helper()
	f.lab.Elsewhere(t)
	for i, r := range f.current {
		plan := r.Save(t, protocol.Step{Config: f.config("new", i), NoRefresh: noRefresh})
		if plan.Verb != protocol.NoOp && !plan.ApplyChange(t, f.config("new", i)) {
			return plan.Diagnostics().Errors()
		}
	}
	return f.destroyOld(t)
}

func (f *renamedFleet) wantKept(t *testing.T, problems protocol.Diagnostics, words string) {
	t.Helper()
	for i := range f.old {
		wantNoStop(t, f.lab.Lab, firstVMID+i)
	}
	problems.WantContains(t, keptForSuccessor, words, "To go on", "To keep the old guest")
}

func (f *renamedFleet) wantFinished(t *testing.T, problems protocol.Diagnostics) {
	t.Helper()
	for i, r := range f.current {
		if f.old[i].State != nil || len(problems) > 0 {
			t.Fatalf("the old member %d is left: %s", i, problems)
		}
		r.WantSettled(t, protocol.Step{Config: f.config("new", i)})
	}
}

func TestOldMembersStayInALaterRun(t *testing.T) {
	t.Parallel()
	withRenamedFleet(t, "after a run that ended before the checks", 2, func(t *testing.T, f *renamedFleet) {
		f.broken.Store("new1", true)
		f.createSuccessors(t)
		f.wantKept(t, f.applyAgain(t, false), "status 503")
		f.broken.Clear()
		f.broken.Store("old1", true) // It is no successor.
		f.wantFinished(t, f.applyAgain(t, false))
	})
	withRenamedFleet(t, "without a refresh", 1, func(t *testing.T, f *renamedFleet) {
		f.broken.Store("new0", true)
		f.createSuccessors(t)
		f.wantKept(t, f.destroyOld(t), "status 503")
		f.wantKept(t, f.applyAgain(t, true), "apply without -refresh=false")
		f.broken.Clear()
		f.wantFinished(t, f.applyAgain(t, false))
	})
	withRenamedFleet(t, "while one successor is stopped and another recovers", 2, func(t *testing.T, f *renamedFleet) {
		f.broken.Store("new0", true)
		f.broken.Store("new1", true)
		f.createSuccessors(t)
		f.wantKept(t, f.destroyOld(t), "status 503")
		f.broken.Clear()
		protocol.Must(t, f.lab.Hand.Task(t.Context(), http.MethodPost, f.path(firstVMID+2, "status/stop"), nil))
		f.wantKept(t, f.applyAgain(t, false), "Start it if it is stopped")
		protocol.Must(t, f.lab.Hand.Task(t.Context(), http.MethodPost, f.path(firstVMID+2, "status/start"), nil))
		f.wantFinished(t, f.applyAgain(t, false))
	})
	withRenamedFleet(t, "if the successor has other checks", 1, func(t *testing.T, f *renamedFleet) {
		f.url += "&strict"
		f.createSuccessors(t)
		f.wantKept(t, f.applyAgain(t, false), "Give it the tag tf-rolling-not-ready")
		f.tagNotReady(t, firstVMID+1)
		f.wantFinished(t, f.applyAgain(t, false))
	})
}

func TestOldGuestStaysIfItsSuccessorJoinsAGroup(t *testing.T) {
	t.Parallel()
	for name, former := range map[string]object{"first group": {"rolling_update": nil}, "other group": {"rolling_update": object{"group": "former"}}} {
		joins := func(generation string, _ int, config object) {
			if generation == "old" {
				maps.Copy(config, former)
			}
		}
		withEditedFleet(t, name+" and another name", 1, joins, func(t *testing.T, f *renamedFleet) {
			f.broken.Store("new0", true)
			f.createSuccessors(t)
			f.wantKept(t, f.destroyOld(t), "status 503")
			f.wantKept(t, f.applyAgain(t, true), "apply without -refresh=false")
			f.broken.Clear()
			f.wantFinished(t, f.applyAgain(t, false))
		})
		joinsByName := func(generation string, i int, config object) {
			joins(generation, i, config)
			keepName(generation, i, config)
		}
		withEditedFleet(t, name, 1, joinsByName, func(t *testing.T, f *renamedFleet) {
			f.broken.Store("new0", true)
			f.createSuccessors(t)
			f.wantKept(t, f.destroyOld(t), "status 503")
			f.wantKept(t, f.applyAgain(t, true), "apply without -refresh=false")
			f.broken.Clear()
			f.wantFinished(t, f.applyAgain(t, false))
		})
		withEditedFleet(t, name+" before the checks", 1, joinsByName, func(t *testing.T, f *renamedFleet) {
			f.createSuccessors(t)
			f.wantKept(t, f.applyAgain(t, false), "Give it the tag tf-rolling-not-ready")
			f.tagNotReady(t, firstVMID+1)
			f.wantFinished(t, f.applyAgain(t, false))
		})
	}
}

func TestOldMembersAreNotKeptInVain(t *testing.T) {
	t.Parallel()
	firstHasNoGroup := func(_ string, i int, config object) {
		if i == 0 {
			delete(config, "rolling_update")
		}
	}
	withEditedFleet(t, "a new member is unrelated", 2, firstHasNoGroup, func(t *testing.T, f *renamedFleet) {
		f.broken.Store("new1", true)
		f.createSuccessors(t)
		if problems := f.old[0].Apply(t, nil).Errors(); f.old[0].State != nil {
			t.Fatalf("the old guest is left: %s", problems)
		}
	})
	withEditedFleet(t, "the fleet is scaled down", 2, keepName, func(t *testing.T, f *renamedFleet) {
		f.broken.Store("new0", true)
		f.broken.Store("new1", true)
		f.createSuccessors(t)
		plan := f.current[1].Save(t, protocol.Step{})
		f.lab.Restart(t)
		plan.Apply(t)
		f.destroyOld(t).Single(t, keptForSuccessor, "new0")
		wantNoStop(t, f.lab.Lab, firstVMID)
	})
	withRenamedFleet(t, "broken ones go one by one", 2, func(t *testing.T, f *renamedFleet) {
		f.broken.Store("old0", true)
		f.broken.Store("old1", true)
		f.createSuccessors(t)
		f.wantFinished(t, append(f.old[0].Apply(t, nil).Errors(), f.destroyOld(t)...))
	})
	withRenamedFleet(t, "the successor is destroyed too", 1, func(t *testing.T, f *renamedFleet) {
		f.broken.Store("new0", true)
		f.createSuccessors(t)
		f.wantKept(t, f.destroyOld(t), "status 503")
		plan := f.current[0].Save(t, protocol.Step{})
		f.lab.Restart(t)
		var destroy sync.WaitGroup
		destroy.Go(func() {
			time.Sleep(time.Second)
			plan.Apply(t)
		})
		problems := f.destroyOld(t)
		destroy.Wait()
		if f.old[0].State != nil || f.current[0].State != nil {
			t.Fatalf("a guest is left: %s %s", problems, plan.Diagnostics())
		}
	})
}

func TestSavedDestroyPlanReachesOldMembersFirst(t *testing.T) {
	t.Parallel()
	withEditedFleet(t, "on another machine", 1, keepName, func(t *testing.T, f *renamedFleet) {
		f.broken.Store("new0", true)
		f.createSuccessors(t)
		refreshes := func(inDestroy ...bool) protocol.Diagnostics {
			for _, f.lab.Destroys = range inDestroy {
				f.lab.Restart(t)
				f.old[0].Refresh(t)
			}
			f.lab.Destroys = false
			f.lab.Elsewhere(t)
			return f.destroyOld(t)
		}
		f.wantKept(t, refreshes(true, false), "new0")
		if problems := refreshes(true); f.old[0].State != nil {
			t.Fatalf("the old member is left: %s", problems)
		}
	})
}

func TestWaysPastAMemberThatIsNoSuccessor(t *testing.T) {
	t.Parallel()
	// With -parallelism=1, the first old member cannot tell that the second is to be destroyed too.
	blocked := func(t *testing.T, f *renamedFleet, advice string) {
		f.broken.Store("old0", true)
		f.broken.Store("old1", true)
		f.createSuccessors(t)
		f.lab.Elsewhere(t)
		f.wantKept(t, f.old[0].Apply(t, nil).Errors(), advice)
	}
	withRenamedFleet(t, "a higher parallelism", 2, func(t *testing.T, f *renamedFleet) {
		blocked(t, f, "with a -parallelism above their number")
		f.wantFinished(t, f.applyAgain(t, false))
	})
	for name, refreshes := range map[string]bool{"a destroy in Proxmox VE": true, "a destroy in Proxmox VE without a refresh": false} {
		withRenamedFleet(t, name, 2, func(t *testing.T, f *renamedFleet) {
			blocked(t, f, "destroy the old guest in Proxmox VE")
			protocol.Must(t, f.lab.Hand.Destroy(t.Context(), firstVMID))
			f.lab.Elsewhere(t)
			var said protocol.Diagnostics
			if refreshes {
				said = f.old[0].Refresh(t)
			} else {
				said = f.old[0].Apply(t, nil)
			}
			if f.old[0].State != nil {
				t.Fatalf("the old member stays in the state: %s", said)
			}
			f.wantFinished(t, f.applyAgain(t, false))
		})
	}
	withRenamedFleet(t, "a repair", 2, func(t *testing.T, f *renamedFleet) {
		blocked(t, f, "repair them")
		f.broken.Delete("old1")
		f.lab.Elsewhere(t)
		f.wantFinished(t, append(f.old[0].Apply(t, nil).Errors(), f.destroyOld(t)...))
	})
}

func TestOldGuestStaysWhileItsSuccessorsNodeIsSilent(t *testing.T) {
	t.Parallel()
	firstJoinsOnPVE3 := func(generation string, i int, config object) {
		keepName(generation, i, config)
		if generation == "new" && i == 0 {
			config["node"] = "pve3"
		} else {
			delete(config, "rolling_update")
		}
	}
	withEditedFleet(t, "in another group", 2, firstJoinsOnPVE3, func(t *testing.T, f *renamedFleet) {
		f.createSuccessors(t)
		protocol.Must(t, f.lab.Faults().NodeOffline("pve3"))
		time.Sleep(10 * time.Minute)
		f.lab.Elsewhere(t)
		f.destroyOld(t).Single(t, keptForSuccessor, "pve3")
		wantNoStop(t, f.lab.Lab, firstVMID)
		if f.old[1].State != nil {
			t.Error("the guest whose successor is known was kept too")
		}
	})
}
