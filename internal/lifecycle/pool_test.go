package lifecycle

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// TestMoveToPool checks that a guest joins a pool once, even if the response is lost.
func TestMoveToPool(t *testing.T) {
	t.Parallel()
	in := func(pool string) pvetest.Step {
		return pvetest.On(pvetest.ListGuests).Data([]any{map[string]any{"type": "qemu", "vmid": 10000, "node": "pve1", "pool": pool}})
	}
	read := pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}))
	join := pvetest.On("PUT /pools").With("poolid", "new").With("vms", "10000").With("allow-move", "1")
	for name, test := range map[string]struct {
		steps []pvetest.Step
		fails bool
	}{
		"from another pool": {steps: pvetest.Steps(in("old"), read, join)},
		"already a member":  {steps: pvetest.Steps(in("new"))},
		"response lost":     {steps: pvetest.Steps(in("old"), read, join.Cut(), in("new"))},
		"request lost":      {steps: pvetest.Steps(in("old"), read, join.Cut(), in("old"), read, join)},
		"rejected":          {steps: pvetest.Steps(in("old"), read, join.Fail(500, "update pools failed: pool 'new' does not exist"), in("old")), fails: true},
		"unmanaged guest":   {steps: pvetest.Steps(in("old"), pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDB, VMID: 10000}))), fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := MoveToPool(t.Context(), clienttest.Script(t, test.steps...), ourGuest(), "new"); (err != nil) != test.fails {
				t.Error(err)
			}
		})
	}
}
