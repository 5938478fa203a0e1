package resources_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	certificateKind = "proxmox_certificate"
	configOfNode    = "/nodes/pve2/config"
	renewal         = "/nodes/pve2/certificates/acme/certificate"
)

var (
	byDNS, byHTTP = o{"domain": "pve2.example.com", "plugin": "dns1"}, o{"domain": "pve.example.com"}
	ordered       = o{"node": "pve2", "acme": o{"domains": []any{byDNS, byHTTP}}}
)

// authority is a lab with the ACME accounts default and work, and the plugins dns1 and dns2.
type authority struct {
	*protocol.Lab
	t *testing.T
}

// withAuthority runs a subtest on the fake clock.
func withAuthority(t *testing.T, name string, test func(t *testing.T, a authority)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		protocol.OnFakeClock(t, func(t *testing.T) {
			a := authority{objecttest.NewLab(t), t}
			objecttest.Register(t, a.Lab)
			a.do("POST /cluster/acme/account name=work contact=a@example.com")
			a.do("POST /cluster/acme/plugins id=dns1 type=dns api=cf")
			a.do("POST /cluster/acme/plugins id=dns2 type=dns api=cf")
			test(t, a)
		})
	})
}

// try sends a request as root@pam, given as its method, path and parameters.
func (a authority) try(request string) (any, error) {
	words, params := strings.Fields(request), map[string]string{}
	for _, each := range words[2:] {
		name, value, _ := strings.Cut(each, "=")
		params[name] = value
	}
	return a.Do(words[0], words[1], params)
}

func (a authority) do(request string) any {
	a.t.Helper()
	response, err := a.try(request)
	protocol.Must(a.t, err)
	return response
}

func (a authority) settings() string { return fmt.Sprint(a.do("GET " + configOfNode)) }

// names returns the names in the node's custom certificate.
func (a authority) names() string {
	files, _ := a.do("GET /nodes/pve2/certificates/info").([]any)
	if last, _ := files[len(files)-1].(map[string]any); last["filename"] == "pveproxy-ssl.pem" {
		return fmt.Sprint(last["san"])
	}
	return ""
}

// wantRenewable checks that the plan is empty and quiet, and that a renewal yields the configured names.
func (a authority) wantRenewable(certificate *protocol.Resource, config o) {
	a.t.Helper()
	objecttest.WantSettled(a.t, a.Lab, certificate, config)
	a.do("PUT " + renewal + " force=1")
	var names []string
	domains, _ := config.At(a.t, "acme")["domains"].([]any)
	for _, each := range domains {
		domain, _ := each.(o)
		names = append(names, fmt.Sprint(domain["domain"]))
	}
	if slices.Sort(names); a.names() != fmt.Sprint(names) {
		a.t.Errorf("the renewed certificate has %s, want %s", a.names(), names)
	}
	objecttest.WantSettled(a.t, a.Lab, certificate, config)
}

// failures are the ways in which an order fails. Each applies a configuration.
var failures = map[string]func(a authority, certificate *protocol.Resource, config o){
	"rejected": func(a authority, certificate *protocol.Resource, config o) {
		labtest.InjectTask(a.t, a.Lab.Lab, pvelab.TaskFault{Type: "acmenewcert", Exit: "validation failed"})
		certificate.Run(a.t, protocol.Step{Config: config}).Applying.Single(a.t, "validation failed")
	},
	"lost response": func(a authority, certificate *protocol.Resource, config o) {
		labtest.InjectTask(a.t, a.Lab.Lab, pvelab.TaskFault{Type: "acmenewcert", Exit: "validation failed"})
		a.InjectFault(a.t, pvelab.Fault{Method: http.MethodPut, Path: configOfNode, Drop: pvelab.DropAfter})
		a.InjectFault(a.t, pvelab.Fault{Method: http.MethodPost, Path: renewal, Drop: pvelab.DropAfter})
		certificate.Run(a.t, protocol.Step{Config: config}).Applying.Errors().Single(a.t, "validation failed")
	},
	"timeout": func(a authority, certificate *protocol.Resource, config o) {
		held := a.Hold(a.t, pvelab.TaskFault{Type: "acmenewcert"})
		config = objecttest.With(config, o{"timeouts": o{"create": protocol.ShortTimeout, "update": protocol.ShortTimeout}})
		certificate.Run(a.t, protocol.Step{Config: config}).Applying.Errors().Single(a.t, "timed out")
		a.Faults().Release(held)
		time.Sleep(time.Second) // A task that still ran would end.
	},
}

