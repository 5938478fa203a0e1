package proxmox

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// certificate creates a self-signed certificate with a host name and an expiry time.
func certificate(t *testing.T, name string, until time.Time) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: until.Add(-48 * time.Hour), NotAfter: until, IsCA: true, BasicConstraintsValid: true,
	}
	if name == "127.0.0.1" {
		template.DNSNames, template.IPAddresses = nil, []net.IP{net.IPv4(127, 0, 0, 1)}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}
}

// withCertificate serves versions over TLS and counts resumed sessions.
func withCertificate(t *testing.T, c tls.Certificate) (pve *recordedPVE, resumed *atomic.Int32) {
	t.Helper()
	resumed = &atomic.Int32{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS.DidResume {
			resumed.Add(1)
		}
		_, _ = fmt.Fprintf(w, `{"data":%s}`, versionData)
	}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // Failed handshakes are expected.
	server.TLS = &tls.Config{Certificates: []tls.Certificate{c}, MinVersion: tls.VersionTLS12}
	server.StartTLS()
	t.Cleanup(server.Close)
	return &recordedPVE{Server: server}, resumed
}

func TestTrust(t *testing.T) {
	t.Parallel()
	good := certificate(t, "127.0.0.1", time.Now().Add(24*time.Hour))
	sum := sha256.Sum256(good.Certificate[0])
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, caPEM(good.Leaf), 0o600); err != nil {
		t.Fatal(err)
	}
	other := hex.EncodeToString(make([]byte, sha256.Size))
	tests := map[string]struct {
		certificate tls.Certificate
		trust       func(*Options)
		problem     string
		remedy      string
	}{
		"CA":                          {good, func(o *Options) { o.CAPEM = caPEM(good.Leaf) }, "", ""},
		"CA file":                     {good, func(o *Options) { o.CAFile = file }, "", ""},
		"fingerprint":                 {good, func(o *Options) { o.Fingerprint = fingerprint(sum) }, "", ""},
		"plain, lower case":           {good, func(o *Options) { o.Fingerprint = hex.EncodeToString(sum[:]) }, "", ""},
		"insecure":                    {good, func(o *Options) { o.Insecure = true }, "", ""},
		"system roots":                {good, func(*Options) {}, "unknown authority", "ca_file"},
		"error shows the fingerprint": {good, func(*Options) {}, fingerprint(sum), "tls_fingerprint"},
		"wrong fingerprint":           {good, func(o *Options) { o.Fingerprint = other }, fingerprint(sum), "another server is responding"},
		"wrong name":                  wrongName(t),
		"expired":                     expired(t),
		"not yet valid":               notYetValid(t),
		"pinned and expired": {
			certificate(t, "elsewhere", time.Now().Add(-time.Hour)), nil, "", "",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			trust := test.trust
			if trust == nil {
				trust = func(o *Options) { o.Fingerprint = fingerprint(sha256.Sum256(test.certificate.Certificate[0])) }
			}
			pve, _ := withCertificate(t, test.certificate)
			c := pve.client(t, func(o *Options) { o.CAPEM = nil }, trust)
			_, err := c.Cluster.Version(t.Context())
			if test.problem == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			refused, isRefused := errors.AsType[*apierrors.TLSError](err)
			if !isRefused || !strings.Contains(refused.Problem, test.problem) || !strings.Contains(refused.Remedy, test.remedy) {
				t.Errorf("error %v", err)
			}
			if apierrors.IsUnavailable(err) || apierrors.CanResendChange(err) {
				t.Error("an untrusted certificate is treated as an unreachable node")
			}
		})
	}
}

// TestPinnedEndpoints checks that one certificate can be pinned per endpoint, since each node has
// its own.
func TestPinnedEndpoints(t *testing.T) {
	t.Parallel()
	here, there := certificate(t, "127.0.0.1", time.Now().Add(time.Hour)), certificate(t, "127.0.0.1", time.Now().Add(time.Hour))
	sum := func(c tls.Certificate) string { return fingerprint(sha256.Sum256(c.Certificate[0])) }
	first, _ := withCertificate(t, here)
	second, _ := withCertificate(t, there)
	open := func(pins string) *Client {
		return second.client(t, func(o *Options) {
			o.Endpoint, o.FallbackEndpoints = first.URL, []string{second.URL}
			o.CAPEM, o.Fingerprint = nil, pins
		})
	}
	both, one := open(sum(here)+", "+sum(there)), open(sum(here))
	for _, c := range []*Client{both, one} {
		if _, err := c.Cluster.Version(t.Context()); err != nil {
			t.Error(err)
		}
	}
	first.Close()
	if err := both.Pools.Create(t.Context(), "x", ""); err != nil {
		t.Errorf("the other endpoint: %v", err)
	}
	var refused *apierrors.TLSError
	if err := one.Pools.Create(t.Context(), "x", ""); !errors.As(err, &refused) || !strings.Contains(refused.Remedy, "those of all endpoints") {
		t.Errorf("one pin for two endpoints: %v", err)
	}
}

type trustTest = struct {
	certificate tls.Certificate
	trust       func(*Options)
	problem     string
	remedy      string
}

func wrongName(t *testing.T) trustTest {
	c := certificate(t, "pve1.example.com", time.Now().Add(time.Hour))
	return trustTest{c, func(o *Options) { o.CAPEM = caPEM(c.Leaf) }, "127.0.0.1", "host name from the certificate"}
}

func expired(t *testing.T) trustTest {
	c := certificate(t, "127.0.0.1", time.Now().Add(-time.Hour))
	return trustTest{c, func(o *Options) { o.CAPEM = caPEM(c.Leaf) }, "expired", "clock"}
}

func notYetValid(t *testing.T) trustTest {
	c := certificate(t, "127.0.0.1", time.Now().Add(48*time.Hour+10*time.Minute))
	from := c.Leaf.NotBefore
	return trustTest{c, func(o *Options) { o.CAPEM = caPEM(c.Leaf) }, "not valid before " + from.UTC().Format(time.DateTime) + " UTC", "check the node's clock"}
}

func TestPlainHTTPServer(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	o := Options{Endpoint: strings.Replace(server.URL, "http:", "https:", 1), TokenID: testTokenID, TokenSecret: testSecret, Clock: newFakeClock()}
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Cluster.Version(t.Context())
	refused, isRefused := errors.AsType[*apierrors.TLSError](err)
	if !isRefused || !strings.Contains(refused.Problem, "does not speak TLS") {
		t.Errorf("error %v", err)
	}
}

// TestSessionsAreResumed checks TLS session resumption, which matters because PVE closes the
// connection after every protected call. Pinning must also work for resumed sessions.
func TestSessionsAreResumed(t *testing.T) {
	t.Parallel()
	c := certificate(t, "127.0.0.1", time.Now().Add(time.Hour))
	pve, resumed := withCertificate(t, c)
	client := pve.client(t, func(o *Options) {
		o.CAPEM, o.Fingerprint = nil, fingerprint(sha256.Sum256(c.Certificate[0]))
	})
	for range 3 {
		if err := client.Pools.Create(t.Context(), "x", ""); err != nil {
			t.Fatal(err)
		}
	}
	if n := resumed.Load(); n != 2 {
		t.Errorf("%d of the 2 later connections resumed a session", n)
	}
}

// fingerprint formats a fingerprint like openssl.
func fingerprint(sum [sha256.Size]byte) string {
	return strings.TrimSuffix(regexp.MustCompile("..").ReplaceAllString(strings.ToUpper(hex.EncodeToString(sum[:])), "$0:"), ":")
}
