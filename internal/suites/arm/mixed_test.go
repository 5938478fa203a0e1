package arm

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
)

func TestCloneOfATemplateForAnotherArchitecture(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "pve3")
	vm := c.Manage(t, "proxmox_vm")
	c.refuses(vm, with(clone, o{"node": "pve3"}), "Template 9000 is for x86_64, but the VM on pve3 is an aarch64 VM", `set architecture = "x86_64"`)
	c.apply(vm, with(clone, o{"node": "pve3", "architecture": "x86_64"}))

	c = newCluster(t, "pve1")
	vm = c.Manage(t, "proxmox_vm")
	c.refuses(vm, with(clone, o{"node": "pve2"}), "Template 9000 is for aarch64", `set architecture = "aarch64"`)
	c.refuses(vm, with(clone, emulated, o{"node": "pve2"}), `Set cpu.type = "max"`)
	c.apply(vm, with(clone, emulated, o{"node": "pve2", "cpu": o{"type": "max"}, "wait_for": "agent"}))
}

func TestSystemForAnotherArchitectureGetsAWarning(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "pve3")
	for _, test := range []struct {
		resource string
		config   o
		says     string
	}{
		{"proxmox_container", with(container, o{"template": armTemplate}), "_arm64.tar.zst is for aarch64"},
		{"proxmox_container", with(container, o{"node": "pve3"}), "_amd64.tar.zst is for x86_64"},
		{"proxmox_container", with(container, o{"template": armTemplate, "placement": "spread", "allowed_nodes": list{"pve1", "pve2"}}), "is for aarch64"},
		{"proxmox_vm", armVM, "arm64.qcow2 is for aarch64"},
		{"proxmox_vm", with(fromImage(x86Image), emulated, o{"vmid": 20000}), "amd64.qcow2 is for x86_64"},
		{"proxmox_template", with(fromImage(x86Image), o{"node": "pve3"}), "amd64.qcow2 is for x86_64"},
	} {
		plan, diagnostics := c.Manage(t, test.resource).Plan(t, test.config)
		if diagnostics.Single(t, "system for another architecture", test.says); plan == nil {
			t.Errorf("%v is rejected", test.config)
		}
	}

	_, err := c.Do(http.MethodPost, "/nodes/pve3/lxc", map[string]string{"vmid": "100", "ostemplate": armTemplate, "rootfs": "shared-nfs:1"})
	protocol.Must(t, err)
	c.Restart(t)
	_, diagnostics := c.Manage(t, "proxmox_container").Plan(t, o{"hostname": "copy", "vmid": 20000, "clone_from": 100, "node": "pve1"})
	diagnostics.Single(t, "its source is for aarch64")
}

func TestPlacementSkipsNodesOfAnotherArchitecture(t *testing.T) {
	t.Parallel()
	// Without its architecture, each guest would be placed on pve1.
	for name, test := range map[string]struct {
		resource, armNode, want string
		config                  o
	}{
		"ARM image":     {"proxmox_vm", "pve3", "pve3", with(armVM, seed)},
		"x86 image":     {"proxmox_vm", "pve1", "pve2", with(fromImage(x86Image), quickStop)},
		"ARM container": {"proxmox_container", "pve3", "pve3", with(container, o{"template": armTemplate})},
		"x86 container": {"proxmox_container", "pve1", "pve2", container},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, test.armNode)
			guest := c.Manage(t, test.resource)
			c.apply(guest, with(test.config, anywhere)).WantContains(t, "Placement skips some of allowed_nodes", "another architecture")
			guest.State.Want(t, o{"node": test.want, "status": "running"})
		})
	}
	t.Run("clones", func(t *testing.T) {
		t.Parallel()
		c := newCluster(t, "pve1")
		for i := range 2 { // The second would go to an empty node.
			vm := c.Manage(t, "proxmox_vm")
			c.apply(vm, with(clone, anywhere, o{"vmid": 20000 + i, "name": fmt.Sprint("web", i)}))
			vm.State.Want(t, o{"node": "pve1"})
		}
	})
}