// kill kills the provider while an order runs, which then fails.
func kill(a authority, certificate *protocol.Resource, config o) {
	held := a.Hold(a.t, pvelab.TaskFault{Type: "acmenewcert", Exit: "validation failed"})
	ctx, cancel := context.WithCancelCause(a.t.Context())
	go func() {
		_ = a.Faults().Reached(ctx, held)
		_, _ = a.Faults().Add(pvelab.Fault{Path: ".*", Times: -1, Status: http.StatusInternalServerError, Text: "a killed provider sends nothing"})
		cancel(protocol.ErrKilled)
	}()
	certificate.Run(protocol.WithContext(ctx, a.t), protocol.Step{Config: config})
	a.Faults().Clear()
}

func edits(t *testing.T) map[string]o {
	return map[string]o{
		"added domain":   ordered.With(t, "acme.domains", []any{byDNS, byHTTP, o{"domain": "bad.example.com"}}),
		"removed domain": ordered.With(t, "acme.domains", []any{byDNS}),
		"account":        ordered.With(t, "acme.account", "work"),
		"plugin":         ordered.With(t, "acme.domains", []any{byDNS.With(t, "plugin", "dns2"), byHTTP}),
		"alias":          ordered.With(t, "acme.domains", []any{byDNS.With(t, "alias", "challenges.example.com"), byHTTP}),
	}
}

func TestFailedOrderLeavesTheNodeAsItWas(t *testing.T) {
	t.Parallel()
	for how, fail := range failures {
		withAuthority(t, how, func(t *testing.T, a authority) {
			a.do("PUT " + configOfNode + " acme=account=work,domains=pve.example.com")
			before, certificate := a.settings(), a.Manage(t, certificateKind)
			if fail(a, certificate, ordered); a.settings() != before || a.names() != "" || certificate.State != nil {
				t.Fatalf("a failed create leaves %s and the certificate %s, want %s and none", a.settings(), a.names(), before)
			}
			a.Restart(t)
			objecttest.Settle(t, a.Lab, certificate, ordered)
			before, old := a.settings(), certificate.State["fingerprint"]
			for name, edited := range edits(t) {
				fail(a, certificate, edited)
				if objecttest.WantSettled(t, a.Lab, certificate, ordered); a.settings() != before || certificate.State["fingerprint"] != old {
					t.Errorf("%s: the node has %s, want %s and the old certificate", name, a.settings(), before)
				}
			}
			a.wantRenewable(certificate, ordered)
		})
	}
}

// Reverting needs no order, and applying again orders although the node has the settings already.
func TestKilledOrderShowsInThePlan(t *testing.T) {
	t.Parallel()
	for name, edited := range edits(t) {
		withAuthority(t, name, func(t *testing.T, a authority) {
			certificate := objecttest.Created(t, a.Lab, certificateKind, ordered)
			before, old := a.settings(), certificate.State["fingerprint"]
			for _, isReverted := range []bool{true, false} {
				if kill(a, certificate, edited); a.settings() == before {
					t.Fatal("the killed apply has changed nothing")
				}
				certificate.Refresh(t) // A refreshed state must remember the last order too.
				config := map[bool]o{true: ordered, false: edited}[isReverted]
				next := certificate.Run(t, protocol.Step{Config: config})
				if next.Verb != protocol.Update || len(next.Diagnostics()) != 0 || (certificate.State["fingerprint"] == old) != isReverted {
					t.Fatalf("reverted %t: %s of %v %s", isReverted, next.Verb, protocol.Differences(next.Before, next.After), next.Diagnostics())
				}
				if isReverted && a.settings() != before {
					t.Errorf("the node has %s, want %s", a.settings(), before)
				}
			}
			a.wantRenewable(certificate, edited)
		})
	}
}

