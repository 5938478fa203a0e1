package lifecycles_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestCleanUpThatStopsAtEachStep ends a destroy at each request that deletes its leftovers, before
// or after the request takes effect. The next run has no private state, as after a kill.
func TestCleanUpThatStopsAtEachStep(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]pvelab.Fault{
		"temporary VM created": {Method: http.MethodPost, Path: "/nodes/pve1/qemu", After: true},
		"before the deletion":  {Method: http.MethodPost, Path: "/nodes/pve1/qemu/20000/config"},
		"after the deletion":   {Method: http.MethodPost, Path: "/nodes/pve1/qemu/20000/config", After: true},
		"before its destroy":   {Method: http.MethodDelete, Path: "/nodes/pve1/qemu/20000", Skip: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, setup{"8.4", zfs, "least"}, nil)
			r := c.create(t, "proxmox_vm", c.newVM("vm"))
			c.allocate(t, vmid, "vm-20000-disk-9")
			c.lock(t, lock{Op: pvelab.StorageFree, Task: "qmdestroy", Times: 2})
			fault.Status, fault.Text = http.StatusBadRequest, "injected"
			repair := c.InjectFault(t, fault)
			r.Run(t, protocol.Step{}).Applying.Errors().WantContains(t, "injected")
			repair()
			r.LosePrivate()
			if errs := r.Run(t, protocol.Step{}).Diagnostics().Errors(); len(errs) > 0 {
				t.Fatal(errs)
			}
			c.wantExactVolumes(t)
		})
	}
}
