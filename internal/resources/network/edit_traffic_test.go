package network_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// runGuest starts a VM that Terraform does not manage, with the properties of its network device.
func runGuest(t *testing.T, lab *protocol.Lab, vmid int, device string) {
	t.Helper()
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{"name": "db", "net0": "virtio," + device}))
	power(t, lab, vmid, "start")
}

func power(t *testing.T, lab *protocol.Lab, vmid int, verbs ...string) {
	t.Helper()
	for _, verb := range verbs {
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, fmt.Sprintf("/nodes/pve1/qemu/%d/status/%s", vmid, verb), nil))
	}
}

// wantVLAN expects VM 101 in a VLAN of the switch, or in none for -1.
func wantVLAN(t *testing.T, lab *protocol.Lab, want int) {
	t.Helper()
	if vlan, isConnected := lab.SwitchVLAN(101, "net0"); isConnected != (want >= 0) || isConnected && vlan != want {
		t.Errorf("the guest is connected: %t, in VLAN %d, want %d", isConnected, vlan, want)
	}
}

func planOf(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config o) protocol.Diagnostics {
	t.Helper()
	lab.Restart(t)
	return object.Save(t, protocol.Step{Config: config}).Planning
}

func TestVLANDeviceThatTakesTheNodesVLAN(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		m := managementOn(t, objecttest.NewLab(t))
		wantRun(t, m.object, allowed(m.tagged))
		for name, entry := range map[string]o{"eth0.10": {"vlan": o{"interface": "eth0", "id": 10}}, "vmbr2": bridgeOn("eth0.10")} {
			const cause = "eth0.10 takes all of VLAN 10 from eth0"
			config := m.tagged.With(t, `interfaces["`+name+`"]`, entry)
			wantRefusal(t, m.object, config, "may cut the provider off", cause)
			wantRefusal(t, m.lab.Manage(t, objecttest.NetworkCourse.Kind), named(name, entry), "may cut the provider off", cause)
			planOf(t, m.lab, m.object, allowed(config)).Single(t, "removes a management address", cause)
		}
		wantRun(t, m.object, m.tagged.With(t, `interfaces["vmbr2"]`, bridgeOn("eth0.20")))
	})
}

func TestGuestThatTakesTheNodesVLAN(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		for _, parent := range []string{"vmbr0", "eth0"} {
			m := managementOn(t, objecttest.NewLab(t))
			m.lab.Reconfigure(t, o{"vmid_range": o{"first": 20000, "last": 20999}, "template_range": o{"first": 9500, "last": 9599}})
			own := o{"vlan": o{"interface": parent, "id": 10}, "ipv4": m.tagged.At(t, "interfaces", "vmbr0.10", "ipv4")}
			plain := allowed(networkOf(o{"vmbr0": bridgeOn("eth0"), parent + ".10": own}))
			vm := o{"name": "web", "node": "pve1", "template": 9000, "network": o{"net0": o{"bridge": "vmbr0", "vlan": 10}}}
			planOf(t, m.lab, m.object, plain)
			_, inSameRun := m.lab.Manage(t, "proxmox_vm").Plan(t, vm)
			inSameRun.Errors().Single(t, "would cut node pve1 off")

			wantRun(t, m.object, plain)
			container := o{
				"hostname": "web", "node": "pve1", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst",
				"root_volume": o{"storage": "local-lvm", "size_gib": 1}, "network": o{"net0": o{"name": "eth0", "bridge": "vmbr0", "vlan": 10}},
			}
			for kind, config := range map[string]o{"proxmox_vm": vm, "proxmox_container": container} {
				guest := m.lab.Manage(t, kind)
				planOf(t, m.lab, guest, config).Errors().Single(t, "would cut node pve1 off", "address on "+parent+".10", "make vmbr0 VLAN-aware")
				planOf(t, m.lab, guest, config.With(t, "power", "stopped")).Warnings().WantContains(t, "cuts its node off when the guest starts")
			}
			template := o{"name": "base", "node": "pve1", "network": vm["network"]}
			planOf(t, m.lab, m.lab.Manage(t, "proxmox_template"), template).WantContains(t, "cuts its node off when the guest starts")

			wantRun(t, m.object, allowed(m.tagged))
			wantRun(t, m.lab.Manage(t, "proxmox_vm"), vm)
		}
	})
}

// taggedGuests returns the configuration of a running guest with VLAN 20 on a bridge, by resource type.
func taggedGuests(bridge string) map[string]o {
	return map[string]o{
		"proxmox_vm": {"name": "web", "node": "pve1", "template": 9000, "network": o{"net0": o{"bridge": bridge, "vlan": 20}}},
		"proxmox_container": {
			"hostname": "web", "node": "pve1", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst",
			"root_volume": o{"storage": "local-lvm", "size_gib": 1}, "network": o{"net0": o{"name": "eth0", "bridge": bridge, "vlan": 20}},
		},
	}
}

