package sdnapply_test

import (
	"net/http"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// withManagementVLAN moves a node's address to vmbr0.10, and puts the clients behind its gateway.
func (w *workspace) withManagementVLAN(node, address string, isVLANAware bool) {
	w.t.Helper()
	at, bridge := "/nodes/"+node+"/network", byhand.Params{"type": "bridge", "delete": "cidr"}
	if isVLANAware {
		bridge["bridge_vlan_aware"] = 1
	}
	objecttest.Put(w.t, w.Lab, at+"/vmbr0", bridge)
	objecttest.Post(w.t, w.Lab, at, byhand.Params{"iface": "vmbr0.10", "type": "vlan", "autostart": 1, "cidr": address + "/24", "gateway": "10.99.0.254"})
	protocol.Must(w.t, w.Hand.Task(w.t.Context(), http.MethodPut, at, nil))
	protocol.Must(w.t, w.Faults().RouteClients(node))
}

func (c configuration) allowingLockout() configuration {
	c[networks] = objecttest.With(c[networks], o{"allow_lockout": true})
	return c
}

func simpleSubnet(cidr, gateway string) configuration {
	return example().with(zone, o{"vlan": nil, "simple": o{}}).with(vnet, o{"tag": nil}).with(subnet, o{"cidr": cidr, "gateway": gateway})
}

func qinq(tag int, protocol string) configuration {
	return example().with(zone, o{"vlan": nil, "qinq": o{"bridge": "vmbr0", "tag": tag, "protocol": protocol}})
}

func TestVNetInTheVLANOfAnAddress(t *testing.T) {
	t.Parallel()
	for _, isVLANAware := range []bool{true, false} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			const taken = "conflict on node pve2"
			w := newWorkspace(t)
			w.withManagementVLAN("pve2", "10.99.0.2", isVLANAware)
			w.wantRefusal(qinq(10, "802.1q"), taken, "the bridge of SDN zone lab")
			inVLAN := example().with(vnet, o{"tag": 10})
			w.wantRefusal(inVLAN.allowingLockout(), taken, "vmbr0.10")
			w.settleQuietly(example())
			w.wantRefusal(inVLAN, taken)
			elsewhere := inVLAN.with(zone, o{"nodes": []any{"pve1"}})
			w.settleQuietly(elsewhere)
			w.wantRefusal(inVLAN, taken)
			w.settleQuietly(configuration{})
		})
	}
}

func TestAddressThatMovesAfterThePlan(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	w.settleQuietly(example())
	_, apply := w.plan(example().with(vnet, o{"tag": 10}))
	w.withManagementVLAN("pve2", "10.99.0.2", true)
	before := w.applies()
	if apply().Single(t, "vmbr0.10 would not work"); w.applies() != before {
		t.Error("the SDN was applied")
	}
	w.settleQuietly(example())
}

func TestSubnetThatCutsANodeOff(t *testing.T) {
	t.Parallel()
	for node, address := range map[string]string{"pve1": "10.99.0.1", "pve2": "10.99.0.2"} {
		for words, config := range map[string]configuration{
			"10.99.0.254, the node's default gateway": simpleSubnet("10.99.0.0/24", "10.99.0.254"),
			"127.0.0.1, the provider's own address":   simpleSubnet("127.0.0.0/8", "127.7.0.1"),
		} {
			protocol.OnFakeClock(t, func(t *testing.T) {
				w := newWorkspace(t)
				w.withManagementVLAN(node, address, true)
				config := config.with(zone, o{"nodes": []any{node}})
				w.wantRefusal(config, "may cut the provider off from node "+node, words, "allow_lockout = true")
				planning, apply := w.plan(config.allowingLockout())
				planning.Single(t, "WARNING", words)
				failed := apply().Errors()
				if failed.Single(t, "has probably cut a node off", node, "interfaces.d/sdn", "VNet web: new"); failed.Contains("Nothing is lost") {
					t.Error(failed)
				}
				protocol.Must(t, w.Faults().NodeOnline(node))
				w.settleQuietly(simpleSubnet("10.7.0.0/24", "10.7.0.1").with(zone, o{"nodes": []any{node}}))
			})
		}
	}
}

