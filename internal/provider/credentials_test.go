package provider

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/textfile"
	"terraform-provider-proxmox/pvelab"
)

func TestEmptySettingsAreIgnoredIfOthersAreComplete(t *testing.T) {
	t.Parallel()

	pin := strings.Repeat("ab", 32)
	token := map[string]string{"PROXMOX_TOKEN_ID": tokenID, "PROXMOX_TOKEN_SECRET": secret}
	for name, test := range map[string]struct {
		block protocol.Object
		env   []map[string]string
	}{
		"variables of undefined secrets": {
			env: []map[string]string{token, {"PROXMOX_TLS_FINGERPRINT": pin, "PROXMOX_CA_FILE": "", "PROXMOX_TOKEN": " "}},
		},
		"attributes with empty defaults": {
			block: protocol.Object{"token": tokenID + "=" + secret, "username": "", "password": ""},
		},
		"the environment fills in": {
			block: protocol.Object{"token_secret": "", "tls_fingerprint": " ", "insecure": false},
			env:   []map[string]string{token, {"PROXMOX_TLS_FINGERPRINT": pin, "PROXMOX_INSECURE": "true"}},
		},
		"the system's roots": {block: protocol.Object{"ca_file": ""}, env: []map[string]string{token}},
		"a user in place of the token": {
			env: []map[string]string{{"PROXMOX_TOKEN": "", "PROXMOX_USERNAME": "ops@pve", "PROXMOX_PASSWORD": secret}},
		},
	} {
		env := map[string]string{"PROXMOX_ENDPOINT": closedEndpoint(t)}
		for _, each := range test.env {
			maps.Copy(env, each)
		}
		if said := configure(t, test.block, env); len(said) != 0 {
			t.Errorf("%s: %s", name, said)
		}
	}
}

// closedEndpoint returns the endpoint of a server that was just shut down.
func closedEndpoint(t *testing.T) string {
	t.Helper()
	server := httptest.NewServer(nil)
	server.Close()
	return "https://" + server.Listener.Addr().String()
}

// TestCredentialsInAnyEncodingAreAccepted logs in to a lab with credentials in each supported encoding.
func TestCredentialsInAnyEncodingAreAccepted(t *testing.T) {
	t.Parallel()

	lab := labtest.Start(t, pvelab.Options{Speed: 1000})
	id, key := lab.Token("full")
	ca, password := string(lab.CAPEM()), lab.RootPassword()
	file := func(content string) string {
		name := filepath.Join(t.TempDir(), "file")
		protocol.Must(t, os.WriteFile(name, []byte(content), 0o600))
		return name
	}
	bom := func(text string) string { return file(textfile.BOM + text + "\r\n") }
	utf16 := func(ascii string) string {
		return file("\xff\xfe" + strings.Join(strings.Split(ascii+"\r\n", ""), "\x00") + "\x00")
	}
	pin := strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(leafOf(t, lab))), " ", ":")
	token := id + "=" + key
	for name, env := range map[string]map[string]string{
		"BOM":                  {"TOKEN_ID": id, "TOKEN_SECRET_FILE": bom(key), "CA_FILE": bom(ca)},
		"UTF-16":               {"TOKEN_ID": id, "TOKEN_SECRET_FILE": utf16(key), "CA_FILE": utf16(ca)},
		"password with BOM":    {"USERNAME": "root@pam", "PASSWORD_FILE": bom(password), "CA_PEM": textfile.BOM + ca},
		"password in UTF-16":   {"USERNAME": "root@pam", "PASSWORD_FILE": utf16(password), "CA_FILE": file(ca)},
		"password from file()": {"USERNAME": "root@pam", "PASSWORD": textfile.BOM + password + "\r\n", "CA_PEM": ca},
		"fingerprint list":     {"TOKEN": token, "TLS_FINGERPRINT": strings.Repeat("ab", 32) + ",\r\n\r\n" + pin + ","},
		"prefixes":             {"TOKEN": "PVEAPIToken=" + token, "TLS_FINGERPRINT": "sha256 Fingerprint=" + pin},
		"two fingerprints":     {"TOKEN": token, "TLS_FINGERPRINT": "SHA256 Fingerprint=" + strings.Repeat("ab", 32) + "\r\nSHA256 Fingerprint=" + pin},
	} {
		full := environment{"PROXMOX_ENDPOINT": lab.URL()}
		for variable, value := range env {
			full["PROXMOX_"+variable] = value
		}
		server := protocol.New(t, &proxmoxProvider{version: "test", env: full.get})
		said := server.Configure(t, nil)
		if len(said) == 0 {
			_, said = server.ReadDataSource(t, "proxmox_nodes", protocol.Object{})
		}
		if len(said) != 0 {
			t.Errorf("%s: %s", name, said)
		}
	}
	said := configure(t, protocol.Object{"endpoint": lab.URL(), "username": "root@pam", "password_file": file("# root\n" + password), "ca_pem": ca + ca[:100]}, nil)
	said.WantContains(t, "The password has several lines")
	said.WantContains(t, "ca_pem contains a certificate that is cut off")
}

