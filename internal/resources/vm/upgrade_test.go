package vm_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/provider"
)

// TestUnsupportedCloudInitUpgradeIsSkipped checks that the other settings are written, with a warning, if
// a node does not support ciupgrade.
func TestUnsupportedCloudInitUpgradeIsSkipped(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	old := httptest.NewTLSServer(withoutUpgrade(t, d.lab))
	t.Cleanup(old.Close)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: old.Certificate().Raw})
	server := protocol.New(t, provider.New("test")())
	id, secret := d.lab.Token("full")
	settings := block{"endpoint": old.URL, "ca_pem": string(authority), "token_id": id, "token_secret": secret, "vmid_range": idRange["vmid_range"]}
	if diagnostics := server.Configure(t, settings); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	guest := &device{server.Manage(t, "proxmox_vm"), d.lab}
	diagnostics := guest.try(t, config(block{"cloud_init": block{"user": "ops", "upgrade": false}, "tags": []any{"a"}}))
	if len(diagnostics.Errors()) != 0 || !strings.Contains(diagnostics.String(), "does not support cloud_init.upgrade") {
		t.Fatalf("got %s, want only a warning about cloud_init.upgrade", diagnostics)
	}
	guest.has(t, map[string]string{"ciuser": "ops", "tags": "a", "ciupgrade": ""})
}

// TestStateOfAnEarlierRelease checks that attributes missing from an old state cause no diff, with
// or without a refresh, and that the next update works as usual.
func TestStateOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	given := block{"cpu": block{"cores": 2}, "disks": block{"scsi1": block{"size_gib": 1, "storage": "local-lvm"}}, "cloud_init": block{"user": "ops"}}
	kept := []string{
		"vmid", "uid", "node", "name", "template", "storage", "pool", "power", "provisioned", "status", "marked", "applied", "cpu", "disks", "network", "cloud_init", "timeouts",
	}
	d := newDevice(t, "9.2")
	d.apply(t, config(given))
	var newer []string
	for name := range d.State {
		if !slices.Contains(kept, name) {
			newer = append(newer, name)
		}
	}
	for _, refreshes := range []bool{false, true} {
		d.Forget(t, newer...)
		if refreshes {
			if diagnostics := d.Refresh(t); len(diagnostics) != 0 {
				t.Fatal(diagnostics)
			}
		}
		plan, diagnostics := d.Plan(t, config(given))
		if plan == nil || !plan.Empty() || len(diagnostics) != 0 {
			t.Fatalf("refreshed: %t: the plan is not empty: %v %s", refreshes, plan.Changes(t), diagnostics)
		}
	}
	d.Forget(t, newer...)
	given["tags"] = []any{"a"}
	d.apply(t, config(given))
	if plan, diagnostics := d.Plan(t, nil); plan == nil {
		t.Fatalf("the destroy plan failed: %s", diagnostics)
	} else if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
}

// TestStateWithoutApplied covers early builds, which kept the applied settings in private state.
// They are migrated, so that disks can be destroyed with the VM and settings can be removed.
func TestStateWithoutApplied(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"tags": []any{"a"}}))
	d.Forget(t, "applied")
	d.SetPrivate(t, "applied", []string{"tags"})
	d.SetPrivate(t, "disks", []string{"scsi0"})
	if plan, diagnostics := d.Plan(t, nil); plan == nil {
		t.Fatalf("the destroy plan failed: %s", diagnostics)
	}
	d.apply(t, config(block{}))
	d.has(t, map[string]string{"tags": ""})
	d.LosePrivate()
	if plan, diagnostics := d.Plan(t, nil); plan == nil {
		t.Fatalf("the destroy plan failed, so the update did not record the disks in applied: %s", diagnostics)
	}
}

// TestStateWithoutAppliedNeedsNoRefresh plans and applies such a state as -refresh=false does.
func TestStateWithoutAppliedNeedsNoRefresh(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"description": "old"}))
	recorded := settings.BookkeepingIn(settings.Document{Values: map[string]attr.Value{"applied": types.StringValue(d.State["applied"].(string))}})
	d.Forget(t, "applied")
	d.SetPrivate(t, "applied", slices.Sorted(maps.Keys(recorded.Applied)))
	d.SetPrivate(t, "disks", recorded.Known.Slots)
	if plan, diagnostics := d.Plan(t, config(block{"description": "old"})); plan == nil || !plan.Empty() {
		t.Fatalf("the plan is not empty: %s", diagnostics)
	}
	for _, next := range []block{config(block{"description": "new"}), nil} {
		plan, diagnostics := d.Plan(t, next)
		if plan == nil {
			t.Fatal(diagnostics)
		}
		if failed := plan.Apply(t).Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
	}
	if d.State != nil {
		t.Error("the VM was not destroyed")
	}
}

// TestOtherHardwareLeavesDevicesUnchanged checks that hardware that "devices" does not list leaves that
// attribute unchanged.
func TestOtherHardwareLeavesDevicesUnchanged(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{}))
	d.apply(t, config(block{"rng": block{"source": "/dev/urandom"}}))
}

// TestImportRejectsDuplicateUID copies one VM's marker into another's notes, with the other's VMID. An
// import by uid picks neither.
func TestImportRejectsDuplicateUID(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{}))
	protocol.Must(t, d.lab.Hand.Clone(t.Context(), 9000, 20007, "forged", nil))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20007, byhand.Params{"description": fmt.Sprintf("terraform-proxmox-uid=%v/20007", d.State["uid"])}))
	_, diagnostics := d.lab.Import(t, "proxmox_vm", fmt.Sprint(d.State["uid"]), nil)
	for _, word := range []string{"20000", "20007", "both have the uid"} {
		if !strings.Contains(diagnostics.String(), word) {
			t.Errorf("%q is missing in %s", word, diagnostics)
		}
	}
}

// withoutUpgrade serves the lab's API like a node that does not support ciupgrade.
func withoutUpgrade(t *testing.T, lab *protocol.Lab) http.Handler {
	t.Helper()
	target, err := url.Parse(lab.URL())
	protocol.Must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(lab.CAPEM())
	forward := httputil.NewSingleHostReverseProxy(target)
	forward.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, err := io.ReadAll(req.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if bytes.Contains(body, []byte("ciupgrade")) {
			w.WriteHeader(http.StatusBadRequest)
			_, _ = io.WriteString(w, `{"data":null,"errors":{"ciupgrade":"property is not defined in schema and the schema does not allow additional properties"},`+
				`"message":"Parameter verification failed.\n"}`)
			return
		}
		req.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, req)
	})
}
