package proxmox

import (
	"testing"
	"time"
)

func TestBackupTimeOf(t *testing.T) {
	t.Parallel()

	clock := time.Date(2026, time.January, 31, 2, 30, 5, 0, time.UTC)
	for volid, want := range map[string]BackupTime{
		"local:backup/vzdump-qemu-110-2026_01_31-02_30_05.vma.zst": {Clock: clock},
		"local:backup/vzdump-lxc-110-2026_01_31-02_30_05.tar":      {Clock: clock},
		"pbs:backup/ct/110/2026-01-31T02:30:05Z":                   {Clock: clock, IsUTC: true},
		"local:backup/vzdump-qemu-110-golden.vma":                  {},
		"local:backup/vzdump-qemu-110-2026_13_31-02_30_05.vma":     {},
	} {
		if got, isDated := BackupTimeOf(volid); got != want || isDated == want.Clock.IsZero() {
			t.Errorf("%s has the time %v, %t, want %v", volid, got, isDated, want)
		}
	}
}
