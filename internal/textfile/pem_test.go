package textfile_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"math/big"
	"os"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/textfile"
)

func encoded(content string) string { return base64.StdEncoding.EncodeToString([]byte(content)) }

func derOf(text string) string {
	found, _ := pem.Decode([]byte(text))
	return string(found.Bytes)
}

// issued returns a certificate for the key of [pair].
func issued(t *testing.T, subject, issuer string) string {
	t.Helper()
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	named := func(name string) *x509.Certificate {
		return &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}}
	}
	der, err := x509.CreateCertificate(rand.Reader, named(subject), named(issuer), private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	return block("CERTIFICATE", der, nil)
}

func TestFaultsOfAChainAreFound(t *testing.T) {
	t.Parallel()
	root, leaf := issued(t, "root", "root"), issued(t, "leaf", "root")
	lines := strings.SplitAfter(root, "\n")
	for name, damaged := range map[string]string{
		"no end": root[:100] + "\n", "no beginning": root[100:], "a line is missing": lines[0] + strings.Join(lines[2:], ""),
	} {
		if got, _ := textfile.Certificates(leaf + damaged); got != leaf || !textfile.HasDamagedCertificate(leaf+damaged) {
			t.Errorf("%s: the damage is not found", name)
		}
	}
	if !textfile.BeginsWithIssuer(root+leaf) || textfile.BeginsWithIssuer(leaf+root) || textfile.BeginsWithIssuer(root+root) {
		t.Error("the order is misjudged")
	}
}

func TestContentInPlaceOfAPathIsNotEchoed(t *testing.T) {
	t.Parallel()
	certificate, key := pair(t)
	for _, content := range []string{key, certificate, encoded(key), encoded(derOf(key)), "a@pve!b=01234567-89ab-cdef-0123-456789abcdef"} {
		if _, err := textfile.Read(content); err == nil || err.Error() != "the setting must be a file path, not the file's content" {
			t.Errorf("%.20q is echoed", content)
		}
	}
	if _, err := textfile.Read("missing.pem"); !os.IsNotExist(err) {
		t.Error(err)
	}
}
