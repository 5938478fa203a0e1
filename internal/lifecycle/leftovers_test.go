package lifecycle

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

func TestOnlyCloudInitDrivesAmongCDROMsAreDeletedWithAVM(t *testing.T) {
	t.Parallel()
	refs := referencesOf(&guestconfig.Config{VMID: 100, Current: map[string]string{
		"ide0": "s:vm-100-cloudinit,media=cdrom", "ide1": "s:vm-100-disk-1,media=cdrom,size=4M",
		"ide2": "s:vm-100-disk-2,media=cdrom,size=1G", "ide3": "s:vm-100-disk-3,media=cdrom",
		"sata0": "s:vm-777-cloudinit,media=cdrom",
	}})
	slices.Sort(refs.deleted)
	if want := []string{"s:vm-100-cloudinit", "s:vm-100-disk-1"}; !slices.Equal(refs.deleted, want) {
		t.Errorf("got %v, want %v", refs.deleted, want)
	}
}
