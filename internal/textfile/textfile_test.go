package textfile_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"math/big"
	"strings"
	"testing"
	"unicode/utf16"

	"terraform-provider-proxmox/internal/textfile"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var raw []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		raw = order.AppendUint16(raw, unit)
	}
	return string(raw)
}

// encodings returns the text in each encoding that editors and shells save it in.
func encodings(text string) map[string]string {
	windows := strings.ReplaceAll(text, "\n", "\r\n") + "\r\n"
	return map[string]string{
		"clean": text, "CRLF": windows, "BOM": textfile.BOM + windows,
		"UTF-16LE": inUTF16(binary.LittleEndian, textfile.BOM+windows), "UTF-16BE": inUTF16(binary.BigEndian, textfile.BOM+windows),
	}
}

func TestValuesAsSavedAndPasted(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		read  func(string) string
		want  string
		forms []string
	}{
		{textfile.Value, "6f1c", []string{"6f1c", " 6f1c\t\u00a0"}},
		{textfile.Value, `"6f1c"`, []string{`"6f1c"`}},
		{func(text string) string { return textfile.Bare(textfile.Decode(text)) }, `a "b"`, []string{`a "b"`, `"a "b""`, ` “a "b"” `, `a "b"` + "\u200b\x1a"}},
		{textfile.Password, ` "pä𝄞ß" `, []string{` "pä𝄞ß" `}},
		{textfile.Token, "a@pve!b=c", []string{"a@pve!b=c", "PVEAPIToken=a@pve!b=c", "Authorization: PVEAPIToken=a@pve!b=c"}},
		{textfile.Fingerprint, "AB:CD", []string{"AB:CD", "sha256 Fingerprint=AB:CD", "SHA256 Fingerprint=AB:CD", "SHA256:AB:CD", "Fingerprint (sha256): AB:CD"}},
	} {
		for _, form := range test.forms {
			for encoding, content := range encodings(form) {
				if got := test.read(content); got != test.want {
					t.Errorf("%q in %s is read as %q", form, encoding, got)
				}
			}
		}
	}
}

func pair(t *testing.T) (certificate, key string) {
	t.Helper()
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return block("CERTIFICATE", der, nil), block("PRIVATE KEY", keyDER, nil)
}

func block(kind string, der []byte, headers map[string]string) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der, Headers: headers}))
}

func TestPEMAsSavedAndPasted(t *testing.T) {
	t.Parallel()
	certificate, key := pair(t)
	both := "Bag Attributes\n" + certificate + textfile.BOM + certificate + key
	for name, form := range map[string]string{
		"bundle": both, "indented": strings.ReplaceAll(both, "\n", "\n    "),
		"concatenated without final newlines": strings.TrimSpace(certificate) + textfile.BOM + strings.TrimSpace(certificate) + key,
	} {
		for encoding, content := range encodings(form) {
			if got, err := textfile.Certificates(content); got != certificate+certificate || textfile.HasDamagedCertificate(content) {
				t.Errorf("certificates, %s in %s: %v", name, encoding, err)
			}
			if got, err := textfile.PrivateKey(content); got != key || !textfile.HasPrivateKey(content) {
				t.Errorf("key, %s in %s: %v", name, encoding, err)
			}
		}
	}
}

func TestPEMErrorsNameTheCause(t *testing.T) {
	t.Parallel()
	certificate, key := pair(t)
	body := []byte("some bytes")
	legacy := map[string]string{"Proc-Type": "4,ENCRYPTED", "DEK-Info": "AES-256-CBC,00"}
	for _, test := range []struct {
		read          func(string) (string, error)
		content, want string
	}{
		{textfile.Certificates, key, "is a private key"},
		{textfile.Certificates, certificate[:100], "cut off"},
		{textfile.Certificates, strings.ReplaceAll(certificate, "\n", `\n`), "keep its line breaks"},
		{textfile.Certificates, block("CERTIFICATE REQUEST", body, nil), "must be PEM"},
		{textfile.Certificates, derOf(certificate), "must be PEM"},
		{textfile.Certificates, encoded(certificate), "must be PEM"},
		{textfile.Certificates, " \n", "is empty"},
		{textfile.PrivateKey, encoded(key), "must be PEM"},
		{textfile.PrivateKey, block("ENCRYPTED PRIVATE KEY", body, nil), "passphrase"},
		{textfile.PrivateKey, block("RSA PRIVATE KEY", body, legacy), "passphrase"},
		{textfile.PrivateKey, block("OPENSSH PRIVATE KEY", body, nil), "SSH key"},
		{textfile.PrivateKey, key[:50], "to its END line"},
		{textfile.PrivateKey, certificate, "no private key"},
	} {
		if _, err := test.read(test.content); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("want %q, got %v", test.want, err)
		}
	}
}

func TestHasPrivateKey(t *testing.T) {
	t.Parallel()
	certificate, key := pair(t)
	for content, want := range map[string]bool{
		encoded(key):                                 true,
		encoded(derOf(key)):                          true,
		derOf(key):                                   true,
		strings.ReplaceAll(key, "\n", `\n`):          true,
		"PuTTY-User-Key-File-3: ssh-ed25519":         true,
		"---- BEGIN SSH2 ENCRYPTED PRIVATE KEY ----": true,
		"b3BlbnNzaC1rZXktdjEAAAAABG5vbmU":            true,
		"ssh-ed25519 AAAA my private key":            false,
		certificate:                                  false,
	} {
		if textfile.HasPrivateKey(content) != want {
			t.Errorf("%.40q: want %t", content, want)
		}
	}
}
