package firewall_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const vnetFirewall = "/cluster/sdn/vnets/web/firewall"

var applySDN = objecttest.Call{Method: http.MethodPut, Path: "/cluster/sdn"}

func withPendingVNet(t *testing.T) *protocol.Lab {
	t.Helper()
	lab := newLab(t)
	objecttest.Call{Method: http.MethodPost, Path: "/cluster/sdn/zones", Params: byhand.Params{"zone": "lab", "type": "simple"}}.Send(t, lab)
	objecttest.Call{Method: http.MethodPost, Path: "/cluster/sdn/vnets", Params: byhand.Params{"vnet": "web", "zone": "lab"}}.Send(t, lab)
	return lab
}

func forwarding(source string) object {
	return shares(object{"vnet": "web"}, object{
		"options": object{"enabled": true, "policy_forward": "DROP", "log_level_forward": "info"},
		"rules":   []any{object{"direction": "forward", "action": "ACCEPT", "source": source}},
	})
}

func TestVNetFirewall(t *testing.T) {
	t.Parallel()
	lab := withPendingVNet(t)
	firewall := lab.Manage(t, "proxmox_firewall")
	_, diagnostics := firewall.Plan(t, forwarding("192.0.2.1"))
	diagnostics.Errors().Single(t, "web does not exist, or is still pending", "depends_on")

	applySDN.Send(t, lab)
	for _, source := range []string{"192.0.2.1", "192.0.2.2"} {
		lab.NextRun(t)
		apply(t, firewall, forwarding(source))
		wantRules(t, lab.Hand, vnetFirewall, "forward ACCEPT "+source)
		wantOptions(t, lab.Hand, vnetFirewall, map[string]string{"enable": "1", "policy_forward": "DROP", "log_level_forward": "info"})
		wantEmpty(t, lab, firewall, forwarding(source))
	}
	imported, diagnostics := lab.Import(t, "proxmox_firewall", "vnet/web", nil)
	if imported == nil {
		t.Fatal(diagnostics)
	}
	wantEmpty(t, lab, imported, forwarding("192.0.2.2"))
	apply(t, firewall, nil)
	wantRules(t, lab.Hand, vnetFirewall)
	wantOptions(t, lab.Hand, vnetFirewall, map[string]string{})
}

func TestVNetFirewallIsGoneWithItsVNet(t *testing.T) {
	t.Parallel()
	lab := withPendingVNet(t)
	applySDN.Send(t, lab)
	refreshed := lab.Manage(t, "proxmox_firewall")
	apply(t, refreshed, forwarding("192.0.2.1"))
	destroyed, _ := lab.Import(t, "proxmox_firewall", "vnet/web", nil)
	objecttest.Call{Method: http.MethodDelete, Path: "/cluster/sdn/vnets/web"}.Send(t, lab)
	wantEmpty(t, lab, refreshed, forwarding("192.0.2.1")) // The deletion is pending.

	applySDN.Send(t, lab)
	lab.NextRun(t)
	if diagnostics := refreshed.Refresh(t); len(diagnostics) != 0 || refreshed.State != nil {
		t.Errorf("the state is %v: %s", refreshed.State, diagnostics)
	}
	apply(t, destroyed, nil)
}

func TestAliasThatAVNetUsesIsKept(t *testing.T) {
	t.Parallel()
	lab := withPendingVNet(t)
	applySDN.Send(t, lab)
	cluster := lab.Manage(t, "proxmox_firewall")
	apply(t, cluster, shares(object{"cluster": true}, object{"aliases": object{"office": "192.0.2.0/24"}}))
	apply(t, lab.Manage(t, "proxmox_firewall"), forwarding("dc/office"))
	lab.NextRun(t)
	cluster.Apply(t, nil).WantContains(t, "office", "vnet/web")
}

func TestVNetFirewallTakesOnlyForwardRules(t *testing.T) {
	t.Parallel()
	lab := withPendingVNet(t)
	for want, config := range map[string]object{
		"must be forward or group":    {"rules": []any{object{"direction": "in", "action": "DROP"}}},
		"interface cannot be set":     {"rules": []any{object{"direction": "forward", "action": "DROP", "interface": "vmbr0"}}},
		"only valid for guests and t": {"options": object{"policy_in": "DROP"}},
		"aliases are only valid":      {"aliases": object{"office": "192.0.2.1"}},
	} {
		_, diagnostics := lab.Manage(t, "proxmox_firewall").Plan(t, shares(object{"vnet": "web"}, config))
		diagnostics.Single(t, want)
	}
}
