package stored

import (
	"testing"

	"terraform-provider-proxmox/internal/engine/settings"
)

func TestOldWordsOfApplied(t *testing.T) {
	t.Parallel()

	const (
		words    = "2:a,scsi0=po later.setting volume:left-over:vm-100-disk-2"
		current  = settings.AppliedLabel + words
		sent     = settings.AppliedLabel + "2:scsi0=o 2:sent:2%3Aa="
		sizeWord = "left-0123456789ab-1024-pve1"
	)
	for old, want := range map[string]string{
		"":                              "",
		current:                         current,
		oldLabel + words:                current,
		current + " volume:" + sizeWord: current,
		settings.AppliedLabel + "2:" + sizeWord + "=o,scsi0=o 2:sent:2%3Aa=": sent,
	} {
		if got := upgradeApplied(old); got != want {
			t.Errorf("%q becomes %q, want %q", old, got, want)
		}
	}
}