func TestGuestThatTakesTheVLANOfAnotherAddress(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	lab.Reconfigure(t, o{"vmid_range": o{"first": 20000, "last": 20999}})
	spare := o{"vlan": o{"interface": "eth1", "id": 20}, "ipv4": o{"address": "10.20.0.11/24"}}
	objecttest.Created(t, lab, nodeNetwork, networkOf(o{"vmbr5": bridgeOn("eth1"), "eth1.20": spare}))
	for kind, config := range taggedGuests("vmbr5") {
		said := planOf(t, lab, lab.Manage(t, kind), config)
		said.Warnings().WantContains(t, "takes an address from its node", "address on eth1.20")
		if len(said.Errors()) != 0 {
			t.Error(said)
		}
	}

	hideCluster(t, lab)
	for kind, config := range taggedGuests("vmbr5") {
		said := planOf(t, lab, lab.Manage(t, kind), config)
		said.Warnings().WantContains(t, "address on eth1.20", "may need that address", "Sys.Audit")
		if len(said.Errors()) != 0 {
			t.Error(said)
		}
	}
}

// hideCluster leaves the token the privileges for guests, but not Sys.Audit on /.
func hideCluster(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	lab.Restrict(t, map[string]string{
		"/nodes": "Sys.Audit", "/sdn": "SDN.Audit SDN.Use", "/storage": "Datastore.Audit Datastore.AllocateSpace",
		"/vms": "VM.Allocate VM.Audit VM.Clone VM.PowerMgmt VM.Config.Options VM.Config.Network VM.Config.Disk VM.Config.Memory VM.Config.CPU",
	})
}

func TestGuestThatTakesAManagementAddressOfAHiddenCluster(t *testing.T) {
	t.Parallel()
	for name, ipv4 := range map[string]o{
		"the endpoint's": {"address": "127.0.0.1/8"},
		"with a gateway": {"address": "10.20.0.11/24", "gateway": "10.20.0.1"},
		"a guess":        {"address": "127.7.0.1/8", "gateway": "127.7.0.254"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithCards(t)
			lab.Reconfigure(t, o{"vmid_range": o{"first": 20000, "last": 20999}})
			management := o{"vlan": o{"interface": "eth1", "id": 20}, "ipv4": ipv4}
			objecttest.Created(t, lab, nodeNetwork, networkOf(o{"vmbr5": bridgeOn("eth1"), "eth1.20": management}))
			hideCluster(t, lab)
			for kind, config := range taggedGuests("vmbr5") {
				refusal := planOf(t, lab, lab.Manage(t, kind), config).Errors()
				refusal.Single(t, "would cut node pve1 off", "address on eth1.20")
				if isGuess := name == "a guess"; refusal.Contains("Sys.Audit") != isGuess {
					t.Errorf("only a guess has to name the missing privilege: %s", refusal)
				}
			}
		})
	}
}

func TestMoveIntoTheVLANOfAGuest(t *testing.T) {
	t.Parallel()
	m := managementOn(t, objecttest.NewLab(t))
	runGuest(t, m.lab, 101, "bridge=vmbr0,tag=10")
	planOf(t, m.lab, m.object, allowed(m.tagged)).WantContains(t, "removes a management address", "eth0.10 takes all of VLAN 10", "reboot the node")
}

func TestVLANAwarenessUnderATaggedGuest(t *testing.T) {
	t.Parallel()
	bothResources(t, func(t *testing.T, kind string, configure func(string, o) o) {
		lab := labWithCards(t)
		plain := configure("vmbr5", bridgeOn("eth1"))
		aware := configure("vmbr5", o{"bridge": o{"ports": []any{"eth1"}, "vlan_aware": true}})
		object := objecttest.Created(t, lab, kind, aware)
		runGuest(t, lab, 101, "bridge=vmbr5,tag=20")
		runGuest(t, lab, 102, "bridge=vmbr5")
		wantRefusal(t, object, allowed(plain), "would land in the untagged network", ": 101 (db).", `power = "stopped"`)
		power(t, lab, 101, "stop")
		wantRun(t, object, plain)
		power(t, lab, 101, "start")
		wantVLAN(t, lab, 20)

		planOf(t, lab, object, configure("vmbr5", bridgeOn("eth2"))).Single(t, "stay on eth1", ": 101 (db).", "Reboot the node")
		object.Run(t, protocol.Step{Config: aware}).Planning.Single(t, "no network after their next start", ": 101 (db).", "ip link delete eth1.")
		wantVLAN(t, lab, 20)
		power(t, lab, 101, "stop", "start")
		wantVLAN(t, lab, -1)
	})
}

