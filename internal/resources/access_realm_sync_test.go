package resources_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var corpSync = o{"realm": "corp", "remove_vanished": "acl;entry"}

// syncedLab has synchronized ann, bob and the group ops. Since then, bob and ops have left the directory.
func syncedLab(t *testing.T) (*protocol.Lab, *protocol.Resource) {
	t.Helper()
	lab := objecttest.NewLab(t)
	objecttest.LDAPRealm("corp").Send(t, lab)
	lab.Faults().SetDirectory("corp", pvelab.Directory{Users: []string{"ann", "bob"}, Groups: map[string][]string{"ops": {"bob"}}})
	sync := objecttest.Created(t, lab, "proxmox_realm_sync", corpSync)
	objecttest.Put(t, lab, "/access/acl", byhand.Params{"path": "/vms", "roles": "PVEAuditor", "users": "ann@corp,bob@corp", "groups": "ops-corp"})
	lab.Faults().SetDirectory("corp", pvelab.Directory{Users: []string{"ann"}})
	return lab, sync
}

func wantSynced(t *testing.T, lab *protocol.Lab, want string) {
	t.Helper()
	var got []string
	for path, key := range map[string]string{"users": "userid", "groups": "groupid", "acl": "ugid"} {
		var all []map[string]any
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/access/"+path, nil, &all))
		for _, each := range all {
			if id := fmt.Sprint(each[key]); strings.HasSuffix(id, "corp") {
				got = append(got, path+":"+id[:3])
			}
		}
	}
	if slices.Sort(got); strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

const allSynced = "acl:ann acl:bob acl:ops groups:ops users:ann users:bob"

func TestRealmSyncNamesWhatItRemoves(t *testing.T) {
	t.Parallel()
	const entries = "role PVEAuditor of @ops-corp on /vms, role PVEAuditor of bob@corp on /vms."
	for _, each := range []struct {
		change      o
		shown, left string
	}{
		{o{"remove_vanished": "entry"}, "removes group ops-corp, user bob@corp.", "acl:ann acl:bob acl:ops users:ann"},
		{o{"remove_vanished": "entry;acl"}, "removes group ops-corp, user bob@corp, " + entries, "acl:ann users:ann"},
		{o{"remove_vanished": "acl"}, "removes " + entries, "acl:ann groups:ops users:ann users:bob"},
		{o{"remove_vanished": nil, "scope": "users"}, "removes user bob@corp.", "acl:ann acl:bob acl:ops groups:ops users:ann"},
		{o{"remove_vanished": "none", "scope": "users"}, "", allSynced},
		{o{"remove_vanished": "none"}, "", allSynced},
		{o{"dry_run": true}, "", allSynced},
		{o{"timeouts": o{"update": "9m"}}, "", allSynced},
	} {
		lab, sync := syncedLab(t)
		objecttest.Put(t, lab, "/access/domains/corp", byhand.Params{"sync-defaults-options": "remove-vanished=entry"})
		objecttest.WantSettled(t, lab, sync, corpSync)
		step := protocol.Step{Config: objecttest.With(corpSync, each.change)}
		saved := sync.Save(t, step)
		if each.shown != "" {
			saved.Planning.Single(t, "sync removes", each.shown)
		} else if len(saved.Planning) != 0 {
			t.Errorf("%v: %s", each.change, saved.Planning)
		}
		wantSynced(t, lab, allSynced)
		saved.Apply(t)
		wantSynced(t, lab, each.left)
		sync.WantSettled(t, step)
	}
}

func TestAccRealmSyncSavedPlanRemovesNoOtherUser(t *testing.T) {
	target := acctest.OnlyLab(t, "needs a directory")
	realm := objecttest.LDAPRealm("corp")
	acctest.Must(t, target.Hand.Call(t.Context(), realm.Method, realm.Path, realm.Params, nil))
	acctest.Must(t, target.Hand.Call(t.Context(), http.MethodPost, "/access/users", byhand.Params{"userid": "ann@corp"}, nil))
	target.Lab.Faults().SetDirectory("corp", pvelab.Directory{Users: []string{"ann"}})
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+`resource "proxmox_realm_sync" "it" {
  realm           = "corp"
  remove_vanished = "entry"
}`))
	acctest.MustRun(t, workspace, "plan", "-out=saved")
	target.Lab.Faults().SetDirectory("corp", pvelab.Directory{})
	if _, err := workspace.Run(t.Context(), "apply", "saved"); err == nil {
		t.Fatal("the apply has removed a user that the plan did not show")
	}
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), "user ann@corp")
	acctest.EmptyPlan(t, workspace)
}

