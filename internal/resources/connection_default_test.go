package resources_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestRequireReadyDefault checks that both true and null in the state count as the default, and
// false does not.
func TestRequireReadyDefault(t *testing.T) {
	t.Parallel()
	connection := newConnectionLab(t, pvelab.Options{}).Manage(t, "proxmox_connection")
	apply := func(config protocol.Object, want bool) {
		t.Helper()
		if diagnostics := connection.Apply(t, config); len(diagnostics) != 0 {
			t.Fatal(diagnostics)
		}
		connection.State.Want(t, protocol.Object{"require_ready": want})
		connection.WantEmpty(t, config)
	}

	apply(declared(nil), true)
	connection.Forget(t, "require_ready")
	connection.WantEmpty(t, declared(nil))
	apply(declared(protocol.Object{"require_ready": false}), false)
	apply(declared(nil), true)
}
