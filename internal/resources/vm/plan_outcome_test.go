package vm_test

import (
	"context"
	"net/http"
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/acctest/predictions"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// planOutcome is a configuration, and what its plan shows.
type planOutcome struct {
	config    block
	ignore    []string
	noRefresh bool
	// first plans the resources that come earlier in the run.
	first func(*testing.T)
	// failing is the path of the reads that fail.
	failing string

	verb protocol.Verb
	// says is in a diagnostic, and omits is in none.
	says, omits string
	// after has planned values by their paths.
	after block
}

// planOutcomes are cases by their names.
type planOutcomes map[string]planOutcome

// wantOutcomes plans each case in a run of its own, and leaves the state as it is.
func (d *device) wantOutcomes(t *testing.T, cases planOutcomes) {
	t.Helper()
	for name, want := range cases {
		t.Run(name, func(t *testing.T) {
			d.lab.Elsewhere(t)
			if want.first != nil {
				want.first(t)
			}
			if want.failing != "" {
				fix := d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: want.failing, Times: -1, Status: http.StatusBadRequest, Text: "injected"})
				defer fix()
			}
			resource := *d.Resource
			want.check(t, resource.Save(t, protocol.Step{Config: want.config, Ignore: want.ignore, NoRefresh: want.noRefresh}))
		})
	}
	d.lab.Elsewhere(t)
}

func (want planOutcome) check(t *testing.T, saved *protocol.Saved) {
	t.Helper()
	if saved.Verb != want.verb {
		t.Fatalf("the plan is %s, want %s: %s", saved.Verb, want.verb, saved.Planning)
	}
	saved.Planning.WantContains(t, want.says)
	if want.omits != "" && saved.Planning.Contains(want.omits) {
		t.Errorf("a diagnostic contains %q: %s", want.omits, saved.Planning)
	}
	for path, value := range want.after {
		if got := saved.After.Get(t, path); !reflect.DeepEqual(got, value) {
			t.Errorf("%s is planned as %v, want %v", path, got, value)
		}
	}
}

// besideInLab returns a resource in the same lab that does not exist yet.
func (d *device) besideInLab(t *testing.T, name string) *device {
	t.Helper()
	return &device{d.lab.Manage(t, name), d.lab}
}

// plannedFirst returns a value for [planOutcome.first].
func (d *device) plannedFirst(config block) func(*testing.T) {
	return func(t *testing.T) {
		t.Helper()
		resource := *d.Resource
		if saved := resource.Save(t, protocol.Step{Config: config}); saved.Verb == protocol.Refused {
			t.Fatal(saved.Planning)
		}
	}
}

// makeEndpointUnknown leaves the following plans without a cluster.
func (d *device) makeEndpointUnknown(t *testing.T) {
	t.Helper()
	d.lab.Reconfigure(t, block{"endpoint": protocol.Unknown})
}

// stateFromImport replaces the state with that of an import.
func (d *device) stateFromImport(t *testing.T, name, id string) {
	t.Helper()
	d.lab.Restart(t)
	imported, diagnostics := d.lab.Import(t, name, id, nil)
	if len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
	d.Resource = imported
}

// createUntilStart leaves an unfinished VM, whose start has failed.
func (d *device) createUntilStart(t *testing.T, config block) {
	t.Helper()
	fix := d.lab.InjectFault(t, pvelab.Fault{Path: ".*/status/start", Status: http.StatusBadRequest, Text: "injected"})
	d.Apply(t, config).WantContains(t, "injected")
	fix()
	d.State.Want(t, block{"provisioned": false})
}

// recordedPlans is a test whose plans report their predictions.
type recordedPlans struct {
	testing.TB
	recorder *predictions.Recorder
}

func (r recordedPlans) Context() context.Context { return r.recorder.Within(r.TB.Context()) }

// runAsPredicted runs a step, and compares what its plans have predicted with VM 20000.
func (d *device) runAsPredicted(t *testing.T, step protocol.Step) {
	t.Helper()
	recorder := &predictions.Recorder{}
	start := predictions.Before(t, d.lab.Lab)
	if failed := d.Run(recordedPlans{t, recorder}, step).Diagnostics().Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	for _, fault := range recorder.Judge(start.Outcome(t, 20000), &predictions.Tally{}) {
		t.Error(fault)
	}
	d.WantSettled(t, step)
}
