package network_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// wantLockout applies a configuration with allow_lockout, and expects that the node is cut off.
func wantLockout(t *testing.T, object *protocol.Resource, config o) {
	t.Helper()
	object.Run(t, protocol.Step{Config: allowed(config)}).Applying.Errors().Single(t, "probably cut it off")
}

func TestInterfaceOfTheGatewayIsVital(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := labWithCards(t)
		uplink := objecttest.With(bridgeOn("eth1"), o{"ipv4": o{"address": "10.5.0.1/24", "gateway": "10.5.0.254"}})
		config := networkOf(o{"vmbr5": uplink, "vmbr6": o{"bridge": o{}}})
		object := objecttest.Created(t, lab, nodeNetwork, config)
		protocol.Must(t, lab.Faults().RouteClients("pve1"))
		wantQuietPlan(t, lab, object, config.With(t, `interfaces["vmbr5"].comment`, "Uplink"))
		wantRefusal(t, object, config.With(t, `interfaces["vmbr5"].ipv4.gateway`, nil), cutsOff, "the default gateway 10.5.0.254")
		without := networkOf(o{"vmbr6": o{"bridge": o{}}})
		wantRefusal(t, object, without, cutsOff, "the default gateway 10.5.0.254", "the provider's own address")
		wantLockout(t, object, without)
	})
}

func TestPrefixThatCoversAPeer(t *testing.T) {
	t.Parallel()
	m := managementOn(t, objecttest.NewLab(t))
	with := func(address string) o {
		return m.installed.With(t, `interfaces["vmbr5"]`, objecttest.With(bridgeOn("eth1"), o{"ipv4": o{"address": address}}))
	}
	wantRefusal(t, m.object, with("127.7.0.1/8"), cutsOff, "all traffic for 127.0.0.1, the provider's own address", "allow_lockout")
	wantRefusal(t, m.object, with("10.99.0.100/25"), "off from its cluster", "corosync link 0 of node pve2")
	wantRun(t, m.object, with("127.7.0.1/24"))
}

// applyVNet creates a VLAN zone on a bridge, and applies its VNet web.
func applyVNet(t *testing.T, lab *protocol.Lab, bridge string, tag int) {
	t.Helper()
	objecttest.Post(t, lab, "/cluster/sdn/zones", byhand.Params{"zone": "lan", "type": "vlan", "bridge": bridge, "nodes": "pve1"})
	objecttest.Post(t, lab, "/cluster/sdn/vnets", byhand.Params{"vnet": "web", "zone": "lan", "tag": tag})
	applySDN(t, lab)
}

func applySDN(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPut, "/cluster/sdn", nil))
	lab.Restart(t)
}

func TestAddressInTheVLANOfAVNet(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		const taken = "VNet"
		m := managementOn(t, objecttest.NewLab(t))
		saved := m.object.Save(t, protocol.Step{Config: allowed(m.tagged)})
		applyVNet(t, m.lab, "vmbr0", 10)
		saved.Apply(t).Errors().Single(t, "conflict on node pve1")
		wantRefusalByApply(t, m.lab, m.object, allowed(m.tagged), taken, "vmbr0.10 is a port of web, a VNet of SDN zone lan")
		second := o{"vlan": o{"interface": "eth0", "id": 10}, "ipv4": o{"address": "10.10.0.1/24"}}
		wantRefusalByApply(t, m.lab, m.lab.Manage(t, objecttest.NetworkCourse.Kind), named("eth0.10", second), taken, "creates for VNet web")
		wantRefusalByApply(t, m.lab, m.lab.Manage(t, objecttest.NetworkCourse.Kind), named("web", o{"vlan": o{"interface": "eth1", "id": 30}}), taken, "the name of both")

		objecttest.Put(t, m.lab, "/cluster/sdn/vnets/web", byhand.Params{"tag": 20})
		wantRefusalByApply(t, m.lab, m.object, allowed(m.tagged), taken) // That change is only pending.
		applySDN(t, m.lab)
		wantRun(t, m.object, allowed(m.tagged))
	})
}

func TestPlanOfABridgeNamesTheGuestsOnItsVNets(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	trunk := func(vlans ...any) o {
		return named("vmbr5", o{"bridge": o{"ports": []any{"eth1"}, "vlan_aware": true, "vlans": vlans}})
	}
	object := newInterface(t, lab, trunk("20", "30"))
	applyVNet(t, lab, "vmbr5", 30)
	runGuest(t, lab, 101, "bridge=web")
	wantRun(t, object, trunk("30"))
	wantVLAN(t, lab, 30)
	object.Run(t, protocol.Step{Config: trunk("20")}).Planning.Single(t, "guests on web of node pve1", "vlans of vmbr5 lack VLAN 30", "101")
	wantVLAN(t, lab, -1)

	planOf(t, lab, object, nil).Errors().Single(t, "101 (db)", "give the VNet's zone another bridge")
	objecttest.Put(t, lab, "/cluster/sdn/zones/lan", byhand.Params{"bridge": "vmbr0"})
	applySDN(t, lab)
	wantRun(t, object, nil)
}

