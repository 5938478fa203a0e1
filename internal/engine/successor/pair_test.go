package successor

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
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
	{"deposed group", "db group namesake passes, app unfinished", "db is ready"},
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
	o := &oldGuest{kind: kind, state: settings.Document{Values: values}, isDeposed: is("deposed")}
	o.policy = rolling.Policy{Name: "web", Group: guests.PolicyOf(o.state).Group}
	if is("recorded") {
		o.recorded = []Guest{{Name: "db"}}
	}
	var candidates []*Candidate
	for _, guest := range strings.FieldsFunc(created, func(r rune) bool { return r == ',' }) {
		words := strings.Fields(guest)
		has := func(word string) bool { return slices.Contains(words, word) }
		c := &Candidate{HasFailed: has("failed"), IsStopped: has("stopped"), WasToRun: has("retried"), Namesakes: strings.Count(guest, "namesake")}
		c.Name = words[0]
		c.isClaimed.Store(has("claimed"))
		for _, word := range words {
			switch word {
			case "group", "other":
				c.Group = word
			case "unfinished", "failed":
				c.Unfinished = "unfinished"
			case "passes":
				c.Check = func(context.Context) string { return "" }
			case "fails":
				c.Check = func(context.Context) string { return "failing" }
			}
		}
		candidates = append(candidates, c)
	}
	successors, hasClaimed := o.pair(candidates, o.policy.Group)
	var outcomes []string
	for _, c := range successors {
		reason := o.whyNotReady(ctx, c)
		outcomes = append(outcomes, c.Name+" is "+map[string]string{"": "ready", reasonStopped: "stopped", "unfinished": "unfinished", "failing": "failing"}[reason])
	}
	if hasClaimed {
		outcomes = append(outcomes, "claims one")
	}
	return strings.Join(outcomes, ", ")
}

// The old guest is the VM "web". An "outsider" searches another group than its own, one that is "gone" is not listed, and
// "dropped" means that the run destroys a member of its name which is not deposed. Each member is its name and these words:
//
//   - "leaving" is being destroyed, and "container" is of the other kind.
//   - "namesake" may have the old guest's name, although the list does not show it.
var memberOutcomes = []struct{ old, members, want string }{
	{"member", "", ""},
	{"member", "db, app", "db app"},
	{"member", "db, web, web", "web web"},
	{"member", "db, web leaving", "db"},
	{"member", "db leaving, app container, cache", "cache"},
	{"member", "web container, db", "db"},
	{"member gone", "db, web", ""},
	{"member dropped", "db", ""},
	{"member dropped", "db, web", "web"},
	{"outsider", "db, app", "db app"},
	{"outsider", "db, app namesake", "app"},
	{"outsider", "db, app namesake leaving", ""},
	{"outsider dropped", "db", ""},
}

func TestSuccessorsAmongMembers(t *testing.T) {
	t.Parallel()
	for _, test := range memberOutcomes {
		state := settings.Document{Values: map[string]attr.Value{"vmid": types.Int64Value(99)}}
		o := &oldGuest{kind: &guests.Kind{Kind: guestconfig.KindVM}, groups: new(rolling.Run), state: state, policy: rolling.Policy{Group: "group", Name: "web"}, isDeposed: true}
		s := search{group: "other"}
		var peers []rolling.Peer
		if !strings.Contains(test.old, "outsider") {
			s.group = "group"
		}
		if s.group == "group" && !strings.Contains(test.old, "gone") {
			peers = append(peers, rolling.Peer{Guest: proxmox.Guest{VMID: 99}, Name: "web", IsLeaving: true})
		}
		if strings.Contains(test.old, "dropped") {
			o.groups.Depart(rolling.Policy{Group: s.group, Name: "web"}, proxmox.Guest{VMID: 98})()
		}
		for i, member := range strings.FieldsFunc(test.members, func(r rune) bool { return r == ',' }) {
			words := strings.Fields(member)
			peer := rolling.Peer{Guest: proxmox.Guest{VMID: 100 + i}, Name: words[0], IsLeaving: slices.Contains(words, "leaving")}
			if slices.Contains(words, "container") {
				peer.Guest.Kind = guestconfig.KindContainer
			}
			if slices.Contains(words, "namesake") {
				s.namesakes = append(s.namesakes, peer.Guest.VMID)
			}
			peers = append(peers, peer)
		}
		var got []string
		for _, c := range o.successorsAmong(peers, s) {
			got = append(got, c.member.Name)
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s beside %q: got %q, want %q", test.old, test.members, got, test.want)
		}
	}
}

func TestReleasedRecordOfSuccessorsIsRead(t *testing.T) {
	t.Parallel()
	var got []Guest
	err := json.Unmarshal([]byte(`[{"vmid":101,"uid":"a","name":"web","wait_for":"agent","unchecked":true}]`), &got)
	if want := []Guest{{101, "a", "web", "agent", true}}; err != nil || privateSuccessors != "kept_for" || !slices.Equal(got, want) {
		t.Errorf("the key %s has %v (%v), want kept_for with %v", privateSuccessors, got, err, want)
	}
}
