package lifecycle

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// The holder has VMID 10000, and the new guest is a container named web.
func TestCreationFinishesOnlyTheHoldersOfItsGuest(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		holder string
		setup  func(*fakeNode)
		vmid   int
		// isOurs is set if another resource of this run is creating the guest with the VMID.
		isOurs, isFinished bool
	}{
		"it has the name":              {holder: "web", isFinished: true},
		"its name is not listed yet":   {holder: "web", setup: func(n *fakeNode) { n.listedName = "VM 10000" }, isFinished: true},
		"it has the configured VMID":   {holder: "other", vmid: 10000, isFinished: true},
		"it is of another guest":       {holder: "other", vmid: 10001},
		"it is outside the range":      {holder: "web", setup: func(n *fakeNode) { n.options.VMIDRange.First = 10001 }},
		"another resource is using it": {holder: "web", isOurs: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withHolder(test.holder)
			n.setUpWith(test.setup)
			c := n.client()
			if test.isOurs {
				c.IDs.Adopt(10000)
			}
			_, err := checkUnfinished(n.ctx, c, createRequest{kind: guestconfig.KindContainer, taskNode: "pve1", name: "web", vmid: test.vmid})
			pvetest.NoError(t, err)
			if !test.isFinished {
				n.wantCalls("/10000", 0)
			} else if n.wantVolumes(); n.config != nil {
				t.Error("the holder still exists")
			}
		})
	}
}

func TestFinishFailedAttemptActsOnlyOnAnUnmanagedGuestAtItsVMID(t *testing.T) {
	t.Parallel()

	for name, test := range map[string]struct {
		cause      proxmox.OwnershipError
		isFinished bool
	}{
		"its VMID is taken":        {proxmox.OwnershipError{Ownership: proxmox.Unmanaged, VMID: 10000}, true},
		"another VMID is taken":    {proxmox.OwnershipError{Ownership: proxmox.Unmanaged, VMID: 10001}, false},
		"its node is out of reach": {proxmox.OwnershipError{Ownership: proxmox.Unreachable, VMID: 10000}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withHolder("web")
			found, err := FinishFailedAttempt(n.ctx, n.client(), ctGuest(), &test.cause)
			if err != nil || found != test.isFinished || (n.config == nil) != test.isFinished {
				t.Errorf("got %t, %v, and the VM %v", found, err, n.config)
			}
		})
	}
}
