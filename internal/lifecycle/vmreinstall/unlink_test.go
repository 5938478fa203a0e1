package vmreinstall

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

func TestUnlinkDependsOnTheVersionOfTheVMsNode(t *testing.T) {
	t.Parallel()

	cluster := clienttest.NewCluster()
	cluster["/access/permissions"] = clienttest.Entry{"/": clienttest.Entry{"VM.Clone": 1}}
	cluster["/nodes/pve2/version"], cluster["/nodes/pve3/version"] = clienttest.Entry{"version": "9.2.4"}, clienttest.Entry{"version": "9.2.5"}
	client := cluster.Client(t)
	for _, node := range clienttest.Nodes {
		if got := CanUnlinkEFIDisk(t.Context(), client, &guestconfig.Config{VMID: 101, Node: node}); got != (node != "pve2") {
			t.Errorf("the EFI disk can be unlinked on %s: %t", node, got)
		}
	}
}
