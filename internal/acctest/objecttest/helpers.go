package objecttest

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// Imported imports an existing object.
func Imported(t *testing.T, lab *protocol.Lab, kind, id string) *protocol.Resource {
	t.Helper()
	object, diagnostics := lab.Import(t, kind, id, nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	return object
}

// LabOf starts a lab of one version of PVE, with a provider that has all privileges.
func LabOf(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 100, Version: version}, provider.New("test")(), "full", protocol.Object{})
}

// NewLab starts a lab of the default version, with a provider that has all privileges.
func NewLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 100}, provider.New("test")(), "full", protocol.Object{})
}

// Created creates an object and checks that the next plan is empty.
func Created(t *testing.T, lab *protocol.Lab, kind string, config protocol.Object) *protocol.Resource {
	t.Helper()
	object := lab.Manage(t, kind)
	Settle(t, lab, object, config)
	return object
}

// StoredObject reads an object directly from PVE.
func StoredObject(t *testing.T, lab *protocol.Lab, path string) (object map[string]any) {
	t.Helper()
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, path, nil, &object))
	return object
}

// Post sends a POST request outside the provider.
func Post(t *testing.T, lab *protocol.Lab, path string, params byhand.Params) {
	t.Helper()
	Call{http.MethodPost, path, params}.Send(t, lab)
}

// Put sends a PUT request outside the provider.
func Put(t *testing.T, lab *protocol.Lab, path string, params byhand.Params) {
	t.Helper()
	Call{http.MethodPut, path, params}.Send(t, lab)
}

// ImportInNextRun imports an object in a new run.
func ImportInNextRun(t *testing.T, lab *protocol.Lab, kind, id string) *protocol.Resource {
	t.Helper()
	lab.NextRun(t)
	object, diagnostics := lab.Import(t, kind, id, nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	return object
}

// PlanOf plans a configuration in a new run and returns the diagnostics.
func PlanOf(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config protocol.Object) protocol.Diagnostics {
	t.Helper()
	lab.NextRun(t)
	_, diagnostics := object.Plan(t, config)
	return diagnostics
}

// GuestLab starts a lab whose provider may create guests.
func GuestLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}, "defaults": protocol.Object{"node": "pve1"}})
}

// After returns a setup function that sends direct API calls.
func After(calls ...Call) func(*testing.T, *protocol.Lab) protocol.Object {
	return func(t *testing.T, lab *protocol.Lab) protocol.Object {
		t.Helper()
		for _, each := range calls {
			each.Send(t, lab)
		}
		return nil
	}
}

// Creating returns the POST request that creates an object.
func Creating(path string, params byhand.Params) Call { return Call{http.MethodPost, path, params} }

// Converge plans a configuration and applies it as the CLI does. problem is the reason that the
// plan rejected it, or else what went wrong afterward.
func Converge(t *testing.T, lab *protocol.Lab, kind string, object *protocol.Resource, config protocol.Object) (accepted bool, problem string) {
	t.Helper()
	nextRun := func() {
		if kind == "proxmox_volume" { // A run rejects a second plan for the same volume name. Other kinds skip the new run to save a login.
			lab.NextRun(t)
		}
	}
	nextRun()
	plan, diagnostics := object.Plan(t, config)
	if plan == nil {
		return false, diagnostics.Errors().String()
	}
	if len(plan.Replace) > 0 {
		lab.NextRun(t)
		object.Refresh(t)
		if successor, diagnostics := lab.Manage(t, kind).Plan(t, config); successor == nil && !diagnostics.Errors().Contains("already") {
			return false, diagnostics.Errors().String()
		}
		if failed := object.Apply(t, nil).Errors(); len(failed) > 0 {
			return true, "the deletion fails: " + failed.String()
		}
		lab.NextRun(t)
		if plan, diagnostics = object.Plan(t, config); plan == nil {
			return true, "the second plan fails: " + diagnostics.String()
		}
	}
	if !plan.Empty() {
		if failed := plan.Apply(t).Errors(); len(failed) > 0 {
			return true, "the apply fails: " + failed.String()
		}
	}
	nextRun()
	object.Refresh(t)
	if plan, diagnostics = object.Plan(t, config); plan == nil {
		return true, "the next plan fails: " + diagnostics.String()
	} else if !plan.Empty() {
		changes := plan.Changes(t)
		return true, fmt.Sprintf("the next plan changes %v from %#v", changes, object.State[changes[0]])
	}
	return true, ""
}
