package protocol

import (
	"context"
	"reflect"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

// Must fails the test on an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// WithContext returns t with another context, whose end interrupts an apply, as Ctrl-C does. See also [ErrKilled].
func WithContext(ctx context.Context, t testing.TB) testing.TB { return contextTest{t, ctx} }

type contextTest struct {
	testing.TB
	ctx context.Context
}

func (t contextTest) Context() context.Context { return t.ctx }

// EachLab is [labtest.EachVersion] with a new lab for each version.
func EachLab(t *testing.T, newLab func(t *testing.T, version string) *Lab, test func(*testing.T, *Lab)) {
	t.Helper()
	labtest.EachVersion(t, func(t *testing.T, version string) { test(t, newLab(t, version)) })
}

// Contains reports whether a diagnostic contains words.
func (d Diagnostics) Contains(words string) bool { return strings.Contains(d.String(), words) }

// WantContains fails the test for each of words that no diagnostic contains.
func (d Diagnostics) WantContains(t testing.TB, words ...string) {
	t.Helper()

	for _, each := range words {
		if !d.Contains(each) {
			t.Errorf("no diagnostic contains %q: %s", each, d)
		}
	}
}

// Single checks that there is exactly one diagnostic, and that it contains words.
func (d Diagnostics) Single(t testing.TB, words ...string) {
	t.Helper()

	if len(d) != 1 {
		t.Errorf("want exactly one diagnostic, got: %s", d)
	}
	d.WantContains(t, words...)
}

// Apply plans and applies a configuration, and returns the diagnostics of both. A nil config
// destroys the resource.
func (r *Resource) Apply(t testing.TB, config Object) Diagnostics {
	t.Helper()

	plan, diagnostics := r.Plan(t, config)
	if plan == nil {
		return diagnostics
	}
	return append(diagnostics, plan.Apply(t)...)
}

// InjectFault injects a fault until the returned function is called. The test fails if the fault never
// fires.
func (l *Lab) InjectFault(t testing.TB, fault pvelab.Fault) (removeFault func()) {
	t.Helper()

	return labtest.Inject(t, l.Lab, fault)
}

// InterruptAt returns t with a context that ends, as by Ctrl-C, at the first request that a fault matches. That request has
// no effect.
func (l *Lab) InterruptAt(t testing.TB, at pvelab.Fault) testing.TB {
	t.Helper()

	at.Delay, at.Drop = 1000*time.Hour, pvelab.DropBefore
	id, err := l.Faults().Add(at)
	Must(t, err)
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		defer interrupt()
		for ctx.Err() == nil && l.Faults().Hits(id) == 0 {
			time.Sleep(5 * time.Millisecond)
		}
	}()
	t.Cleanup(func() {
		if l.Faults().Hits(id) == 0 {
			t.Errorf("no request matched %s %s", at.Method, at.Path)
		}
	})
	return WithContext(ctx, t)
}

// WantConsistentFinalPlan plans with unknown values, and again once they are known, as the CLI does. It checks
// that the final plan keeps every value that the first one knew.
func (r *Resource) WantConsistentFinalPlan(t testing.TB, unknown, known Object) {
	t.Helper()

	first, diagnostics := r.Plan(t, unknown)
	if first == nil {
		t.Fatal(diagnostics)
	}
	final, diagnostics := r.Plan(t, known)
	if final == nil {
		t.Fatal(diagnostics)
	}
	wantConsistent(t, r.name, first.After, final.After)
}

func wantConsistent(t testing.TB, at string, first, final any) {
	t.Helper()
	promised, isObject := first.(Object)
	kept, _ := final.(Object)
	switch {
	case first == Unknown || reflect.DeepEqual(first, final):
	case !isObject || len(promised) != len(kept):
		t.Errorf("%s was planned as %v, but is %v in the final plan", at, first, final)
	default:
		for name := range promised {
			wantConsistent(t, at+"."+name, promised[name], kept[name])
		}
	}
}

// WantEmpty checks that a refresh reports no diagnostics and that the next plan is empty.
func (r *Resource) WantEmpty(t testing.TB, config Object) {
	t.Helper()

	if diagnostics := r.Refresh(t); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	if plan, diagnostics := r.Plan(t, config); plan == nil || !plan.Empty() {
		t.Errorf("the plan is not empty: %s", diagnostics)
	}
}

// WantDataSourceError checks that a data source fails with an error that contains words.
func (l *Lab) WantDataSourceError(t *testing.T, dataSource string, config Object, words ...string) {
	t.Helper()

	_, diagnostics := l.ReadDataSource(t, dataSource, config)
	if len(diagnostics.Errors()) == 0 {
		t.Fatalf("%v is accepted", config)
	}
	diagnostics.WantContains(t, words...)
}
