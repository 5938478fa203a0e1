package template

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

func TestOneDriveDecidesInAnySlot(t *testing.T) {
	t.Parallel()

	storages := proxmox.NodeStorages{{Storage: "local-lvm"}, {Storage: "ceph", Shared: true}}
	slots := []string{"0", "1", "2", "3", "4", "5"}
	for _, odd := range slots {
		drives := map[string]string{}
		for _, slot := range slots {
			drives["scsi"+slot] = "ceph:base-9000-disk-" + slot
			drives["sata"+slot] = "none,media=cdrom"
		}
		drives["scsi"+odd] = "local-lvm:base-9000-disk-0"
		drives["sata"+odd] = "ceph:vm-9000-cloudinit,media=cdrom"
		m := fromConfig(&guestconfig.Config{VMID: 9000, Current: drives}, storages)
		if !m.CloudInit || *m.Shared {
			t.Errorf("slot %s: got cloud_init = %t and shared = %t, want true and false", odd, m.CloudInit, *m.Shared)
		}
	}
}