func TestVNetsFollowTheirBridge(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	applyVNet(t, lab, "vmbr5", 20)
	object := lab.Manage(t, objecttest.NetworkCourse.Kind)
	aware := o{"bridge": o{"ports": []any{"eth2"}, "vlan_aware": true}}
	wantReloads(t, lab, object, named("vmbr5", bridgeOn("eth1")), 2)
	runGuest(t, lab, 101, "bridge=web")
	for _, entry := range []o{bridgeOn("eth2"), aware} {
		wantVLAN(t, lab, 20)
		wantReloads(t, lab, object, named("vmbr5", entry), 2)
	}
	wantReloads(t, lab, object, named("vmbr5", aware.With(t, "comment", "Guests")), 1)
	wantVLAN(t, lab, 20)
}

func TestRenamedBridgeWithAnAddressUnderARunningGuest(t *testing.T) {
	t.Parallel()
	bothResources(t, func(t *testing.T, kind string, configure func(string, o) o) {
		lab := objecttest.GuestLab(t)
		routed := o{"bridge": o{}, "ipv4": o{"address": "10.8.0.1/24"}}
		object := objecttest.Created(t, lab, kind, configure("vmbr8", routed))
		config := o{"name": "web", "node": "pve1", "template": 9000, "network": o{"net0": o{"bridge": "vmbr8"}}}
		vm := objecttest.Created(t, lab, "proxmox_vm", config)
		planOf(t, lab, object, configure("vmbr9", routed)).Single(t, "would lose their gateway", "(web)")
		vm.Run(t, protocol.Step{Config: config.With(t, "power", "stopped")})
		wantQuietPlan(t, lab, object, configure("vmbr9", routed))
	})
}

func TestDeviceForVLAN1TakesTheUntaggedAddress(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		m := managementOn(t, objecttest.NewLab(t))
		aware := m.installed.With(t, `interfaces["vmbr0"].bridge.vlan_aware`, true)
		wantRun(t, m.object, allowed(aware))
		config := aware.With(t, `interfaces["vmbr0.1"]`, o{"vlan": o{"interface": "vmbr0", "id": 1}})
		wantRefusal(t, m.object, config, cutsOff, "vmbr0.1 takes all of VLAN 1 from vmbr0")
		wantLockout(t, m.object, config)
	})
}

func TestRefusalsNameCorosyncAndTheSafeWayOut(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		m := managementOn(t, objecttest.NewLab(t))
		wantRefusal(t, m.object, m.bonded, cutsOff, "off from its cluster", "corosync link 0", "Change the nodes of a cluster")
		text := planOf(t, m.lab, m.object, nil).String()
		if removed, allow := strings.Index(text, "removed {"), strings.Index(text, "allow_lockout"); removed < 0 || allow < removed {
			t.Errorf("the removed block does not come first: %s", text)
		}
		wantRun(t, m.object, allowed(m.bonded))
		lacp := m.bonded.With(t, `interfaces["bond0"].bond`, o{"slaves": []any{"eth0", "eth1"}, "mode": "802.3ad"})
		planOf(t, m.lab, m.object, allowed(lacp)).Single(t, "corosync link 0", "the switch has the same mode")
	})
}

func TestModeOfABond(t *testing.T) {
	t.Parallel()
	bothResources(t, func(t *testing.T, kind string, configure func(string, o) o) {
		lab := labWithCards(t)
		object := lab.Manage(t, kind)
		wantMode := func(entry o, want string) {
			t.Helper()
			wantRun(t, object, configure("bond1", entry))
			if mode := fmt.Sprint(interfacesOf(t, lab)["bond1"]["bond_mode"]); mode != want {
				t.Errorf("%v gives the mode %s, want %s", entry, mode, want)
			}
		}
		bond := bondOf("eth1", "eth2")
		wantMode(bond, "active-backup")
		wantMode(bond.With(t, "bond.primary", "eth2"), "active-backup")
		wantMode(bond.With(t, "bond.mode", "802.3ad"), "802.3ad")
		wantMode(bond, "active-backup")
		wantMode(bond.With(t, "bond.mode", "balance-rr"), "balance-rr")

		// A bond of an earlier release has no mode in its state either.
		object, _ = lab.Import(t, kind, "pve1/bond1", nil)
		object.WantSettled(t, protocol.Step{Config: configure("bond1", bond)})
		wantMode(bond.With(t, "comment", "Uplink"), "balance-rr")
		wantMode(bond.With(t, "bond.mode", "active-backup"), "active-backup")
	})
}

func TestCardUnderAnAlternativeName(t *testing.T) {
	t.Parallel()
	bothResources(t, func(t *testing.T, kind string, configure func(string, o) o) {
		lab := objecttest.NewLab(t)
		protocol.Must(t, lab.Faults().PlugNICByAltName("pve1", "nic3", "enp4s0"))
		wantReloads(t, lab, lab.Manage(t, kind), configure("enp4s0", card(o{"mtu": 9000})), 1)
	})
}
