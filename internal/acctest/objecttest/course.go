// Package objecttest tests the kinds of cluster and node objects. A [Course] describes one
// object, and [Run] takes it through create, drift, import, lost responses, kills and least
// privilege.
package objecttest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/pvelab"
)

// Course is the life of one object, that each kind goes through.
type Course struct {
	// Kind is the resource, and ID the object's in an import.
	Kind, ID string
	// Versions are those of PVE that have it; nil is both. Version is the one at hand.
	Versions []string
	version  proxmox.Version
	// Before are calls by hand that make what the object names.
	Before []Call
	// Prepare does what takes more than calls; nil is nothing.
	Prepare func(*testing.T, *protocol.Lab)
	// Config is what it is made with; each of the changes is made to that in place.
	Config  protocol.Object
	changes []protocol.Object
	// Drift is a change by hand, which the attribute shows.
	drift Call
	shows string
	// Force is the call that puts that into force, where it takes one.
	force Call
	// Scope names the object, and what it names, for its privileges.
	scope privileges.Scope
	// Always is set for what there always is: it is never made, and no stranger's.
	always bool
	// Root is set for what PVE takes from root@pam alone.
	root bool
	// Told are attributes that an import cannot know.
	NotImported []string
}

// Call is one by hand.
type Call struct {
	Method, Path string
	Params       byhand.Params
}

// Send sends the request, and waits for its task if it starts one.
func (c Call) Send(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	var answer any
	protocol.Must(t, lab.Hand.Call(context.Background(), c.Method, c.Path, c.Params, &answer))
	if task, _ := answer.(string); strings.HasPrefix(task, "UPID:") {
		protocol.Must(t, lab.Hand.Wait(context.Background(), task))
	}
}

// interfere makes the change by hand.
func (c Course) interfere(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	c.drift.Send(t, lab)
	if c.force.Path != "" {
		c.force.Send(t, lab)
	}
}

// Courses are those of all kinds, by the files that they are in.
var Courses = []Course{
	aclCourse, groupCourse, poolCourse, realmCourse, directoryCourse, roleCourse, tokenCourse, userCourse,
	NetworkCourse,
	ZoneCourse, VnetCourse, ControllerCourse, SubnetCourse,
	storageCourse, BackupCourse, ReplicationCourse,
	GroupHACourse, RuleCourse, TogetherCourse,
	nodeCourse, RepositoryCourse, AccountCourse, pluginCourse, CertificateCourse,
	PCICourse, USBCourse, SharesCourse,
	optionsCourse, matcherCourse, metricCourse, targetCourse,
}

// each runs a test for each kind on each version that has it.
func each(t *testing.T, chosen []Course, test func(t *testing.T, c Course, lab *protocol.Lab)) {
	t.Helper()
	for _, c := range chosen {
		for _, version := range []string{"9.2", "8.4"} {
			if c.Versions != nil && !slices.Contains(c.Versions, version) {
				continue
			}
			t.Run(strings.TrimPrefix(c.Kind, "proxmox_")+" "+version, func(t *testing.T) {
				t.Parallel()
				c := c
				var err error
				c.version, err = proxmox.ParseVersion(version)
				protocol.Must(t, err)
				lab := protocol.NewLabOf(t, pvelab.Options{Speed: 100, Version: version}, provider.New("test")(), "full", protocol.Object{})
				for _, call := range c.Before {
					call.Send(t, lab)
				}
				if c.Prepare != nil {
					c.Prepare(t, lab)
				}
				if c.root {
					lab.ByRoot(t)
				}
				test(t, c, lab)
			})
		}
	}
}

// Settle applies without a word, and wants nothing left to do.
func Settle(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config protocol.Object) {
	t.Helper()
	if diagnostics := object.Apply(t, config); len(diagnostics) != 0 {
		t.Fatalf("%v: %s", config, diagnostics)
	}
	if config == nil {
		lab.NextRun(t)
		return
	}
	WantSettled(t, lab, object, config)
}

// WantSettled checks that a refresh reports nothing and that the plan is empty.
func WantSettled(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config protocol.Object) {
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

// With is a configuration with some attributes changed.
func With(config, change protocol.Object) protocol.Object {
	changed := maps.Clone(config)
	maps.Copy(changed, change)
	return changed
}
