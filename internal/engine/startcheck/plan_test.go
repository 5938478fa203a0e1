package startcheck_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func mustApply(t *testing.T, r *protocol.Resource, config o) {
	t.Helper()
	if failed := r.Apply(t, config).Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	r.Refresh(t)
}

func wantRejected(t *testing.T, r *protocol.Resource, config o, words ...string) {
	t.Helper()
	_, said := r.Plan(t, config)
	said.Errors().Single(t, words...)
}

func wantAccepted(t *testing.T, r *protocol.Resource, config o) protocol.Diagnostics {
	t.Helper()
	plan, said := r.Plan(t, config)
	if plan == nil {
		t.Errorf("%v is rejected: %s", config, said)
	}
	return said
}

func TestMemoryHotplugNeedsWholeModules(t *testing.T) {
	t.Parallel()
	vm := newLab(t, "9.2").Manage(t, "proxmox_vm")
	mustApply(t, vm, with(blank, hotplug, memory(1024)))
	wantRejected(t, vm, with(blank, hotplug, memory(2300)), "2048 or 2560")
	wantRejected(t, vm, with(blank, hotplug, memory(3000), o{"power": "stopped"}), "2560 or 3072")
	wantRejected(t, vm, with(blank, hotplug, memory(1024), o{"cpu": nil}), "requires NUMA")
	wantRejected(t, vm, with(blank, hotplug, memory(512)), "at least 1024")
	// The running VM still has hotplug, and would round the size.
	wantRejected(t, vm, with(blank, memory(2300)), "2048 or 2560", "restarted without memory hotplug")
	wantAccepted(t, vm, with(blank, memory(2300), o{"power": "stopped"}))

	mustApply(t, vm, with(blank, hotplug, memory(2560)))
	vm.WantEmpty(t, with(blank, hotplug, memory(2560)))
}

func TestVMIsNotStoppedForAChangeThatKeepsItDown(t *testing.T) {
	t.Parallel()
	vm := newLab(t, "9.2").Manage(t, "proxmox_vm")
	mustApply(t, vm, with(blank, memory(1500), o{"reboot": "auto"}))
	wantRejected(t, vm, with(blank, hotplug, memory(1500), o{"reboot": "auto"}), "1024 or 1536")
}

func TestValueThatIsKnownOnlyInTheApplyIsChecked(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	vm := lab.Manage(t, "proxmox_vm")
	mustApply(t, vm, with(blank, hotplug, memory(1024)))
	lab.NextRun(t) // The apply's process plans again, without a refresh.
	wantRejected(t, vm, with(blank, hotplug, memory(2300)), "2048 or 2560")
}

func TestInheritedValuesCount(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	protocol.Must(t, lab.Hand.Configure(t.Context(), 9000, byhand.Params{"hotplug": "memory", "numa": 1, "memory": 2048, "balloon": 1536}))
	vm, clone := lab.Manage(t, "proxmox_vm"), o{"name": "app", "template": 9000, "power": "stopped"}
	wantRejected(t, vm, with(clone, memory(2300)), "2048 or 2560")
	wantAccepted(t, vm, with(clone, memory(2300), o{"hotplug": []any{"disk"}}))
	mustApply(t, vm, clone)
	wantRejected(t, vm, with(clone, memory(2300)), "2048 or 2560")
	wantRejected(t, vm, with(clone, memory(1024)), "balloon_mib is 1536")
}

func TestUnknownValuesAreNotRejected(t *testing.T) {
	t.Parallel()
	vm := newLab(t, "9.2").Manage(t, "proxmox_vm")
	unknown := protocol.Unknown
	for _, config := range []o{
		with(hotplug, memory(unknown)), with(hotplug, o{"memory": unknown}), with(hotplug, memory(1024), o{"cpu": unknown}),
		with(hotplug, memory(2300), o{"hotplug": unknown}), with(hotplug, memory(1024), o{"virtiofs": unknown}),
		node(o{"memory_mib": unknown}), with(numa, o{"numa_nodes": o{"numa0": unknown}}),
		{"cpu": o{"vcpus": 2}, "template": unknown},
		{"network": o{"net0": o{"mtu": 500, "model": unknown}}},
	} {
		wantAccepted(t, vm, with(blank, config))
	}
}

func TestGuestThatCannotStartCanStillBeManaged(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	vm, stopped := lab.Manage(t, "proxmox_vm"), with(blank, hotplug, o{"power": "stopped"})
	mustApply(t, vm, with(stopped, memory(1024)))
	protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"memory": 3000}))
	lab.NextRun(t)
	vm.Refresh(t)
	vm.WantEmpty(t, with(stopped, memory(3000)))
	mustApply(t, vm, with(stopped, memory(3000), o{"tags": []any{"web"}}))
	wantRejected(t, vm, with(stopped, memory(3001)), "2560 or 3072")
	wantRejected(t, vm, with(stopped, memory(3000), o{"power": "running"}), "The apply has to start the VM", "2560 or 3072")
	mustApply(t, vm, with(stopped, memory(3072), o{"power": "running"}))
}

