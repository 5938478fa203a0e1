package container_test

import (
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// planCase is a configuration, and what its plan has to show.
type planCase struct {
	config object
	// unreadable matches the API paths whose reads fail during the plan.
	unreadable string
	verb       protocol.Verb
	// says is a part of a diagnostic, and omits is a part of none.
	says, omits string
	// shows has planned values, by path.
	shows object
}

// planCases are cases by name.
type planCases map[string]planCase

// wantPlans refreshes the container, and plans each case in a run of its own.
func wantPlans(t *testing.T, lab *protocol.Lab, guest *protocol.Resource, cases planCases) {
	t.Helper()
	if guest.State != nil {
		refresh(t, lab, guest)
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			lab.Elsewhere(t)
			if test.unreadable != "" {
				defer rejectCalls(t, lab, http.MethodGet, test.unreadable)()
			}
			test.check(t, guest)
		})
	}
}

// check plans the case without a refresh, in the provider as it is.
func (c planCase) check(t *testing.T, guest *protocol.Resource) {
	t.Helper()
	saved := guest.Save(t, protocol.Step{Config: c.config, NoRefresh: true})
	if saved.Verb != c.verb {
		t.Fatalf("the plan is %s, want %s: %s", saved.Verb, c.verb, saved.Planning)
	}
	saved.Planning.WantContains(t, c.says)
	if c.omits != "" && saved.Planning.Contains(c.omits) {
		t.Errorf("the plan says %q: %s", c.omits, saved.Planning)
	}
	for path, want := range c.shows {
		if got := saved.After.Get(t, path); got != want {
			t.Errorf("%s is planned as %v, want %v", path, got, want)
		}
	}
}

// rejectCalls answers calls with the error "not now", until the returned function is called.
func rejectCalls(t *testing.T, lab *protocol.Lab, method, path string) (accept func()) {
	t.Helper()
	return lab.InjectFault(t, pvelab.Fault{Method: method, Path: path, Status: http.StatusInternalServerError, Text: "not now", Times: -1})
}

// labWithContainer returns a new lab, and the container 20000 that the provider has created in it.
func labWithContainer(t *testing.T, config object) (*protocol.Lab, *protocol.Resource) {
	t.Helper()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	apply(t, guest, config)
	lab.NextRun(t)
	return lab, guest
}

// savedPlan returns a plan that the test applies after something else has happened.
func savedPlan(t *testing.T, guest *protocol.Resource, config object) *protocol.Plan {
	t.Helper()
	plan, diagnostics := guest.Plan(t, config)
	if plan == nil {
		t.Fatal(diagnostics)
	}
	return plan
}

// wantData checks that container 20000 has volumes with exactly these contents.
func wantData(t *testing.T, lab *protocol.Lab, want map[string]string) {
	t.Helper()
	if got := lab.Contents(20000); !maps.Equal(got, want) {
		t.Errorf("the volumes contain %v, want %v", got, want)
	}
}

// operatorPrivileges suffice to create and reinstall an unprivileged container, but not to migrate it.
const operatorPrivileges = "VM.Allocate VM.Audit VM.Clone VM.PowerMgmt VM.Config.Options VM.Config.Network VM.Config.Disk VM.Config.Memory " +
	"Datastore.Audit Datastore.AllocateSpace SDN.Use"
