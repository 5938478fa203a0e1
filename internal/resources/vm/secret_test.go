package vm_test

import (
	"fmt"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestSecretsAreNotStored checks that write-only values reach the guest, and appear in no plan or
// state after a create, update, read or failure.
func TestSecretsAreNotStored(t *testing.T) {
	t.Parallel()
	const password = "correct-horse-7-battery"
	d := newDevice(t, "9.2")
	secret := func(version int, more block) block {
		vm := config(more)
		vm["cloud_init"] = block{"user": "ops", "password_wo": password, "password_wo_version": version}
		return vm
	}
	hidden := func(when string, held ...protocol.Object) {
		t.Helper()
		for _, each := range held {
			if strings.Contains(fmt.Sprint(each), password) {
				t.Errorf("%s contains the password: %v", when, each)
			}
		}
	}
	for version, more := range []block{nil, {"description": "another"}} {
		plan, diagnostics := d.Plan(t, secret(version, more))
		if plan == nil {
			t.Fatal(diagnostics)
		}
		hidden("the plan", plan.After)
		if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		hidden("the state after the apply", d.State)
		if got := d.real(t)["cipassword"]; got == "" {
			t.Error("the guest has no password")
		}
		if diagnostics := d.Refresh(t); len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		hidden("the state after the refresh", d.State)
	}
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, map[string]any{"description": ""}))
	if said := d.try(t, secret(3, nil)); len(said.Errors()) == 0 {
		t.Error("a guest without a marker was changed")
	}
	hidden("the state after a failure", d.State)
}