func TestMigrationToAnotherArchitecture(t *testing.T) {
	t.Parallel()
	toARM, stopped := o{"node": "pve2"}, o{"power": "stopped"}
	t.Run("VM", func(t *testing.T) {
		t.Parallel()
		c := newCluster(t, "pve2")
		vm := c.create("proxmox_vm", clone)
		c.refuses(vm, with(clone, toARM), "Cannot migrate the VM", "its system is for x86_64, but pve2 is an aarch64 node", `set architecture = "x86_64"`)
		c.apply(vm, with(clone, o{"placement": "spread", "allowed_nodes": list{"pve2", "pve3"}}))
		vm.State.Want(t, o{"node": "pve3"})

		pinned := with(clone, toARM, o{"architecture": "x86_64"})
		c.refuses(vm, pinned, `set power = "stopped"`)
		c.refuses(vm, with(pinned, stopped, o{"cpu": o{"type": "host"}}), "An emulated VM cannot have the CPU type host")
		c.apply(vm, with(pinned, stopped))
		c.apply(vm, with(pinned, o{"power": "running"}))
	})
	t.Run("VM that has the CPU type host", func(t *testing.T) {
		t.Parallel()
		c, config := newCluster(t, "pve2"), with(clone, stopped, o{"architecture": "x86_64", "cpu": o{"type": "host"}})
		c.refuses(c.create("proxmox_vm", config), with(config, toARM), "An emulated VM cannot have the CPU type host")
	})
	t.Run("ARM VM", func(t *testing.T) {
		t.Parallel()
		c := newCluster(t, "pve1", "pve3")
		vm := c.create("proxmox_vm", clone)
		c.refuses(vm, with(clone, o{"node": "pve2"}), "its system is for aarch64, but pve2 is an x86_64 node")
		c.apply(vm, with(clone, o{"node": "pve3"}))
	})
	t.Run("template", func(t *testing.T) {
		t.Parallel()
		c := newCluster(t, "pve2")
		c.refuses(c.create("proxmox_template", fromImage(x86Image)), with(fromImage(x86Image), toARM), "its system is for x86_64")
	})
	t.Run("container", func(t *testing.T) {
		t.Parallel()
		c := newCluster(t, "pve2")
		c.refuses(c.create("proxmox_container", container), with(container, toARM), "the container's system is for x86_64, but pve2 is an aarch64 node")
	})
}

func TestGuestReturnsFromTheWrongArchitecture(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, test := range map[string]struct {
		resource, armNode string
		config            o
	}{"x86 VM": {"proxmox_vm", "pve2", clone}, "ARM VM": {"proxmox_vm", "pve1", clone}, "container": {"proxmox_container", "pve2", container}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, config := newCluster(t, test.armNode), with(test.config, o{"node": "pve1", "power": "stopped"})
			guest := c.create(test.resource, config)
			protocol.Must(t, c.Faults().MoveGuestConfig(20000, "pve2"))
			c.apply(guest, with(config, o{"power": "running"}))
			guest.State.Want(t, o{"node": "pve1", "status": "running"})
		})
	}
}

