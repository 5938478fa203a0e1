package node_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestFailedOrderIsRepeated(t *testing.T) {
	t.Parallel()
	one, two := o{"domain": "pve2.example.com"}, o{"domain": "pve.example.com"}
	config := o{"node": "pve2", "acme": o{"domains": []any{one, two}}}
	otherAccount, fewerDomains := config.With(t, "acme.account", "work"), config.With(t, "acme.domains", []any{one})
	otherChallenge := config.With(t, "acme.domains", []any{one, two.With(t, "alias", "challenges.example.com")})
	for name, each := range map[string]struct {
		failed o
		lost   bool
		next   protocol.Step
	}{
		"another account":   {otherAccount, false, protocol.Step{Config: otherAccount}},
		"a removed domain":  {fewerDomains, false, protocol.Step{Config: fewerDomains}},
		"another challenge": {otherChallenge, false, protocol.Step{Config: otherChallenge}},
		"a lost response":   {otherAccount, true, protocol.Step{Config: otherAccount}},
		"without a refresh": {fewerDomains, false, protocol.Step{Config: fewerDomains, NoRefresh: true}},
		"taken back":        {fewerDomains, false, protocol.Step{Config: config}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := objecttest.NewLab(t)
			objecttest.Register(t, lab)
			lab.LoginAsRoot(t)
			objecttest.Created(t, lab, objecttest.AccountCourse.Kind, objecttest.AccountCourse.Config)
			certificate := objecttest.Created(t, lab, "proxmox_certificate", config)
			old := certificate.State["fingerprint"]

			labtest.InjectTask(t, lab.Lab, pvelab.TaskFault{Type: "acmenewcert", Exit: "validation failed"})
			if each.lost {
				lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/acme/certificate", Drop: pvelab.DropAfter})
			}
			certificate.Run(t, protocol.Step{Config: each.failed}).Applying.Errors().Single(t, "validation failed")
			if !each.next.NoRefresh {
				certificate.Refresh(t) // A refreshed state must remember it too.
			}

			next := certificate.Run(t, each.next)
			if next.Verb != protocol.Update || len(next.Diagnostics().Errors()) != 0 || certificate.State["fingerprint"] == old {
				t.Errorf("no certificate was ordered: %s %s", next.Verb, next.Diagnostics())
			}
			certificate.WantSettled(t, each.next)
		})
	}
}

// The state has only the domains that the certificate has.
func TestRemovalOfADomainThatWasNotOrderedIsNamed(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Register(t, lab)
	lab.LoginAsRoot(t)
	one, two := o{"domain": "pve2.example.com"}, o{"domain": "pve.example.com"}
	config := o{"node": "pve2", "acme": o{"domains": []any{one, two}}}
	certificate := objecttest.Created(t, lab, "proxmox_certificate", config)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve2/config", byhand.Params{"acmedomain4": "early.example.com"}, nil))
	lab.Restart(t)
	saved := certificate.Save(t, protocol.Step{Config: config.With(t, "acme.domains", []any{one})})
	saved.Planning.Warnings().Single(t, "does not show: early.example.com. ")

	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve2/config", byhand.Params{"acmedomain5": "late.example.com"}, nil))
	lab.Restart(t)
	saved.Apply(t).Warnings().WantContains(t, "early.example.com, late.example.com")
}
