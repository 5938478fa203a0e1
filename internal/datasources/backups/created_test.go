package backups

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

func TestRenamedBackupIsDatedInTheNodesTimeZone(t *testing.T) {
	t.Parallel()
	at := func(month time.Month, hour int) time.Time { return time.Date(2026, month, 1, hour, 0, 0, 0, time.UTC) }
	listed := []proxmox.Volume{
		{VolID: "bk:backup/vzdump-qemu-110-2026_01_01-05_00_00.vma.zst", CTime: codec.Int(at(time.January, 4).Unix())},
		{VolID: "bk:backup/vzdump-lxc-111-2026_07_01-05_00_00.tar", CTime: codec.Int(at(time.July, 3).Unix())},
		{VolID: "bk:backup/vzdump-qemu-110-2026_02_01-09_00_00-keep.vma.zst", CTime: codec.Int(at(time.December, 0).Unix())},
		{VolID: "bk:backup/vzdump-qemu-110-keep-2026_08_01-09_00_00.vma", CTime: codec.Int(at(time.December, 0).Unix())},
	}
	for i, want := range []time.Time{at(time.January, 4), at(time.July, 3), at(time.February, 8), at(time.August, 7)} {
		if got, isKnown := createdAt(listed[i], listed); !isKnown || !got.Equal(want) {
			t.Errorf("%s: got %s, want %s", listed[i].VolID, got.UTC(), want)
		}
	}
}
