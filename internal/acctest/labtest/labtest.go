// Package labtest starts labs for tests, and holds what their clients were asked for
// against the table of capabilities.
package labtest

import (
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/pvelab"
)

// agent begins the provider's User-Agent: what a test does by hand is not looked at.
const agent = "terraform-provider-proxmox"

// Start starts a lab that ends with the test.
func Start(t testing.TB, options pvelab.Options) *pvelab.Lab {
	t.Helper()

	lab, err := pvelab.New(options)
	if err != nil {
		t.Fatal(err)
	}
	if err := lab.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		checkNeeds(t, lab)
		if err := lab.Close(); err != nil {
			t.Errorf("closing the lab: %v", err)
		}
	})
	return lab
}

// EachVersion runs a test against each version of PVE that the lab plays.
func EachVersion(t *testing.T, test func(t *testing.T, version string)) {
	t.Helper()

	for _, version := range []string{"9.2", "8.4"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			test(t, version)
		})
	}
}

// checkNeeds fails a test in which the provider made a call that needs a privilege
// which no capability names.
func checkNeeds(t testing.TB, lab *pvelab.Lab) {
	t.Helper()

	for _, q := range lab.Questions() {
		if !strings.HasPrefix(q.Agent, agent) {
			continue
		}
		named := func(privilege string) bool { return len(privileges.Purposes(q.Path, privilege)) > 0 }
		if !slices.ContainsFunc(strings.Split(q.Privileges, "|"), named) {
			t.Errorf("a call of the provider needs %s on %s, which no capability names: add it to internal/privileges/table.go", q.Privileges, q.Path)
		}
	}
}
