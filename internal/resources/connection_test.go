package resources_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// newConnectionLab returns a lab whose provider defaults to a pool that does not exist yet.
func newConnectionLab(t *testing.T, options pvelab.Options) *protocol.Lab {
	t.Helper()
	options.Speed = 500
	return protocol.NewLabOf(t, options, provider.New("test")(), "full", protocol.Object{
		"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"pool": "fresh"},
	})
}

// declared returns the configuration of a ready connection, with additional attributes.
func declared(attributes protocol.Object) protocol.Object {
	config := protocol.Object{"pool": "fresh", "capabilities": []any{"vm.create"}, "templates": []any{9000}}
	maps.Copy(config, attributes)
	return config
}

func storageClass(storage string) protocol.Object {
	return protocol.Object{"a": protocol.Object{"storage": storage, "content": []any{"images"}}}
}

func pools(t *testing.T, lab *protocol.Lab) string {
	t.Helper()
	var found []struct {
		ID string `json:"poolid"`
	}
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/pools", nil, &found))
	return fmt.Sprint(found)
}

// TestConnectionCreatesPoolAndDetectsDrift checks that the pool is created once and kept, that the results are in the state, and
// that a later problem shows in the next plan.
func TestConnectionCreatesPoolAndDetectsDrift(t *testing.T) {
	t.Parallel()
	lab := newConnectionLab(t, pvelab.Options{})
	connection := lab.Manage(t, "proxmox_connection")
	config := declared(protocol.Object{"storage_classes": storageClass("local-lvm")})
	if diagnostics := connection.Apply(t, config); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	connection.State.Want(t, protocol.Object{
		"ready": true, "identity": "lab", "answering_node": "pve1", "failure_domains": []any{"pve1", "pve2", "pve3"},
	})
	connection.State.At(t, "privileges", "vm.create").Want(t, protocol.Object{"state": "proven"})
	connection.State.At(t, "nodes", "pve2").Want(t, protocol.Object{"online": true, "version": connection.State["version"]})
	for _, each := range connection.State["conditions"].([]any) {
		if found := each.(protocol.Object); found["status"] != "met" {
			t.Errorf("not met: %v", found)
		}
	}
	if !strings.Contains(pools(t, lab), "fresh") {
		t.Errorf("the pools are %s", pools(t, lab))
	}
	connection.WantEmpty(t, config)

	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/storage/local-lvm", byhand.Params{"disable": 1}, nil))
	lab.NextRun(t)
	if diagnostics := connection.Refresh(t); len(diagnostics) != 0 || connection.State["ready"] != false {
		t.Errorf("a disabled storage: %v, %s", connection.State["conditions"], diagnostics)
	}
	if first := connection.State["conditions"].([]any)[0].(protocol.Object); first["status"] != "unmet" || first["type"] != "storage" {
		t.Errorf("the first condition is %v, want the unmet storage", first)
	}
	plan, diagnostics := connection.Plan(t, config)
	if plan == nil || plan.After["ready"] != protocol.Unknown || plan.After["conditions"] != protocol.Unknown {
		t.Fatalf("the plan does not check the conditions again: %s", diagnostics)
	}
	plan.Apply(t).Single(t, "The connection is not ready", "- storage a: ", `"local-lvm" is disabled`, "All other conditions are met")
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/storage/local-lvm", byhand.Params{"disable": 0}, nil))
	lab.NextRun(t)
	if diagnostics := connection.Apply(t, config); len(diagnostics) != 0 {
		t.Error(diagnostics)
	}
	connection.WantEmpty(t, config)

	if diagnostics := connection.Apply(t, nil); len(diagnostics) != 0 || !strings.Contains(pools(t, lab), "fresh") {
		t.Errorf("after the destroy the pools are %s: %s", pools(t, lab), diagnostics)
	}
}

// TestUnmetConditionFailsUnlessOptional checks that a connection that is not ready is not created. With require_ready =
// false it is, and the next plan is empty.
func TestUnmetConditionFailsUnlessOptional(t *testing.T) {
	t.Parallel()
	lab := newConnectionLab(t, pvelab.Options{})
	connection := lab.Manage(t, "proxmox_connection")
	wrong := protocol.Object{"storage_classes": storageClass("nowhere"), "templates": []any{9999}}
	connection.Apply(t, declared(wrong)).Single(t, "The connection is not ready", `no storage "nowhere"`, "template 9999: there is no such guest")
	if connection.State != nil {
		t.Errorf("got the state %v, want none", connection.State)
	}
	wrong["require_ready"] = false
	if diagnostics := connection.Apply(t, declared(wrong)); len(diagnostics) != 0 || connection.State["ready"] != false {
		t.Errorf("%v: %s", connection.State["ready"], diagnostics)
	}
	connection.WantEmpty(t, declared(wrong))
	wrong["require_ready"] = true
	connection.Apply(t, declared(wrong)).Single(t, "The connection is not ready")
	if connection.State["require_ready"] != false {
		t.Error("a failed update is in the state")
	}
}