func TestBridgeEditNamesItsGuests(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	config := networkOf(o{"vmbr5": o{"bridge": o{"ports": []any{"eth1"}, "vlan_aware": true, "vlans": []any{"10", "20", "30"}}}})
	object := objecttest.Created(t, lab, nodeNetwork, config)
	runGuest(t, lab, 101, "bridge=vmbr5,tag=20")
	runGuest(t, lab, 102, "bridge=vmbr5,trunks=10,mtu=1500")
	with := func(attribute string, value any) o { return config.With(t, `interfaces["vmbr5"].`+attribute, value) }
	planOf(t, lab, object, with("bridge.vlans", []any{"20"})).Single(t, "lack VLAN 10: 102 (db).")
	planOf(t, lab, object, with("bridge.ports", nil)).Single(t, "no network card: 101 (db), 102 (db).")
	planOf(t, lab, object, with("mtu", 1400)).WantContains(t, "exceeds 1400: 102 (db).", "from 1500 to 1400: 101 (db).")
	planOf(t, lab, object, config.With(t, `interfaces["vmbr6"]`, bridgeOn("eth1.20"))).Single(t, "takes all of VLAN 20 from eth1 for vmbr6: 101 (db).")
	planOf(t, lab, object, with("autostart", false)).Single(t, "next reboot", ": 101 (db), 102 (db).")
	wantRun(t, object, with("bridge.ports", []any{"eth2"}))
	wantRun(t, object, with("bridge.vlans", []any{"10", "20"}))
	wantVLAN(t, lab, 20)
	object.Run(t, protocol.Step{Config: with("bridge.vlans", []any{"10"})}).Planning.Single(t, "lack VLAN 20: 101 (db).")
	wantVLAN(t, lab, -1)
	power(t, lab, 101, "stop")
	planOf(t, lab, object, with("bridge", o{"ports": []any{"eth1"}})).Single(t, "cannot start any more: 102 (db).")
}

func TestRenumberedBridgeNamesTheGuestsThatRouteThroughIt(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	with := func(address string, ports ...any) o {
		return networkOf(o{"vmbr5": o{"bridge": o{"ports": ports}, "ipv4": o{"address": address}}})
	}
	object := objecttest.Created(t, lab, nodeNetwork, with("10.8.0.1/24"))
	runGuest(t, lab, 101, "bridge=vmbr5")
	planOf(t, lab, object, with("10.9.0.1/24")).Single(t, "lose 10.8.0.1 as their gateway: 101 (db).")
	wantRun(t, object, with("10.8.0.1/23", "eth1"))
	wantRun(t, object, with("10.8.0.2/23", "eth1"))
	objecttest.Put(t, lab, "/nodes/pve1/qemu/101/config", byhand.Params{"ipconfig0": "ip=10.8.0.9/23,gw=10.8.0.2"})
	power(t, lab, 101, "stop")
	planOf(t, lab, object, with("10.9.0.1/24", "eth1")).Single(t, "lose 10.8.0.2 as their gateway: 101 (db).")
}

func TestVLANDeviceOnAVLANAwareBridgeReadsNoGuest(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	protocol.Must(t, lab.Faults().MakeVLANAware("pve1"))
	runGuest(t, lab, 101, "bridge=vmbr0,tag=50")
	before := lab.Counters().Snapshot()
	config := named("vmbr0.50", o{"vlan": o{"interface": "vmbr0", "id": 50}, "ipv4": o{"address": "10.50.0.1/24"}})
	wantRun(t, lab.Manage(t, objecttest.NetworkCourse.Kind), config)
	if reads := lab.Counters().Snapshot().Sub(before).Requests["GET /nodes/{node}/qemu/{vmid}/pending"]; reads != 0 {
		t.Errorf("the run has read guests %d times", reads)
	}
}

func TestGuestVLANOutsideTheList(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	lab.Reconfigure(t, o{"vmid_range": o{"first": 20000, "last": 20999}})
	newInterface(t, lab, named("vmbr5", o{"bridge": o{"ports": []any{"eth1"}, "vlan_aware": true, "vlans": []any{"10-20"}}}))
	vm := lab.Manage(t, "proxmox_vm")
	config := o{"name": "web", "node": "pve1", "template": 9000, "power": "stopped", "network": o{"net0": o{"bridge": "vmbr5", "vlan": 20}}}
	wantRun(t, vm, config)
	planOf(t, lab, vm, config.With(t, "network.net0.vlan", 210)).Single(t, "does not reach the switch", "vlans of vmbr5 lack VLAN 210")
	planOf(t, lab, vm, config.With(t, "network.net0.trunks", []any{"19-22"})).Single(t, "lack VLAN 21")
}

