package cluster_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/cluster"
	"terraform-provider-proxmox/pvelab"
)

// course is the life of one object, that each kind goes through.
type course struct {
	// Kind is the resource, and ID the object's in an import.
	kind, id string
	// Versions are those of PVE that have it; nil is both. Version is the one at hand.
	versions []string
	version  proxmox.Version
	// Before are calls by hand that make what the object names.
	before []call
	// Prepare does what takes more than calls; nil is nothing.
	prepare func(*testing.T, *protocol.Lab)
	// Config is what it is made with; each of the changes is made to that in place.
	config  protocol.Object
	changes []protocol.Object
	// Drift is a change by hand, which the attribute shows.
	drift call
	shows string
	// Force is the call that puts that into force, where it takes one.
	force call
	// Scope names the object, and what it names, for its privileges.
	scope privileges.Scope
	// Always is set for what there always is: it is never made, and no stranger's.
	always bool
	// Root is set for what PVE takes from root@pam alone.
	root bool
	// Told are attributes that an import cannot know.
	told []string
}

// call is one by hand.
type call struct {
	method, path string
	params       byhand.Params
}

func (c call) make(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	var answer any
	protocol.Must(t, lab.Hand.Call(context.Background(), c.method, c.path, c.params, &answer))
	if task, _ := answer.(string); strings.HasPrefix(task, "UPID:") {
		protocol.Must(t, lab.Hand.Wait(context.Background(), task))
	}
}

// interfere makes the change by hand.
func (c course) interfere(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	c.drift.make(t, lab)
	if c.force.path != "" {
		c.force.make(t, lab)
	}
}

// courses are those of all kinds, by the files that they are tested in.
var courses = []course{
	aclCourse, backupCourse, directoryCourse, groupCourse, groupHACourse, nodeCourse, optionsCourse, poolCourse,
	realmCourse, replicationCourse, roleCourse, ruleCourse, togetherCourse, tokenCourse, userCourse,
	controllerCourse,
	sharesCourse,
	matcherCourse,
	metricCourse,
	pciCourse,
	storageCourse,
	targetCourse,
	usbCourse,
	vnetCourse,
	zoneCourse,
	accountCourse, certificateCourse, networkCourse, pluginCourse, repositoryCourse, subnetCourse,
}

// each runs a test for each kind on each version that has it.
func each(t *testing.T, test func(t *testing.T, c course, lab *protocol.Lab)) {
	t.Helper()
	for _, c := range courses {
		for _, version := range []string{"9.2", "8.4"} {
			if c.versions != nil && !slices.Contains(c.versions, version) {
				continue
			}
			t.Run(strings.TrimPrefix(c.kind, "proxmox_")+" "+version, func(t *testing.T) {
				t.Parallel()
				c := c
				var err error
				c.version, err = proxmox.ParseVersion(version)
				protocol.Must(t, err)
				lab := protocol.NewLabOf(t, pvelab.Options{Speed: 100, Version: version}, provider.New("test")(), "full", protocol.Object{})
				for _, call := range c.before {
					call.make(t, lab)
				}
				if c.prepare != nil {
					c.prepare(t, lab)
				}
				if c.root {
					lab.ByRoot(t)
				}
				test(t, c, lab)
			})
		}
	}
}

// settle applies without a word, and wants nothing left to do.
func settle(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config protocol.Object) {
	t.Helper()
	if diagnostics := object.Apply(t, config); len(diagnostics) != 0 {
		t.Fatalf("%v: %s", config, diagnostics)
	}
	if config == nil {
		lab.NextRun(t)
		return
	}
	wantSettled(t, lab, object, config)
}

