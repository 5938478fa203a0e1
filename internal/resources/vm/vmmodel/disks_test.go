package vmmodel_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

func TestStorageOfTheBootDisk(t *testing.T) {
	t.Parallel()
	for boot, want := range map[string]string{"scsi3": "fast", "scsi0": "tank", "scsi1": "tank", "net0": "tank"} {
		vm := vmOf(keys{"boot": "order=" + boot, "scsi0": "/dev/sdb", "scsi1": "san:0.0.1.scsi-36001405a1b2c3d4e", "scsi2": disk0, "scsi3": "fast:vm-100-disk-0"})
		if got := vmmodel.BootStorage(vm); got != want {
			t.Errorf("a VM that boots from %s gets new volumes on %q, want %q", boot, got, want)
		}
	}
}

func TestFirstBootOrderBeginsWithTheImage(t *testing.T) {
	t.Parallel()
	vm := keys{"scsi2": disk0, "scsi10": disk1, "ide2": "tank:cloudinit", "net0": "virtio,bridge=vmbr0"}
	for name, test := range map[string]struct {
		plan      object
		want      string
		isDefault bool
	}{
		"no image":          {nil, "scsi2 ide2 net0", true},
		"on the first disk": {importing("scsi2", newImage), "scsi2 ide2 net0", true},
		"on a later disk":   {importing("scsi10", newImage), "scsi10 scsi2 ide2 net0", false},
	} {
		order, isDefault := vmmodel.FirstBootOrder(vm, document(t, test.plan))
		if strings.Join(order, " ") != test.want || isDefault != test.isDefault {
			t.Errorf("%s: got %q, which is the default: %t", name, order, isDefault)
		}
	}
}
