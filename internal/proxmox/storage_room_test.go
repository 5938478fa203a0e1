package proxmox

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

func TestShortageCountsWhatIsNotWanted(t *testing.T) {
	t.Parallel()
	const gib = 1 << 30
	storages := NodeStorages{
		{Storage: "thin", Type: "lvmthin", Total: 200 * gib, Avail: 100 * gib},
		{Storage: "thick", Type: "lvm", Total: 200 * gib, Avail: 100 * gib},
		{Storage: "unprobed", Type: "lvmthin"},
	}
	for _, each := range []struct {
		storage        string
		wanted, others codec.Size
		isShort        bool
	}{
		{"thin", 0, 100, false},
		{"thin", 0, 101, true},
		{"thin", 95, 5, false},
		{"thin", 95, 6, true},
		{"thin", 500, 0, false},
		{"thin", 500, 10, false},
		{"thin", 500, 11, true},
		{"thick", 500, 1, true},
		{"unprobed", 0, 1, false},
	} {
		got := storages.Shortage("pve2", []Arrival{
			{Slot: "scsi0", Storage: each.storage, Size: each.wanted * gib, IsWanted: true}, {Slot: "scsi1", Storage: each.storage, Size: each.others * gib},
		}, FullSize)
		if (got.Text != "") != each.isShort || got.IsCertain {
			t.Errorf("%+v: got %+v", each, got)
		}
	}
}
