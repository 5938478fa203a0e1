package vm_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestVMWithoutCloudInitDataWaitsOnlyForItsAgent(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		attributes block
		waits      bool
	}{
		"no data":        {attributes: block{"drop_inherited": []any{"cloud_init"}}},
		"an empty drive": {attributes: block{"drop_inherited": []any{"cloud_init"}, "cdrom": block{"ide0": block{"volume_id": "none"}}}},
		"PVE's drive":    {waits: true},
		"a seed":         {attributes: block{"seed": block{"storage": "seeds", "user_data": script}}, waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				stopped := config(test.attributes).With(t, "agent.enabled", true).With(t, "wait_for", "cloud-init").With(t, "timeouts.update", "1m")
				d := newCheckedVM(t, stopped)
				d.lab.Faults().FailCloudInit(20000, "no such user")
				said := d.Apply(t, stopped.With(t, "power", "running"))
				if said.Contains("no such user") != test.waits || (!test.waits && len(said) > 0) {
					t.Errorf("got %s, want the result of cloud-init: %t", said, test.waits)
				}
			})
		})
	}
}