func TestRealmSyncWithoutADryRun(t *testing.T) {
	t.Parallel()
	lab, sync := syncedLab(t)
	again := protocol.Step{Config: objecttest.With(corpSync, o{"triggers": o{"run": "2"}, "scope": "users"})}
	lab.Faults().SetDirectory("corp", pvelab.Directory{Down: true})
	sync.Run(t, again).Planning.Errors().Single(t, "Connection refused")

	lab.Faults().SetDirectory("corp", pvelab.Directory{Users: []string{"ann"}})
	realm := objecttest.ImportInNextRun(t, lab, "proxmox_realm", "corp")
	realm.Save(t, protocol.Step{Config: o{"name": "corp", "ldap": o{"server": "other.example.com", "base_dn": "dc=example", "user_attr": "uid"}}})
	saved := sync.Save(t, again)
	saved.Planning.Single(t, "may remove", "user ann@corp, user bob@corp")
	saved.Apply(t)
	wantSynced(t, lab, "acl:ann acl:ops groups:ops users:ann")
	sync.WantSettled(t, again)
}

func TestRealmSyncWarnsOfGroupsWithPermissions(t *testing.T) {
	t.Parallel()
	lab, sync := syncedLab(t)
	lab.Faults().SetDirectory("corp", pvelab.Directory{Users: []string{"ann", "bob"}, Groups: map[string][]string{"ops": {"ann"}}})
	sync.Run(t, protocol.Step{Config: o{"realm": "corp"}}).Planning.Single(t, "may take permissions", "ops-corp")
}

func TestRealmSyncIsMovedWithoutRunning(t *testing.T) {
	t.Parallel()
	lab, _ := syncedLab(t)
	for _, from := range []string{"proxmox_virtual_environment_realm_sync", "proxmox_realm_sync"} {
		lab.NextRun(t)
		sync, diagnostics := lab.Move(t, from, "proxmox_realm_sync", `{"id": "corp", "realm": "corp", "scope": null, "remove_vanished": "acl;entry", "enable_new": false}`)
		if len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		objecttest.WantSettled(t, lab, sync, objecttest.With(corpSync, o{"enable_new": false}))
		objecttest.Settle(t, lab, sync, nil)
	}
	wantSynced(t, lab, allSynced)
}

func TestRealmSyncNamesWhatItSkips(t *testing.T) {
	t.Parallel()
	lab, long := objecttest.NewLab(t), strings.Repeat("a", 60)
	lab.Faults().SetDirectory("corp", pvelab.Directory{Users: []string{"ann", "Bob Smith", long}, Groups: map[string][]string{"Domain Admins": {"ann"}}})
	skipped := []string{`user "Bob Smith"`, `user "` + long, `group "Domain Admins"`}
	// A realm of the same run allows no dry run in the plan.
	lab.Manage(t, "proxmox_realm").Apply(t, o{"name": "corp", "ldap": o{"server": "dc", "base_dn": "dc=example", "user_attr": "uid"}})
	sync := lab.Manage(t, "proxmox_realm_sync")
	sync.Apply(t, corpSync).Single(t, skipped...)
	wantSynced(t, lab, "users:ann")
	objecttest.WantSettled(t, lab, sync, corpSync)
	sync.Run(t, protocol.Step{Config: corpSync.With(t, "triggers", o{"run": "2"})}).Planning.Single(t, skipped...)
}

func TestGroupDNIsManagedOnlyIfConfigured(t *testing.T) {
	t.Parallel()
	lab, config := objecttest.NewLab(t), o{"name": "corp", "ldap": o{"server": "dc", "base_dn": "dc=example", "user_attr": "uid"}}
	realm := objecttest.Created(t, lab, "proxmox_realm", config)
	objecttest.Put(t, lab, "/access/domains/corp", byhand.Params{"group_dn": "ou=theirs"})
	want := func(config o, dn any) {
		t.Helper()
		said := realm.Run(t, protocol.Step{Config: config}).Diagnostics()
		if got := objecttest.StoredObject(t, lab, "/access/domains/corp")["group_dn"]; got != dn {
			t.Errorf("group_dn is %v, want %v: %s", got, dn, said)
		}
	}
	want(config.With(t, "ldap.port", 1389), "ou=theirs")
	want(config.With(t, "ldap.group_dn", "ou=groups"), "ou=groups")
	want(config, nil)
}