func TestFailoverAvoidsAnotherArchitecture(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		resource, sid string
		config        o
		says          string
	}{
		"VM":            {"proxmox_vm", "vm:20000", clone, "On pve2: the guest's system is for x86_64, but the node's architecture is aarch64"},
		"container":     {"proxmox_container", "ct:20000", container, "On pve2: the guest's system is for x86_64"},
		"VM with host":  {"proxmox_vm", "vm:20000", with(clone, o{"architecture": "x86_64", "cpu": o{"type": "host"}}), "On pve2: the node has to emulate x86_64"},
		"VM that moves": {"proxmox_vm", "vm:20000", with(clone, o{"architecture": "x86_64"}), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, "pve2")
			c.apply(c.Manage(t, test.resource), with(test.config, o{"ha": o{}}))
			want := func(nodes, says string) {
				t.Helper()
				c.Restart(t)
				read, diagnostics := c.ReadDataSource(t, "proxmox_failover", o{"vmids": list{20000}})
				guest := read.At(t, "guests", "20000")
				if fmt.Sprint(guest["nodes"]) != nodes || guest["safe"] != (says == "") || !strings.Contains(fmt.Sprint(guest["problems"]), says) {
					t.Errorf("want the nodes %s and %q, got %v: %s", nodes, says, guest, diagnostics)
				}
			}
			if test.says == "" {
				want("[pve2 pve3]", "")
				return
			}
			want("[pve3]", test.says)
			protocol.Must(t, c.Hand.Call(t.Context(), http.MethodPost, "/cluster/ha/rules",
				byhand.Params{"rule": "x86", "type": "node-affinity", "resources": test.sid, "nodes": "pve1,pve3", "strict": "1"}, nil))
			want("[pve3]", "")
		})
	}
}

// The provider's default node is pve1.
func TestDefaultNodeGivesWayToOneOfTheGuestsArchitecture(t *testing.T) {
	t.Parallel()
	allowed := o{"allowed_nodes": list{"pve1", "pve2", "pve3"}}
	for name, test := range map[string]struct {
		resource, armNode, want string
		config                  o
	}{
		"ARM image":     {"proxmox_vm", "pve3", "pve3", with(armVM, seed)},
		"x86 image":     {"proxmox_vm", "pve1", "pve2", with(fromImage(x86Image), quickStop, o{"vmid": 20000})},
		"architecture":  {"proxmox_vm", "pve3", "pve3", with(armVM, emulated)},
		"ARM container": {"proxmox_container", "pve3", "pve3", with(container, o{"template": armTemplate})},
		"x86 container": {"proxmox_container", "pve3", "pve1", container},
		"x86 clone":     {"proxmox_vm", "pve3", "pve1", clone},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, test.armNode)
			c.create(test.resource, with(test.config, allowed)).State.Want(t, o{"node": test.want, "status": "running"})
		})
	}
	t.Run("ARM clone", func(t *testing.T) {
		t.Parallel()
		c := newCluster(t, "pve2", "pve3")
		config := with(clone, o{"template": vmidOf(c.create("proxmox_template", with(fromImage(armImage), o{"node": "pve3"})))})
		c.create("proxmox_vm", with(config, allowed)).State.Want(t, o{"node": "pve3"})
		c.create("proxmox_vm", with(config, o{"vmid": 20001, "name": "db", "allowed_nodes": list{"pve1", "pve2"}})).State.Want(t, o{"node": "pve2"})
	})
}

// A node that the plan names has to hold in the plan that the apply repeats.
func TestNodeIsUnknownWhileTheArchitectureIs(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "pve3")
	for _, test := range []struct {
		resource string
		config   o
	}{
		{"proxmox_vm", with(clone, o{"template": protocol.Unknown})},
		{"proxmox_vm", with(armVM, o{"disks": o{"scsi0": o{"import_from": protocol.Unknown}}})},
		{"proxmox_vm", with(clone, o{"architecture": protocol.Unknown})},
		{"proxmox_container", with(container, o{"template": protocol.Unknown})},
	} {
		for other, want := range map[string]any{"pve2": "pve1", "pve3": protocol.Unknown} {
			c.Restart(t)
			plan, diagnostics := c.Manage(t, test.resource).Plan(t, with(test.config, o{"allowed_nodes": list{"pve1", other}}))
			if plan == nil || len(diagnostics) > 0 || plan.After["node"] != want {
				t.Errorf("%v with %s: want the node %v, got %v: %s", test.config, other, want, plan, diagnostics)
			}
		}
	}
}

func TestFailoverOfACloneOfAnUnknownTemplate(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "pve1", "pve3")
	config := with(clone, anywhere, o{"template": protocol.Unknown, "ha": o{}})
	if _, diagnostics := c.Manage(t, "proxmox_vm").Plan(t, config); len(diagnostics) > 0 {
		t.Error(diagnostics)
	}
}