func TestTyposUnderAllowLockout(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		m := managementOn(t, objecttest.NewLab(t))
		protocol.Must(t, m.lab.Faults().UnplugNIC("pve1", "eth1"))
		with := func(attribute string, value any) o {
			return allowed(m.installed.With(t, `interfaces["vmbr0"].`+attribute, value))
		}
		planOf(t, m.lab, m.object, with("bridge.ports", []any{"eth1"})).WantContains(t, "stanza for eth1, but no such network card", "removes a management address")
		planOf(t, m.lab, m.object, allowed(m.bonded)).Single(t, "stanza for eth1")
		planOf(t, m.lab, m.object, with("ipv4.gateway", "10.98.0.254")).Single(t, "outside its subnet")
		planOf(t, m.lab, m.object, with("ipv4.gateway", "10.99.0.1")).Single(t, cutsOff, "10.99.0.1, the node's default gateway")
		planOf(t, m.lab, m.object, with("ipv4.gateway", nil)).Single(t, "without a gateway")
		wantRun(t, m.object, with("ipv6", o{"address": "fd00::1/64", "gateway": "fe80::1"}))
	})
}

func TestSecondDeviceForOneVLAN(t *testing.T) {
	t.Parallel()
	m := managementOn(t, objecttest.NewLab(t))
	vlan := o{"vlan": o{"interface": "eth1", "id": 20}}
	wantRun(t, m.object, m.installed.With(t, `interfaces["eth1.20"]`, vlan))
	renamed := m.installed.With(t, `interfaces["storage"]`, vlan)
	wantRefusal(t, m.object, renamed.With(t, `interfaces["eth1.20"]`, vlan), "eth1.20 and storage are both VLAN 20 on eth1")
	wantRun(t, m.object, renamed)
}

func TestAddressThatTakesTheGateway(t *testing.T) {
	t.Parallel()
	m := managementOn(t, objecttest.NewLab(t))
	with := func(address string) o {
		return m.installed.With(t, `interfaces["vmbr5"]`, o{"bridge": o{}, "ipv4": o{"address": address}})
	}
	wantRefusal(t, m.object, with("10.99.0.254/24"), cutsOff, "10.99.0.254, the node's default gateway", "allow_lockout")
	planOf(t, m.lab, m.object, allowed(with("10.99.0.254/24"))).Warnings().Single(t, cutsOff)
	planOf(t, m.lab, m.object, with("10.99.0.77/16")).Warnings().Single(t, "its own subnet")
	wantRun(t, m.object, with("10.99.0.77/32"))
	wantRun(t, m.object, with("10.98.0.1/24"))
}

func TestRenamedBridgeThatKeepsItsPort(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	bridge := newInterface(t, lab, named("vmbr5", bridgeOn("eth1")))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 20001, byhand.Params{
		"name": "db", "net0": "virtio,bridge=vmbr5", "description": "terraform-proxmox-uid=5f0c1f3e-6a7b-4c8d-9e0f-000000020001/20001",
	}))
	power(t, lab, 20001, "start")
	planOf(t, lab, bridge, named("vmbr6", bridgeOn("eth1"))).Single(t, "20001 (db)", "stop the guests in an earlier apply")
	if said := planOf(t, lab, bridge, named("vmbr6", bridgeOn("eth2"))); len(said) > 0 {
		t.Errorf("the bridge keeps its port to itself, but: %s", said)
	}
}

func TestPortsThatSwapTheirBridges(t *testing.T) {
	t.Parallel()
	m := managementOn(t, objecttest.NewLab(t))
	object := objecttest.Created(t, m.lab, nodeNetwork, networkOf(o{"vmbr5": bridgeOn("eth1"), "vmbr6": bridgeOn("eth2")}))
	runGuest(t, m.lab, 101, "bridge=vmbr5")
	for _, ports := range [][2]string{{"eth2", "eth1"}, {"eth1", "eth2"}} {
		wantReloads(t, m.lab, object, networkOf(o{"vmbr5": bridgeOn(ports[0]), "vmbr6": bridgeOn(ports[1])}), 2)
		wantVLAN(t, m.lab, 0)
	}

	moved := networkOf(o{"vmbr0": o{"bridge": o{}}, "vmbr7": m.installed.At(t, "interfaces", "vmbr0")})
	planOf(t, m.lab, m.object, allowed(moved)).Single(t, "removes a management address", "Free the port in an earlier apply")
}

func TestJumboCardLeavesItsBridgeAsItIs(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	config := networkOf(o{"vmbr5": bridgeOn("eth1")})
	object := objecttest.Created(t, lab, nodeNetwork, config)
	runGuest(t, lab, 101, "bridge=vmbr5")
	wantRun(t, object, config.With(t, `interfaces["eth1"]`, card(o{"mtu": 9000})))
}
