package remedies

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

func vlanAware(u *user) { labtest.MakeVLANAware(u.t, u.lab.Lab) }

func withVNet() action {
	return do(post("/cluster/sdn/zones", params{"zone": "lan", "type": "simple"}),
		post("/cluster/sdn/vnets", params{"vnet": "inner", "zone": "lan"}), inPVE(http.MethodPut, "/cluster/sdn", nil), later)
}

func withBridgeOnUSBAdapter(u *user) {
	const adapter = "enx00e04c680001"
	protocol.Must(u.t, u.lab.Faults().PlugNIC("pve1", adapter))
	post("/nodes/pve1/network", params{"iface": "vmbr2", "type": "bridge", "autostart": "1", "bridge_ports": adapter})(u)
	inPVE(http.MethodPut, "/nodes/pve1/network", nil)(u)
}

func withPortlessBridge(u *user) {
	post("/nodes/pve1/network", params{"iface": "vmbr3", "type": "bridge", "autostart": "1"})(u)
	inPVE(http.MethodPut, "/nodes/pve1/network", nil)(u)
}

func onPort(bridge, attribute string) action {
	values := object{"vlan": 20, "trunks": list{"10", "20"}}
	return set("network.net0.bridge", bridge, "network.net0."+attribute, values[attribute])
}

// isQuietlyApplied checks that neither the plan nor the apply mentions a bridge, and that the guest runs.
func isQuietlyApplied(u *user) {
	said := u.finish(u.plan())
	u.must(said)
	if said.Contains("VLAN-aware") || said.Contains("bridge\"") || said.Contains("inherited bridge") {
		u.t.Error(said)
	}
	do(has("status", "running"), isSettled)(u)
}

func TestVLANsThatABridgeCannotCarry(t *testing.T) {
	t.Parallel()
	networks := do(withVNet(), withBridgeOnUSBAdapter, withPortlessBridge)
	vnetIsVLANAware := do(inPVE(http.MethodPut, "/cluster/sdn/vnets/inner", params{"vlanaware": "1"}), inPVE(http.MethodPut, "/cluster/sdn", nil), later)
	for _, test := range []struct {
		bridge, attribute, labSays string
		remedy                     action
	}{
		{"vmbr0", "trunks", "vlan aware feature need to be enabled", vlanAware},
		{"vmbr3", "vlan", "no physical interface on bridge", vlanAware},
		{"vmbr2", "vlan", "enx00e04c680001.20 is too long", vlanAware},
		{"inner", "vlan", "vm vlans are not allowed on vnet", vnetIsVLANAware},
		{"inner", "trunks", "vm vlans are not allowed on vnet", vnetIsVLANAware},
	} {
		says := test.bridge + " cannot carry the " + test.attribute
		mistake := onPort(test.bridge, test.attribute)
		without := set("network.net0."+test.attribute, object{"vlan": 0, "trunks": list{}}[test.attribute])
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			for _, s := range []subject{vm, container} {
				story(t, s, networks, mistake, planSays("cannot carry its VLANs"), verbIs(protocol.Create), without, isQuietlyApplied,
					mistake, isForecast(forecast.Bridge, says), test.remedy, isQuietlyApplied, replace, isQuietlyApplied)
				story(t, s, networks, mistake, stopped, planSays("cannot carry its VLANs"), apply, set("description", "new"), isNotTold("cannot carry"),
					set("power", "running"), isForecast(forecast.Bridge, says), ignoresChecks(forecast.Bridge), failsInApply("start"))
			}
			story(t, vm, networks, apply, ignoresChecks(forecast.Bridge), mistake, failsInApply(test.labSays))
		})
	}
}

func TestVLANsThatWork(t *testing.T) {
	t.Parallel()
	withSwitch := do(post("/nodes/pve1/network", params{"iface": "vmbr5", "type": "OVSBridge", "autostart": "1"}), inPVE(http.MethodPut, "/nodes/pve1/network", nil))
	for _, s := range []subject{vm, container} {
		story(t, s, onPort("vmbr0", "vlan"), isQuietlyApplied)
		story(t, s, withSwitch, onPort("vmbr5", "trunks"), isQuietlyApplied)
	}
	story(t, container, onPort("vmbr0", "trunks"), set("network.net0.link_down", true), isQuietlyApplied)
}

func TestVLANsOnWhatTheRunChanges(t *testing.T) {
	t.Parallel()
	for _, isVLANAware := range []bool{true, false} {
		for name, first := range map[string]subject{
			"inner": {"proxmox_sdn_vnet", "", object{"name": "inner", "zone": "lan", "vlan_aware": isVLANAware}},
			"vmbr5": {"proxmox_network_interface", "", object{"node": "pve1", "name": "vmbr5", "allow_lockout": true, "bridge": object{"vlan_aware": isVLANAware}}},
		} {
			story(t, vm, post("/cluster/sdn/zones", params{"zone": "lan", "type": "simple"}), onPort(name, "trunks"), func(u *user) {
				planned := u.planAfter(&user{t: u.t, subject: first, lab: u.lab, managed: u.lab.Manage(u.t, first.resource)})
				if planned.Verb != protocol.Create || planned.Planning.Contains("cannot carry") == isVLANAware {
					u.t.Errorf("%s with vlan_aware = %v: %s %s", name, isVLANAware, planned.Verb, planned.Planning)
				}
			})
		}
	}
}

// A node does not list the bridges of /etc/network/interfaces.d.
func TestBridgeOfTheOldGuestIsNoMistake(t *testing.T) {
	t.Parallel()
	createsFirst := func(u *user) { u.next.Replace, u.next.CreateFirst = true, true }
	replacements := do(replace, isQuietlyApplied, later, createsFirst, isQuietlyApplied, withAnotherVMID, isQuietlyApplied)
	for _, s := range []subject{vm, container} {
		story(t, s, withSourcedBridge("pve1"), ignoresChecks(forecast.Bridge), applied("network.net0.bridge", "vmbr7"), ignoresChecks(), replacements,
			set("node", "pve2"), replace, isForecast(forecast.Bridge, "There is no bridge"))
	}
	story(t, vm, withSourcedBridge("pve1"), templateHas(params{"net0": "virtio,bridge=vmbr7"}), planSays("an inherited bridge is missing"), apply, replacements)
}
