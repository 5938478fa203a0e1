package server_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestDecoyBesideAnUnknownValue adds, changes and removes a decoy while the bridge is unknown, and
// turns out the same or another one.
func TestDecoyBesideAnUnknownValue(t *testing.T) {
	t.Parallel()
	lab := newDecoysLab(t)
	checkKeys(t, lab, false)
	vm := lab.Manage(t, "proxmox_vm")
	config := func(bridge string, vlan any) object {
		return object{"name": "web", "template": 9000, "power": "stopped", "network": object{"net0": object{"bridge": bridge, "vlan_id": vlan}}}
	}
	vm.Run(t, protocol.Step{Config: config("vmbr0", nil)})
	for _, each := range []struct {
		bridge string
		vlan   any
	}{{"vmbr0", "20"}, {"vmbr1", "20"}, {"vmbr1", "21"}, {"vmbr1", nil}, {"vmbr0", nil}} {
		step := protocol.Step{Config: config(each.bridge, each.vlan), Unknown: []string{`network["net0"].bridge`}}
		if saved := vm.Run(t, step); len(saved.Diagnostics().Errors()) != 0 {
			t.Fatalf("%v: %s", each, saved.Diagnostics())
		}
		vm.State.At(t, "network", "net0").Want(t, object{"bridge": each.bridge, "vlan": nil})
		vm.WantSettled(t, step)
	}
}