// TestDifferentClusterIsRejected points the endpoint of a known cluster at another one. Nothing is created
// there, and nothing from it enters the state.
func TestDifferentClusterIsRejected(t *testing.T) {
	t.Parallel()
	cluster, alone := newConnectionLab(t, pvelab.Options{}), newConnectionLab(t, pvelab.Options{Standalone: true})
	connection := cluster.Manage(t, "proxmox_connection")
	if diagnostics := connection.Apply(t, declared(nil)); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	connection.HandTo(alone.Server)
	connection.LosePrivate() // The state of an earlier release has the cluster only in the attribute identity.
	connection.Refresh(t).Single(t, "The endpoint belongs to an unexpected cluster", "standalone:pve1", `previous_cluster = "lab"`)

	rebuilt, accepted := alone.Another(t, provider.New("test")()), *connection
	rebuilt.Configure(t, alone.Block().With(t, "previous_cluster", "lab"))
	accepted.HandTo(rebuilt)
	accepted.Refresh(t)
	accepted.State.Want(t, protocol.Object{"identity": "standalone:pve1"})
	plan, diagnostics := connection.Plan(t, declared(protocol.Object{"capabilities": []any{"vm.start"}}))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	plan.Apply(t).Single(t, "The endpoint belongs to an unexpected cluster")
	if connection.State["identity"] != "lab" || strings.Contains(pools(t, alone), "fresh") {
		t.Errorf("%v; the pools are %s", connection.State["identity"], pools(t, alone))
	}

	found, diagnostics := cluster.Import(t, "proxmox_connection", "lab", nil)
	if found == nil || found.State["require_ready"] != true {
		t.Fatalf("it is not imported: %s", diagnostics)
	}
	if diagnostics := found.Apply(t, declared(protocol.Object{"cluster": "lab"})); len(diagnostics) != 0 || found.State["ready"] != true {
		t.Errorf("%v: %s", found.State, diagnostics)
	}
	diagnostics = alone.Manage(t, "proxmox_connection").Apply(t, declared(protocol.Object{"cluster": "lab"}))
	diagnostics.Single(t, "The endpoint belongs to an unexpected cluster", `expects "lab"`)
	if at := protocol.Attribute(diagnostics[0]); at != "cluster" {
		t.Errorf("the error is at the attribute %q, want cluster", at)
	}
}

// TestUnusedPoolWarns checks the warning for a pool other than the provider's, which is where guests
// go.
func TestUnusedPoolWarns(t *testing.T) {
	t.Parallel()
	lab := newConnectionLab(t, pvelab.Options{})
	connection := lab.Manage(t, "proxmox_connection")
	plan, diagnostics := connection.Plan(t, declared(protocol.Object{"pool": "other"}))
	diagnostics.Warnings().Single(t, "The pool differs from the provider's defaults.pool", `which is "fresh", not "other"`)
	if plan == nil || len(diagnostics) != 1 || protocol.Attribute(diagnostics[0]) != "pool" {
		t.Fatal(diagnostics)
	}
	plan.Apply(t)
	_, diagnostics = connection.Plan(t, declared(protocol.Object{"pool": "other"}))
	if len(diagnostics) != 0 {
		t.Errorf("the warning is repeated: %s", diagnostics)
	}
}

// TestFailedReadsAreErrorsOrUnknown checks that a failed cluster-wide read is an error, while a failed read of one node
// only makes a condition unknown.
func TestFailedReadsAreErrorsOrUnknown(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]string{
		"/cluster/status":     "identify the cluster behind the endpoint",
		"/pools":              "list the pools",
		"/access/permissions": "read the token's privileges",
		"/nodes":              "list the cluster's nodes",
		"/cluster/resources":  "list the cluster's guests",
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			lab := newConnectionLab(t, pvelab.Options{})
			lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: path, Status: http.StatusInternalServerError, Text: "no answer", Times: -1})
			connection := lab.Manage(t, "proxmox_connection")
			connection.Apply(t, declared(nil)).Errors().Single(t, want, "no answer")
			if connection.State != nil {
				t.Errorf("got the state %v, want none", connection.State)
			}
		})
	}
	for path, condition := range map[string]string{
		"/nodes/pve2/version": "node pve2",
		"/nodes/pve2/time":    "clock pve2",
		"/nodes/pve2/storage": "storage a",
		"/nodes/pve2/network": "network b",
	} {
		t.Run(condition, func(t *testing.T) {
			t.Parallel()
			lab := newConnectionLab(t, pvelab.Options{})
			lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: path, Status: http.StatusInternalServerError, Text: "no answer", Times: -1})
			connection := lab.Manage(t, "proxmox_connection")
			config := declared(protocol.Object{
				"storage_classes": storageClass("local-lvm"), "network_classes": protocol.Object{"b": protocol.Object{"bridge": "vmbr0"}},
			})
			if diagnostics := connection.Apply(t, config); len(diagnostics) != 0 || connection.State["ready"] != true {
				t.Fatal(diagnostics)
			}
			var unknown []string
			for _, each := range connection.State["conditions"].([]any) {
				if found := each.(protocol.Object); found["status"] != "met" {
					unknown = append(unknown, fmt.Sprint(found["type"], " ", found["subject"], " ", found["status"]))
				}
			}
			if !slices.Equal(unknown, []string{condition + " unknown"}) {
				t.Errorf("got %v as not met, want only this condition unknown", unknown)
			}
		})
	}
}