// leafOf returns the certificate that the lab presents.
func leafOf(t *testing.T, lab *pvelab.Lab) []byte {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(lab.CAPEM())
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}
	conn, err := dialer.DialContext(t.Context(), "tcp", strings.TrimPrefix(lab.URL(), "https://"))
	protocol.Must(t, err)
	defer func() { _ = conn.Close() }()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Raw
}

func TestPrivateKeyAsSSHKeyIsRejectedAndNotEchoed(t *testing.T) {
	t.Parallel()

	const body = "bm90IGEgcmVhbCBrZXk"
	keys := protocol.Object{"ssh_keys": []any{"-----BEGIN OPENSSH PRIVATE KEY-----\n" + body + "\n-----END OPENSSH PRIVATE KEY-----\n"}}
	with := func(more protocol.Object) protocol.Object {
		maps.Copy(more, keys)
		return more
	}
	server := protocol.New(t, New("test")())
	for _, test := range []struct {
		kind   string
		config protocol.Object
	}{
		{"proxmox_vm", protocol.Object{"name": "a", "cloud_init": keys}},
		{"proxmox_vm", protocol.Object{"name": "a", "seed": with(protocol.Object{"storage": "seeds"})}},
		{"proxmox_template", protocol.Object{"name": "a", "cloud_init": keys}},
		{"proxmox_container", with(protocol.Object{"hostname": "a"})},
		{"proxmox_seed_iso", with(protocol.Object{"storage": "seeds"})},
	} {
		plan, said := server.Manage(t, test.kind).Plan(t, test.config)
		if plan != nil || !said.Contains("ssh_keys[0]: this is a private key") || said.Contains(body) {
			t.Errorf("%s: %s", test.kind, said)
		}
		for _, each := range said {
			if strings.Contains(protocol.Path(each), "ssh_keys") {
				t.Errorf("%s: the CLI would print the source lines of %s", test.kind, protocol.Path(each))
			}
		}
	}
}

func TestSSHKeyWithBOMGivesTheSameSeed(t *testing.T) {
	t.Parallel()

	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEGhmjZRhwJ4XvXtEJ4HZmBHsyr6gvz6Yx4xYtK7sEzk"
	lab := protocol.NewLab(t, New("test")(), "full", protocol.Object{"defaults": protocol.Object{"node": "pve1"}})
	seed := lab.Manage(t, "proxmox_seed_iso")
	var digests []any
	for _, form := range []string{key, textfile.BOM + key + "\r\n", `"` + key + `"`} {
		if said := seed.Apply(t, protocol.Object{"storage": "seeds", "ssh_keys": []any{form}}); len(said) != 0 {
			t.Fatal(said)
		}
		digests = append(digests, seed.State["sha256"])
	}
	if digests[0] != digests[1] || digests[0] != digests[2] {
		t.Errorf("the seeds differ: %v", digests)
	}
}
