package resources_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestUnusualUserIDsRoundTrip(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	lab := objecttest.NewLab(t)
	// This user stays, and no other id may corrupt it.
	neighbour := lab.Manage(t, "proxmox_user")
	objecttest.Settle(t, lab, neighbour, o{"user_id": "müller@pve"})
	for _, id := range []string{"o'hara@pve", "jürgen@pve", "svc$@pve", "ann_example.org#EXT#@pve", "auth0|123@pve", "a%41?b@pve", "hi!@pve", "日本@pve", "..@pve"} {
		user, token, entry := lab.Manage(t, "proxmox_user"), lab.Manage(t, "proxmox_user_token"), lab.Manage(t, "proxmox_acl")
		objecttest.Settle(t, lab, user, o{"user_id": id})
		objecttest.Settle(t, lab, user, o{"user_id": id, "comment": "Changed"})
		objecttest.Settle(t, lab, token, o{"user_id": id, "name": "ci"})
		objecttest.Imported(t, lab, "proxmox_user_token", id+"!ci").State.Want(t, o{"user_id": id, "token_id": id + "!ci"})
		for _, principal := range []string{id, id + "!ci"} {
			objecttest.Settle(t, lab, entry, o{"principal": principal, "role": "PVEAuditor", "path": "/vms"})
			objecttest.Settle(t, lab, entry, nil)
		}
		objecttest.Settle(t, lab, token, nil)
		objecttest.Settle(t, lab, user, nil)
	}
	objecttest.WantSettled(t, lab, neighbour, o{"user_id": "müller@pve"})
}

func TestUserIDWithCommaIsRejectedInACLAndGroups(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	const two = "ann@pve,bob@pve"
	_, diagnostics := lab.Manage(t, "proxmox_acl").Plan(t, o{"principal": two, "role": "PVEAuditor", "path": "/"})
	diagnostics.Single(t, "comma")
	_, diagnostics = lab.Manage(t, "proxmox_user").Plan(t, o{"user_id": two, "groups": []any{"ops"}})
	diagnostics.Single(t, "cannot be in a group")
}

// costOfUsers creates, refreshes and destroys users with one ACL entry each, and returns the calls
// and bytes of each phase. As in the CLI, an apply plans each resource again.
func costOfUsers(t *testing.T, n int) (costs map[string]int, summaries map[string]bool) {
	t.Helper()
	lab := objecttest.NewLab(t)
	objecttest.Creating("/access/groups", byhand.Params{"groupid": "ops"}).Send(t, lab)
	var objects []*protocol.Resource
	var configs []o
	for i := range n {
		id := fmt.Sprintf("u%d@pve", i)
		objects = append(objects, lab.Manage(t, "proxmox_user"), lab.Manage(t, "proxmox_acl"))
		configs = append(configs, o{"user_id": id}, o{"principal": []string{id, "@ops"}[i%2], "role": "PVEAuditor", "path": fmt.Sprint("/vms/", 100+i)})
	}
	costs, summaries = map[string]int{}, map[string]bool{}
	phase := func(name string, do func(i int) protocol.Diagnostics) {
		lab.NextRun(t)
		before := lab.Counters().Snapshot()
		for i := range objects {
			diagnostics := do(i)
			if len(diagnostics.Errors()) != 0 {
				t.Fatal(diagnostics)
			}
			for _, warning := range diagnostics {
				summaries[warning.Summary] = true
			}
		}
		spent := lab.Counters().Snapshot().Sub(before)
		costs[name+" calls"], costs[name+" bytes"] = spent.Total, int(spent.BytesIn+spent.BytesOut)
	}
	phase("create", func(i int) protocol.Diagnostics { return objects[i].Apply(t, configs[i]) })
	phase("refresh", func(i int) protocol.Diagnostics { return objects[i].Refresh(t) })
	phase("update", func(i int) protocol.Diagnostics {
		return objects[i].Apply(t, objecttest.With(configs[i], []o{{"comment": "Changed"}, {"propagate": false}}[i%2]))
	})
	plans := make([]*protocol.Plan, len(objects))
	phase("plan destroy", func(i int) (diagnostics protocol.Diagnostics) {
		plans[i], diagnostics = objects[i].Plan(t, nil)
		return diagnostics
	})
	phase("destroy", func(i int) protocol.Diagnostics { return plans[len(plans)-1-i].Apply(t) })
	return costs, summaries
}

func TestCostOfUsersIsLinear(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	few, _ := costOfUsers(t, 12)
	many, summaries := costOfUsers(t, 120)
	for what, cost := range many {
		if cost > 12*few[what] || cost == 0 {
			t.Errorf("%s: %d for 120 users, and %d for 12", what, cost, few[what])
		}
	}
	if len(summaries) != 1 {
		t.Errorf("got the warning summaries %v, want one, so that the CLI consolidates them", summaries)
	}
}

// TestACLChangedDuringTheApply deletes and recreates an entry after the run has read the list.
func TestACLChangedDuringTheApply(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Creating("/access/users", byhand.Params{"userid": "ann@pve"}).Send(t, lab)
	config := o{"principal": "ann@pve", "role": "PVEAuditor", "path": "/vms"}
	entry := lab.Manage(t, "proxmox_acl")
	objecttest.Settle(t, lab, entry, config)
	lab.Manage(t, "proxmox_acl").Plan(t, objecttest.With(config, o{"path": "/nodes"}))
	objecttest.Call{Method: http.MethodDelete, Path: "/access/users/ann@pve", Params: nil}.Send(t, lab)
	if diagnostics := entry.Apply(t, nil); len(diagnostics) != 0 {
		t.Errorf("destroying an entry that was deleted with its user: got %s, want no diagnostics", diagnostics)
	}
	objecttest.Creating("/access/users", byhand.Params{"userid": "ann@pve"}).Send(t, lab)
	objecttest.Settle(t, lab, entry, config)
}
