package vm_test

import (
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestReinstallPlansWhatStaysAsKnown matters because an unknown value replaces what depends on it.
func TestReinstallPlansWhatStaysAsKnown(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		given           block
		address, status any
	}{
		"stopped": {block{"power": "stopped"}, nil, "stopped"},
		"static":  {block{"cloud_init": block{"interfaces": staticInterface("10.0.0.5")}, "wait_for": "addresses"}, "10.0.0.5", protocol.Unknown},
		"DHCP":    {block{"cloud_init": block{"interfaces": block{"net0": block{"ipv4": block{"method": "dhcp"}}}}, "wait_for": "addresses"}, protocol.Unknown, protocol.Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, reinstallable(9000, "1", test.given))
			d.WantConsistentFinalPlan(t, reinstallable(9000, protocol.Unknown, test.given), reinstallable(9000, "2", test.given))
			plan, diagnostics := d.Plan(t, reinstallable(9000, "2", test.given))
			if plan == nil {
				t.Fatal(diagnostics)
			}
			for _, name := range []string{"provisioned", "marked", "reboot_required"} {
				if !reflect.DeepEqual(plan.After[name], d.State[name]) {
					t.Errorf("%s is planned as %v, want %v", name, plan.After[name], d.State[name])
				}
			}
			held := d.State.At(t, "devices")
			plan.After.Want(t, block{"ipv4_address": test.address, "status": test.status})
			plan.After.At(t, "devices").Want(t, block{"net0": held["net0"], "scsi1": held["scsi1"], "scsi0": protocol.Unknown})
			if diagnostics := plan.Apply(t); len(diagnostics) > 0 {
				t.Fatal(diagnostics)
			}
			applied := d.State
			d.refreshed(t)
			wantStateMatchesRefresh(t, applied, d.State)
		})
	}
}
