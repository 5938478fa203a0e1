package vmmodel_test

import (
	"testing"

	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
)

func TestSlotForTheSeedOfACustomization(t *testing.T) {
	t.Parallel()
	plain := object{"customize": object{}}
	uefi := plain.With(t, "bios", "ovmf")
	crowded := uefi.With(t, "disks", object{"scsi27": object{}, "scsi28": object{}, "scsi29": object{}, "scsi30": object{}})
	for name, test := range map[string]struct {
		config object
		isARM  bool
		want   string
	}{
		"SeaBIOS":                {config: plain, want: "ide2"},
		"UEFI":                   {config: uefi, want: "scsi30"},
		"q35":                    {config: plain.With(t, "machine.type", "q35"), want: "scsi30"},
		"UEFI without VirtIO":    {config: uefi.With(t, "scsi_controller", "lsi"), want: "ide2"},
		"UEFI without customize": {config: object{"bios": "ovmf"}, want: "ide2"},
		"a configured slot":      {config: uefi.With(t, "cloud_init.drive_slot", "sata1"), want: "sata1"},
		"a CD-ROM drive":         {config: plain.With(t, "cdrom.ide2.volume_id", "none"), want: "ide0"},
		"no SCSI slot":           {config: crowded, want: "ide2"},
		"no SCSI slot on ARM":    {config: crowded, isARM: true},
	} {
		if got := vmmodel.CustomizeSlot(templateDocument(t, test.config), test.isARM); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
