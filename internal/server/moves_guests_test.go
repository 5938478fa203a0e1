package server_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

const (
	bpg               = "proxmox_virtual_environment_"
	containerTemplate = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
	bpgVM             = `{"id": "100", "name": "web", "template": false, "network_device": [{"mac_address": "BC:24:11:00:01:00"}]}`
)

func newMovesLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLab(t, provider.New("test")(), "full", object{
		"vmid_range": object{"first": 100, "last": 899}, "defaults": object{"node": "pve1"},
	})
}

// macOf returns a test guest's MAC address: BC:24:11:00:01:10 for 110.
func macOf(vmid int) string { return fmt.Sprintf("BC:24:11:00:%02d:%02d", vmid/100, vmid%100) }

// unmanagedVM creates a running VM with a cloud-init password, as another provider would.
func unmanagedVM(t *testing.T, hand *byhand.Hand, vmid int, name string) {
	t.Helper()
	protocol.Must(t, hand.Clone(t.Context(), 9000, vmid, name, byhand.Params{"full": 1}))
	protocol.Must(t, hand.Configure(t.Context(), vmid, byhand.Params{
		"net0": "virtio=" + macOf(vmid) + ",bridge=vmbr0", "ciuser": "ops", "cipassword": "old-password", "onboot": 1, "ipconfig0": "gw=10.0.0.1,ip=10.0.0.9/24",
	}))
	protocol.Must(t, hand.Power(t.Context(), vmid, "start"))
}

func unmanagedContainer(t *testing.T, hand *byhand.Hand, vmid int, name string) {
	t.Helper()
	protocol.Must(t, hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{
		"vmid": vmid, "hostname": name, "ostemplate": containerTemplate, "rootfs": "local-lvm:1", "unprivileged": 1, "start": 1,
		"net0": "name=eth0,bridge=vmbr0,hwaddr=" + macOf(vmid),
	}))
}

// settingsOf returns a guest's configuration without the keys that the marker affects.
func settingsOf(t *testing.T, hand *byhand.Hand, vmid int) (config map[string]string, marked bool) {
	t.Helper()
	var raw map[string]json.RawMessage
	err := hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/pve1/qemu/%d/config", vmid), nil, &raw)
	if err != nil {
		err = hand.Call(t.Context(), http.MethodGet, fmt.Sprintf("/nodes/pve1/lxc/%d/config", vmid), nil, &raw)
	}
	protocol.Must(t, err)
	config = map[string]string{}
	for key, value := range raw {
		config[key] = string(value)
	}
	marked = strings.Contains(config["description"], "terraform-proxmox-uid=")
	delete(config, "description")
	delete(config, "digest")
	return config, marked
}

// moved moves a state and refreshes it, and fails the test on errors.
func moved(t *testing.T, lab *protocol.Lab, from, to, state string) *protocol.Resource {
	t.Helper()
	r, diagnostics := lab.Move(t, from, to, state)
	if r == nil {
		t.Fatal(diagnostics)
	}
	wantNoErrors(t, r.Refresh(t))
	return r
}

func wantNoErrors(t *testing.T, diagnostics protocol.Diagnostics) {
	t.Helper()
	if len(diagnostics.Errors()) != 0 {
		t.Fatal(diagnostics)
	}
}

