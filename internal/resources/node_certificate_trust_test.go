package resources_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const lockedOut = "may lock the provider out of the node"

func uploadOf(node, certificate, key string) o {
	return o{"node": node, "uploaded": o{"certificate": certificate, "private_key_wo": key}}
}

func TestCertificateLockoutWarning(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	own, key := objecttest.SelfSigned(t, "pve1.example.com")
	misnamed, otherKey := objecttest.SelfSigned(t, "other.example.com")
	upload, order := uploadOf("pve1", own, key), objecttest.With(objecttest.CertificateCourse.Config, o{"node": "pve1"})
	plan, _ := lab.Manage(t, objecttest.CertificateCourse.Kind).Plan(t, upload)
	var files []struct{ Filename, Fingerprint string }
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/certificates/info", nil, &files))
	pinned, cluster := files[1].Fingerprint, string(lab.CAPEM())
	id, secret := lab.Token("full")
	for name, each := range map[string]struct {
		trust, config o
		says          string
	}{
		"another authority":     {o{"ca_pem": cluster}, upload, "unknown authority"},
		"a trusted authority":   {o{"ca_pem": cluster + own}, upload, ""},
		"another name":          {o{"ca_pem": cluster + misnamed}, uploadOf("pve1", misnamed, otherKey), "127.0.0.1"},
		"another node":          {o{"ca_pem": cluster}, uploadOf("pve2", own, key), ""},
		"another fingerprint":   {o{"tls_fingerprint": pinned}, upload, plan.After["fingerprint"].(string)},
		"a pinned fingerprint":  {o{"tls_fingerprint": pinned + "," + plan.After["fingerprint"].(string)}, upload, ""},
		"an order, by address":  {o{"ca_pem": cluster}, order, "will not have that name"},
		"an order, when pinned": {o{"tls_fingerprint": pinned}, order, "each ACME order and renewal"},
	} {
		if diagnostics := lab.Configure(t, objecttest.With(o{"endpoint": lab.URL(), "token_id": id, "token_secret": secret}, each.trust)); len(diagnostics.Errors()) != 0 {
			t.Fatal(diagnostics)
		}
		_, diagnostics := lab.Manage(t, objecttest.CertificateCourse.Kind).Plan(t, each.config)
		if each.says != "" {
			diagnostics.Single(t, lockedOut, each.says)
		} else if len(diagnostics) != 0 {
			t.Errorf("%s: %s", name, diagnostics)
		}
	}
}

func TestCertificateOrderedOnlyWhenChanged(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	objecttest.Register(t, lab)
	config := objecttest.CertificateCourse.Config
	object := objecttest.Created(t, lab, objecttest.CertificateCourse.Kind, config)
	first := object.State["fingerprint"]
	for _, change := range []o{{"timeouts": o{"update": "9m"}}, {"acme": objecttest.With(config.At(t, "acme"), o{"account": "default"})}, nil} {
		if objecttest.Settle(t, lab, object, objecttest.With(config, change)); object.State["fingerprint"] != first {
			t.Errorf("%v ordered a new certificate", change)
		}
	}
}

func TestUploadedCertificateBesideACMESettings(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	certificate, key := objecttest.SelfSigned(t, "other.example.com")
	config := uploadOf("pve2", certificate, key)
	object := objecttest.Created(t, lab, objecttest.CertificateCourse.Kind, config)
	for _, left := range []byhand.Params{{"acme": "account=work"}, {"acmedomain0": "old.example.com"}} {
		objecttest.Put(t, lab, "/nodes/pve2/config", left)
		if imported := objecttest.ImportInNextRun(t, lab, objecttest.CertificateCourse.Kind, "pve2"); imported.State["acme"] != nil {
			t.Errorf("with the node settings %v the import gives %v, want no acme", left, imported.State)
		}
	}
	objecttest.Put(t, lab, "/nodes/pve2/config", byhand.Params{"acmedomain0": "other.example.com"})
	objecttest.WantSettled(t, lab, object, config)
}
