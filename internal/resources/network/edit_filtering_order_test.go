package network_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// Without depends_on, the CLI may apply the guest first.
func TestVLANAwarenessStaysUnderAGuestThatTheApplyHasConnected(t *testing.T) {
	t.Parallel()
	eachFiltered(t, func(t *testing.T, f filtered) {
		changed := f.tagged.With(t, `network["net0"].vlan`, 30)
		reload, update := f.bridge.Save(t, protocol.Step{Config: f.plain}), f.guest.Save(t, protocol.Step{Config: changed})
		f.lab.Restart(t)
		if failed := update.Apply(t).Errors(); len(failed) != 0 {
			t.Fatal(failed)
		}
		reload.Apply(t).Errors().Single(t, wouldBeUntagged, `"web"`, `power = "stopped"`)
		f.lab.Restart(t)
		f.bridge.WantSettled(t, protocol.Step{Config: f.plain.With(t, vlanAware, true)})

		for _, each := range []struct {
			resource *protocol.Resource
			config   o
		}{{f.guest, changed.With(t, "power", "stopped")}, {f.bridge, f.plain}, {f.guest, changed.With(t, "power", "running")}} {
			f.lab.Restart(t)
			if failed := each.resource.Run(t, protocol.Step{Config: each.config}).Diagnostics().Errors(); len(failed) != 0 {
				t.Fatal(failed)
			}
			each.resource.WantSettled(t, protocol.Step{Config: each.config})
		}
	})
}
