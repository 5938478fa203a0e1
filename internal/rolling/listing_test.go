package rolling

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestMemberThatVanishesBeforeItsReadIsNotListed(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	hand := clienttest.HandOf(t, lab)
	for _, vmid := range []int{20000, 20001} {
		pvetest.NoError(t, hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{"tags": "tf-rolling.web"}))
	}
	client := clienttest.OnLab(t, lab, clienttest.BeforeRead(t, "/qemu", func() { pvetest.NoError(t, hand.Destroy(t.Context(), 20001)) }))
	members, err := list(t.Context(), client, proxmox.Guest{VMID: 20000, Node: "pve1"}, "web")
	if _, hasSelf := members[20000]; err != nil || len(members) != 1 || !hasSelf {
		t.Errorf("got %v, %v, want only VM 20000", members, err)
	}
}