func TestLockoutDoesNotClaimAnUnconfirmedApply(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		w := newWorkspace(t)
		_, apply := w.plan(example())
		w.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: "/cluster/sdn", Drop: pvelab.DropAfter})
		w.InjectFault(t, pvelab.Fault{Path: "/nodes/pve2/version", Status: 595, Times: -1})
		apply().Single(t, "no response has come from pve2", "either applied or still pending")
	})
}

func TestQinQUnderGuestsWithAVLAN(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	w.withManagementVLAN("pve1", "10.99.0.1", true)
	protocol.Must(t, w.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "net0": "virtio,bridge=vmbr0,tag=30"}))
	protocol.Must(t, w.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/101/status/start", nil))
	wantConnected := func(want bool) {
		t.Helper()
		if _, isConnected := w.SwitchVLAN(101, "net0"); isConnected != want {
			t.Errorf("the guest is connected: %t", isConnected)
		}
	}
	w.settleQuietly(qinq(50, "802.1q"))
	wantConnected(true)
	w.wantRefusal(qinq(50, "802.1ad"), "cut guests of node pve1 off", "VLAN protocol of vmbr0 to 802.1ad", "101", "allow_lockout")
	w.settle(qinq(50, "802.1ad").allowingLockout()).Single(t, "WARNING", "101")
	wantConnected(false)
	w.settleQuietly(qinq(50, "802.1ad"))
}

// TestSlowApplyIsNoLockout has a task that outlasts the limit of an outage, and a node that is slow at that moment.
func TestSlowApplyIsNoLockout(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		w := newWorkspace(t)
		_, apply := w.plan(example())
		held := w.Hold(t, pvelab.TaskFault{Type: "reloadnetworkall"})
		time.AfterFunc(140*time.Second, func() {
			time.AfterFunc(time.Minute, w.InjectFault(t, pvelab.Fault{Path: "/nodes/pve2/.*", Status: 595, Times: -1}))
		})
		time.AfterFunc(5*time.Minute, func() { w.Faults().Release(held) })
		if said := apply(); len(said) != 0 {
			t.Error(said)
		}
	})
}

func TestVNetsThatNeedTheSameDevice(t *testing.T) {
	t.Parallel()
	for _, isVLANAware := range []bool{true, false} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			w := newWorkspace(t)
			w.withManagementVLAN("pve1", "10.99.0.1", isVLANAware)
			objecttest.Post(t, w.Lab, "/cluster/sdn/zones", byhand.Params{"zone": "other", "type": "vlan", "bridge": "vmbr0"})
			objecttest.Post(t, w.Lab, "/cluster/sdn/vnets", byhand.Params{"vnet": "other1", "zone": "other", "tag": 20})
			w.applyByHand()
			w.wantRefusal(example().allowingLockout(), "conflict on node pve1", "other1", "web")
			w.wantRefusal(qinq(20, "802.1q"), "conflict on node pve1", "z_lab")
			newWorkspace(t).wantStop(example().with(vnet, o{"name": "vmbr1", "tag": 30}).with(subnet, o{"vnet": "vmbr1"}), "vmbr1 is the name of both")
			w.settleQuietly(example().with(vnet, o{"tag": 30}))
		})
	}
}

func TestZoneOnAMissingBridgeUnderItsGuests(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	w.settleQuietly(example())
	protocol.Must(t, w.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "net0": "virtio,bridge=web"}))
	w.wantRefusal(example().with(zone, o{"vlan": o{"bridge": "vmbr11"}}), "cut guests of node pve1 off", "web is connected to no network card", "101")
	w.settleQuietly(example().with(zone, o{"vlan": o{"bridge": "vmbr1"}}))
}

func TestRemovedBlocksOfAVNetThatSharesItsVLAN(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		w := newWorkspace(t)
		protocol.Must(t, w.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "net0": "virtio,bridge=vmbr0,tag=20"}))
		w.settleQuietly(example())
		protocol.Must(t, w.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/101/status/start", nil))
		time.Sleep(time.Minute)
		w.wantStop(configuration{}, "the devices for VLAN 20 on vmbr0", "101")
	})
}

