package proxmox_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// The backup has 3 GiB, the volume 8 GiB, and its storage 2 GiB free.
func TestSizeOfABackupIsCertainOnlyWhereItIsWritten(t *testing.T) {
	t.Parallel()
	const backup = "tank:backup/vzdump-lxc-100-2026_01_01-00_00_00.tar"
	for name, test := range map[string]struct {
		from, to  string
		isCertain bool
	}{
		"an archive on a thin pool":        {"dir", "lvmthin", true},
		"an archive on ZFS":                {"dir", "zfspool", false},
		"a server's backup on ZFS":         {"pbs", "zfspool", false},
		"a server's backup on a thin pool": {"pbs", "lvmthin", false},
		"a server's backup on thick LVM":   {"pbs", "lvm", true},
	} {
		for _, kind := range []guestconfig.Kind{guestconfig.KindVM, guestconfig.KindContainer} {
			cluster := clienttest.NewCluster()
			cluster.Add("/nodes/pve1/storage/tank/content", clienttest.Entry{"volid": backup, "content": "backup", "size": 3 << 30})
			storages := proxmox.NodeStorages{{Storage: "tank", Type: test.from}, {Storage: "disks", Type: test.to, Total: 100 << 30, Avail: 2 << 30}}
			room := proxmox.RestoreRoom{Node: "pve1", Backup: backup, Arrivals: []proxmox.Arrival{{Slot: "root", Storage: "disks", Size: 8 << 30, Kind: kind}}}
			if got := room.Shortage(t.Context(), cluster.Client(t), storages); got.IsCertain != test.isCertain || got.Text == "" {
				t.Errorf("%s, %s: got %+v, want a shortage that is certain: %t", name, kind, got, test.isCertain)
			}
		}
	}
}
