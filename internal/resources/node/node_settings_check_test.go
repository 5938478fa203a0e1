package node_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestOtherDNSServersNameTheVMsThatInheritThem(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := func(server string) protocol.Object {
		return protocol.Object{"node": "pve1", "dns": protocol.Object{"servers": []any{server}, "search_domain": "example.com"}}
	}
	node := objecttest.Created(t, lab, "proxmox_node_settings", config("192.0.2.53"))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "ide2": "local-lvm:cloudinit"}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 102, byhand.Params{"ide2": "local-lvm:cloudinit", "nameserver": "192.0.2.1"}))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 103, nil))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve2", 104, byhand.Params{"ide2": "local-lvm:cloudinit"}))
	objecttest.PlanOf(t, lab, node, config("192.0.2.54")).Single(t, "run their user data again", "cloud-init: 101 (db).")
}
