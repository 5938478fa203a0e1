package provider

import (
	"encoding/base64"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func savedAs(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	protocol.Must(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

// withoutMark returns ASCII text in UTF-16 without a byte order mark.
func withoutMark(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }

func TestFileInAnotherFormIsNamedAndNotEchoed(t *testing.T) {
	t.Parallel()

	certificate, key := clientCertificate(t, 1)
	for _, test := range []struct{ attribute, content, want string }{
		{"token_secret_file", `"` + secret + `"`, "must contain only the secret, without the token ID, quotes"},
		{"token_secret_file", withoutMark(secret), "contains a character that is not printable ASCII"},
		{"ca_file", withoutMark(certificate), "contains no certificate; it must be PEM"},
		{"ca_file", key, "is a private key"},
		{"ca_file", strings.ReplaceAll(certificate, "\n", "\r"), "contains a certificate that is cut off or damaged; it must be PEM"},
		{"client_certificate_file", strings.ReplaceAll(certificate, "\n", " "), "contains a certificate that is cut off or damaged; it must be PEM"},
		{"client_key_file", base64.StdEncoding.EncodeToString([]byte(key)), "contains no private key that can be read; it must be PEM"},
	} {
		block := protocol.Object{
			"endpoint": closedEndpoint(t), "token_id": tokenID, "token_secret_file": savedAs(t, secret),
			"client_certificate_file": savedAs(t, certificate), "client_key_file": savedAs(t, key),
		}
		file := savedAs(t, test.content)
		block[test.attribute] = file
		said := configure(t, block, nil)
		isEchoed := said.Contains(secret) || said.Contains(strings.Split(key, "\n")[1])
		if len(said.Errors()) != 1 || !said.Contains(test.attribute+": "+file+" "+test.want) || isEchoed {
			t.Errorf("%s, want %q: %s", test.attribute, test.want, said)
		}
	}
}

func TestWrongPasswordIsOneFailedLogin(t *testing.T) {
	t.Parallel()

	lab := labtest.Start(t, pvelab.Options{Speed: 1000})
	password := lab.RootPassword()
	for content, want := range map[string]string{
		`" ` + password + ` "`: "has quotes, spaces or invisible characters around it",
		password + " \n":       "has quotes, spaces or invisible characters around it",
		withoutMark(password):  "is not in UTF-8",
	} {
		before := logins(lab)
		said := configure(t, protocol.Object{"endpoint": lab.URL(), "username": "root@pam", "password_file": savedAs(t, content), "ca_pem": string(lab.CAPEM())}, nil)
		if got := logins(lab) - before; got != 1 || !said.Errors().Contains(want) || said.Contains(password) {
			t.Errorf("%d logins, want one and %q: %s", got, want, said)
		}
	}
}

func logins(lab *pvelab.Lab) (count int) {
	for _, each := range lab.Requests() {
		if each.Method == http.MethodPost && strings.HasSuffix(each.Path, "/access/ticket") {
			count++
		}
	}
	return count
}
