package failover

import (
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// addBridges gives each node the bridge vmbr4, with jumbo frames on the nodes that are named.
func (c cluster) addBridges(jumbo ...string) {
	c.t.Helper()
	for _, node := range []string{"pve1", "pve2", "pve3"} {
		bridge := params{"iface": "vmbr4", "type": "bridge", "autostart": "1"}
		if slices.Contains(jumbo, node) {
			bridge["mtu"] = "9000"
		}
		c.do("POST", "/nodes/"+node+"/network", bridge)
		c.do("PUT", "/nodes/"+node+"/network", nil)
	}
	time.Sleep(time.Minute)
}

func TestMTUOfTheTargetsBridge(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		kind   string
		device o
		jumbo  []string
		starts bool
	}{
		"VM":                   {vm, o{"mtu": 9000}, nil, false},
		"container":            {container, o{"mtu": 9000}, nil, false},
		"jumbo on every node":  {vm, o{"mtu": 9000}, []string{"pve1", "pve2"}, true},
		"the bridge's own MTU": {vm, o{"mtu": 1}, nil, true},
		"another model":        {vm, o{"mtu": 9000, "model": "e1000"}, nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
				c.addBridges(append(test.jumbo, "pve3")...)
				config := with(onStorage(test.kind, "shared-nfs"), o{"ha": o{}, "network": o{"net0": with(test.device, o{"bridge": "vmbr4"})}})
				guest := c.Manage(t, test.kind)
				if diagnostics := c.apply(guest, config); test.starts {
					wantNone(t, diagnostics, mayNotStart)
					c.wantStatus("safe", "")
				} else {
					diagnostics.WantContains(t, mayNotStart, "the MTU 9000 of net0")
					c.wantStatus("unsafe", "the MTU 9000 of net0")
					c.Restart(t)
					wantNone(t, guest.Save(t, protocol.Step{Config: config, Unknown: []string{`network["net0"].mtu`}}).Planning, mayNotStart)
				}
				c.kill("pve3")
				if node := started(t, c.Lab.Lab)["20000"]; (node != "") != test.starts {
					t.Errorf("the guest runs on %q, want a start: %t", node, test.starts)
				}
			})
		})
	}
}

func TestPendingNetworkChangeHidesTheMTU(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.addBridges("pve3")
		c.apply(c.Manage(t, vm), with(onStorage(vm, "shared-nfs"), o{"ha": o{}, "network": o{"net0": o{"mtu": 9000, "bridge": "vmbr4"}}}))
		for _, node := range []string{"pve1", "pve2"} {
			c.do("POST", "/nodes/"+node+"/network", params{"iface": "vmbr5", "type": "bridge"})
		}
		c.wantStatus("unknown", "pending network changes")
		for _, node := range []string{"pve1", "pve2"} {
			c.do("DELETE", "/nodes/"+node+"/network", nil)
		}
		c.wantStatus("unsafe", "the MTU 9000 of net0")
	})
}

func TestLinkedContainerNeedsItsTemplate(t *testing.T) {
	t.Parallel()
	onCluster(t, pvelab.Options{}, func(t *testing.T, c cluster) {
		c.do("POST", "/nodes/pve3/lxc", params{"vmid": "9005", "ostemplate": osTemplate, "rootfs": "local-zfs:2", "unprivileged": "1"})
		time.Sleep(time.Minute)
		c.do("POST", "/nodes/pve3/lxc/9005/template", nil)
		time.Sleep(time.Minute)
		guest, config := c.Manage(t, container), with(replicated(container), o{"template": nil, "root_volume": nil, "clone_from": 9005, "linked_clone": true})
		c.apply(guest, config).WantContains(t, "A replication job will fail", "template 9005")
		time.Sleep(settling)
		c.wantReplica("local origin")
		config["description"] = "exists"
		c.apply(guest, config).WantContains(t, "A replication job will fail", "template 9005")
		c.apply(c.Manage(t, "proxmox_replication_job"), o{"id": "9005-0", "target": "pve2"})
		time.Sleep(5 * settling)
		wantNone(t, c.apply(guest, with(config, o{"description": "replicated"})), "will fail")
		c.wantSynced()
	})
}
