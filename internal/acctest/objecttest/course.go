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
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/pvelab"
)

// Course describes the life cycle of one object. Every kind has one.
type Course struct {
	// Kind is the resource type, and ID the object's import ID.
	Kind, ID string
	// Versions lists the PVE versions that support the kind; nil means all. version is the one
	// under test.
	Versions []string
	version  proxmox.Version
	// Before lists direct API calls that create what the object refers to.
	Before []Call
	// Prepare, if set, does any setup that needs more than calls.
	Prepare func(*testing.T, *protocol.Lab)
	// renewal lists the calls that precede each of many life cycles on one lab.
	renewal []Call
	// Config is the initial configuration. Each of changes is applied to it as an in-place update.
	Config  protocol.Object
	changes []protocol.Object
	// drift is a manual change, and driftAttribute is the attribute in which it appears.
	drift          Call
	driftAttribute string
	// activateDrift is the call that activates the manual change, if one is needed.
	activateDrift Call
	// scope names the object and what it refers to, for the paths of its privileges.
	scope privileges.Scope
	// alwaysExists is set for an object that always exists, so it is never created and cannot conflict
	// with an unmanaged one.
	alwaysExists bool
	// importable is set if such an object has an import all the same.
	importable bool
	// root is set if PVE accepts the calls only from root@pam.
	root bool
	// NotImported lists the attributes that an import cannot recover.
	NotImported []string
	// recordsImport is set if the first apply after an import records which settings Config has.
	recordsImport bool
}

// AlwaysExists reports whether the object exists without being created, so that it has no import.
func (c Course) AlwaysExists() bool { return c.alwaysExists }

// Changes returns the in-place updates of Config.
func (c Course) Changes() []protocol.Object { return c.changes }

// Call is a direct API call, which bypasses the provider.
type Call struct {
	Method, Path string
	Params       byhand.Params
}

// Send sends the request, and waits for its task if it starts one.
func (c Call) Send(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	var response any
	protocol.Must(t, lab.Hand.Call(context.Background(), c.Method, c.Path, c.Params, &response))
	if task, _ := response.(string); strings.HasPrefix(task, "UPID:") {
		protocol.Must(t, lab.Hand.Wait(context.Background(), task))
	}
}

// causeDrift makes the manual change.
func (c Course) causeDrift(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	c.drift.Send(t, lab)
	if c.activateDrift.Path != "" {
		c.activateDrift.Send(t, lab)
	}
}

// Courses lists the courses of all kinds, one line per source file.
var Courses = []Course{
	aclCourse, groupCourse, poolCourse, poolStorageCourse, poolVNetCourse, realmCourse, directoryCourse, roleCourse, tokenCourse, userCourse,
	NetworkCourse,
	ZoneCourse, VnetCourse, ControllerCourse, SubnetCourse, FabricCourse, FabricNodeCourse,
	storageCourse, cephPoolCourse, cephMDSCourse, cephFSCourse, BackupCourse, ReplicationCourse,
	GroupHACourse, RuleCourse, AffinityRuleCourse,
	nodeCourse, RepositoryCourse, AccountCourse, pluginCourse, CertificateCourse,
	PCICourse, USBCourse, DirectoryMappingCourse,
	optionsCourse, CPUModelCourse, matcherCourse, metricCourse, targetCourse,
	zfsPoolCourse, realmSyncCourse,
}

// each runs a test for each kind on each version that has it.
func each(t *testing.T, chosen []Course, test func(t *testing.T, c Course, lab *protocol.Lab)) {
	t.Helper()
	for _, c := range chosen {
		for _, version := range labtest.Versions {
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
					lab.LoginAsRoot(t)
				}
				test(t, c, lab)
			})
		}
	}
}

// withoutUnavoidable drops three warnings. A course shortens its retention and ends its NAT, because it undoes each change, and
// no Ceph file system is deleted without a stop of its servers.
func withoutUnavoidable(said protocol.Diagnostics) protocol.Diagnostics {
	return said.Without("A shorter retention prunes").Without("keeps its NAT").Without("Deleting a Ceph file system stops metadata servers")
}

// Settle applies a configuration, and checks that there are no diagnostics and that the next plan
// is empty.
func Settle(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config protocol.Object) {
	t.Helper()
	if diagnostics := withoutUnavoidable(object.Apply(t, config)); len(diagnostics) != 0 {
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

// With returns a copy of a configuration with some attributes changed.
func With(config, change protocol.Object) protocol.Object {
	changed := maps.Clone(config)
	maps.Copy(changed, change)
	return changed
}
