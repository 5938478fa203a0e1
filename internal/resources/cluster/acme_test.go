package cluster_test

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
	accountCourse = course{
		kind: "proxmox_acme_account", id: "work", root: true,
		config:  o{"name": "work", "contacts": []any{"a@example.com"}, "terms_of_service": "https://example.com/terms"},
		changes: []o{{"contacts": []any{"b@example.com", "a@example.com"}}},
	}
	pluginCourse = course{
		kind: "proxmox_acme_plugin", id: "cloudflare",
		config: o{"name": "cloudflare", "dns": o{"api": "cf", "data_wo": "CF_Token=geheim", "data_wo_version": 1}},
		changes: []o{
			{"dns": o{"api": "cf", "data_wo": "CF_Token=neu", "data_wo_version": 2, "validation_delay_seconds": 60}}, {"enabled": false, "nodes": []any{"pve1"}},
		},
		drift: call{http.MethodPut, "/cluster/acme/plugins/cloudflare", byhand.Params{"disable": 1}}, shows: "enabled",
		told: []string{"dns"},
	}
	certificateCourse = course{
		kind: "proxmox_certificate", id: "pve2", scope: privileges.Scope{"node": {"pve2"}}, prepare: register,
		config:  o{"node": "pve2", "acme": o{"domains": []any{o{"domain": "pve2.example.com"}}}},
		changes: []o{{"acme": o{"account": "default", "domains": []any{o{"domain": "pve2.example.com"}, o{"domain": "pve.example.com", "plugin": "standalone"}}}}},
	}
	repositoryCourse = course{
		kind: "proxmox_apt_repository", id: "pve1/no-subscription", always: true, scope: privileges.Scope{"node": {"pve1"}},
		config: o{"node": "pve1", "handle": "no-subscription"}, changes: []o{{"enabled": false}},
		drift: call{http.MethodPost, "/nodes/pve1/apt/repositories", byhand.Params{"path": "/etc/apt/sources.list.d/proxmox.sources", "index": 0, "enabled": 0}}, shows: "enabled",
	}
)

// register makes the account that nodes take, which root@pam alone may.
func register(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	root, err := byhand.Login(t.Context(), lab.URL(), "root@pam", lab.RootPassword(), lab.CAPEM())
	protocol.Must(t, err)
	protocol.Must(t, root.Task(t.Context(), http.MethodPost, "/cluster/acme/account", byhand.Params{"contact": "a@example.com"}))
}

// signed is a certificate that has signed itself, and its key. Only ours name the lab's address.
func signed(t *testing.T, name string) (certificate, key string) {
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

// TestUploadedCertificate uploads a certificate, another one, and puts right what somebody
// has uploaded.
func TestUploadedCertificate(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	object := lab.Manage(t, certificateCourse.kind)
	config := func(version int) o {
		certificate, key := signed(t, "pve2.example.com")
		return o{"node": "pve2", "uploaded": o{"certificate": certificate, "private_key_wo": key, "private_key_wo_version": version}}
	}
	settle(t, lab, object, config(1))
	second := config(2)
	settle(t, lab, object, second)
	others, key := signed(t, "other.example.com")
	call{http.MethodPost, "/nodes/pve2/certificates/custom", byhand.Params{"certificates": others, "key": key, "force": 1}}.make(t, lab)
	lab.NextRun(t)
	object.Refresh(t)
	if plan, _ := object.Plan(t, second); len(plan.Changes(t)) != 1 || len(plan.Replace) != 0 {
		t.Errorf("what somebody uploaded shows in %v", plan.Changes(t))
	}
	_, diagnostics := object.Plan(t, o{"node": "pve2", "uploaded": o{"certificate": "none"}})
	diagnostics.Single(t, "Not a certificate")
	settle(t, lab, object, nil)
}

// TestAccountNeedsRoot says in the plan who may manage accounts.
func TestAccountNeedsRoot(t *testing.T) {
	t.Parallel()
	lab := networkLab(t)
	_, diagnostics := lab.Manage(t, accountCourse.kind).Plan(t, accountCourse.config)
	diagnostics.Single(t, "only root@pam can", `username = "root@pam"`)
}
