package backups

import (
	"fmt"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestLatestAmongNodesOfWhichSomeCannotList(t *testing.T) {
	t.Parallel()

	volid := func(day int) string {
		return fmt.Sprintf("dump:backup/vzdump-qemu-101-2026_01_0%d-02_00_00.vma.zst", day)
	}
	for name, test := range map[string]struct {
		isShared               bool
		inactive, silent       string
		backups, day, warnings int
	}{
		"local":                          {backups: 3, day: 3},
		"local, inactive on the first":   {inactive: "pve1", backups: 2, day: 3, warnings: 1},
		"local, inactive on the newest":  {inactive: "pve2", backups: 2, day: 2, warnings: 1},
		"local, the newest is silent":    {silent: "pve2", backups: 2, day: 2, warnings: 1},
		"shared":                         {isShared: true, backups: 1, day: 1},
		"shared, only the last can list": {isShared: true, inactive: "pve1", silent: "pve2", backups: 1, day: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := clienttest.NewCluster()
			cluster["/cluster/backup-info/not-backed-up"] = []clienttest.Entry{}
			cluster.Add("/storage", clienttest.Entry{"storage": "dump", "type": "dir", "content": "backup", "shared": test.isShared})
			for node, day := range map[string]int{"pve1": 1, "pve2": 3, "pve3": 2} {
				if test.isShared {
					day = 1
				}
				at := "/nodes/" + node + "/storage"
				cluster.Add(at, clienttest.Entry{"storage": "dump", "content": "backup", "shared": test.isShared, "enabled": 1, "active": node != test.inactive})
				cluster.Add(at+"/dump/content", clienttest.Entry{"volid": volid(day), "vmid": 101, "ctime": 86400 * day})
			}
			cluster.Silence(test.silent)
			var m model
			var diags diag.Diagnostics
			pvetest.NoError(t, m.read(t.Context(), cluster.Client(t), &diags))
			if len(m.Backups) != test.backups || m.Latest["101"] != volid(test.day) || len(diags) != test.warnings || diags.HasError() {
				t.Errorf("got %d backups, the latest %v and %v, want %+v", len(m.Backups), m.Latest, diags, test)
			}
		})
	}
}
