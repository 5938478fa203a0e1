package container_test

import (
	"fmt"
	"testing"
)

func TestSpread(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	var nodes []any
	for i, mib := range []int{2048, 512, 512, 512} {
		guest := lab.Manage(t, "proxmox_container")
		config := placed(object{"hostname": fmt.Sprint("ct-", i), "power": "stopped", "memory": object{"mib": mib}, "placement": "spread", "allowed_nodes": []any{"pve2", "pve3"}})
		apply(t, guest, config)
		guest.Refresh(t)
		guest.WantEmpty(t, config)
		nodes = append(nodes, guest.State["node"])
	}
	if fmt.Sprint(nodes) != "[pve2 pve3 pve3 pve3]" {
		t.Errorf("the containers are on %v", nodes)
	}
}
