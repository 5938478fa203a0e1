package resources_test

import (
	"encoding/pem"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/textfile"
)

func TestCertificateFilesAsSaved(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	certificate, key := objecttest.SelfSigned(t, "pve2.example.com")
	config := func(certificate, key string) o {
		return o{"node": "pve2", "uploaded": o{"certificate": certificate, "private_key_wo": key}}
	}
	object := lab.Manage(t, "proxmox_certificate")
	encrypted := string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte("sealed")}))
	for want, refused := range map[string]o{
		"uploaded.certificate: this is a private key": config(certificate+key, certificate+key),
		"is encrypted with a passphrase":              config(certificate, encrypted),
		"contains no private key":                     config(certificate, certificate),
	} {
		plan, diagnostics := object.Plan(t, refused)
		if plan != nil || !diagnostics.Contains(want) || diagnostics.Contains(strings.Split(key, "\n")[1]) {
			t.Errorf("want %q: %s", want, diagnostics)
		}
	}
	objecttest.Settle(t, lab, object, config(textfile.BOM+certificate, textfile.BOM+key))
	objecttest.Settle(t, lab, object, nil)
	objecttest.Settle(t, lab, object, config(certificate, certificate+key))
	if plan, diagnostics := object.Plan(t, config(certificate+certificate[:100], key)); plan == nil || !diagnostics.Contains("of the chain is not uploaded") {
		t.Errorf("a truncated chain: %s", diagnostics)
	}
}
