package scans_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/engine/inuse"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/pvelab"
)

const marker = "terraform-proxmox-uid=5f0c1f3e-6a7b-4c8d-9e0f-112233445566/20000"

// startLab returns a lab whose managed VM has a disk on a storage.
func startLab(t *testing.T, storage string) (*pvelab.Lab, *byhand.Hand) {
	lab := clienttest.StartLab(t, labtest.Version())
	hand := clienttest.HandOf(t, lab)
	protocol.Must(t, hand.CreateVM(t.Context(), "pve1", firstVMID, byhand.Params{"description": marker, "scsi0": storage + ":1", "net0": "virtio,bridge=vmbr0"}))
	return lab, hand
}

func TestUsersAreFoundWhereverTheyReachTheVolume(t *testing.T) {
	t.Parallel()
	for storage, node := range map[string]string{"local-lvm": "pve1", "shared-nfs": "pve2"} {
		t.Run(storage, func(t *testing.T) {
			t.Parallel()
			lab, hand := startLab(t, storage)
			client := clienttest.OnLab(t, lab)
			config, err := client.VMs.Pending(t.Context(), "pve1", firstVMID)
			protocol.Must(t, err)
			protocol.Must(t, hand.CreateVM(t.Context(), node, 30000, byhand.Params{"scsi0": config.Volumes()["scsi0"]}))
			if uses, err := client.View.ForeignUses(t.Context(), firstVMID); len(uses) != 1 || uses[0].User.VMID != 30000 {
				t.Errorf("got %v, want the use by VM 30000: %v", uses, err)
			}
		})
	}
}

func TestGuestIsFoundAfterItHasLeftItsLastNode(t *testing.T) {
	t.Parallel()
	lab, hand := startLab(t, "shared-nfs")
	client := clienttest.OnLab(t, lab)
	wantFound := func(kind guestconfig.Kind, node string) {
		t.Helper()
		if guest, err := lifecycle.Find(t.Context(), client, firstVMID, ""); guest.Kind != kind || guest.Node != node {
			t.Errorf("got %s, want the %s on %s: %v", guest, kind, node, err)
		}
	}
	wantFound(guestconfig.KindVM, "pve1")
	protocol.Must(t, hand.Task(t.Context(), "POST", "/nodes/pve1/qemu/20000/migrate", byhand.Params{"target": "pve2"}))
	wantFound(guestconfig.KindVM, "pve2")
	protocol.Must(t, hand.Destroy(t.Context(), firstVMID))
	protocol.Must(t, hand.Task(t.Context(), "POST", "/nodes/pve1/lxc", byhand.Params{
		"vmid": firstVMID, "ostemplate": containerTemplate, "rootfs": "local-lvm:1", "description": marker,
	}))
	client.View.Drop("pve1") // As after the run's own replacement.
	wantFound(guestconfig.KindContainer, "pve1")
}

func TestScanAfterAChangeReadsOnlyThatGuest(t *testing.T) {
	t.Parallel()
	lab, hand := startLab(t, "local-lvm")
	protocol.Must(t, hand.CreateVM(t.Context(), "pve1", 30000, nil))
	client := clienttest.OnLab(t, lab)
	isUser := func() bool {
		users, err := inuse.GuestUse{Refers: inuse.AttachedTo("vmbr0").Refers, Matches: func(c *guestconfig.Config) bool { return c.VMID == firstVMID }}.Configs(t.Context(), client)
		protocol.Must(t, err)
		return len(users) == 1
	}
	if !isUser() {
		t.Fatal("the VM does not use the bridge")
	}
	guest, err := lifecycle.Find(t.Context(), client, firstVMID, "")
	protocol.Must(t, err)
	own, err := client.Gate.Own(t.Context(), guest)
	protocol.Must(t, err)
	protocol.Must(t, client.VMs.Update(t.Context(), own, proxmox.ConfigUpdate{Delete: []string{"net0"}}))
	before := lab.Counters().Snapshot()
	if isUser() {
		t.Error("the VM still uses the bridge")
	}
	cost{"the second scan", lab.Counters().Snapshot().Sub(before)}.wantAtMost(t, 1, vmConfig)
}
