package labtest_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/pvelab"
)

// counting counts a test's errors instead of failing it.
type counting struct {
	testing.TB

	errors int
}

func (c *counting) Errorf(string, ...any) { c.errors++ }

func TestFaultThatNeverFiresFailsTheTest(t *testing.T) {
	t.Parallel()

	lab := labtest.Start(t, pvelab.Options{})
	id, secret := lab.Token("full")
	hand, err := byhand.New(lab.URL(), id, secret, lab.CAPEM())
	if err != nil {
		t.Fatal(err)
	}
	fault := pvelab.Fault{Path: "/version", Status: http.StatusForbidden, Text: "refused"}
	fire := func(t testing.TB) {
		t.Helper()
		if hand.Call(t.Context(), http.MethodGet, "/version", nil, nil) == nil {
			t.Fatal("the call succeeded")
		}
	}
	for _, test := range []struct {
		name string
		run  func(testing.TB)
		want int
	}{
		{"fired", func(t testing.TB) { labtest.Inject(t, lab, fault); fire(t) }, 0},
		{"fired and removed", func(t testing.TB) { remove := labtest.Inject(t, lab, fault); fire(t); remove() }, 0},
		{"removed unfired", func(t testing.TB) { labtest.Inject(t, lab, fault)() }, 1},
		{"left unfired", func(t testing.TB) { labtest.Inject(t, lab, fault) }, 1},
		{"task left unfired", func(t testing.TB) { labtest.InjectTask(t, lab, pvelab.TaskFault{Type: "qmstop"}) }, 1},
	} {
		var counted counting
		t.Run(test.name, func(t *testing.T) {
			counted.TB = t
			test.run(&counted)
		})
		if counted.errors != test.want {
			t.Errorf("%s: %d errors, want %d", test.name, counted.errors, test.want)
		}
	}
}
