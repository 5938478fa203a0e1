package proxmox_test

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

// TestHealthChangesAfterACachedVerdict lets one client see its node healthy, then without quorum, and then healthy again.
// The other nodes create a guest in between, whose VMID the stale node takes for free.
func TestHealthChangesAfterACachedVerdict(t *testing.T) {
	t.Parallel()

	for how, lose := range map[string]func(*pvelab.Faults, string) error{
		"cut off": (*pvelab.Faults).NodeCut, "corosync stops": (*pvelab.Faults).StopCorosync, "boots without corosync": (*pvelab.Faults).BootWithoutCorosync,
	} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			const vmid = 20000
			c, ctx := newCluster(t, "9.2"), t.Context()
			// A second is less than any cached verdict or list lasts.
			after := func(change error) {
				t.Helper()
				pvetest.NoError(t, change)
				pvetest.NoError(t, c.Clock.Sleep(ctx, time.Second))
			}
			free, err := c.Cluster.VMIDFree(ctx, vmid)
			if !free || err != nil {
				t.Fatalf("in a healthy cluster: free %t (%v)", free, err)
			}
			_, err = c.View.Guests(ctx)
			pvetest.NoError(t, err)

			after(lose(c.lab.Faults(), "pve1"))
			id, secret := c.lab.Token("full")
			majority, err := byhand.New(c.lab.NodeURL("pve2"), id, secret, c.lab.CAPEM())
			pvetest.NoError(t, err)
			pvetest.NoError(t, majority.CreateVM(ctx, "pve2", vmid, byhand.Params{}))
			if free, err := c.Cluster.VMIDFree(ctx, vmid); free || !apierrors.IsNoQuorum(err) {
				t.Errorf("without quorum: free %t (%v), want a no-quorum error", free, err)
			}
			if _, err := c.View.Guests(c.ForFence(ctx)); !apierrors.IsNoQuorum(err) {
				t.Errorf("the list from before the loss serves as proof: got %v, want a no-quorum error", err)
			}
			if err := c.View.CheckQuorum(ctx); !apierrors.IsNoQuorum(err) {
				t.Errorf("a later plan forgets the loss: got %v, want a no-quorum error", err)
			}

			after(c.lab.Faults().NodeJoin("pve1"))
			pvetest.NoError(t, c.View.CheckQuorum(ctx))
			if free, err := c.Cluster.VMIDFree(ctx, vmid); free || err != nil {
				t.Errorf("with quorum again: free %t (%v), want a taken VMID", free, err)
			}
		})
	}
}
