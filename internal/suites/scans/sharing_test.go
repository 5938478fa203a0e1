package scans_test

import (
	"errors"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
)

func TestPassedOnConfigurationServesOneReadAndPermitsNothing(t *testing.T) {
	t.Parallel()
	lab, _ := startLab(t, "local-lvm")
	client := clienttest.OnLab(t, lab)
	config, err := client.VMs.Pending(t.Context(), "pve1", firstVMID)
	protocol.Must(t, err)
	recall := func(guest proxmox.Guest) (_ proxmox.Observation, reads int) {
		before := lab.Counters().Snapshot()
		seen, err := client.Gate.Recall(t.Context(), guest)
		protocol.Must(t, err)
		return seen, lab.Counters().Snapshot().Sub(before).Requests[vmConfig]
	}
	guest := proxmox.GuestOf(config)

	client.View.PassOn(config)
	seen, reads := recall(guest)
	if _, err := client.Gate.Grant(t.Context(), guest, seen); reads != 0 || !errors.Is(err, proxmox.ErrPermissionSpent) {
		t.Errorf("got %d reads and %v, want no read and no permission", reads, err)
	}
	if _, reads = recall(guest); reads != 1 {
		t.Errorf("the second refresh has %d reads, want 1", reads)
	}

	client.View.PassOn(config)
	guest.UID = "00000000-0000-4000-8000-000000000000"
	if seen, reads = recall(guest); reads == 0 || !seen.Ownership().Lost() {
		t.Errorf("another guest is %s after %d reads, want it lost after a fresh read", seen.Ownership(), reads)
	}
}

func TestGateRejectsAGuestThatWasReplacedAfterItsPlan(t *testing.T) {
	t.Parallel()
	lab, hand := startLab(t, "local-lvm")
	client := clienttest.OnLab(t, lab)
	planned, err := lifecycle.FindForPlan(t.Context(), client, firstVMID, "")
	protocol.Must(t, err)
	protocol.Must(t, hand.Destroy(t.Context(), firstVMID))
	protocol.Must(t, hand.CreateVM(t.Context(), "pve1", firstVMID, nil))
	if _, _, err := lifecycle.FindOwned(t.Context(), client, firstVMID, planned.UID); !proxmox.HasOwnership(err, proxmox.Unmanaged) {
		t.Errorf("got %v, want the guest to be unmanaged", err)
	}
}

func TestListsThatWereReadAheadNeedNoFurtherCall(t *testing.T) {
	t.Parallel()
	lab, _ := startLab(t, "local-lvm")
	view := clienttest.OnLab(t, lab).View
	view.ReadAhead(t.Context(), firstVMID+1)()
	before := lab.Counters().Snapshot()
	_, guests := view.Guests(t.Context())
	_, permissions := view.Permissions(t.Context())
	_, nodes := view.Nodes(t.Context())
	_, storages := view.StorageConfigs(t.Context())
	_, bindings := view.Bindings(t.Context(), firstVMID+1)
	protocol.Must(t, errors.Join(guests, permissions, nodes, storages, bindings))
	cost{"the checks", lab.Counters().Snapshot().Sub(before)}.wantAtMost(t, 0)
}
