package resources_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
)

// impostor starts a server with a self-signed certificate for an address, valid until a given time.
// It serves nothing.
func impostor(t *testing.T, address net.IP, until time.Time) (url, ca string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	acctest.Must(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), IPAddresses: []net.IP{address}, NotBefore: until.Add(-48 * time.Hour), NotAfter: until,
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	acctest.Must(t, err)
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // Failed handshakes are expected.
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, MinVersion: tls.VersionTLS12}
	server.StartTLS()
	t.Cleanup(server.Close)

	return server.URL, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// fingerprint returns the fingerprint of an endpoint's certificate, as PVE shows it.
func fingerprint(t *testing.T, endpoint string) string {
	t.Helper()
	dialer := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} // Nothing is sent.
	connection, err := dialer.DialContext(t.Context(), "tcp", strings.TrimSuffix(strings.TrimPrefix(endpoint, "https://"), "/"))
	acctest.Must(t, err)
	secure, _ := connection.(*tls.Conn)
	sum := sha256.Sum256(secure.ConnectionState().PeerCertificates[0].Raw)
	acctest.Must(t, connection.Close())

	return strings.ReplaceAll(fmt.Sprintf("% X", sum), " ", ":")
}

// TestAccConnection_tls checks that each certificate problem has its own message, with a remedy.
func TestAccConnection_tls(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	here, tomorrow := net.IPv4(127, 0, 0, 1), time.Now().Add(24*time.Hour)
	named, namedCA := impostor(t, net.IPv4(192, 0, 2, 1), tomorrow)
	expired, expiredCA := impostor(t, here, time.Now().Add(-time.Hour))

	var configuration strings.Builder
	fmt.Fprintf(&configuration, "terraform {\n  required_providers {\n    proxmox = { source = %q }\n  }\n}\n", acctest.Source)
	for name, trust := range map[string]string{
		"pinned":  fmt.Sprintf("endpoint = %q\ntls_fingerprint = %q", target.Direct, strings.Repeat("AB", 32)),
		"unknown": fmt.Sprintf("endpoint = %q", target.Endpoint),
		"named":   fmt.Sprintf("endpoint = %q\nca_pem = <<-EOT\n%sEOT", named, namedCA),
		"expired": fmt.Sprintf("endpoint = %q\nca_pem = <<-EOT\n%sEOT", expired, expiredCA),
	} {
		fmt.Fprintf(&configuration, "provider \"proxmox\" {\nalias = %q\ntoken_id = %q\ntoken_secret = %q\n%s\n}\n"+
			"data \"proxmox_nodes\" %q {\nprovider = proxmox.%s\n}\n", name, target.TokenID, target.TokenSecret, trust, name, name)
	}
	acctest.Must(t, workspace.Write(configuration.String()))
	_, output, err := workspace.Plan(context.Background())
	if err == nil {
		t.Errorf("the plan succeeded, want the certificates rejected:\n%s", output)
	}
	acctest.OutputContains(t, output,
		"certificate is not the pinned one", fingerprint(t, target.Direct), "If the node's certificate was renewed, update tls_fingerprint",
		"certificate was signed by an unknown authority", "Set ca_file or ca_pem to the CA that signed the certificate",
		"certificate does not match the endpoint's host name", "192.0.2.1", "Use a host name from the certificate in the endpoint",
		"certificate is expired or not yet valid", "pvecm updatecerts",
	)
	if strings.Contains(output, target.TokenSecret) {
		t.Error("the token's secret is shown")
	}
}
