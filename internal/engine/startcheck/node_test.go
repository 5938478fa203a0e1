package startcheck_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func nic(mtu int) o         { return o{"network": o{"net0": o{"mtu": mtu}}} }
func machine(name string) o { return o{"machine": o{"type": name}} }
func disk(attributes o) o   { return o{"disks": o{"scsi0": with(o{"size_gib": 1}, attributes)}} }

func TestRunningGuestIsNotRestartedIntoWhatItsNodeRefuses(t *testing.T) {
	t.Parallel()
	for says, test := range map[string]struct {
		resource               string
		base, refused, advised o
	}{
		`aio = "threads"`:  {"proxmox_vm", with(blank, disk(o{"aio": "native"})), disk(o{"aio": "native", "cache": "writeback"}), disk(o{"aio": "threads", "cache": "writeback"})},
		"pc-q35-11.0+pve2": {"proxmox_vm", with(blank, machine("pc-q35-9.2")), machine("pc-q35-12.0"), machine("pc-q35-11.0+pve2")},
		"at least 9":       {"proxmox_vm", with(blank, disk(nil)), disk(o{"limits": o{"iops": 9, "iops_max": 8}}), disk(o{"limits": o{"iops": 9, "iops_max": 9}})},
		"at most 1500":     {"proxmox_vm", blank, nic(9000), nic(1500)},
		"pve1 has 1500":    {"proxmox_container", with(container, nic(1400)), nic(9000), nic(1500)},
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t, "9.2")
			guest, base := lab.Manage(t, test.resource), with(test.base, o{"reboot": "auto"})
			mustApply(t, guest, base)
			wantRejected(t, guest, with(base, test.refused), says)
			lab.NextRun(t) // The plan that an apply repeats has no refresh.
			wantRejected(t, guest, with(base, test.refused), says)
			mustApply(t, guest, with(base, test.advised))
			guest.State.Want(t, o{"status": "running"})

			lab.NextRun(t)
			guest.Refresh(t)
			before := lab.Counters().Snapshot()
			if plan, said := guest.Plan(t, with(base, test.advised)); plan == nil || !plan.Empty() {
				t.Errorf("the next plan is not empty: %s", said)
			}
			if calls := lab.Counters().Snapshot().Sub(before).Requests; len(calls) > 0 {
				t.Errorf("a plan without changes has called %v", calls)
			}
		})
	}
}

func TestMTUFollowsTheBridge(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	bridge, vm := lab.Manage(t, "proxmox_network_interface"), lab.Manage(t, "proxmox_vm")
	small, jumbo := o{"node": "pve1", "name": "vmbr7", "bridge": o{}}, with(blank, o{"network": o{"net0": o{"bridge": "vmbr7", "mtu": 9000}}})
	mustApply(t, bridge, small)
	mustApply(t, lab.Manage(t, "proxmox_network_interface"), with(small, o{"node": "pve2"}))
	lab.NextRun(t)
	wantAccepted(t, bridge, small)
	wantRejected(t, vm, jumbo, "vmbr7 on node pve1 has 1500", "depends_on")
	wantAccepted(t, bridge, with(small, o{"mtu": 9000}))
	wantAccepted(t, vm, jumbo)

	mustApply(t, bridge, with(small, o{"mtu": 9000}))
	lab.NextRun(t)
	mustApply(t, vm, jumbo)
	vm.WantEmpty(t, jumbo)
	wantRejected(t, vm, with(jumbo, o{"node": "pve2"}), "vmbr7 on node pve2 has 1500")
}

func TestBridgeMayHaveTheMTUOfItsPort(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	var bridge o
	protocol.Must(t, lab.Hand.Call(t.Context(), "GET", "/nodes/pve1/network/vmbr0", nil, &bridge))
	protocol.Must(t, lab.Hand.Call(t.Context(), "PUT", fmt.Sprint("/nodes/pve1/network/", bridge["bridge_ports"]), byhand.Params{"type": "eth", "mtu": 9000}, nil))
	protocol.Must(t, lab.Hand.Task(t.Context(), "PUT", "/nodes/pve1/network", nil))
	vm := lab.Manage(t, "proxmox_vm")
	wantRejected(t, vm, with(blank, nic(9001)), "at most 9000")
	mustApply(t, vm, with(blank, nic(9000)))
}

func TestCephIgnoresNativeIO(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	protocol.Must(t, lab.Hand.Call(t.Context(), "POST", "/storage", byhand.Params{"storage": "pool", "type": "rbd", "monhost": "192.0.2.1", "content": "images"}, nil))
	mustApply(t, lab.Manage(t, "proxmox_vm"), with(blank, disk(o{"storage": "pool", "aio": "native", "cache": "writeback"})))
}

func TestStoppedVMMayWaitForItsNode(t *testing.T) {
	t.Parallel()
	for _, needs := range []o{nic(9000), machine("pc-q35-12.0")} {
		vm, config := newLab(t, "9.2").Manage(t, "proxmox_vm"), with(blank, needs, o{"power": "stopped"})
		wantAccepted(t, vm, config).Warnings().WantContains(t, "would not start it on its node")
		mustApply(t, vm, config)
		vm.WantEmpty(t, config)
	}
}

func TestJumboFramesOnOtherBridges(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"8.4", "9.2"} {
		lab := newLab(t, version)
		for _, bridge := range []byhand.Params{
			{"iface": "vmbr7", "type": "bridge", "bridge_vlan_aware": 1, "mtu": 9000, "autostart": 1},
			{"iface": "vmbr8", "type": "OVSBridge", "mtu": 9000, "autostart": 1},
		} {
			protocol.Must(t, lab.Hand.Call(t.Context(), "POST", "/nodes/pve1/network", bridge, nil))
			protocol.Must(t, lab.Hand.Task(t.Context(), "PUT", "/nodes/pve1/network", nil))
			lab.NextRun(t)
			on := func(mtu int) o { return with(blank, o{"network": o{"net0": o{"bridge": bridge["iface"], "mtu": mtu}}}) }
			wantAccepted(t, lab.Manage(t, "proxmox_vm"), on(9000))
			wantRejected(t, lab.Manage(t, "proxmox_vm"), on(9001), "at most 9000")
		}
	}
}
