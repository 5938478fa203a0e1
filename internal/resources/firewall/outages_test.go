package firewall_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func TestFirewallOfALostNode(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		options := object{"tcp_flags": true}
		wall := applied(t, lab, shares(object{"node": "pve3"}, object{"options": options}))
		protocol.Must(t, lab.Faults().NodeOffline("pve3"))
		wall.Refresh(t).Single(t, "pve3")
		wall.State.At(t, "options").Want(t, options) // No other node's firewall stands in.
		wall.Apply(t, nil).Errors().Single(t, "reset the firewall of node/pve3")

		protocol.Must(t, lab.Faults().RemoveNode("pve3"))
		lab.NextRun(t)
		apply(t, wall, nil)
	})
}

func TestGuestFirewallIsReadThroughANodeThatResponds(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		createManagedVM(t, lab, 20000, filtered)
		config := of(20000, object{"rules": []any{port("22", nil)}})
		wall := applied(t, lab, config)
		lab.Through(t, "pve3")
		protocol.Must(t, lab.Faults().NodeOffline("pve1"))
		lab.InjectFault(t, pvelab.Fault{Path: "/nodes/pve[12]/qemu/.*", Status: 595, Text: "Connection refused", Times: -1})
		wantEmpty(t, lab, wall, config)
	})
}

func TestFirewallPlanNeedsQuorum(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		protocol.Must(t, lab.Faults().NodeCut("pve1"))
		_, said := lab.Manage(t, "proxmox_firewall").Plan(t, of(20000, nil))
		said.Errors().Single(t, "quorum")
	})
}

func TestFirewallKeepsItsStateIfABalancerCannotProveAChange(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := newLab(t)
		lab.Intercept((&protocol.Balancer{Host: "balancer", Nodes: lab.Nodes()}).Before)
		createManagedVM(t, lab, 20000, filtered)
		edited, deleted := applied(t, lab, of(20000, object{"rules": []any{port("22", nil)}})), applied(t, lab, webGroup(nil))
		byHand(t, lab.Hand, http.MethodDelete, clusterFirewall+"/groups/web", nil)
		protocol.Must(t, lab.Faults().NodeCut("pve3"))
		time.Sleep(time.Minute) // On the fake clock, until the cluster has noticed.
		byHand(t, lab.Hand, http.MethodDelete, at(20000)+"/rules/0", nil)
		lab.Through(t, "balancer")
		for wall, want := range map[*protocol.Resource]string{edited: "Cannot refresh a resource", deleted: "seem to be gone"} {
			before := wall.State
			wall.Refresh(t).Warnings().Single(t, want)
			wall.State.Want(t, before)
		}
		// An import has no state to keep.
		_, said := lab.Import(t, "proxmox_firewall", "vm/20000", nil)
		said.Errors().Single(t, "load balancer")
	})
}

func TestGroupIsPlannedBeforeTheProviderIsConfigured(t *testing.T) {
	t.Parallel()
	group := applied(t, newLab(t), webGroup(nil))
	group.HandTo(protocol.New(t, provider.New("test")()))
	plan := mustPlan(t, group, webGroup(object{"comment": "public"}))
	plan.Apply(t).Errors().Single(t, "configured")
}

func TestFirewallIsCreatedAgainInARebuiltCluster(t *testing.T) {
	t.Parallel()
	lab, rebuilt := newLab(t), newLab(t)
	for path, scope := range map[string]object{clusterFirewall: {"cluster": true}, "/nodes/pve2/firewall": {"node": "pve2"}} {
		config := shares(scope, object{"rules": []any{port("22", nil)}})
		// The second state finds the rule of the first, so the cluster is not empty for it.
		for _, want := range []protocol.Verb{protocol.Create, protocol.Refused} {
			wall := applied(t, lab, config)
			wall.HandTo(rebuilt.Server)
			if saved := wall.Run(t, protocol.Step{Config: config}); saved.Verb != want {
				t.Errorf("%s: the plan is %s, want %s: %s", path, saved.Verb, want, saved.Diagnostics())
			}
			wantRules(t, rebuilt.Hand, path, "in ACCEPT tcp 22")
		}
	}
}
