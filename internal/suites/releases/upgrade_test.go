package releases

import (
	"net/http"
	"regexp"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
)

// guestState matches a VM or container in a state. Its groups are the text before its schema version, and that version.
var guestState = regexp.MustCompile(`(?s)("mode": ?"managed",\s*"type": ?"proxmox_(?:vm|container)",.*?"schema_version": ?)(\d+)`)

// wantOnlyReads checks that the provider has sent nothing that changes the cluster.
func wantOnlyReads(t *testing.T, target *acctest.Target) {
	t.Helper()

	for _, call := range target.Proxy.Calls() {
		if call.Method != http.MethodGet && !changesNothing.MatchString(call.Path) {
			t.Errorf("the provider has sent %s %s", call.Method, call.Path)
		}
	}
}

// TestAccSchemaVersionOfGuests checks what stops a provider that would replace the guests of a newer state.
func TestAccSchemaVersionOfGuests(t *testing.T) {
	t.Parallel()

	s := &stage{example: new(exampleOf(t, "de96b4b3", "configurations/whole-guests.tf"))}
	s.Target, s.workspace = s.example.open(t)
	wantVersion := func(want string) {
		t.Helper()
		guests := guestState.FindAllSubmatch(s.state(t), -1)
		if len(guests) != 2 || string(guests[0][2]) != want || string(guests[1][2]) != want {
			t.Fatalf("want a VM and a container of the schema version %s:\n%s", want, s.state(t))
		}
	}
	wantVersion("0")
	s.apply(t)
	wantVersion("1")

	state := s.state(t)
	for _, at := range guestState.FindAllSubmatchIndex(state, -1) {
		writeFile(t, s.workspace.Dir(), "terraform.tfstate", slices.Concat(state[:at[4]], []byte("2"), state[at[5]:]))
		s.applyFails(t, "newer provider version")
	}
	wantOnlyReads(t, s.Target)
}
