package guestapply

import (
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
)

func TestFullPoolCondemnsOnlyAnUncheckedCopy(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ isLinked, wasConfigured, isDamaged bool }{
		"a full clone":                  {isDamaged: true},
		"a linked clone copies nothing": {isLinked: true},
		"an earlier run has checked it": {wasConfigured: true},
	} {
		cluster := clienttest.NewCluster()
		cluster[pvetest.VMPath("pve1", 101, "pending")] = markedVMHaving("scsi0", volumeZero)
		cluster.Find("/storage", "tank")["type"] = "lvmthin"
		cluster["/nodes/pve1/storage"] = []clienttest.Entry{{"storage": "tank", "type": "lvmthin", "active": 1, "total": 1 << 30, "avail": 0}}
		a := volumeApply(cluster.Client(t))
		a.WasConfigured, a.Plan.Values = test.wasConfigured, map[string]attr.Value{"linked_clone": types.BoolValue(test.isLinked)}
		if err := a.Creation.checkResumedCopy(t.Context()); (err != nil) != test.isDamaged || proxmox.IsDamagedCopy(err) != test.isDamaged {
			t.Errorf("%s: got %v, want a damaged copy: %t", name, err, test.isDamaged)
		}
	}
}
