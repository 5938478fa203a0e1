package guestapply

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
)

// The old guest is named "web". Each created guest is its name and these words:
//
//   - "group" is in the old guest's group, if that has one, and "other" in another group.
//   - "unfinished" is not fully provisioned, and "failed" also ended with an error.
//   - "passes" and "fails" have checks that have not run yet.
//   - "stopped" has never run, and "retried" was to run in an earlier apply.
//   - Each "namesake" is a managed guest that had its name when it was created.
//   - "claimed" already counts as the successor of another old guest.
var createdOutcomes = []struct{ old, created, want string }{
	{"deposed", "", ""},
	{"deposed", "web", "web is ready"},
	{"deposed", "web unfinished, db", "web is unfinished"},
	{"deposed", "web, db unfinished", "web is ready"},
	{"deposed", "web, web unfinished", "web is ready, web is unfinished"},
	{"deposed", "web failed", ""},
	{"deposed", "web failed, db unfinished", "db is unfinished"},
	{"deposed", "db", "claims one"},
	{"deposed", "db claimed", ""},
	{"deposed", "db, app unfinished", "app is unfinished, claims one"},
	{"deposed", "db other fails", "db is failing"},
	{"deposed", "db other fails, app", "claims one"},
	{"deposed", "db other fails, app claimed", "db is failing"},
	{"deposed", "db other passes, app unfinished", "app is unfinished, db is ready"},
	{"deposed", "db other", ""},
	{"deposed", "web stopped namesake", "web is ready"},
	{"deposed", "web stopped namesake namesake", "web is stopped"},
	{"deposed", "web stopped retried", "web is stopped"},
	{"deposed", "db stopped", "claims one"},
	{"deposed", "db stopped namesake", "db is stopped"},
	{"deposed", "db stopped retried", "db is stopped"},
	{"deposed stopped", "web stopped retried", "web is ready"},
	{"deposed unfinished", "db stopped retried", "claims one"},
	{"deposed group", "web other passes, db group fails", "web is ready"},
	{"deposed group", "db group fails, app group passes, cache unfinished", "db is failing, app is ready"},
	{"deposed group", "db group namesake passes", "db is ready"},
	{"deposed group", "db group failed", ""},
	{"deposed group", "db other fails, app", "db is failing"},
	{"deposed group", "app", ""},
	{"deposed recorded", "db failed", ""},
	{"deposed recorded", "db, web", "web is ready"},
	{"removed", "web unfinished", "web is unfinished"},
	{"removed", "web failed", ""},
	{"removed", "web stopped retried", "web is stopped"},
	{"removed", "db unfinished, app other fails, cache", ""},
	{"removed recorded", "db failed", "db is unfinished"},
	{"removed recorded", "db, web unfinished, app unfinished", "db is ready, web is unfinished"},
	{"removed group", "db group fails, app other fails", "db is failing"},
	{"removed group", "db group namesake fails", ""},
	{"removed group", "db group failed", ""},
	{"removed group", "web, db group fails", "web is ready"},
	{"removed group recorded", "db other passes, app group fails", "db is ready"},
}

// An old guest that is "recorded" has a successor named "db" from an earlier run.
func TestSuccessorsAmongCreatedGuests(t *testing.T) {
	t.Parallel()
	for _, test := range createdOutcomes {
		if got := outcomeAmongCreated(t.Context(), test.old, test.created); got != test.want {
			t.Errorf("a %s guest beside %q: got %q, want %q", test.old, test.created, got, test.want)
		}
	}
}

func outcomeAmongCreated(ctx context.Context, old, created string) string {
	kind, is := &guests.Kind{NameAttribute: "name"}, func(word string) bool { return strings.Contains(old, word) }
	values := map[string]attr.Value{"name": types.StringValue("web"), "provisioned": types.BoolValue(!is("unfinished"))}
	if is("stopped") {
		values["power"] = types.StringValue("stopped")
	}
	if is("group") {
		values["rolling_update"] = types.ObjectValueMust(map[string]attr.Type{"group": types.StringType}, map[string]attr.Value{"group": types.StringValue("group")})
	}
	s := succession{Deletion: &Deletion{kind: kind, State: settings.Document{Values: values}}, name: "web", all: &newcomers{byVMID: map[int]*newcomer{}}}
	if is("recorded") {
		s.keptFor = []guests.Successor{{Name: "db"}}
	}
	for i, guest := range strings.FieldsFunc(created, func(r rune) bool { return r == ',' }) {
		words := strings.Fields(guest)
		has := func(word string) bool { return slices.Contains(words, word) }
		n := &newcomer{kind: kind, hasFailed: has("failed"), isStopped: has("stopped"), wasToRun: has("retried"), namesakes: strings.Count(guest, "namesake")}
		n.Name = words[0]
		n.isPaired.Store(has("claimed"))
		for _, word := range words {
			switch word {
			case "group", "other":
				n.group = word
			case "unfinished", "failed":
				n.unfinished = errors.New("unfinished")
			case "passes":
				n.check = func(context.Context) error { return nil }
			case "fails":
				n.check = func(context.Context) error { return errors.New("failing") }
			}
		}
		s.all.byVMID[100+i] = n
	}
	if is("deposed") {
		s.findForDeposed()
	} else {
		s.findForRemoved()
	}
	var outcomes []string
	for _, n := range s.found {
		reason := n.whyNotReady(ctx, s.State)
		outcomes = append(outcomes, n.Name+" is "+map[string]string{"": "ready", reasonStopped: "stopped", "unfinished": "unfinished", "failing": "failing"}[reason])
	}
	if s.isPaired {
		outcomes = append(outcomes, "claims one")
	}
	return strings.Join(outcomes, ", ")
}