func TestTemplateIsRejectedOnlyIfItBoots(t *testing.T) {
	t.Parallel()
	template := newLab(t, "9.2").Manage(t, "proxmox_template")
	config := with(o{"name": "base", "vmid": 9100, "hotplug": []any{"memory"}}, memory(1024))
	wantAccepted(t, template, config).Single(t, "requires NUMA", "would not start a clone")
	_, said := template.Plan(t, with(config, o{"customize": o{"storage": "local", "user_data": "#cloud-config\n"}}))
	said.Errors().WantContains(t, "requires NUMA")
	wantRejected(t, template, with(config, numa, o{"vga": o{"type": "none", "clipboard": "vnc"}}), "graphical display")
}

func TestDiskSnapshotIsAcceptedOnPVE8(t *testing.T) {
	t.Parallel()
	mustApply(t, newLab(t, "8.4").Manage(t, "proxmox_vm"), with(blank, o{"disks": o{"scsi0": o{"size_gib": 1, "snapshot": true}}}))
}

func TestMdevNeedsMediatedMapping(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	for name, mediated := range map[string]int{"whole": 0, "split": 1} {
		protocol.Must(t, lab.Hand.Call(t.Context(), "POST", "/cluster/mapping/pci", byhand.Params{"id": name, "mdev": mediated, "map": "node=pve1,path=0000:01:00.0,id=10de:2204"}, nil))
	}
	using := func(mapping string) o {
		return with(blank, o{"pci": o{"hostpci0": o{"mapping": mapping, "mdev": "nvidia-63"}}})
	}
	wantAccepted(t, lab.Manage(t, "proxmox_vm"), using("whole")).Single(t, "whole is not mediated")
	if said := wantAccepted(t, lab.Manage(t, "proxmox_vm"), using("split")); len(said) > 0 {
		t.Errorf("got %s for a mediated mapping", said)
	}
}

func TestCloneOfATemplateThatTheRunChanges(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	template, base := lab.Manage(t, "proxmox_template"), o{"name": "base", "vmid": 9100}
	mustApply(t, template, base)
	lab.NextRun(t)
	template.Refresh(t)

	changed := with(base, numa, o{"network": o{"net0": o{}}})
	clone := with(memory(2048), o{"name": "app", "template": 9100, "hotplug": []any{"memory"}})
	wantAccepted(t, template, changed)
	wantAccepted(t, lab.Manage(t, "proxmox_vm"), with(clone, o{"cloud_init": o{"interfaces": o{"net0": o{}}}}))
	wantRejected(t, lab.Manage(t, "proxmox_vm"), with(clone, o{"cpu": o{"numa": false}}), "requires NUMA")

	// The apply plans the clone again once the template has changed.
	mustApply(t, template, changed)
	wantAccepted(t, lab.Manage(t, "proxmox_vm"), clone)
	wantRejected(t, lab.Manage(t, "proxmox_vm"), with(clone, o{"cpu": o{"vcpus": 2}}), "vcpus is 2")
}

func TestCloneOfAContainerTemplateThatTheRunChanges(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	base := func(managed bool) o {
		return with(container, o{"vmid": 9100, "as_template": true, "root_volume": o{"size_gib": 1}, "network": o{"net0": o{"host_managed": managed}}})
	}
	template := lab.Manage(t, "proxmox_container")
	mustApply(t, template, base(true))
	lab.NextRun(t)
	template.Refresh(t)

	clone := o{"hostname": "clone", "clone_from": 9100, "network": o{"net0": o{"ipv6": o{"method": "auto"}}}}
	wantRejected(t, lab.Manage(t, "proxmox_container"), clone, "SLAAC")
	wantAccepted(t, template, base(false))
	wantAccepted(t, lab.Manage(t, "proxmox_container"), clone)
}

func TestRestartOfAVMThatCannotStartIsWarnedOf(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	vm, config := lab.Manage(t, "proxmox_vm"), with(blank, memory(1024), o{"reboot": "auto"})
	mustApply(t, vm, config)
	protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"hotplug": "memory"})) // It stays pending.
	lab.NextRun(t)
	vm.Refresh(t)
	const warning = "would stay down"
	wantAccepted(t, vm, with(config, o{"cpu": o{"cores": 2}})).WantContains(t, "requires NUMA", warning)
	for _, harmless := range []o{numa, {"cpu": o{"cores": 2}, "reboot": "never"}} {
		if said := wantAccepted(t, vm, with(config, harmless)); strings.Contains(said.String(), warning) {
			t.Errorf("%v: %s", harmless, said)
		}
	}
}
