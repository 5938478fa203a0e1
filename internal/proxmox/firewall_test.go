package proxmox

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

const (
	firewallOfGuest = "/nodes/pve1/qemu/10000/firewall"
	firewallDigest  = "d7d32c74718a8d2122ab0e427548e51b7a9beefa"
)

func guestScope() FirewallScope {
	return FirewallScope{Kind: FirewallVM, VMID: 10000, Node: "elsewhere"}
}

func TestFirewallRules(t *testing.T) {
	t.Parallel()
	// As recorded from PVE: numbers may be strings, and each rule carries the list's digest.
	listed := []map[string]any{
		{"pos": 0, "digest": firewallDigest, "type": "out", "action": "REJECT", "proto": "udp", "dport": "53", "enable": 1, "iface": "net0", "comment": "C"},
		{"pos": "1", "digest": firewallDigest, "type": "in", "action": "ACCEPT", "macro": "SSH", "enable": "0", "ipversion": 4, "dport": 22, "icmp-type": "any"},
	}
	c := script(t, pvetest.On("GET /nodes/pve2/firewall/rules").Data(listed), pvetest.On("GET /cluster/firewall/groups/web").Data([]any{}))
	got, err := c.Firewall.Rules(t.Context(), FirewallScope{Kind: FirewallNode, Node: "pve2"})
	want := FirewallRules{Digest: firewallDigest, Rules: []FirewallRule{
		{Type: "out", Action: "REJECT", Protocol: "udp", DestinationPort: "53", Enabled: true, Interface: "net0", Comment: "C"},
		{Type: "in", Action: "ACCEPT", Macro: "SSH", DestinationPort: "22", ICMPType: "any"},
	}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	got, err = c.Firewall.Rules(t.Context(), FirewallScope{Kind: FirewallGroup, Group: "web"})
	if err != nil || len(got.Rules) != 0 || got.Digest != "" {
		t.Errorf("an empty group is %+v, %v", got, err)
	}
}

func TestFirewallChangesAGuestWithItsPermission(t *testing.T) {
	t.Parallel()
	ours := pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000})
	c := script(t,
		pvetest.On(pvetest.ReadGuest).Data(ours), pvetest.On("POST "+firewallOfGuest+"/rules").With("enable", "1").With("dport", "22").With("comment", ""),
		pvetest.On(pvetest.ReadGuest).Data(ours), pvetest.On("PUT "+firewallOfGuest+"/rules/3").With("digest", firewallDigest).With("enable", "0").
			With("source", "10.0.0.0/8").With("delete", "comment,iface").With("dport", ""),
		pvetest.On(pvetest.ReadGuest).Data(ours), pvetest.On("PUT "+firewallOfGuest+"/rules/0").With("digest", firewallDigest).With("moveto", "4"),
		pvetest.On(pvetest.ReadGuest).Data(ours), pvetest.On("DELETE "+firewallOfGuest+"/rules/2?digest="+firewallDigest),
		pvetest.On(pvetest.ReadGuest).Data(ours), pvetest.On("PUT "+firewallOfGuest+"/options").With("enable", "1").With("delete", "dhcp,radv"),
	)
	firewall, ctx := c.Firewall, t.Context()
	old := FirewallRule{Type: "in", Action: "ACCEPT", Protocol: "tcp", DestinationPort: "22", Interface: "net0", Comment: "c", Enabled: true}
	changed := FirewallRule{Type: "in", Action: "ACCEPT", Protocol: "tcp", DestinationPort: "22", Source: "10.0.0.0/8"}
	for name, call := range []func(p FirewallPermission) error{
		func(p FirewallPermission) error {
			return firewall.Insert(ctx, p, guestScope(), FirewallRule{Type: "in", Action: "ACCEPT", Protocol: "tcp", DestinationPort: "22", Enabled: true})
		},
		func(p FirewallPermission) error {
			return firewall.Replace(ctx, p, guestScope(), 3, old, changed, firewallDigest)
		},
		func(p FirewallPermission) error { return firewall.Move(ctx, p, guestScope(), 0, 4, firewallDigest) },
		func(p FirewallPermission) error { return firewall.Remove(ctx, p, guestScope(), 2, firewallDigest) },
		func(p FirewallPermission) error {
			return firewall.SetOptions(ctx, p, guestScope(), map[string]string{"enable": "1"}, []string{"radv", "dhcp"}, firewallDigest)
		},
	} {
		own, err := c.Gate.Own(ctx, ourGuest())
		if err != nil {
			t.Fatal(err)
		}
		if err := call(own); err != nil {
			t.Errorf("call %d: %v", name, err)
		}
		if err := call(own); !errors.Is(err, ErrPermissionSpent) {
			t.Errorf("call %d with a used permission: got %v, want ErrPermissionSpent", name, err)
		}
	}
}

