package lifecycle

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

// TestBackupsAreListedByVMID checks the filter: listing all backups of a Proxmox Backup Server may
// take too long.
func TestBackupsAreListedByVMID(t *testing.T) {
	t.Parallel()

	c := clienttest.Script(t, pvetest.On("GET /nodes/pve1/storage/pbs/content?content=backup&vmid=10000").Data([]map[string]any{
		{"volid": "pbs:backup/vm/10000/2026-01-30T02:00:00Z", "vmid": 10000, "format": "pbs-vm", "size": 4096},
		{"volid": "pbs:backup/vm/10000/2026-01-31T02:00:00Z", "vmid": 10000, "format": "pbs-vm", "size": 1},
	}))
	backups, err := c.Storage.Backups(t.Context(), "pve1", "pbs", 10000)
	if err != nil || len(backups) != 1 || backups[0].Size != 4096 {
		t.Errorf("%+v, %v", backups, err)
	}
}
