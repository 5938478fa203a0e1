package objecttest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/privileges"
)

var (
	// AccountCourse is the course of an ACME account.
	AccountCourse = Course{
		Kind: "proxmox_acme_account", ID: "work", root: true,
		Config:  protocol.Object{"name": "work", "contacts": []any{"a@example.com"}, "terms_of_service": "https://example.com/terms"},
		changes: []protocol.Object{{"contacts": []any{"b@example.com", "a@example.com"}}},
	}
	pluginCourse = Course{
		Kind: "proxmox_acme_plugin", ID: "cloudflare",
		Config: protocol.Object{"name": "cloudflare", "dns": protocol.Object{"api": "cf", "data_wo": "CF_Token=geheim", "data_wo_version": 1}},
		changes: []protocol.Object{
			{"dns": protocol.Object{"api": "cf", "data_wo": "CF_Token=neu", "data_wo_version": 2, "validation_delay_seconds": 60}}, {"enabled": false, "nodes": []any{"pve1"}},
		},
		drift: Call{http.MethodPut, "/cluster/acme/plugins/cloudflare", byhand.Params{"disable": 1}}, driftAttribute: "enabled",
		NotImported: []string{"dns"},
	}
	// CertificateCourse is the course of a certificate.
	CertificateCourse = Course{
		Kind: "proxmox_certificate", ID: "pve2", scope: privileges.Scope{"node": {"pve2"}}, Prepare: Register,
		Config:  protocol.Object{"node": "pve2", "acme": protocol.Object{"domains": []any{protocol.Object{"domain": "pve2.example.com"}}}},
		changes: []protocol.Object{{"acme": protocol.Object{"account": "default", "domains": []any{protocol.Object{"domain": "pve2.example.com"}, protocol.Object{"domain": "pve.example.com", "plugin": "standalone"}}}}},
	}
	// RepositoryCourse is the course of an APT repository.
	RepositoryCourse = Course{
		Kind: "proxmox_apt_repository", ID: "pve1/no-subscription", alwaysExists: true, scope: privileges.Scope{"node": {"pve1"}},
		Config: protocol.Object{"node": "pve1", "handle": "no-subscription"}, changes: []protocol.Object{{"enabled": false}},
		drift: Call{http.MethodPost, "/nodes/pve1/apt/repositories", byhand.Params{"path": "/etc/apt/sources.list.d/proxmox.sources", "index": 0, "enabled": 0}}, driftAttribute: "enabled",
	}
)

// Register creates the default ACME account, which only root@pam may do.
func Register(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	_, err := lab.Do(http.MethodPost, "/cluster/acme/account", map[string]string{"contact": "a@example.com"})
	protocol.Must(t, err)
}

// SelfSigned returns a self-signed certificate and its key. The certificate includes the lab's address,
// unless name starts with "other".
func SelfSigned(t *testing.T, name string) (certificate, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	protocol.Must(t, err)
	ips := []net.IP{net.IPv4(127, 0, 0, 1)}
	if strings.HasPrefix(name, "other") {
		ips = nil
	}
	template := x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IPAddresses: ips, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, private.Public(), private)
	protocol.Must(t, err)
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	protocol.Must(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}))
}

var nodeCourse = Course{
	Kind: "proxmox_node_settings", ID: "pve1", alwaysExists: true, scope: privileges.Scope{"node": {"pve1"}},
	Config: protocol.Object{
		"node": "pve1", "timezone": "Europe/Berlin", "dns": protocol.Object{"servers": []any{"192.0.2.1", "192.0.2.2"}, "search_domain": "example.com"},
		"hosts": []any{"192.0.2.10 nas.example.com nas"}, "options": protocol.Object{"description": "The first", "start_delay_seconds": 30},
	},
	changes: []protocol.Object{
		{"dns": protocol.Object{"servers": []any{"192.0.2.2"}, "search_domain": "example.com"}, "hosts": []any{"192.0.2.10  nas", "2001:db8::1 v6"}},
		{"hosts": nil, "options": protocol.Object{"ballooning_target_percent": 90, "wake_on_lan_mac": "bc:24:11:00:00:01"}, "timezone": "Etc/UTC"},
	},
	drift: Call{http.MethodPut, "/nodes/pve1/dns", byhand.Params{"search": "example.com", "dns1": "192.0.2.9"}}, driftAttribute: "dns",
}