func TestVNetThatSharesItsVLANWithARunningGuest(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		w := newWorkspace(t)
		protocol.Must(t, w.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "net0": "virtio,bridge=vmbr0,tag=20"}))
		w.settleQuietly(example())
		retagged := example().with(vnet, o{"tag": 30})
		w.settleQuietly(retagged)
		w.settleQuietly(example())
		protocol.Must(t, w.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/101/status/start", nil))
		time.Sleep(time.Minute)
		w.Destroys = true
		w.wantRefusal(configuration{}, "the devices for VLAN 20 on vmbr0", "101")
		w.Destroys = false
		w.wantRefusal(retagged, "the devices for VLAN 20 on vmbr0", "101")
		w.settle(retagged.allowingLockout())
		if _, isConnected := w.SwitchVLAN(101, "net0"); isConnected {
			t.Error("the refusal was needless")
		}
	})
}

func TestSubnetInThatOfAnotherAddress(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	storage := o{"node": "pve1", "name": "vmbr7", "bridge": o{}, "ipv4": o{"address": "10.7.0.200/24"}}
	w.wantRefusal(simpleSubnet("10.7.0.0/25", "10.7.0.1").with(bridge, storage), "an address of node pve1 off from its subnet", "overlaps that of vmbr7")
	w.settleQuietly(simpleSubnet("10.7.0.9/32", "10.7.0.200").with(bridge, storage))

	apart := simpleSubnet("10.8.0.0/24", "10.8.0.1").with(bridge, storage)
	w.settleQuietly(apart)
	w.wantRefusal(apart.with(bridge, o{"ipv4": o{"address": "10.8.0.2/25"}}), "an address of node pve1 off from its subnet", "overlaps that of vmbr7")
}

func TestSettingsWithoutEffectInAVLANZoneWarn(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	w.settle(example().with(subnet, o{"snat": true})).Single(t, "snat has no effect", "of type vlan")
	w = newWorkspace(t)
	w.settle(example().with(zone, o{"mtu": 9000})).WantContains(t, "lose their large packets", "vmbr0 on node pve1 has 1500")
	w.settleQuietly(example().with(zone, o{"mtu": 1400}))
}

func TestEndOfSNATWarns(t *testing.T) {
	t.Parallel()
	w, config := newWorkspace(t), simpleSubnet("10.7.0.0/24", "10.7.0.1")
	w.settleQuietly(config.with(subnet, o{"snat": true}))
	w.settle(config).Single(t, "keeps its NAT", "10.7.0.0/24")
}

func TestChangesOfAVNetUnderARunningGuest(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		w, config := newWorkspace(t), simpleSubnet("10.7.0.0/24", "10.7.0.1")
		w.settleQuietly(config)
		protocol.Must(t, w.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"name": "db", "net0": "virtio,bridge=web"}))
		protocol.Must(t, w.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/101/status/start", nil))
		time.Sleep(time.Minute)
		w.wantRefusal(config.with(vnet, o{"name": "web2"}).with(subnet, o{"vnet": "web2"}), "VNet web keeps its gateway and its route", "101")
		config = config.with(vnet, o{"isolate_ports": true})
		w.settle(config).Single(t, "keep their isolation", "101")
		w.settle(config.with(subnet, o{"gateway": nil})).Single(t, "lose their gateway", "10.7.0.1", "101")
	})
}

func TestVNetInTheUntaggedVLAN(t *testing.T) {
	t.Parallel()
	w := newWorkspace(t)
	objecttest.Put(t, w.Lab, "/nodes/pve1/network/vmbr0", byhand.Params{"type": "bridge", "cidr": "10.99.0.1/24", "bridge_vlan_aware": 1})
	objecttest.Reload.Send(t, w.Lab)
	w.wantRefusal(example().with(vnet, o{"tag": 1}), "conflict on node pve1", "vmbr0.1 takes all of VLAN 1")
	w.settleQuietly(example())
}

func TestRevertAfterALockoutAppliesTheSDN(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		w := newWorkspace(t)
		w.withManagementVLAN("pve1", "10.99.0.1", true)
		empty := configuration{last: {}}.triggered()
		w.settleQuietly(empty)
		_, apply := w.plan(simpleSubnet("10.99.0.0/24", "10.99.0.254").with(zone, o{"nodes": []any{"pve1"}}).allowingLockout())
		apply().Errors().Single(t, "has probably cut a node off")
		protocol.Must(t, w.Faults().NodeOnline("pve1"))
		if w.resources[networks].State["triggers"] == empty[networks]["triggers"] {
			t.Error("the state has the triggers of the SDN that no longer runs")
		}
		if w.settle(empty); w.running() != "[][][]" {
			t.Errorf("the revert has left %s", w.running())
		}
	})
}
