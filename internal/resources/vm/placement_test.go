package vm_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func threeNodes(t *testing.T, settings block) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Speed: 1000, Nodes: []string{"pve1", "pve2", "pve3"}}, provider.New("test")(), "full", merged(idRange, settings))
}

func spread(name string, more block) block {
	return merged(block{"name": name, "template": 9000, "power": "stopped", "placement": "spread", "allowed_nodes": []any{"pve1", "pve2", "pve3"}}, more)
}

// awaitListed waits until the cluster's list, which lags behind, has a guest's node and memory.
func awaitListed(t *testing.T, lab *protocol.Lab, name, node string, memory int64) {
	t.Helper()
	type guest struct {
		Name   string `json:"name"`
		Node   string `json:"node"`
		MaxMem int64  `json:"maxmem"`
	}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		var listed []guest
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/cluster/resources", byhand.Params{"type": "vm"}, &listed))
		if slices.Contains(listed, guest{name, node, memory}) {
			return
		}
	}
	t.Fatalf("%s is not listed on %s with its memory", name, node)
}

func TestSpreadCountsCreationsInFlight(t *testing.T) {
	t.Parallel()
	lab := threeNodes(t, block{"defaults": block{"node": "pve1"}})
	large := lab.Manage(t, "proxmox_vm")
	large.Apply(t, block{"name": "large", "template": 9000, "node": "pve2", "power": "stopped", "memory": block{"mib": 4096}})
	awaitListed(t, lab, "large", "pve2", 4096<<20)
	lab.NextRun(t)

	configs, vms, plans := []block{}, []*protocol.Resource{}, []*protocol.Plan{}
	for i := range 7 {
		vm, config := lab.Manage(t, "proxmox_vm"), spread(fmt.Sprint("web-", i), block{"memory": block{"mib": 2048}})
		plan, diagnostics := vm.Plan(t, config)
		if plan == nil {
			t.Fatal(diagnostics)
		}
		configs, vms, plans = append(configs, config), append(vms, vm), append(plans, plan)
	}
	var group sync.WaitGroup
	for _, plan := range plans {
		group.Go(func() {
			if diagnostics := plan.Apply(t); len(diagnostics) > 0 {
				t.Error(diagnostics)
			}
		})
	}
	group.Wait()

	nodes := map[any]int{}
	for i, vm := range vms {
		vm.Refresh(t)
		vm.WantEmpty(t, configs[i])
		nodes[vm.State["node"]]++
	}
	if want := map[any]int{"pve1": 3, "pve2": 1, "pve3": 3}; !maps.Equal(nodes, want) {
		t.Errorf("the VMs are on %v, want %v", nodes, want)
	}
}

func TestSpreadSkipsNodesThatCannotHaveTheVM(t *testing.T) {
	t.Parallel()
	lab := threeNodes(t, nil)
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/storage/local-lvm", byhand.Params{"nodes": "pve1,pve3"}, nil))
	d := &device{lab.Manage(t, "proxmox_vm"), lab}
	onLVM := block{"template": nil, "boot_order": []any{"scsi0"}, "disks": block{"scsi0": block{"storage": "local-lvm", "size_gib": 1}}}
	d.wantPlanError(t, spread("db", merged(onLVM, block{"allowed_nodes": []any{"pve2"}})), "local-lvm")
	d.wantPlanError(t, spread("db", block{"allowed_nodes": nil}), "allowed_nodes")
	d.wantPlanError(t, spread("db", block{"node": "pve1"}), "cannot be specified when")
	d.wantPlanError(t, spread("db", block{"network": block{"net0": block{"bridge": "vmbr77"}}}), `no bridge "vmbr77" on node pve3`)

	d.try(t, spread("db", merged(onLVM, block{"allowed_nodes": []any{"pve2", "pve3", "pve9"}}))).WantContains(t, "Placement skips some of allowed_nodes", "pve2: ", "pve9: ")
	if d.State["node"] != "pve3" {
		t.Errorf("the VM is on %v, want pve3", d.State["node"])
	}
	d.apply(t, spread("db", onLVM))
	if d.State["node"] != "pve3" {
		t.Errorf("the VM moved to %v, want it to stay on pve3", d.State["node"])
	}
}

func TestRangeWithExceptions(t *testing.T) {
	t.Parallel()
	lab := threeNodes(t, block{"vmid_range": block{"first": 8998, "last": 9004, "except": []any{9000, 9001, 8999, 9004, 77777}}})
	d := &device{lab.Manage(t, "proxmox_vm"), lab}
	d.wantPlanError(t, config(block{"vmid": 8999}), "outside the provider's VMID range", "8998-9004 except 8999, 9000, 9001, 9004.", "Widen that range")
	var ids []string
	for _, name := range []string{"a", "b", "c"} {
		vm := lab.Manage(t, "proxmox_vm")
		vm.Apply(t, config(block{"name": name, "vmid": nil}))
		ids = append(ids, fmt.Sprint(vm.State["vmid"]))
	}
	if fmt.Sprint(ids) != "[8998 9002 9003]" {
		t.Errorf("the VMs got the VMIDs %v, want [8998 9002 9003]", ids)
	}
	lab.NextRun(t)
	d.wantPlanError(t, config(block{"vmid": nil}), "none of its 3 VMIDs is free")

	inside := threeNodes(t, block{"vmid_range": block{"first": 100, "last": 9199}})
	(&device{inside.Manage(t, "proxmox_vm"), inside}).wantPlanError(t, config(block{"vmid": 103}), "Add 9000 to vmid_range.except")
}

func TestDefaultNodeMustBeAllowed(t *testing.T) {
	t.Parallel()
	lab := threeNodes(t, block{"defaults": block{"node": "pve1"}})
	for name, source := range map[string]block{
		"clone": {"template": 9000},
		"empty": {"network": block{"net0": block{"bridge": "vmbr0"}}, "boot_order": []any{"net0"}},
	} {
		config := merged(block{"name": name, "power": "stopped", "allowed_nodes": []any{"pve3", "pve2"}}, source)
		vm := lab.Manage(t, "proxmox_vm")
		if failed := vm.Apply(t, config).Errors(); len(failed) > 0 {
			t.Fatalf("%s: %s", name, failed)
		}
		vm.State.Want(t, block{"node": "pve2"})
		vm.WantEmpty(t, config)

		for _, unknown := range []any{protocol.Unknown, []any{"pve3", protocol.Unknown}} {
			plan, diagnostics := lab.Manage(t, "proxmox_vm").Plan(t, merged(config, block{"name": "later", "allowed_nodes": unknown}))
			if plan == nil || plan.After["node"] != protocol.Unknown {
				t.Errorf("%s: a node is planned before allowed_nodes is known: %s", name, diagnostics)
			}
			plan, diagnostics = vm.Plan(t, merged(config, block{"node": "pve2", "allowed_nodes": unknown}))
			if plan == nil || plan.After["node"] != "pve2" {
				t.Errorf("%s: an unknown allowed node moves the VM or fails the plan: %s", name, diagnostics)
			}
		}
	}
}