func wantSettled(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config protocol.Object) {
	t.Helper()
	lab.NextRun(t)
	if diagnostics := object.Refresh(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	plan, diagnostics := object.Plan(t, config)
	if plan == nil || !plan.Empty() || len(diagnostics) != 0 {
		t.Fatalf("%v: the second plan is not empty: %s%v", config, diagnostics, object.State)
	}
}

// with is a configuration with some attributes changed.
func with(config, change protocol.Object) protocol.Object {
	changed := maps.Clone(config)
	maps.Copy(changed, change)
	return changed
}

// TestCourse makes each object, changes it in place and back, puts right what somebody has
// changed, imports it, and deletes it.
func TestCourse(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, c course, lab *protocol.Lab) {
		object := lab.Manage(t, c.kind)
		settle(t, lab, object, c.config)
		for _, change := range c.changes {
			plan, diagnostics := object.Plan(t, with(c.config, change))
			if plan == nil || plan.Empty() || len(plan.Replace) != 0 {
				t.Fatalf("%v is no change in place: %s", change, diagnostics)
			}
			settle(t, lab, object, with(c.config, change))
			settle(t, lab, object, c.config)
		}
		if c.shows != "" {
			c.interfere(t, lab)
			lab.NextRun(t)
			object.Refresh(t)
			if plan, _ := object.Plan(t, c.config); !slices.Equal(plan.Changes(t), []string{c.shows}) {
				t.Errorf("what somebody changed shows in %v", plan.Changes(t))
			}
			settle(t, lab, object, c.config)
		}
		for id, identity := range map[string]protocol.Object{c.id: nil, "": object.Identity(t)} {
			if c.always {
				_, diagnostics := lab.Import(t, c.kind, id, identity)
				diagnostics.Single(t, "There is nothing to import")
				continue
			}
			imported, diagnostics := lab.Import(t, c.kind, id, identity)
			if len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
			for name, value := range object.State {
				if fmt.Sprint(value) != fmt.Sprint(imported.State[name]) && !slices.Contains(c.told, name) {
					t.Errorf("%s is imported as %v, and is %v", name, imported.State[name], value)
				}
			}
		}
		settle(t, lab, object, nil)
	})
}

// TestStranger refuses what exists already, in the plan and in the apply, and to delete
// what is another one.
func TestStranger(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, c course, lab *protocol.Lab) {
		if c.always {
			t.Skip("it is nobody's")
		}
		early := lab.Manage(t, c.kind)
		planned, diagnostics := early.Plan(t, c.config)
		if planned == nil {
			t.Fatal(diagnostics)
		}
		lab.NextRun(t)
		object := lab.Manage(t, c.kind)
		settle(t, lab, object, c.config)
		if anew, diagnostics := lab.Manage(t, c.kind).Plan(t, c.config); anew == nil || !strings.Contains(diagnostics.String(), "terraform untaint") {
			t.Errorf("one that is tainted cannot be made anew: %s", diagnostics)
		}
		lab.NextRun(t)
		_, diagnostics = lab.Manage(t, c.kind).Plan(t, c.config)
		diagnostics.Single(t, "exists already", "terraform import <address> '"+c.id+"'")
		planned.Apply(t).Single(t, "exists already")
		wantSettled(t, lab, object, c.config)
		if c.shows == "" {
			return
		}
		c.interfere(t, lab)
		lab.NextRun(t)
		object.Apply(t, nil).Single(t, "was changed since it was last read", c.shows)
		object.Refresh(t)
		settle(t, lab, object, nil)
	})
}

// TestLostAnswers loses each answer of each change, and each call on its way.
func TestLostAnswers(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, c course, lab *protocol.Lab) {
		steps := []protocol.Object{c.config, nil}
		if len(c.changes) > 0 {
			steps = []protocol.Object{c.config, with(c.config, c.changes[0]), nil}
		}
		for _, drop := range []pvelab.Drop{pvelab.DropBefore, pvelab.DropAfter} {
			fired := 0 // Not every step uses every method.
			for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete} {
				object := lab.Manage(t, c.kind)
				for _, config := range steps {
					fault, err := lab.Faults().Add(pvelab.Fault{Method: method, Path: ".*", Drop: drop})
					protocol.Must(t, err)
					diagnostics := object.Apply(t, config)
					fired += lab.Faults().Hits(fault)
					lab.Faults().Remove(fault)
					lab.NextRun(t)
					if len(diagnostics.Errors()) != 0 && drop == pvelab.DropAfter {
						t.Errorf("%s %s: %s", method, drop, diagnostics)
					}
					if config != nil || object.State != nil {
						settle(t, lab, object, config)
					}
				}
			}
			if fired == 0 {
				t.Errorf("no connection was dropped %s a call", drop)
			}
		}
	})
}

// TestKilled forgets what a run has made, as one does that is killed: the next one says how
// to have it.
func TestKilled(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, c course, lab *protocol.Lab) {
		if c.always {
			t.Skip("the next run does it again")
		}
		settle(t, lab, lab.Manage(t, c.kind), c.config)
		lab.NextRun(t)
		_, diagnostics := lab.Manage(t, c.kind).Plan(t, c.config)
		diagnostics.Single(t, "the run that created it was killed", c.id)
		imported, diagnostics := lab.Import(t, c.kind, c.id, nil)
		if len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		if c.told == nil {
			wantSettled(t, lab, imported, c.config)
		}
		settle(t, lab, imported, nil)
	})
}

