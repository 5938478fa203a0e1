package provider

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const headerSecret = "s3cret-of-the-proxy"

func pemOf(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func clientCertificate(t *testing.T, seed byte) (certificate, key string) {
	t.Helper()
	private := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	protocol.Must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(private)
	protocol.Must(t, err)
	return pemOf("CERTIFICATE", der), pemOf("PRIVATE KEY", keyDER)
}

// startProxy serves a lab under /pve to clients that present the certificate and the header.
func startProxy(t *testing.T, lab *pvelab.Lab, client string) *httptest.Server {
	t.Helper()
	roots, clients := x509.NewCertPool(), x509.NewCertPool()
	roots.AppendCertsFromPEM(lab.CAPEM())
	clients.AppendCertsFromPEM([]byte(client))
	target, err := url.Parse(lab.URL())
	protocol.Must(t, err)
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, DisableKeepAlives: true}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Access") != headerSecret || !strings.Contains(r.Header.Get("Cookie"), "session=1") {
			t.Errorf("%s %s lacks the configured headers", r.Method, r.URL.Path)
		}
		http.StripPrefix("/pve", forward).ServeHTTP(w, r)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: clients, MinVersion: tls.VersionTLS12}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server
}

func TestReverseProxy(t *testing.T) {
	t.Parallel()

	lab := labtest.Start(t, pvelab.Options{Speed: 1000})
	id, token := lab.Token("full")
	certificate, key := clientCertificate(t, 1)
	proxy := startProxy(t, lab, certificate)
	both := filepath.Join(t.TempDir(), "client.pem")
	protocol.Must(t, os.WriteFile(both, []byte(key+certificate), 0o600))
	base := environment{"PROXMOX_ENDPOINT": proxy.URL + "/pve", "PROXMOX_CA_PEM": pemOf("CERTIFICATE", proxy.Certificate().Raw), "PROXMOX_NODE": "pve1"}
	connect := func(block protocol.Object, more environment) (*protocol.Server, protocol.Diagnostics) {
		env := maps.Clone(base)
		maps.Copy(env, more)
		server := protocol.New(t, &proxmoxProvider{version: "test", env: env.get})
		return server, server.Configure(t, block)
	}
	for name, test := range map[string]struct {
		block protocol.Object
		env   environment
	}{
		"attributes": {block: protocol.Object{
			"endpoint": proxy.URL + "/pve/api2/json/", "token": id + "=" + token, "client_certificate_pem": certificate, "client_key_pem": key,
			"headers": protocol.Object{"x-access": headerSecret + "\n", "Cookie": "session=1", "X-Unset": nil},
		}},
		"lines and a password": {env: environment{
			"PROXMOX_USERNAME": "root@pam", "PROXMOX_PASSWORD": lab.RootPassword(), "PROXMOX_CLIENT_CERTIFICATE_FILE": both,
			"PROXMOX_HEADERS": "X-Access: " + headerSecret + "\r\nCookie: session=1\r\n",
		}},
		"JSON": {env: environment{
			"PROXMOX_TOKEN": id + "=" + token, "PROXMOX_CLIENT_CERTIFICATE_PEM": certificate, "PROXMOX_CLIENT_KEY_FILE": both,
			"PROXMOX_HEADERS": `{"X-Access": "` + headerSecret + `", "Cookie": "session=1"}`,
		}},
		"no proxy, with /api2/json": {block: protocol.Object{"endpoint": lab.URL() + "/api2/json", "token": id + "=" + token, "ca_pem": string(lab.CAPEM())}},
	} {
		server, said := connect(test.block, test.env)
		// Covers an upload, a task, and a volume ID that is escaped in the path.
		seed := server.Manage(t, "proxmox_seed_iso")
		if said = append(said, seed.Apply(t, protocol.Object{"storage": "seeds"})...); len(said) != 0 || len(seed.Apply(t, nil)) != 0 {
			t.Errorf("%s: %s", name, said)
		}
	}

	server, said := connect(protocol.Object{"token": id + "=" + token}, nil)
	if len(said) == 0 {
		_, said = server.ReadDataSource(t, "proxmox_nodes", protocol.Object{})
	}
	said.WantContains(t, "client_certificate_file")
}

func TestInvalidProxySettingsAreRejectedAndNotEchoed(t *testing.T) {
	t.Parallel()

	certificate, key := clientCertificate(t, 1)
	_, otherKey := clientCertificate(t, 2)
	for want, more := range map[string]protocol.Object{
		"carries the API token":            {"headers": protocol.Object{"authorization": headerSecret}},
		"sets itself":                      {"headers": protocol.Object{"Content-Length": "1"}},
		"a line break":                     {"headers": protocol.Object{"X-A": headerSecret + "\nX-B: c"}},
		"invalid HTTP header name":         {"headers": protocol.Object{"X-A: " + headerSecret: ""}},
		"does not include its private key": {"client_certificate_pem": certificate},
		"no client certificate":            {"client_key_pem": key},
		"does not match":                   {"client_certificate_pem": certificate, "client_key_pem": otherKey},
		"passphrase":                       {"client_certificate_pem": certificate, "client_key_pem": pemOf("ENCRYPTED PRIVATE KEY", []byte("a"))},
		"must be a file path":              {"client_certificate_pem": certificate, "client_key_file": key},
		os.DevNull + " is empty":           {"client_certificate_file": os.DevNull},
		"it must be PEM":                   {"client_certificate_pem": "MIIJQQIBAzCCCQcGCSqGSIb3DQEHAaCC"},
		"ca_file: cannot read the file: the setting must be": {"ca_file": certificate + key},
		"must differ in host or port":                        {"endpoint": closedEndpoint(t) + "/a", "fallback_endpoints": []any{"https://127.0.0.1/b", "https://127.0.0.1:443/c"}},
	} {
		block := protocol.Object{"endpoint": closedEndpoint(t), "token": tokenID + "=" + secret}
		maps.Copy(block, more)
		said := configure(t, block, nil)
		if len(said) != 1 || !said.Contains(want) || said.Contains(headerSecret) || said.Contains(strings.Split(key, "\n")[1]) {
			t.Errorf("want %q: %s", want, said)
		}
	}
}

func TestVariablesOfOtherProvidersAreNamed(t *testing.T) {
	t.Parallel()

	said := configure(t, nil, map[string]string{"PROXMOX_VE_ENDPOINT": "https://pve1", "PROXMOX_VE_API_TOKEN": tokenID + "=" + secret})
	said.WantContains(t, "PROXMOX_ENDPOINT in place of PROXMOX_VE_ENDPOINT, PROXMOX_TOKEN in place of PROXMOX_VE_API_TOKEN.")
	said = configure(t, protocol.Object{"endpoint": closedEndpoint(t)}, map[string]string{"PM_API_TOKEN_ID": tokenID, "PM_API_TOKEN_SECRET": secret})
	said.WantContains(t, "PROXMOX_TOKEN_ID in place of PM_API_TOKEN_ID, PROXMOX_TOKEN_SECRET in place of PM_API_TOKEN_SECRET.")
	if said.Contains(secret) {
		t.Error(said)
	}
}