func TestFirewallPermissions(t *testing.T) {
	t.Parallel()
	c := script(t, pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000})), pvetest.On("DELETE /cluster/firewall/groups/web"))
	ctx := t.Context()
	cluster, group := FirewallScope{Kind: FirewallCluster}, FirewallScope{Kind: FirewallGroup, Group: "web"}
	remove := func(p FirewallPermission, scope FirewallScope) error {
		return c.Firewall.Remove(ctx, p, scope, 0, firewallDigest)
	}
	for _, scope := range []FirewallScope{cluster, group, {Kind: FirewallNode, Node: "pve1"}} {
		if p, err := c.Gate.SharedFirewall(scope, false); !errors.Is(err, ErrForeign) || p != nil {
			t.Errorf("%s: %v, %v", scope, p, err)
		}
	}
	if p, err := c.Gate.SharedFirewall(guestScope(), true); !errors.Is(err, ErrForeign) || p != nil {
		t.Errorf("a guest's firewall counts as shared: %v, %v", p, err)
	}
	own, err := c.Gate.Own(ctx, ourGuest())
	if err != nil {
		t.Fatal(err)
	}
	shared, err := c.Gate.SharedFirewall(group, true)
	if err != nil {
		t.Fatal(err)
	}
	other := guestScope()
	other.VMID++
	for name, got := range map[string]error{
		"nil":                                remove(nil, cluster),
		"nil guest permission":               remove((*Owned)(nil), guestScope()),
		"nil shared permission":              remove((*SharedFirewall)(nil), cluster),
		"not granted by the gate":            remove(&SharedFirewall{scope: cluster}, cluster),
		"guest permission for another guest": remove(own, other),
		"guest permission for the cluster":   remove(own, cluster),
		"group permission for the cluster":   remove(shared, cluster),
	} {
		if !errors.Is(got, ErrNoPermission) {
			t.Errorf("%s: got %v, want ErrNoPermission", name, got)
		}
	}
	if err := c.Firewall.DeleteGroup(ctx, shared, group); err != nil {
		t.Error(err)
	}
	if err := c.Firewall.DeleteGroup(ctx, shared, group); !errors.Is(err, ErrPermissionSpent) {
		t.Errorf("second use of the permission: got %v, want ErrPermissionSpent", err)
	}
}

func TestGateMarked(t *testing.T) {
	t.Parallel()
	here := pvetest.On(pvetest.ListGuests).Data([]map[string]any{pvetest.VMResource(10000, "pve1", "web")})
	c := script(t, here, pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000})),
		pvetest.On(pvetest.ReadGuest).Data(pvetest.ConfigOf(records.Marker{UID: pvetest.UIDA, VMID: 10000}, "description", "nobody's")))
	guest, err := c.Gate.Marked(t.Context(), guestconfig.KindVM, 10000)
	if err != nil || guest.UID != pvetest.UIDA || guest.Node != "pve1" || guest.SMBIOSUUID != pvetest.UUID {
		t.Errorf("%+v, %v", guest, err)
	}
	for vmid, want := range map[int]Ownership{10000: Unmanaged, 9999: OutOfRange} {
		var refusal *OwnershipError
		if _, err := c.Gate.Marked(t.Context(), guestconfig.KindVM, vmid); !errors.As(err, &refusal) || refusal.Ownership != want {
			t.Errorf("guest %d: %v", vmid, err)
		}
	}
}

func TestFirewallLog(t *testing.T) {
	t.Parallel()
	const log = "GET " + firewallOfGuest + "/log?limit=3&start=1"
	c := script(t,
		pvetest.On(log).Data([]map[string]any{{"n": 2, "t": "110 6 x-IN 01/Jan/2026:00:00:00 +0000 DROP"}}),
		pvetest.On(log+"&until=7").Data([]map[string]any{{"n": 1, "t": "no content"}}),
		pvetest.On(log).Data([]map[string]any{{"n": 1, "t": "unable to open file - No such file or directory"}}),
	)
	scope := FirewallScope{Kind: FirewallVM, VMID: 10000, Node: "pve1"}
	lines, _, err := c.Firewall.Log(t.Context(), scope, FirewallLogQuery{Start: 1, Limit: 3})
	if err != nil || len(lines) != 1 || lines[0].Number != 2 {
		t.Errorf("%+v, %v", lines, err)
	}
	for _, until := range []time.Time{time.Unix(7, 0), {}} {
		if lines, total, err := c.Firewall.Log(t.Context(), scope, FirewallLogQuery{Start: 1, Limit: 3, Until: until}); err != nil || len(lines)+total > 0 {
			t.Errorf("empty log: got %+v, total %d, %v; want no lines", lines, total, err)
		}
	}
}

func TestUnfilteredNICs(t *testing.T) {
	t.Parallel()
	c := &guestconfig.Config{Current: map[string]string{
		"net0": "virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1", "net2": "virtio=BC:24:11:00:00:02,bridge=vmbr0",
		"net1": "name=eth1,bridge=vmbr0,firewall=0", "scsi0": "local:1",
	}}
	if got := c.UnfilteredNICs(); !reflect.DeepEqual(got, []string{"net1", "net2"}) {
		t.Errorf("%v", got)
	}
}
