package rolling

import (
	"net/netip"
	"testing"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

func TestAddressOfAMember(t *testing.T) {
	t.Parallel()
	const mac = "BC:24:11:00:00:01"
	for name, test := range map[string]struct {
		static, mac string
		reported    []string
		want        string
	}{
		"IPv4 first":             {"", mac, []string{"2001:db8::5/64", "192.0.2.5/24"}, "192.0.2.5"},
		"only IPv6":              {"", mac, []string{"fe80::1/64", "2001:db8::5/64"}, "2001:db8::5"},
		"floating address last":  {"", mac, []string{"192.0.2.9/32", "192.0.2.5/24"}, "192.0.2.5"},
		"static address first":   {"ip=192.0.2.7/24", mac, []string{"192.0.2.5/24", "192.0.2.7/24"}, "192.0.2.7"},
		"nothing reported":       {"ip=192.0.2.7/24,gw=192.0.2.1", mac, nil, "192.0.2.7"},
		"bridge inside":          {"ip=dhcp", "02:42:00:00:00:01", []string{"198.51.100.1/24"}, "invalid IP"},
		"loopback or link-local": {"", mac, []string{"127.0.0.1/8", "169.254.0.5/16", "::1/128", "0.0.0.0/0"}, "invalid IP"},
	} {
		config := &guestconfig.Config{Kind: guestconfig.KindVM, Current: map[string]string{"net0": "virtio=" + mac + ",bridge=vmbr0", "ipconfig0": test.static}}
		device := proxmox.AgentInterface{MAC: test.mac}
		for _, prefix := range test.reported {
			device.IPs = append(device.IPs, netip.MustParsePrefix(prefix))
		}
		if got := addressOf(config, []proxmox.AgentInterface{device}).String(); got != test.want {
			t.Errorf("%s: the address is %s, want %s", name, got, test.want)
		}
	}
}

func TestIPv6HostIsInBrackets(t *testing.T) {
	t.Parallel()
	values := Values{Name: "etcd-0", Address: netip.MustParseAddr("2001:db8::5")}
	const want = "https://[2001:db8::5]:2379/etcd-0?of=2001:db8::5"
	if got := values.InURL("https://{address}:2379/{name}?of={address}"); got != want {
		t.Errorf("the URL is %s, want %s", got, want)
	}
}
