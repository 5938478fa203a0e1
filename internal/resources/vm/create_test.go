package vm

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// The template's description is inherited without the template's own marker.
func TestCloneSpecInheritsTheDescription(t *testing.T) {
	t.Parallel()
	template := configured110(map[string]string{"description": "from the template"})
	for config, want := range map[string]string{"": "from the template", "mine": "mine"} {
		given := o{"name": "web", "template": 9000, "node": "pve2"}
		if config != "" {
			given["description"] = config
		}
		d := documentOf(t, given)
		a := newApply(guestapply.New(&guestapply.Shared{Job: &guestapply.Job{Kind: vmmodel.Kind, Managed: d, Plan: d}}))
		spec := a.cloneSpec(t.Context(), template, vmmodel.CloneRoute{Node: "pve2"})
		if spec.Description != want || spec.Node != "pve2" || spec.TemplateNode != "pve1" || spec.UID == "" {
			t.Errorf("spec is %+v", spec)
		}
	}
}

// TestHostDeviceSlot checks which devices keep a clone on its template's node.
func TestHostDeviceSlot(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"serial0=socket": "", "serial0=/dev/ttyS0": "serial0", "parallel0=/dev/parport0": "parallel0", "ivshmem=size=32": "ivshmem",
		"usb0=spice": "", "usb0=host=1234:5678": "usb0", "usb0=mapping=dongle": "", "hostpci0=0000:01:00,pcie=1": "hostpci0", "hostpci0=mapping=gpu": "",
	} {
		key, device, _ := strings.Cut(value, "=")
		if got := vmmodel.HostDeviceSlot(configured110(map[string]string{key: device})); got != want {
			t.Errorf("%s: got slot %q, want %q", value, got, want)
		}
	}
}

func TestAddresses(t *testing.T) {
	t.Parallel()
	agent := vmmodel.ReportedAddresses(
		map[string]string{"net0": "virtio=bc:24:11:00:00:01,bridge=vmbr0", "net1": "virtio=BC:24:11:00:00:02,bridge=vmbr0"}, nil,
		[]proxmox.AgentInterface{
			{Name: "lo", MAC: "00:00:00:00:00:00", IPs: prefixes("127.0.0.1/8")},
			{Name: "eth7", MAC: "BC:24:11:00:00:01", IPs: prefixes("10.0.0.9/24")},
			{Name: "eth8", MAC: "bc:24:11:00:00:01", IPs: prefixes("2001:db8::5/64")},
		},
	)
	nics := map[string]string{"net0": "virtio=BC:24:11:00:00:01", "net1": "virtio=BC:24:11:00:00:02", "ipconfig0": "ip=10.0.0.7/24,gw=10.0.0.1,ip6=auto", "ipconfig1": "ip=dhcp"}
	seed := o{"storage": "local", "interfaces": o{"net1": o{"ipv4": o{"address": "10.0.1.8/24"}}}}
	for name, test := range map[string]struct {
		found guestnet.FoundAddresses
		want  map[string]string
	}{
		"from the agent, by MAC": {agent, map[string]string{"net0": "[10.0.0.9/24 2001:db8::5/64]"}},
		"from cloud-init":        {guestnet.ConfiguredAddresses(vmmodel.Expected(nics, documentOf(t, o{})).Given), map[string]string{"net0": "[10.0.0.7/32]"}},
		"from the seed":          {guestnet.ConfiguredAddresses(vmmodel.Expected(nics, documentOf(t, o{"seed": seed})).Given), map[string]string{"net1": "[10.0.1.8/32]"}},
	} {
		got := map[string]string{}
		for slot, addresses := range test.found.Slots {
			got[slot] = fmt.Sprint(addresses)
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func prefixes(texts ...string) []netip.Prefix {
	var all []netip.Prefix
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

func BenchmarkRefreshOfOne(b *testing.B) {
	for b.Loop() {
		r := &settings.Reader{Values: guest, Purpose: settings.Importing}
		r.Object(vmsettings.Table, "", nil)
	}
}