// TestLeastPrivilege goes through a life with exactly the privileges that the guide tells,
// and wants an error that names the one which is taken away.
func TestLeastPrivilege(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, c course, lab *protocol.Lab) {
		if c.root {
			t.Skip("no privilege suffices")
		}
		capability, _ := privileges.CapabilityOf(strings.TrimPrefix(c.kind, "proxmox_"))
		isUsed := func(name string) bool {
			return slices.ContainsFunc(append(c.changes, c.config), func(config protocol.Object) bool { return config[name] != nil })
		}
		capability.Needs = slices.DeleteFunc(slices.Clone(capability.Needs), func(n privileges.Need) bool { return n.Only != "" && !isUsed(n.Only) })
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
			lab.Restrict(t, rights)
			object := lab.Manage(t, c.kind)
			diagnostics := object.Apply(t, c.config)
			for _, change := range append(c.changes, nil) {
				if object.State == nil {
					break
				}
				diagnostics = append(diagnostics, object.Refresh(t)...)
				if change != nil {
					change = with(c.config, change)
				}
				diagnostics = append(diagnostics, object.Apply(t, change)...)
			}
			lab.NextRun(t)
			switch {
			case without < 0 && len(diagnostics) != 0:
				t.Errorf("with exactly its privileges: %s", diagnostics)
			case without >= 0 && !strings.Contains(diagnostics.String(), capability.Needs[without].In(c.version)):
				t.Errorf("without %s: %s", capability.Needs[without].Privilege, diagnostics)
			}
			if object.State != nil {
				settle(t, lab, object, nil)
			}
		}
	})
}

// TestRefreshTogether reads a hundred of a kind with a few calls, where PVE has a list that
// tells all.
func TestRefreshTogether(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, c course, lab *protocol.Lab) {
		object := lab.Manage(t, c.kind)
		settle(t, lab, object, c.config)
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
		t.Logf("%s: %d calls for one, %d for a hundred", c.kind, one, hundred)
		i := slices.IndexFunc(cluster.Kinds(), func(k *objects.Kind) bool { return "proxmox_"+k.Name == c.kind })
		if kind := cluster.Kinds()[i]; kind.Lookup != objects.ItemAlways && kind.Calls == nil && hundred > one {
			t.Errorf("one takes %d calls, and a hundred %d", one, hundred)
		}
		settle(t, lab, object, nil)
	})
}

// TestUnknown plans each object, a new one and one that is there, with one attribute after
// the other that is known only after the apply, in its groups, too.
func TestUnknown(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, c course, lab *protocol.Lab) {
		object := lab.Manage(t, c.kind)
		plan := func(name string, config protocol.Object) {
			t.Helper()
			lab.NextRun(t)
			if planned, diagnostics := object.Plan(t, config); planned == nil {
				t.Errorf("%s is unknown: %s", name, diagnostics)
			}
		}
		for range 2 {
			for name, value := range c.config {
				plan(name, with(c.config, protocol.Object{name: protocol.Unknown}))
				group, _ := value.(protocol.Object)
				for inner := range group {
					plan(name+"."+inner, with(c.config, protocol.Object{name: with(group, protocol.Object{inner: protocol.Unknown})}))
				}
			}
			if object.State == nil {
				lab.NextRun(t)
				settle(t, lab, object, c.config)
			}
		}
	})
}

// TestSayingNothing leaves no difference where a configuration says nothing in words, or
// what PVE spells otherwise.
func TestSayingNothing(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	job := protocol.Object{"id": "nightly", "schedule": "02:30", "storage": "local", "all": true}
	for _, each := range []struct {
		kind   string
		config protocol.Object
	}{
		{"proxmox_backup_job", with(job, protocol.Object{"retention": protocol.Object{}})},
		{"proxmox_backup_job", with(job, protocol.Object{"fleecing": protocol.Object{}, "exclude": []any{}})},
		{"proxmox_storage", protocol.Object{"name": "files", "dir": protocol.Object{"path": "/srv/files/"}}},
		{"proxmox_cluster_options", protocol.Object{"description": ""}},
		{"proxmox_cluster_options", protocol.Object{"tag_style": protocol.Object{"color_map": []any{}}}},
	} {
		object := lab.Manage(t, each.kind)
		settle(t, lab, object, each.config)
		settle(t, lab, object, nil)
	}
}

// TestRefusedEarly refuses in the plan what PVE would in the apply, or take for its default.
func TestRefusedEarly(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	for says, devices := range map[string][]any{
		"at least 1": {}, "four hexadecimal digits": {protocol.Object{"node": "pve1", "id": "0x1a86:0x7523"}},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_usb_mapping").Plan(t, protocol.Object{"name": "modem", "devices": devices})
		diagnostics.Single(t, says)
	}
	_, diagnostics := lab.Manage(t, "proxmox_storage").Plan(t, protocol.Object{"name": "files", "content": []any{}, "dir": protocol.Object{"path": "/srv/files"}})
	diagnostics.Single(t, "at least 1")
}
