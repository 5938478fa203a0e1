package vmreinstall

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestUnlinkDependsOnTheVersionOfTheVMsNode(t *testing.T) {
	t.Parallel()

	cluster := clienttest.NewCluster()
	cluster["/access/permissions"] = clienttest.Entry{"/": clienttest.Entry{"VM.Clone": 1}}
	cluster["/nodes/pve2/version"], cluster["/nodes/pve3/version"] = clienttest.Entry{"version": "9.2.4"}, clienttest.Entry{"version": "9.2.5"}
	client := cluster.Client(t)
	for _, node := range clienttest.Nodes {
		if got := CanUnlinkEFIDisk(t.Context(), client, &guestconfig.Config{VMID: 101, Node: node}); got != (node != "pve2") {
			t.Errorf("the EFI disk can be unlinked on %s: %t", node, got)
		}
	}
}

func TestUnlinkNeedsThePrivilegeToClone(t *testing.T) {
	t.Parallel()

	if CanUnlinkEFIDisk(t.Context(), clienttest.NewCluster().Client(t), &guestconfig.Config{VMID: 101, Node: "pve1"}) {
		t.Error("the EFI disk can be unlinked without VM.Clone")
	}
}

func TestUnlinkCopiesTheEFIDiskOnce(t *testing.T) {
	t.Parallel()

	lab := clienttest.StartLab(t, "9.2")
	l := swapLab{lab, t, clienttest.OnLab(t, lab)}
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "9000", "bios", "ovmf", EFISlot, "local-zfs:1,efitype=4m")
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/qemu/9000/template")
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/qemu/9000/clone", "newid", "20000", "description", vmWith("b-swapped-0:fingerprints=", nil).Description())
	linked := l.config().Volumes()[EFISlot]
	unlink := func() {
		pvetest.NoError(t, UnlinkEFIDisk(t.Context(), l.c, reinstalledVM, l.config(), map[string]string{linked: "0123456789ab"}, true))
	}
	unlink()
	if got := l.config().Get(EFISlot); strings.Contains(got, "base-") || !strings.Contains(got, "efitype=4m") {
		t.Errorf("the EFI disk is %s, want a full copy of the same type", got)
	}
	if swap := l.record(); len(swap.Detached(l.config())) != 1 || swap.Fingerprints[linked] == "" {
		t.Errorf("got the record %+v, want the linked disk with its fingerprint", swap)
	}
	l.wantNoWrite(unlink)
}
