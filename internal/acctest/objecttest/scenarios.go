package objecttest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
)

// Run runs every scenario with the courses of the given kinds, on each PVE version that supports
// the kind. A kind without a course fails the test.
func Run(t *testing.T, kinds []*objects.Kind) {
	t.Helper()
	var chosen []Course
	for _, kind := range kinds {
		own := slices.DeleteFunc(slices.Clone(Courses), func(c Course) bool { return c.Kind != "proxmox_"+kind.Name })
		if len(own) == 0 {
			t.Errorf("proxmox_%s has no course: add one to internal/acctest/objecttest", kind.Name)
		}
		chosen = append(chosen, own...)
	}
	for _, kind := range kinds {
		if kind.Plural != "" {
			t.Run("Listed", func(t *testing.T) {
				t.Parallel()
				checkListed(t, kind, chosen)
			})
		}
	}
	for name, check := range map[string]func(*testing.T, []Course){
		"Course":          checkCourse,
		"Unmanaged":       checkUnmanaged,
		"LostResponses":   checkLostResponses,
		"Killed":          checkKilled,
		"LeastPrivilege":  checkLeastPrivilege,
		"RefreshTogether": checkRefreshTogether,
		"Unknown":         checkUnknown,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check(t, chosen)
		})
	}
}

// checkCourse creates each object, updates it in place and back, corrects drift, imports it, and
// deletes it.
func checkCourse(t *testing.T, chosen []Course) {
	each(t, chosen, func(t *testing.T, c Course, lab *protocol.Lab) {
		object := lab.Manage(t, c.Kind)
		Settle(t, lab, object, c.Config)
		for _, change := range c.changes {
			lab.NextRun(t)
			plan, diagnostics := object.Plan(t, With(c.Config, change))
			if plan == nil || plan.Empty() || len(plan.Replace) != 0 {
				t.Fatalf("%v is not an in-place update: %s", change, diagnostics)
			}
			Settle(t, lab, object, With(c.Config, change))
			lab.NextRun(t)
			Settle(t, lab, object, c.Config)
		}
		if c.driftAttribute != "" {
			c.causeDrift(t, lab)
			lab.NextRun(t)
			object.Refresh(t)
			if plan, _ := object.Plan(t, c.Config); !slices.Equal(plan.Changes(t), []string{c.driftAttribute}) {
				t.Errorf("the drift shows in %v", plan.Changes(t))
			}
			Settle(t, lab, object, c.Config)
		}
		for id, identity := range map[string]protocol.Object{c.ID: nil, "": object.Identity(t)} {
			if c.alwaysExists && !c.importable {
				_, diagnostics := lab.Import(t, c.Kind, id, identity)
				diagnostics.Single(t, "There is nothing to import")
				continue
			}
			imported, diagnostics := lab.Import(t, c.Kind, id, identity)
			if len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
			for name, value := range object.State {
				if fmt.Sprint(value) != fmt.Sprint(imported.State[name]) && !slices.Contains(c.NotImported, name) {
					t.Errorf("%s is imported as %v, want %v", name, imported.State[name], value)
				}
			}
		}
		Settle(t, lab, object, nil)
	})
}

// checkUnmanaged checks that both plan and apply refuse to create an object that already exists, and
// that an object which changed since it was last read is not deleted.
func checkUnmanaged(t *testing.T, chosen []Course) {
	each(t, chosen, func(t *testing.T, c Course, lab *protocol.Lab) {
		if c.alwaysExists {
			t.Skip("the object always exists")
		}
		early := lab.Manage(t, c.Kind)
		planned, diagnostics := early.Plan(t, c.Config)
		if planned == nil {
			t.Fatal(diagnostics)
		}
		lab.NextRun(t)
		object := lab.Manage(t, c.Kind)
		Settle(t, lab, object, c.Config)
		if anew, diagnostics := lab.Manage(t, c.Kind).Plan(t, c.Config); anew == nil {
			t.Errorf("a tainted object cannot be recreated: %s", diagnostics)
		}
		lab.NextRun(t)
		c.createAgain(t, lab).Single(t, "already exists", "terraform import <address> '"+c.ID+"'")
		planned.Apply(t).Single(t, "already exists")
		WantSettled(t, lab, object, c.Config)
		if c.driftAttribute == "" {
			return
		}
		c.causeDrift(t, lab)
		lab.NextRun(t)
		withoutUnavoidable(object.Apply(t, nil)).Single(t, "was changed since it was last read", c.driftAttribute)
		object.Refresh(t)
		Settle(t, lab, object, nil)
	})
}

