package pvelab

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestProtectedBackupsAreLimited(t *testing.T) {
	t.Parallel()
	l, c := guestLab(t)
	c.must("PUT", "/storage/local", "max-protected-backups=1")
	for i, want := range []string{"OK", "job errors"} {
		l.Clock().Skew(time.Duration(i) * time.Hour)
		if got := c.task("POST", "/nodes/pve1/vzdump", "vmid=110", "storage=local", "protected=1"); got != want {
			t.Errorf("protected backup %d ends with %q, want %q", i+1, got, want)
		}
	}
	c.task("POST", "/nodes/pve1/vzdump", "vmid=210", "storage=local", "protected=1")
	c.task("POST", "/nodes/pve1/vzdump", "vmid=110", "prune-backups=keep-all=1")
	newest := slices.Max(c.backups("local")) // Those of VMs sort last.
	if _, got := c.fails("PUT", "/nodes/pve1/storage/local/content/"+newest, "protected=1"); !strings.Contains(got, "limited to 1") {
		t.Errorf("protecting a second backup: %s", got)
	}
}

func TestQEMUWarnsOfOldCertificates(t *testing.T) {
	t.Parallel()
	_, c := guestLab(t)
	c.create("vmid=111", "bios=ovmf", "efidisk0=local-lvm:1,efitype=4m,pre-enrolled-keys=1")
	c.create("vmid=112", "bios=ovmf", "efidisk0=local-lvm:1,efitype=4m,pre-enrolled-keys=1,ms-cert=2023k")
	for vmid, want := range map[string]string{"111": "WARNINGS: 1", "112": "OK"} {
		backup, start := c.task("POST", "/nodes/pve1/vzdump", "vmid="+vmid), c.task("POST", "/nodes/pve1/qemu/"+vmid+"/status/start")
		if backup != want || start != want {
			t.Errorf("VM %s: the backup ends with %q and the start with %q, want %q", vmid, backup, start, want)
		}
	}
}
