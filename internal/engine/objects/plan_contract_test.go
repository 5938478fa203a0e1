package objects_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestUpdateSendsOnlyPlannedChanges updates a user whose other attributes are ignored, or were
// changed after the plan.
func TestUpdateSendsOnlyPlannedChanges(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	user := lab.Manage(t, "proxmox_user")
	user.Run(t, protocol.Step{Config: protocol.Object{"user_id": "ann@pve", "email": "a@example.com", "first_name": "Ann"}})
	saved := user.Save(t, protocol.Step{
		Config: protocol.Object{"user_id": "ann@pve", "comment": "new", "first_name": "Ann", "last_name": "Added"}, Ignore: []string{"email", "last_name"},
	})
	objecttest.Call{Method: http.MethodPut, Path: "/access/users/ann@pve", Params: byhand.Params{"firstname": "Anna", "lastname": "Manual"}}.Send(t, lab)
	saved.Apply(t)
	stored := objecttest.StoredObject(t, lab, "/access/users/ann@pve")
	if got := fmt.Sprintln(stored["comment"], stored["email"], stored["firstname"], stored["lastname"]); got != "new a@example.com Anna Manual\n" {
		t.Errorf("PVE has %s: %s", got, saved.Diagnostics())
	}
}

func TestUnrelatedUpdateSendsNoSecrets(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := protocol.Object{"name": "chat", "webhook": protocol.Object{
		"url": "https://h.example.com/{{ secrets.path }}", "method": "post", "secrets_wo": protocol.Object{"path": "hidden"},
	}}
	target := lab.Manage(t, "proxmox_notification_target")
	target.Run(t, protocol.Step{Config: config})
	target.Run(t, protocol.Step{Config: config.With(t, "comment", "new").With(t, "webhook.secrets_wo", protocol.Object{})})
	if stored := objecttest.StoredObject(t, lab, "/cluster/notifications/endpoints/webhook/chat"); stored["comment"] != "new" || stored["secret"] == nil {
		t.Errorf("PVE has %v", stored)
	}
}

func TestSecretIsSentAgainAfterALostRequest(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := protocol.Object{"name": "dns1", "dns": protocol.Object{"api": "cf", "data_wo": "CF_Token=old", "data_wo_version": 1}}
	plugin := objecttest.Created(t, lab, "proxmox_acme_plugin", config)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/plugins/dns1", Drop: pvelab.DropBefore})
	said := plugin.Run(t, protocol.Step{Config: config.With(t, "dns.data_wo", "CF_Token=new").With(t, "dns.data_wo_version", 2)}).Diagnostics()
	if stored := objecttest.StoredObject(t, lab, "/cluster/acme/plugins/dns1"); stored["data"] != "CF_Token=new" || len(said) != 0 {
		t.Errorf("PVE has %v: %s", stored, said)
	}
}

func TestUnknownValueThatForcesReplacementIsNamed(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := protocol.Object{"name": "extra", "dir": protocol.Object{"path": "/srv/extra"}}
	storage := lab.Manage(t, "proxmox_storage")
	storage.Run(t, protocol.Step{Config: config})
	for _, unknown := range []string{"name", "dir", "dir.path"} {
		saved := storage.Save(t, protocol.Step{Config: config, Unknown: []string{unknown}})
		if saved.Planning.WantContains(t, "If "+unknown+" turns out unchanged"); saved.Verb != protocol.Update {
			t.Errorf("with an unknown %s, the plan is: %s", unknown, saved.Verb)
		}
	}
	if saved := storage.Save(t, protocol.Step{Config: config.With(t, "name", "other")}); saved.Planning.Contains("unknown until apply") {
		t.Errorf("a known change warns: %s", saved.Planning)
	}
}