// createAgain returns the error for an object that exists and is in no state. That comes from the plan, unless the same
// run might delete the object at another address first.
func (c Course) createAgain(t *testing.T, lab *protocol.Lab) protocol.Diagnostics {
	t.Helper()
	plan, diagnostics := lab.Manage(t, c.Kind).Plan(t, c.Config)
	if isRecreatable := c.Kind == "proxmox_acl" || c.Kind == "proxmox_user_token"; isRecreatable && plan != nil {
		return append(diagnostics, plan.Apply(t)...)
	}
	return diagnostics
}

// checkLostResponses loses each request and each response of every change, in each way. A short run and PVE 8 have only
// closed connections, and the page that looks most like PVE's own error.
func checkLostResponses(t *testing.T, chosen []Course) {
	each(t, chosen, func(t *testing.T, c Course, lab *protocol.Lab) {
		steps := []protocol.Object{c.Config, nil}
		if len(c.changes) > 0 {
			steps = []protocol.Object{c.Config, With(c.Config, c.changes[0]), nil}
		}
		isBrief := testing.Short() || c.version.Release != labtest.Version()
		for _, loss := range labtest.Losses() {
			if isBrief && loss.Status != 0 && loss != (labtest.Loss{Status: http.StatusNotFound}) {
				continue
			}
			fired := 0 // Not every step uses every method.
			for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete} {
				for _, call := range c.renewal {
					call.Send(t, lab)
				}
				object := lab.Manage(t, c.Kind)
				for _, config := range steps {
					fault, err := lab.Faults().Add(loss.Of(method, ".*"))
					protocol.Must(t, err)
					diagnostics := object.Apply(t, config)
					fired += lab.Faults().Hits(fault)
					lab.Faults().Remove(fault)
					lab.NextRun(t)
					if len(diagnostics.Errors()) != 0 && loss.After {
						t.Errorf("%s %s: %s", method, loss, diagnostics)
					}
					if config != nil || object.State != nil {
						Settle(t, lab, object, config)
					}
				}
			}
			if fired == 0 {
				t.Errorf("there was no %s", loss)
			}
		}
	})
}

// checkKilled discards the state of a run, as a kill does. The next run must explain how to import
// the object.
func checkKilled(t *testing.T, chosen []Course) {
	each(t, chosen, func(t *testing.T, c Course, lab *protocol.Lab) {
		if c.alwaysExists {
			t.Skip("the next run simply applies it again")
		}
		Settle(t, lab, lab.Manage(t, c.Kind), c.Config)
		lab.NextRun(t)
		c.createAgain(t, lab).Single(t, "the run that created it was killed", c.ID)
		imported, diagnostics := lab.Import(t, c.Kind, c.ID, nil)
		if len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		if c.recordsImport {
			Settle(t, lab, imported, c.Config)
		} else if c.NotImported == nil {
			WantSettled(t, lab, imported, c.Config)
		}
		if slices.Contains(c.NotImported, "on_destroy") {
			Settle(t, lab, imported, c.Config)
		}
		Settle(t, lab, imported, nil)
	})
}

