package guestcheck

import (
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

func TestOnlyCopiesThatCannotFillTheirSourcesStorageNeedNoRoom(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		secondOn    string
		total, used codec.Int
		want        int
	}{
		"half empty":                    {"thin", 100, 50, 0},
		"more than half full":           {"thin", 100, 51, 2},
		"no sizes":                      {"thin", 0, 0, 2},
		"one copy from another storage": {"other", 100, 1, 2},
	} {
		way := CloneWay{Source: &guestconfig.Config{Kind: guestconfig.KindVM, VMID: 9100, Current: map[string]string{
			"scsi0": "thin:base-9100-disk-0,size=500G", "scsi1": test.secondOn + ":base-9100-disk-1,size=500G",
		}}}
		storages := proxmox.NodeStorages{{Storage: "thin", Total: test.total, Used: test.used, Avail: test.total - test.used}}
		copies := []proxmox.Arrival{{Slot: "scsi0", Storage: "thin"}, {Slot: "scsi1", Storage: "thin"}}
		if got := way.withoutSparseCopies(storages, copies); len(got) != test.want {
			t.Errorf("%s: %v need room, want %d copies", name, got, test.want)
		}
	}
}
