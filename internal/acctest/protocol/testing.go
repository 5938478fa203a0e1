package protocol

import (
	"reflect"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

// Must ends the test where there is an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// EachLab is [labtest.EachVersion] with a lab that is made for the version.
func EachLab(t *testing.T, newLab func(t *testing.T, version string) *Lab, test func(*testing.T, *Lab)) {
	t.Helper()
	labtest.EachVersion(t, func(t *testing.T, version string) { test(t, newLab(t, version)) })
}

// Outlast is for a timeout that has to run out while something is waited for. No time is
// sure to take a busy machine there, so each attempt gets a longer one, until one reports
// that it has come so far. Each attempt needs a lab of its own.
func Outlast(t testing.TB, attempt func(timeout string) (waited bool)) {
	t.Helper()

	for _, timeout := range []string{"2s", "4s", "8s", "12s", "16s", "24s", "32s", "48s"} {
		if attempt(timeout) {
			return
		}
		t.Logf("%s did not run out in the wait", timeout)
	}
	t.Error("the time never runs out in the wait")
}

// Mention reports whether a diagnostic says these words.
func (d Diagnostics) Mention(words string) bool { return strings.Contains(d.String(), words) }

// Says fails the test for each of the words that no diagnostic says.
func (d Diagnostics) Says(t testing.TB, words ...string) {
	t.Helper()

	for _, each := range words {
		if !d.Mention(each) {
			t.Errorf("nothing says %q: %s", each, d)
		}
	}
}

// Single wants one diagnostic, with these words.
func (d Diagnostics) Single(t testing.TB, words ...string) {
	t.Helper()

	if len(d) != 1 {
		t.Errorf("one thing was to be said: %s", d)
	}
	d.Says(t, words...)
}

// Apply plans a configuration and applies it; nil destroys. It returns what both
// say.
func (r *Resource) Apply(t testing.TB, config Object) Diagnostics {
	t.Helper()

	plan, diagnostics := r.Plan(t, config)
	if plan == nil {
		return diagnostics
	}
	return append(diagnostics, plan.Apply(t)...)
}

// Spoil has calls fail until mend is called. The test fails if the fault never fires.
func (l *Lab) Spoil(t testing.TB, fault pvelab.Fault) (mend func()) {
	t.Helper()

	return labtest.Inject(t, l.Lab, fault)
}

// KeepsPromise plans with values that are unknown, and again once they are known, as the
// CLI does. It wants the final plan to hold what was known in the first one.
func (r *Resource) KeepsPromise(t testing.TB, unknown, known Object) {
	t.Helper()

	first, diagnostics := r.Plan(t, unknown)
	if first == nil {
		t.Fatal(diagnostics)
	}
	final, diagnostics := r.Plan(t, known)
	if final == nil {
		t.Fatal(diagnostics)
	}
	wantPromised(t, r.name, first.After, final.After)
}

func wantPromised(t testing.TB, at string, first, final any) {
	t.Helper()
	promised, isObject := first.(Object)
	kept, _ := final.(Object)
	switch {
	case first == Unknown || reflect.DeepEqual(first, final):
	case !isObject || len(promised) != len(kept):
		t.Errorf("%s was planned as %v, and is %v in the end", at, first, final)
	default:
		for name := range promised {
			wantPromised(t, at+"."+name, promised[name], kept[name])
		}
	}
}

// WantEmpty wants a refresh that says nothing, and an empty plan after it.
func (r *Resource) WantEmpty(t testing.TB, config Object) {
	t.Helper()

	if diagnostics := r.Refresh(t); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	if plan, diagnostics := r.Plan(t, config); plan == nil || !plan.Empty() {
		t.Errorf("the plan is not empty: %s", diagnostics)
	}
}

// WantRefused wants a data source to fail with these words.
func (l *Lab) WantRefused(t *testing.T, dataSource string, config Object, words ...string) {
	t.Helper()

	_, diagnostics := l.ReadDataSource(t, dataSource, config)
	if len(diagnostics.Errors()) == 0 {
		t.Fatalf("%v is accepted", config)
	}
	diagnostics.Says(t, words...)
}
