package resources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestUploadedCertificate uploads a certificate, replaces it, and corrects drift from a manual
// upload.
func TestUploadedCertificate(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	object := lab.Manage(t, objecttest.CertificateCourse.Kind)
	config := func(version int) o {
		certificate, key := objecttest.SelfSigned(t, "pve2.example.com")
		return o{"node": "pve2", "uploaded": o{"certificate": certificate, "private_key_wo": key, "private_key_wo_version": version}}
	}
	objecttest.Settle(t, lab, object, config(1))
	second := config(2)
	objecttest.Settle(t, lab, object, second)
	others, key := objecttest.SelfSigned(t, "other.example.com")
	objecttest.Call{Method: http.MethodPost, Path: "/nodes/pve2/certificates/custom", Params: byhand.Params{"certificates": others, "key": key, "force": 1}}.Send(t, lab)
	lab.NextRun(t)
	object.Refresh(t)
	if plan, _ := object.Plan(t, second); len(plan.Changes(t)) != 1 || len(plan.Replace) != 0 {
		t.Errorf("after a manual upload the plan changes %v, want one in-place change", plan.Changes(t))
	}
	_, diagnostics := object.Plan(t, o{"node": "pve2", "uploaded": o{"certificate": "none"}})
	diagnostics.Single(t, "Invalid certificate")
	objecttest.Settle(t, lab, object, nil)
}

// TestAccountNeedsRoot expects the plan to report that only root may manage accounts.
func TestAccountNeedsRoot(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	_, diagnostics := lab.Manage(t, objecttest.AccountCourse.Kind).Plan(t, objecttest.AccountCourse.Config)
	diagnostics.Single(t, "only root@pam can", `username = "root@pam"`)
}

func TestACMEAccountIsNotReplacedForItsDefaultsOrTerms(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	lab.Faults().ACMEOmitsContacts()
	lab.LoginAsRoot(t)
	objecttest.Settle(t, lab, lab.Manage(t, objecttest.AccountCourse.Kind), objecttest.AccountCourse.Config)
	account := objecttest.Imported(t, lab, objecttest.AccountCourse.Kind, "work")
	before := lab.Counters().Snapshot()
	for _, change := range []o{
		{"directory": "https://acme-v02.api.letsencrypt.org/directory"}, {"terms_of_service": nil}, {"terms_of_service": "https://example.com/newer"}, {"contacts": []any{"b@example.com"}},
	} {
		config := objecttest.With(objecttest.AccountCourse.Config, change)
		if plan, diagnostics := account.Plan(t, config); plan == nil || len(plan.Replace) != 0 {
			t.Fatalf("%v forces a replacement: %s", change, diagnostics)
		}
		if said := account.Run(t, protocol.Step{Config: config}).Diagnostics().Without("does not change an existing ACME account").Without("keeps its value"); len(said) > 0 {
			t.Fatal(said)
		}
		account.WantSettled(t, protocol.Step{Config: config})
	}
	if calls := lab.Counters().Snapshot().Sub(before).Requests; calls["DELETE /cluster/acme/account/{name}"] != 0 || calls["PUT /cluster/acme/account/{name}"] == 0 {
		t.Errorf("the calls are %v", calls)
	}
	_, diagnostics := account.Plan(t, objecttest.With(objecttest.AccountCourse.Config, o{"directory": "https://ca.example.com/directory"}))
	diagnostics.Warnings().Single(t, "deactivates it permanently")
	_, diagnostics = account.Plan(t, objecttest.With(objecttest.AccountCourse.Config, o{"terms_of_service": "https://example.com/newest"}))
	diagnostics.Single(t, "does not change an existing ACME account")
}

func TestRepositoryIsRecognisedAsPVEDoes(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "8.4")
	lab.AddPackageSource("pve1", "mirror", "http://mirror.example.com/pve", "pve-no-subscription")
	lab.AddPackageSource("pve1", "older", "http://download.proxmox.com/debian", "pve-no-subscription")
	for _, handle := range []string{"test", "no-subscription"} {
		repository := lab.Manage(t, objecttest.RepositoryCourse.Kind)
		objecttest.Settle(t, lab, repository, o{"node": "pve1", "handle": handle})
		objecttest.Settle(t, lab, repository, o{"node": "pve1", "handle": handle, "enabled": false})
	}
	var sources struct {
		Files []struct {
			Path         string
			Repositories []struct{ Enabled int }
		}
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/apt/repositories", nil, &sources))
	if mirror := sources.Files[1]; mirror.Path != "/etc/apt/sources.list.d/mirror.sources" || mirror.Repositories[0].Enabled != 1 {
		t.Errorf("the custom mirror is %v, want it still enabled", mirror)
	}
	_, diagnostics := lab.Manage(t, objecttest.RepositoryCourse.Kind).Plan(t, o{"node": "pve1", "handle": "nosubscription"})
	diagnostics.Single(t, "Unknown package repository", "no-subscription")
}
