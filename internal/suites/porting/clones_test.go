package porting_test

import (
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func clones() map[string]object {
	untagged := object{"net0": object{"bridge": "vmbr1", "vlan": 0}}
	return map[string]object{
		"proxmox_vm": {
			"name": "web", "template": vmTemplate, "network": untagged, "drop_inherited": []any{"network", "scsi1", "cloud_init", "cdrom", "serial0", "usb3"},
			"cdrom": object{"ide2": object{"volume_id": "none"}}, "bandwidth_kib": 5000,
		},
		"proxmox_container": {"hostname": "web", "clone_from": containerTemplate, "network": untagged, "drop_inherited": []any{"network", "mp0"}, "bandwidth_kib": 5000},
	}
}

func wantDropped(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	real := configOf(t, lab, first)
	for _, key := range []string{"net1", "scsi1", "ide0", "serial0", "ipconfig0", "mp0", "unused0"} {
		if real[key] != "" {
			t.Errorf("the clone has %s: %s", key, real[key])
		}
	}
	if !strings.Contains(real["net0"], "vmbr1") || strings.Contains(real["net0"], "tag") {
		t.Errorf("net0 is %s", real["net0"])
	}
	var volumes []struct{ VolID string }
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/local-lvm/content", byhand.Params{"vmid": first}, &volumes))
	if len(volumes) != 1 {
		t.Errorf("the clone has the volumes %v, want only that of its system", volumes)
	}
}

func TestCloneDropsDevices(t *testing.T) {
	t.Parallel()
	for kind, config := range clones() {
		t.Run(kind, func(t *testing.T) {
			lab := newLab(t)
			addTemplates(t, lab, byhand.Params{"protection": 1})
			before := []map[string]string{configOf(t, lab, vmTemplate), configOf(t, lab, containerTemplate)}
			guest := lab.Manage(t, kind)
			settle(t, guest, config, protocol.Create)
			wantDropped(t, lab)
			if configOf(t, lab, first)["protection"] != "1" {
				t.Error("the clone has lost its protection")
			}
			if !maps.Equal(before[0], configOf(t, lab, vmTemplate)) || !maps.Equal(before[1], configOf(t, lab, containerTemplate)) {
				t.Error("a template was changed")
			}

			// 0 is managed like any tag.
			settle(t, guest, config.With(t, `network["net0"].vlan`, 7), protocol.Update)
			settle(t, guest, config, protocol.Update)
			wantDropped(t, lab)
		})
	}
}

func TestDropIsFinishedByTheNextApply(t *testing.T) {
	t.Parallel()
	for kind, config := range clones() {
		t.Run(kind, func(t *testing.T) {
			lab := newLab(t)
			addTemplates(t, lab, nil)
			guest := lab.Manage(t, kind)
			method := map[string]string{"proxmox_vm": http.MethodPost, "proxmox_container": http.MethodPut}[kind]
			remove := lab.InjectFault(t, pvelab.Fault{Method: method, Path: ".*/config", Status: http.StatusBadRequest, Text: "no", Times: -1})
			guest.Run(t, protocol.Step{Config: config}).Applying.WantContains(t, "remove the inherited")
			remove()
			guest.Tainted = false
			settle(t, guest, config, protocol.Update)
			wantDropped(t, lab)
		})
	}
}

func TestDropIsChecked(t *testing.T) {
	lab := newLab(t)
	addTemplates(t, lab, nil)
	vm, config := lab.Manage(t, "proxmox_vm"), object{"name": "web", "template": vmTemplate, "network": object{"net0": object{}}}
	for item, want := range map[string]string{"scsi0": "the boot disk", "net0": "both dropped and configured", "disks": "only by their slots", "eth0": "Cannot drop"} {
		wantRefused(t, vm, config.With(t, "drop_inherited", []any{item}), want)
	}
	wantRefused(t, lab.Manage(t, "proxmox_container"), object{"clone_from": containerTemplate, "drop_inherited": []any{"rootfs"}}, "Cannot drop")
	settle(t, vm, config, protocol.Create)
	settle(t, vm, config.With(t, "drop_inherited", []any{"scsi1"}), protocol.Update).Single(t, "does not change an existing guest", "keeps scsi1")
	if configOf(t, lab, first)["scsi1"] == "" {
		t.Error("an update has removed the disk")
	}
}

func TestAddressesHaveInterfaceNames(t *testing.T) {
	lab := newLab(t)
	vm, config := lab.Manage(t, "proxmox_vm"), object{"name": "web", "template": 9000, "agent": object{"enabled": true}, "wait_for": "agent"}
	const at = `addresses["net0"].interface`
	settle(t, vm, config, protocol.Create)
	settle(t, vm, config.With(t, "power", "stopped"), protocol.Update)
	if name := vm.State.Get(t, at); name != "eth0" {
		t.Errorf("the VM's interface is %v", name)
	}
	container, config := lab.Manage(t, "proxmox_container"), object{"hostname": "web", "template": osTemplate, "network": object{"net0": object{}}}
	settle(t, container, config, protocol.Create)
	container.Run(t, protocol.Step{Config: config.With(t, `network["net0"].name`, "lan")})
	if name := container.State.Get(t, at); name != "lan" {
		t.Errorf("the container's interface is %v", name)
	}
}

func TestContainerWithoutHostname(t *testing.T) {
	lab := newLab(t)
	addTemplates(t, lab, nil)
	config := object{"template": osTemplate, "network": object{"net0": object{}}, "reinstall": object{"trigger": "1"}}
	container := lab.Manage(t, "proxmox_container")
	settle(t, container, config, protocol.Create)
	settle(t, container, config.With(t, "reinstall.trigger", "2"), protocol.Update)
	settle(t, lab.Manage(t, "proxmox_container"), object{"clone_from": containerTemplate}, protocol.Create)
	if own, cloned := configOf(t, lab, first)["hostname"], configOf(t, lab, first+1)["hostname"]; own != "CT20000" || cloned != "base" {
		t.Errorf("the host names are %q and %q", own, cloned)
	}

	// A run whose state is lost leaves an unfinished container, and the next one creates no second.
	remove := lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/config", Status: http.StatusBadRequest, Text: "no", Times: -1})
	lab.Manage(t, "proxmox_container").Run(t, protocol.Step{Config: config})
	remove()
	lab.Manage(t, "proxmox_container").Run(t, protocol.Step{Config: config}).Applying.WantContains(t, "no duplicate is created")
}

func TestContainerHasAGatewayWithDHCP(t *testing.T) {
	lab := newLab(t)
	container := lab.Manage(t, "proxmox_container")
	for i, ipv4 := range []object{
		{"method": "dhcp", "gateway": "192.0.2.1"}, {"address": "192.0.2.5/24", "gateway": "192.0.2.1"}, {"method": "dhcp", "gateway": "192.0.2.1"}, {"method": "dhcp"},
	} {
		want := protocol.Update
		if i == 0 {
			want = protocol.Create
		}
		settle(t, container, object{"hostname": "web", "template": osTemplate, "power": "stopped", "network": object{"net0": object{"ipv4": ipv4}}}, want)
		if real := configOf(t, lab, first)["net0"]; strings.Contains(real, "gw=192.0.2.1") != (ipv4["gateway"] != nil) {
			t.Errorf("%v is stored as %s", ipv4, real)
		}
	}
}
