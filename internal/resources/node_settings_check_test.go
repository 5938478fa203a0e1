package resources_test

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

func TestShadowedHostsLineWarns(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	node := lab.Manage(t, "proxmox_node_settings")
	hosts := func(line string) protocol.Object { return protocol.Object{"node": "pve1", "hosts": []any{line}} }
	for _, line := range []string{"10.99.0.1 pve1.lab.example pve1", "192.0.2.1 PVE1"} {
		objecttest.PlanOf(t, lab, node, hosts(line)).Single(t, "is shadowed", line, "10.99.0.1 pve1.lab.invalid pve1")
	}
	for _, line := range []string{"10.99.0.1 registry.example.com", "2001:db8::1 pve1", "10.99.0.1 pve1.lab.invalid pve1 first", "192.0.2.1 nas", "192.0.2.2 nas"} {
		lab.NextRun(t)
		objecttest.Settle(t, lab, node, hosts(line))
	}

	file := "192.0.2.9 nas\n# BEGIN terraform\n192.0.2.2 nas\n# END terraform\n"
	objecttest.Post(t, lab, "/nodes/pve1/hosts", byhand.Params{"data": file})
	lab.NextRun(t)
	node.Refresh(t)
	_, said := node.Plan(t, hosts("192.0.2.2 nas"))
	said.Single(t, "is shadowed", "192.0.2.9 nas")
	objecttest.Post(t, lab, "/nodes/pve1/hosts", byhand.Params{"data": "#" + file})
	objecttest.WantSettled(t, lab, node, hosts("192.0.2.2 nas"))
}
