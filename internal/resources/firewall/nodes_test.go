package firewall_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const cutsOff = "would cut the nodes off from each other"

var (
	fromProvider = port("22,8006", object{"source": "127.0.0.1"})
	dropAll      = object{"direction": "in", "action": "DROP"}
)

func enabledWith(rules ...any) object {
	return clusterWith(object{"options": object{"enabled": true}, "rules": append([]any{fromProvider}, rules...)})
}

func addCephPool(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/ceph/pool", byhand.Params{"name": "guests"}))
}

func TestTrafficBetweenTheNodes(t *testing.T) {
	t.Parallel()
	const nodes = "10.99.0.0/24"
	ceph, fromNodes := allow(object{"macro": "Ceph", "source": nodes}), allow(object{"source": nodes})
	onNodes := func(path string, method string, params byhand.Params) func(*testing.T, *protocol.Lab) {
		return func(t *testing.T, lab *protocol.Lab) {
			addCephPool(t, lab)
			for _, node := range lab.Nodes() {
				byHand(t, lab.Hand, method, "/nodes/"+node+"/firewall/"+path, params)
			}
		}
	}
	for name, test := range map[string]struct {
		prepare func(*testing.T, *protocol.Lab)
		config  object
		blocked string
	}{
		"PVE's own rules":          {config: enabledWith()},
		"a last DROP":              {config: enabledWith(dropAll), blocked: "the API (TCP port 8006) from pve1 (10.99.0.1) to pve2 (10.99.0.2)"},
		"only TCP before the DROP": {config: enabledWith(port("22,8006", nil), dropAll), blocked: "corosync (UDP port 5405)"},
		"the nodes before it":      {config: enabledWith(fromNodes, dropAll)},
		"one node is missing":      {config: enabledWith(allow(object{"source": "10.99.0.1-10.99.0.2"}), dropAll), blocked: "from pve3"},
		"a DROP of other traffic":  {config: enabledWith(object{"direction": "in", "action": "DROP", "macro": "SMB"})},
		"the risk is accepted":     {config: clusterWith(enabledWith(dropAll), object{"accept_lockout_risk": true})},
		"a disabled firewall":      {config: clusterWith(object{"rules": []any{dropAll}})},
		"another local_network":    {config: clusterWith(enabledWith(), object{"aliases": object{"local_network": "192.0.2.0/24"}}), blocked: "SSH"},
		"Ceph":                     {prepare: addCephPool, config: enabledWith(allow(object{"macro": "HTTPS"})), blocked: "Ceph's monitors (TCP port 3300)"},
		"Ceph's macro":             {prepare: addCephPool, config: enabledWith(ceph)},
		"Ceph's interface":         {prepare: addCephPool, config: enabledWith(allow(object{"interface": "vmbr1"}))},
		"only Ceph's monitors":     {prepare: addCephPool, config: enabledWith(port("3300,6789", nil)), blocked: "Ceph's OSDs"},
		"outgoing Ceph": {
			prepare: addCephPool, config: clusterWith(enabledWith(ceph), object{"options": object{"enabled": true, "policy_out": "DROP"}}), blocked: "Ceph's monitors",
		},
		"Ceph in the nodes' rules": {prepare: onNodes("rules", http.MethodPost, byhand.Params{"type": "in", "action": "ACCEPT", "macro": "Ceph", "enable": 1}), config: enabledWith()},
		"nodes without a firewall": {prepare: onNodes("options", http.MethodPut, byhand.Params{"enable": 0}), config: enabledWith(dropAll)},
		"the first node lacks Ceph, and one is down": {prepare: func(t *testing.T, lab *protocol.Lab) {
			addCephPool(t, lab)
			protocol.Must(t, lab.Faults().RemoveCeph("pve1"))
			protocol.Must(t, lab.Faults().NodeOffline("pve3"))
		}, config: enabledWith(), blocked: "Ceph's monitors"},
		"Ceph's cluster network": {prepare: func(t *testing.T, lab *protocol.Lab) {
			addCephPool(t, lab)
			protocol.Must(t, lab.Faults().SetCephClusterNetwork("10.98.0.0/24"))
			for _, id := range []string{"1", "2"} {
				byHand(t, lab.Hand, http.MethodPost, "/nodes/pve"+id+"/network", byhand.Params{"iface": "vmbr8", "type": "bridge", "cidr": "10.98.0." + id + "/24"})
			}
		}, config: enabledWith(ceph), blocked: "Ceph's OSDs (TCP port 6800) from pve1 (10.98.0.1)"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := newLab(t)
			if test.prepare != nil {
				test.prepare(t, lab)
			}
			firewall := lab.Manage(t, "proxmox_firewall")
			if test.blocked == "" {
				apply(t, firewall, test.config)
				return
			}
			_, diagnostics := firewall.Plan(t, test.config)
			diagnostics.Errors().Single(t, cutsOff, test.blocked)
		})
	}
}

func TestTheRuleInTheErrorKeepsTheNodesConnected(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	addCephPool(t, lab)
	const sources = "10.99.0.1,10.99.0.2,10.99.0.3"
	firewall := lab.Manage(t, "proxmox_firewall")
	wantRefused(t, lab, firewall, enabledWith(dropAll), cutsOff, `{ direction = "in", action = "ACCEPT", source = "`+sources+`" }`)
	config := enabledWith(allow(object{"source": sources}), dropAll)
	apply(t, firewall, config)
	wantEmpty(t, lab, firewall, config)
}

func TestWhatIsBlockedAlreadyFailsNoPlan(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	firewall := lab.Manage(t, "proxmox_firewall")
	apply(t, firewall, enabledWith())
	addCephPool(t, lab)
	wantEmpty(t, lab, firewall, enabledWith())
	apply(t, firewall, enabledWith(port("9100", nil)))
	wantRefused(t, lab, firewall, enabledWith(dropAll), cutsOff)
}

func TestOtherResourcesDoNotCutTheNodesOff(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	addCephPool(t, lab)
	setOf := func(members ...any) object { return clusterWith(object{"ip_sets": object{"nodes": members}}) }
	groupOf := func(rule object) object {
		return shares(object{"security_group": "nodes"}, object{"rules": []any{rule}})
	}
	configs := []object{
		setOf("10.99.0.0/24"), groupOf(allow(object{"source": "+dc/nodes"})),
		clusterWith(object{"ownership": "tagged", "tag": "nodes", "rules": []any{object{"direction": "group", "action": "nodes"}}}),
		clusterWith(enabledWith(), object{"ownership": "tagged", "tag": "admins"}),
	}
	var resources []*protocol.Resource
	for _, config := range configs {
		resources = append(resources, lab.Manage(t, "proxmox_firewall"))
		if plan, diagnostics := resources[len(resources)-1].Plan(t, config); plan == nil || strings.Contains(diagnostics.String(), cutsOff) {
			t.Fatalf("the plan does not count what others have planned: %s", diagnostics)
		}
	}
	lab.NextRun(t)
	for i, config := range configs {
		apply(t, resources[i], config)
	}
	for resource, config := range map[*protocol.Resource]object{
		resources[0]:                      setOf("10.99.0.1"),
		resources[1]:                      groupOf(port("22", nil)),
		lab.Manage(t, "proxmox_firewall"): shares(object{"node": "pve2"}, object{"rules": []any{fromProvider, dropAll}}),
	} {
		lab.Restart(t)
		wantRefused(t, lab, resource, config, cutsOff)
	}
}