func TestMoveAdoptsGuestsUnchanged(t *testing.T) {
	t.Parallel()
	// The states have the VMID as $id and the MAC address as $mac.
	tests := []struct{ from, to, state string }{
		{bpg + "vm", "proxmox_vm", `{"id": "$id", "name": "web", "network_device": [{"mac_address": "$mac"}]}`},
		{bpg + "vm", "proxmox_vm", `{"id": "$id", "name": "", "network_device": [], "mac_addresses": ["00:00:00:00:00:00", "$mac", "02:42:AC:11:00:02"]}`},
		{bpg + "vm2", "proxmox_vm", `{"id": $id, "name": "web"}`},
		{"proxmox_vm", "proxmox_vm", `{"id": $id, "name": "web", "template": false}`},
		{"proxmox_cloned_vm", "proxmox_vm", `{"id": $id, "name": null, "network": {"net0": {"mac_address": "$mac"}}}`},
		{"proxmox_vm_qemu", "proxmox_vm", `{"id": "pve2/qemu/$id", "vmid": $id, "name": "web", "network": [{"macaddr": "$mac"}]}`},
		{bpg + "container", "proxmox_container", `{"id": "$id", "initialization": [{"hostname": "web"}], "network_interface": [{"mac_address": "$mac"}]}`},
		{"proxmox_lxc", "proxmox_container", `{"id": "pve1/lxc/$id", "hostname": "web", "network": [{"hwaddr": "$mac"}]}`},
		{"proxmox_lxc_guest", "proxmox_container", `{"id": "pve1/lxc/$id", "networks": [{"net0": [{"mac": "$mac"}], "net1": []}]}`},
	}
	lab := newMovesLab(t)
	for i, test := range tests {
		vmid := 100 + i
		config := object{"name": "web", "template": 9000}
		if test.to == "proxmox_vm" {
			unmanagedVM(t, lab.Hand, vmid, "web")
		} else {
			unmanagedContainer(t, lab.Hand, vmid, "web")
			config = object{"hostname": "web", "template": containerTemplate, "password_wo": "old-password"}
		}
		lab.NextRun(t)
		before, _ := settingsOf(t, lab.Hand, vmid)
		r := moved(t, lab, test.from, test.to, strings.NewReplacer("$id", fmt.Sprint(vmid), "$mac", strings.ToLower(macOf(vmid))).Replace(test.state))
		plan, diagnostics := r.Plan(t, config)
		if plan == nil || len(plan.Replace) != 0 {
			t.Fatalf("%s is replaced or not planned: %s", test.from, diagnostics)
		}
		wantNoErrors(t, plan.Apply(t))
		if after, marked := settingsOf(t, lab.Hand, vmid); !marked || !maps.Equal(before, after) {
			t.Errorf("%s: marked %t, was %v, is %v", test.from, marked, before, after)
		}
		lab.NextRun(t)
		r.WantEmpty(t, config)
	}
}

func TestMoveRefusesAnotherGuest(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	unmanagedVM(t, lab.Hand, 100, "web")
	unmanagedContainer(t, lab.Hand, 110, "dns")
	for name, test := range map[string]struct{ from, to, state, want string }{
		"other name":    {bpg + "vm", "proxmox_vm", strings.Replace(bpgVM, "web", "db", 1), "belongs to another guest"},
		"other MAC":     {bpg + "vm", "proxmox_vm", strings.Replace(bpgVM, "01:00", "77:77", 1), `id = "adopt:100"`},
		"Telmate's VM":  {"proxmox_vm_qemu", "proxmox_vm", `{"id": "pve1/qemu/100", "name": "web", "network": [{"macaddr": "BC:24:11:00:77:77"}]}`, "belongs to another guest"},
		"container":     {"proxmox_lxc", "proxmox_container", `{"id": "pve1/lxc/110", "hostname": "dns", "network": [{"hwaddr": "BC:24:11:00:77:77"}]}`, "belongs to another guest"},
		"other kind":    {bpg + "vm", "proxmox_vm", `{"id": "110", "name": "dns"}`, "is a container"},
		"gone":          {bpg + "vm", "proxmox_vm", `{"id": "120", "name": "web"}`, "terraform state rm"},
		"out of range":  {bpg + "vm", "proxmox_vm", `{"id": "9100", "name": "web"}`, "vmid_range"},
		"object absent": {bpg + "pool", "proxmox_pool", `{"id": "none", "pool_id": "none"}`, "does not exist"},
	} {
		r, _ := lab.Move(t, test.from, test.to, test.state)
		r.Refresh(t).Errors().Single(t, "Cannot move "+test.from, test.want)
		if plan, _ := r.Plan(t, nil); plan != nil || r.State == nil {
			t.Errorf("%s: after the failed move, the resource left the state or can be destroyed", name)
		}
	}
	for _, vmid := range []int{100, 110} {
		if _, marked := settingsOf(t, lab.Hand, vmid); marked {
			t.Errorf("guest %d was marked", vmid)
		}
	}
}

func TestMoveNeedsARefreshAndNoConfiguredProvider(t *testing.T) {
	t.Parallel()
	lab := newMovesLab(t)
	unmanagedVM(t, lab.Hand, 100, "web")
	r, _ := protocol.New(t, provider.New("test")()).Move(t, bpg+"vm", "proxmox_vm", bpgVM)
	r.HandTo(lab.Server)
	_, diagnostics := r.Plan(t, object{"name": "web"})
	diagnostics.Single(t, "-refresh=false")
	wantNoErrors(t, r.Refresh(t))
	wantNoErrors(t, r.Apply(t, object{"name": "web"}))
}