func TestOrderThatFailsAfterItsCertificateIsSaved(t *testing.T) {
	t.Parallel()
	withAuthority(t, "create", func(t *testing.T, a authority) {
		labtest.InjectTask(t, a.Lab.Lab, pvelab.TaskFault{Type: "acmenewcert", Exit: "cannot restart pveproxy", After: true})
		before, certificate := a.settings(), a.Manage(t, certificateKind)
		certificate.Run(t, protocol.Step{Config: ordered}).Applying.Single(t, "cannot restart pveproxy")
		a.do("PUT " + renewal + " force=1")
		if certificate.Run(t, protocol.Step{}); a.settings() != before || a.names() != "" {
			t.Errorf("the destroy leaves %s and the certificate %s", a.settings(), a.names())
		}
	})
}

func TestManualChangeOfACMESettingsIsADiff(t *testing.T) {
	t.Parallel()
	withAuthority(t, "all", func(t *testing.T, a authority) {
		certificate := objecttest.Created(t, a.Lab, certificateKind, ordered)
		for _, change := range []string{
			"acmedomain4=bad.example.com", "acme=account=default,domains=bad.example.com", "acme=account=gone", "delete=acmedomain0", "delete=acme,acmedomain0,acmedomain1",
			"acmedomain1=pve2.example.com,plugin=dns2", "acmedomain1=pve2.example.com,plugin=dns1,alias=other.example.com",
		} {
			before, old := a.settings(), certificate.State["fingerprint"]
			a.do("PUT " + configOfNode + " " + change)
			next := certificate.Run(t, protocol.Step{Config: ordered})
			if next.Verb != protocol.Update || len(next.Diagnostics()) != 0 || a.settings() != before || certificate.State["fingerprint"] != old {
				t.Errorf("%s: %s leaves %s, want %s and no order: %s", change, next.Verb, a.settings(), before, next.Diagnostics())
			}
			a.wantRenewable(certificate, ordered)
		}
		// A domain that the node has, and its certificate lacks, is ordered once it is configured.
		a.do("PUT " + configOfNode + " acmedomain4=bad.example.com")
		if certificate.Run(t, protocol.Step{Config: edits(t)["added domain"]}); !strings.Contains(a.names(), "bad.example.com") {
			t.Errorf("the certificate has %s", a.names())
		}
	})
}

func TestReleasedStateOfACertificateStaysQuiet(t *testing.T) {
	t.Parallel()
	withAuthority(t, "another spelling", func(t *testing.T, a authority) {
		certificate := objecttest.Created(t, a.Lab, certificateKind, ordered)
		certificate.Forget(t, "last_order")
		a.do("PUT " + configOfNode + " acme=domains=pve.example.com delete=acmedomain0")
		a.do("PUT /cluster/acme/plugins/dns1 disable=1 nodes=pve1")
		a.wantRenewable(certificate, ordered)
	})
}

