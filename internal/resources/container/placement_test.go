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
		t.Errorf("the containers are on %v, want [pve2 pve3 pve3 pve3]", nodes)
	}
}

func TestCloneAvoidsDefaultNodeThatIsNotAllowed(t *testing.T) {
	t.Parallel()
	lab := protocolLab(t, object{"node": "pve1"})
	do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "100", "ostemplate", oldTemplate, "rootfs", "shared-nfs:1")
	lab.NextRun(t)
	clone := lab.Manage(t, "proxmox_container")
	config := object{"hostname": "copy", "clone_from": 100, "power": "stopped", "allowed_nodes": []any{"pve3", "pve2"}}
	apply(t, clone, config)
	clone.State.Want(t, object{"node": "pve2"})
	clone.WantEmpty(t, config)
}
