package resources_test

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var deployToken = protocol.Object{"user_id": "terraform@pve", "name": "deploy"}

func TestTokenKeepsTheExpiryOfThePolicy(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	options := objecttest.Created(t, lab, "proxmox_cluster_options", protocol.Object{
		"token_policy": protocol.Object{"max_lifetime_seconds": 864000, "default_to_max_lifetime": true},
	})
	token := objecttest.Created(t, lab, "proxmox_user_token", deployToken)
	objecttest.Settle(t, lab, token, deployToken.With(t, "comment", "Edited"))
	rotated := deployToken.With(t, "rotate_when", "2")
	if saved := token.Run(t, protocol.Step{Config: rotated}); len(saved.Diagnostics()) > 0 {
		t.Fatal(saved.Diagnostics())
	}
	objecttest.WantSettled(t, lab, token, rotated)
	if token.State["expires_at"] == nil {
		t.Error("the state does not show the expiry")
	}

	objecttest.Settle(t, lab, options, nil)
	objecttest.Settle(t, lab, token, rotated)
	token.State.Want(t, protocol.Object{"expires_at": nil})
}

func TestTokenUnderAPolicyThatRequiresAnExpiry(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	old := objecttest.Created(t, lab, "proxmox_user_token", deployToken)
	objecttest.Put(t, lab, "/cluster/options", byhand.Params{"token-policy": "require-expiry=1,disallow-expiry-extension=1,require-privilege-separation=1"})
	objecttest.Settle(t, lab, old, deployToken.With(t, "comment", "Older than the policy"))

	token, config := lab.Manage(t, "proxmox_user_token"), deployToken.With(t, "name", "other")
	token.Apply(t, config).Single(t, "requires an expiration date")
	lab.NextRun(t)
	expiring := config.With(t, "expires_at", time.Now().AddDate(1, 0, 0).Format(time.RFC3339))
	objecttest.Settle(t, lab, token, expiring)
	token.Apply(t, config).Single(t, "does not allow extending")
	token.Apply(t, expiring.With(t, "privilege_separation", false)).Single(t, "requires privilege separation")
}

func TestPrivilegesForATokenWithoutSeparation(t *testing.T) {
	t.Parallel()
	unseparated := deployToken.With(t, "privilege_separation", false)
	older := objecttest.LabOf(t, "9.2")
	older.Restrict(t, map[string]string{"/access": "User.Modify"})
	wantApplied := func(said protocol.Diagnostics) {
		t.Helper()
		if len(said) > 0 {
			t.Fatal(said)
		}
	}
	wantApplied(older.Manage(t, "proxmox_user_token").Apply(t, unseparated))

	lab := objecttest.LabOf(t, "9.3")
	token := lab.Manage(t, "proxmox_user_token")
	lab.Restrict(t, map[string]string{"/access": "User.Modify"})
	wantApplied(token.Apply(t, deployToken))
	_, said := token.Plan(t, unseparated)
	said.Single(t, "Permissions.Modify", "Realm.AllocateUser", "/access/realm/pve")

	lab.Restrict(t, map[string]string{"/access": "User.Modify Realm.AllocateUser", "/": "Permissions.Modify"})
	wantApplied(token.Apply(t, unseparated))
	objecttest.WantSettled(t, lab, token, unseparated)

	lab.SetPassword("terraform@pve", "in person")
	objecttest.Put(t, lab, "/access/acl", byhand.Params{"path": "/access", "roles": "PVEUserAdmin", "users": "terraform@pve"})
	lab.Reconfigure(t, protocol.Object{"token_id": nil, "token_secret": nil, "username": "terraform@pve", "password": "in person"})
	objecttest.Settle(t, lab, token, unseparated.With(t, "comment", "By its own user"))
}

func TestUnreadableTokenPolicyFailsNoPlan(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	objecttest.Put(t, lab, "/cluster/options", byhand.Params{"token-policy": "max-lifetime=864000,default-to-max-lifetime=1"})
	token := objecttest.Created(t, lab, "proxmox_user_token", deployToken)
	lab.NextRun(t)
	lab.InjectFault(t, pvelab.Fault{Path: "/cluster/options", Status: 500, Text: "unreadable", Times: -1})
	saved := token.Save(t, protocol.Step{Config: deployToken})
	if saved.Verb != protocol.NoOp {
		t.Fatalf("got %s: %s", saved.Verb, saved.Planning)
	}
	saved.Planning.Single(t, "keeps its expiry", "unreadable")
}

func TestOlderVersionsAreNotAskedForATokenPolicy(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"8.4", "9.2"} {
		lab := objecttest.LabOf(t, version)
		token := objecttest.Created(t, lab, "proxmox_user_token", deployToken.With(t, "expires_at", "2099-01-01T00:00:00Z"))
		objecttest.Settle(t, lab, token, deployToken)
		token.State.Want(t, protocol.Object{"expires_at": nil})
		if reads := lab.Counters().Snapshot().Requests["GET /cluster/options"]; reads != 0 {
			t.Errorf("%s: the cluster's options were read %d times", version, reads)
		}
	}
}
