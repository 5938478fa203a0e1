package resources_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// runAs switches the provider to a token of a new user. The user, or else its group admins-corp, is an administrator.
func runAs(t *testing.T, lab *protocol.Lab, user string, byGroup bool) {
	t.Helper()
	objecttest.Post(t, lab, "/access/groups", byhand.Params{"groupid": "admins-corp"})
	objecttest.Post(t, lab, "/access/users", byhand.Params{"userid": user, "groups": "admins-corp"})
	entry := byhand.Params{"path": "/", "roles": "Administrator", "users": user}
	if byGroup {
		entry = byhand.Params{"path": "/", "roles": "Administrator", "groups": "admins-corp"}
	}
	objecttest.Put(t, lab, "/access/acl", entry)
	var token struct {
		Secret string `json:"value"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPost, "/access/users/"+user+"/token/test", byhand.Params{"privsep": 0}, &token))
	lab.LoginWithToken(t, user+"!test", token.Secret)
}

func TestRealmSyncDoesNotLockTheProviderOut(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	whole := pvelab.Directory{Users: []string{"bot"}, Groups: map[string][]string{"admins": {"bot"}}}
	noUser, noGroup := pvelab.Directory{Groups: map[string][]string{"admins": nil}}, pvelab.Directory{Users: []string{"bot"}}
	for name, each := range map[string]struct {
		user, remove     string
		byGroup, refused bool
		directory        pvelab.Directory
	}{
		"deleted user":            {"bot@corp", "entry", false, true, noUser},
		"purged user":             {"bot@corp", "acl", false, true, noUser},
		"deleted group":           {"bot@corp", "entry", true, true, noGroup},
		"purged group":            {"bot@pve", "acl", true, true, noGroup},
		"member that has left":    {"bot@corp", "none", true, true, noUser},
		"member of another realm": {"bot@pve", "none", true, true, whole},
		"member that stays":       {"bot@corp", "acl;entry", true, false, whole},
		"group that stays":        {"bot@pve", "none", true, false, noGroup},
		"group without use":       {"bot@pve", "acl;entry", false, false, noGroup},
	} {
		// If the same run changes the realm, only the apply can make a dry run.
		for _, isLate := range []bool{false, true} {
			t.Run(name+map[bool]string{true: " late"}[isLate], func(t *testing.T) {
				t.Parallel()
				lab := objecttest.NewLab(t)
				objecttest.LDAPRealm("corp").Send(t, lab)
				lab.Faults().SetDirectory("corp", each.directory)
				runAs(t, lab, each.user, each.byGroup)
				sync, config := lab.Manage(t, "proxmox_realm_sync"), o{"realm": "corp", "remove_vanished": each.remove}
				if isLate {
					objecttest.Imported(t, lab, "proxmox_realm", "corp").Plan(t, o{"name": "corp", "ldap": o{"server": "other.example.com", "base_dn": "dc=example", "user_attr": "uid"}})
				}
				plan, diagnostics := sync.Plan(t, config)
				if isLate || !each.refused {
					diagnostics = append(diagnostics, plan.Apply(t)...)
				}
				if failed := diagnostics.Errors().String(); each.refused != strings.Contains(failed, "lock the provider out") || !each.refused && failed != "" {
					t.Fatalf("got %s", diagnostics)
				}
				lab.Faults().SetDirectory("corp", whole)
				lab.NextRun(t)
				objecttest.Settle(t, lab, sync, o{"realm": "corp", "scope": "users"})
			})
		}
	}
}

func TestRealmSyncNamesMembersOfOtherRealms(t *testing.T) {
	t.Parallel()
	lab, sync := syncedLab(t)
	objecttest.Post(t, lab, "/access/users", byhand.Params{"userid": "eve@pve", "groups": "ops-corp"})
	lab.Faults().SetDirectory("corp", pvelab.Directory{Users: []string{"ann", "bob"}, Groups: map[string][]string{"ops": {"bob"}}})
	sync.Run(t, protocol.Step{Config: o{"realm": "corp"}}).Planning.Single(t, "eve@pve leaves ops-corp")
}

func TestRealmSyncOfAnUnknownRealmWarns(t *testing.T) {
	t.Parallel()
	lab, _ := syncedLab(t)
	lab.Manage(t, "proxmox_realm_sync").Save(t, protocol.Step{Config: corpSync, Unknown: []string{"realm"}}).Planning.Single(t, "may remove")
}