func TestDeletedAccountOrPluginIsAWarning(t *testing.T) {
	t.Parallel()
	plugin := o{"name": "dns1", "dns": o{"api": "cf"}}
	for name, each := range map[string]struct {
		deletion, says, repair string
		config                 o
	}{
		"account again":   {"account/default", "ACME account default is gone", "POST /cluster/acme/account contact=a@example.com", ordered},
		"another account": {"account/default", "ACME account default is gone", "", edits(t)["account"]},
		"plugin again":    {"plugins/dns1", "ACME plugin dns1 is gone", "POST /cluster/acme/plugins id=dns1 type=dns api=cf", ordered},
		"another plugin":  {"plugins/dns1", "ACME plugin dns1 is gone", "", edits(t)["plugin"]},
	} {
		withAuthority(t, name, func(t *testing.T, a authority) {
			certificate := objecttest.Created(t, a.Lab, certificateKind, ordered)
			a.do("DELETE /cluster/acme/" + each.deletion)
			if _, err := a.try("PUT " + renewal + " force=1"); err == nil {
				t.Error("the renewal works")
			}
			certificate.Run(t, protocol.Step{Config: ordered}).Planning.Single(t, "cannot be renewed", each.says)
			if name == "plugin again" {
				a.Restart(t)
				a.Manage(t, "proxmox_acme_plugin").Plan(t, plugin)
				if said := certificate.Save(t, protocol.Step{Config: ordered}).Planning; len(said) != 0 {
					t.Errorf("a plan that creates the plugin says %s", said)
				}
			}
			if each.repair != "" {
				a.do(each.repair)
			}
			if said := certificate.Run(t, protocol.Step{Config: each.config}).Diagnostics(); len(said) != 0 {
				t.Error(said)
			}
			a.wantRenewable(certificate, each.config)
		})
	}
}

func TestOverdueRenewalIsAWarning(t *testing.T) {
	t.Parallel()
	withAuthority(t, "all", func(t *testing.T, a authority) {
		certificate := objecttest.Created(t, a.Lab, certificateKind, ordered)
		private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		protocol.Must(t, err)
		key, err := x509.MarshalPKCS8PrivateKey(private)
		protocol.Must(t, err)
		for _, each := range []struct{ age, left, warnings int }{{61, 29, 0}, {1, 5, 0}, {3, 3, 0}, {6, 0, 1}, {20, 25, 0}, {33, 12, 1}, {63, 27, 1}} {
			template := x509.Certificate{
				SerialNumber: big.NewInt(1), DNSNames: []string{"pve2.example.com", "pve.example.com"},
				NotBefore: time.Now().AddDate(0, 0, -each.age), NotAfter: time.Now().AddDate(0, 0, each.left),
			}
			der, err := x509.CreateCertificate(rand.Reader, &template, &template, private.Public(), private)
			protocol.Must(t, err)
			_, err = a.Do(http.MethodPost, "/nodes/pve2/certificates/custom", map[string]string{
				"force": "1", "certificates": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
				"key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
			})
			protocol.Must(t, err)
			next := certificate.Run(t, protocol.Step{Config: ordered})
			if next.Verb != protocol.NoOp || len(next.Planning) != each.warnings || len(next.Planning.Without("not renewed in time")) != 0 {
				t.Errorf("%+v: %s %s", each, next.Verb, next.Planning)
			}
		}
		a.do("PUT " + renewal)
		objecttest.WantSettled(t, a.Lab, certificate, ordered)
	})
}

func TestDomainThatTheDiffDoesNotShowIsKept(t *testing.T) {
	t.Parallel()
	withAuthority(t, "all", func(t *testing.T, a authority) {
		certificate := a.Manage(t, certificateKind)
		kill(a, certificate, edits(t)["added domain"])
		_, diagnostics := certificate.Plan(t, o{"node": "pve2", "acme": o{"domains": []any{o{"domain": "pve2.example.com"}, byHTTP}}})
		diagnostics.Errors().Single(t, "would be deleted", "bad.example.com", "pve2.example.com,plugin=dns1", `ownership = "exclusive"`)
		exclusive := o{"node": "pve2", "acme": o{"domains": []any{byDNS, byHTTP}, "ownership": "exclusive"}}
		certificate.Run(t, protocol.Step{Config: exclusive}).Planning.Single(t, "does not show: bad.example.com. ")
		a.wantRenewable(certificate, exclusive)

		saved := certificate.Save(t, protocol.Step{Config: edits(t)["removed domain"]})
		a.do("PUT " + configOfNode + " acmedomain5=late.example.com")
		a.Restart(t)
		saved.Apply(t).Errors().Single(t, "would be deleted", "late.example.com")
	})
}
