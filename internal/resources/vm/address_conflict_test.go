package vm_test

import "testing"

func TestSameAddressTwiceIsAWarning(t *testing.T) {
	t.Parallel()
	const warning = "Two guests have the same IP address"
	d := newDevice(t, "9.2")
	vm := func(name string, more block) block {
		return config(merged(block{"name": name, "vmid": nil, "cloud_init": block{"interfaces": staticInterface("10.0.0.11")}}, more))
	}
	container := block{
		"hostname": "b", "node": "pve1", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "root_volume": block{"storage": "local-lvm", "size_gib": 1},
		"network": block{"net0": block{"bridge": "vmbr0", "ipv4": block{"address": "10.0.0.11/16"}}},
	}
	first := vm("a", block{"vmid": 20000})
	d.apply(t, first)
	for name, test := range map[string]struct {
		resource string
		given    block
		warns    bool
	}{
		"inherited bridge": {"proxmox_vm", vm("b", nil), true},
		"seed":             {"proxmox_vm", vm("b", block{"cloud_init": nil, "seed": block{"storage": "local", "interfaces": staticInterface("10.0.0.11")}}), true},
		"container":        {"proxmox_container", container, true},
		"another bridge":   {"proxmox_vm", vm("b", block{"network": block{"net0": block{"bridge": "vmbr1"}}}), false},
		"another VLAN":     {"proxmox_vm", vm("b", block{"network": block{"net0": block{"vlan": 7}}}), false},
		"another address":  {"proxmox_vm", vm("b", block{"cloud_init": block{"interfaces": staticInterface("10.0.0.12")}}), false},
	} {
		for _, existingFirst := range []bool{true, false} {
			d.lab.NextRun(t)
			if existingFirst {
				d.Plan(t, first)
			}
			_, diagnostics := d.lab.Manage(t, test.resource).Plan(t, test.given)
			if !existingFirst {
				_, diagnostics = d.Plan(t, first)
			}
			if diagnostics.Contains(warning) != test.warns || test.warns && !diagnostics.Contains(`VM 20000 "a"`) {
				t.Errorf("%s, existing VM first: %t: got %q, want a warning: %t", name, existingFirst, diagnostics, test.warns)
			}
		}
	}

	d.lab.NextRun(t)
	replacement := vm("renamed", block{"vmid": 20001})
	plan, _ := d.Plan(t, first)
	if _, diagnostics := plan.Successor(t, replacement); diagnostics.Contains(warning) {
		t.Errorf("a VM conflicts with its replacement: %s", diagnostics)
	}
}