// checkLeastPrivilege runs a life cycle with exactly the documented privileges. It then removes
// each one in turn, and expects an error that names it.
func checkLeastPrivilege(t *testing.T, chosen []Course) {
	each(t, chosen, func(t *testing.T, c Course, lab *protocol.Lab) {
		if c.root {
			t.Skip("only root@pam may manage this kind")
		}
		capability, _ := privileges.CapabilityOf(strings.TrimPrefix(c.Kind, "proxmox_"))
		isUsed := func(name string) bool {
			return slices.ContainsFunc(append(c.changes, c.Config), func(config protocol.Object) bool { return config[name] != nil })
		}
		capability.Needs = slices.DeleteFunc(slices.Clone(capability.Needs), func(n privileges.Need) bool { return n.OnlyFor != "" && !isUsed(n.OnlyFor) })
		capability.Needs = slices.CompactFunc(capability.Needs, func(a, b privileges.Need) bool { // An older PVE may have one privilege for two.
			return a.Path == b.Path && a.In(c.version) == b.In(c.version)
		})
		for without := -1; without < len(capability.Needs); without++ {
			rights := map[string]string{}
			for i, need := range capability.Needs {
				if i == without {
					continue
				}
				for _, path := range need.For(c.version).Paths(c.scope) {
					rights[path] += " " + need.In(c.version)
				}
			}
			if c.Kind == "proxmox_sdn_zone" && c.version.AtLeast(9, 3) {
				rights["/sdn"] = "SDN.Use" // For the capability sdn_zone.references.
			}
			if c.Kind == "proxmox_user_token" && c.version.AtLeast(9, 3) {
				rights["/"] = "Permissions.Modify Realm.AllocateUser" // For the capability user_token.unseparated.
			}
			lab.Restrict(t, rights)
			object := lab.Manage(t, c.Kind)
			diagnostics := object.Apply(t, c.Config)
			for _, change := range append(c.changes, nil) {
				if object.State == nil {
					break
				}
				diagnostics = append(diagnostics, object.Refresh(t)...)
				if change != nil {
					change = With(c.Config, change)
				}
				diagnostics = append(diagnostics, object.Apply(t, change)...)
			}
			lab.NextRun(t)
			switch {
			case without < 0 && len(withoutUnavoidable(diagnostics)) != 0:
				t.Errorf("with exactly its privileges: %s", diagnostics)
			case without >= 0 && !strings.Contains(diagnostics.String(), capability.Needs[without].In(c.version)):
				t.Errorf("without %s: %s", capability.Needs[without].Privilege, diagnostics)
			}
			if object.State != nil {
				Settle(t, lab, object, nil)
			}
		}
	})
}

// checkRefreshTogether checks that a hundred refreshes need no more calls than one, if PVE's list
// has all the data.
func checkRefreshTogether(t *testing.T, chosen []Course) {
	each(t, chosen, func(t *testing.T, c Course, lab *protocol.Lab) {
		object := lab.Manage(t, c.Kind)
		Settle(t, lab, object, c.Config)
		refresh := func(times int) int {
			lab.NextRun(t)
			before := lab.Counters().Snapshot()
			for range times {
				object.Refresh(t)
			}
			calls := 0
			for _, number := range lab.Counters().Snapshot().Sub(before).Requests {
				calls += number
			}
			return calls
		}
		one, hundred := refresh(1), refresh(100)
		t.Logf("%s: %d calls for one, %d for a hundred", c.Kind, one, hundred)
		i := slices.IndexFunc(provider.ObjectKinds(), func(k *objects.Kind) bool { return "proxmox_"+k.Name == c.Kind })
		if kind := provider.ObjectKinds()[i]; kind.Lookup != objects.ItemAlways && kind.Calls == nil && hundred > one {
			t.Errorf("one refresh takes %d calls, but a hundred take %d", one, hundred)
		}
		Settle(t, lab, object, nil)
	})
}

// checkUnknown plans each object, both new and existing, with each attribute in turn unknown until
// apply, including nested ones.
func checkUnknown(t *testing.T, chosen []Course) {
	each(t, chosen, func(t *testing.T, c Course, lab *protocol.Lab) {
		object := lab.Manage(t, c.Kind)
		plan := func(name string, config protocol.Object) {
			t.Helper()
			lab.NextRun(t)
			if planned, diagnostics := object.Plan(t, config); planned == nil {
				t.Errorf("%s is unknown: %s", name, diagnostics)
			}
		}
		for range 2 {
			for name, value := range c.Config {
				plan(name, With(c.Config, protocol.Object{name: protocol.Unknown}))
				group, _ := value.(protocol.Object)
				for inner := range group {
					plan(name+"."+inner, With(c.Config, protocol.Object{name: With(group, protocol.Object{inner: protocol.Unknown})}))
				}
			}
			if object.State == nil {
				lab.NextRun(t)
				Settle(t, lab, object, c.Config)
			}
		}
	})
}
