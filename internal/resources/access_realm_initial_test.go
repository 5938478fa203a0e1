package resources_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

var plainRealms = map[string]protocol.Object{
	"ldap": {"name": "corp", "ldap": o{"server": "ldap.example.com", "base_dn": "dc=example", "user_attr": "uid"}},
	"ad":   {"name": "corp", "ad": o{"server": "dc.example.com", "domain": "example.com"}},
}

// wantTransport checks the mode and the verify of the realm in Proxmox VE.
func wantTransport(t *testing.T, lab *protocol.Lab, want string) {
	t.Helper()
	realm := objecttest.StoredObject(t, lab, "/access/domains/corp")
	if got := fmt.Sprintf("%v %v", realm["mode"], realm["verify"]); got != want {
		t.Errorf("mode and verify are %q, want %q", got, want)
	}
}

func TestNewRealmIsEncryptedAndVerified(t *testing.T) {
	t.Parallel()
	for kind, config := range plainRealms {
		lab := objecttest.NewLab(t)
		realm := objecttest.Created(t, lab, "proxmox_realm", config)
		wantTransport(t, lab, "ldaps 1")
		objecttest.Settle(t, lab, realm, config.With(t, kind+".port", 389))
		wantTransport(t, lab, "ldap+starttls 1")
		objecttest.Settle(t, lab, realm, config.With(t, kind+".mode", "ldap").With(t, kind+".verify", false))
		wantTransport(t, lab, "ldap 0")
		objecttest.Settle(t, lab, realm, config)
		wantTransport(t, lab, "ldaps 1")

		objecttest.Put(t, lab, "/access/domains/corp", byhand.Params{"delete": "mode,verify"})
		lab.NextRun(t)
		realm.Refresh(t)
		objecttest.Settle(t, lab, realm, config)
		wantTransport(t, lab, "ldaps 1")
	}
}

func TestExistingRealmKeepsItsTransport(t *testing.T) {
	t.Parallel()
	lab, config := objecttest.NewLab(t), plainRealms["ldap"]
	objecttest.After(objecttest.LDAPRealm("corp"))(t, lab)
	objecttest.WantSettled(t, lab, objecttest.Imported(t, lab, "proxmox_realm", "corp"), config)
	realm, _ := lab.Open(t, "proxmox_realm", `{"name": "corp", "ldap": {"server": "ldap.example.com", "base_dn": "dc=example", "user_attr": "uid"}}`)
	objecttest.WantSettled(t, lab, realm, config)
	objecttest.Settle(t, lab, realm, config.With(t, "comment", "edited").With(t, "ldap.port", 389))
	wantTransport(t, lab, "<nil> <nil>")
}
