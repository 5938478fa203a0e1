package network_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const cutsOff = "may cut the provider off"

// wantQuietPlan expects a plan without diagnostics.
func wantQuietPlan(t *testing.T, lab *protocol.Lab, object *protocol.Resource, config o) {
	t.Helper()
	if said := planOf(t, lab, object, config); len(said) != 0 {
		t.Errorf("%v: %s", config, said)
	}
}

// withCorosyncLink creates the bridge vmbr5 for a link of corosync at fd00:5::1.
func withCorosyncLink(t *testing.T, lab *protocol.Lab, entry o) (object *protocol.Resource, config o) {
	t.Helper()
	config = allowed(networkOf(o{"vmbr5": entry.With(t, "ipv6.address", "fd00:5::1/64")}))
	object = objecttest.Created(t, lab, nodeNetwork, config)
	protocol.Must(t, lab.Faults().AddCorosyncLink("pve1", "fd00:5::1"))
	return object, config
}

func TestOnlyEditsThatAffectTheNodesTrafficAreRefused(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*testing.T, *operation){
		"the MTU": func(t *testing.T, op *operation) {
			wantQuietPlan(t, op.lab, op.object, op.installed.With(t, `interfaces["vmbr0"].mtu`, 1500))
			for _, mtu := range []any{1400, protocol.Unknown} {
				planOf(t, op.lab, op.object, op.installed.With(t, `interfaces["vmbr0"].mtu`, mtu)).Single(t, cutsOff)
			}
		},
		"autostart of the bridge": func(t *testing.T, op *operation) {
			op.editListed(t, "vmbr0", func(listed o) { delete(listed, "autostart") })
			wantRefusal(t, op.object, op.installed, cutsOff)
		},
		"autostart of its card": func(t *testing.T, op *operation) {
			config := op.installed.With(t, `interfaces["eth0"]`, card(o{}))
			wantRun(t, op.object, config)
			wantRefusal(t, op.object, config.With(t, `interfaces["eth0"].autostart`, false), cutsOff)
		},
		"a comment that a killed run has staged": func(t *testing.T, op *operation) {
			op.to = op.installed.With(t, `interfaces["vmbr0"].comment`, "Management").With(t, `interfaces["vmbr5"]`, bridgeOn("eth2"))
			op.killAfterWrite(t, 2)
			wantReloads(t, op.lab, op.object, op.to, 1)
		},
		"an MTU that a killed run has staged": func(t *testing.T, op *operation) {
			config := op.installed.With(t, `interfaces["vmbr0"].mtu`, 1400)
			op.to = allowed(config)
			op.killAfterWrite(t, 1)
			wantRefusal(t, op.object, config, cutsOff)
		},
		"the address of another node": func(t *testing.T, op *operation) {
			config := op.installed.With(t, `interfaces["vmbr5"]`, o{"bridge": o{}, "ipv4": o{"address": "10.99.0.2/32"}})
			wantRefusal(t, op.object, config, "off from its cluster", "corosync link 0 of node pve2")
			op.object.Run(t, protocol.Step{Config: allowed(config)}).Planning.Single(t, "WARNING", "off from its cluster")
			wantRun(t, op.object, op.installed)
		},
		"the links of corosync cannot be read": func(t *testing.T, op *operation) {
			op.lab.InjectFault(t, pvelab.Fault{Path: "/cluster/config/nodes", Status: http.StatusForbidden, Text: "Permission check failed (/, Sys.Audit)", Times: -1})
			wantRefusal(t, op.object, op.bonded, "find out how the provider and the cluster reach node pve1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) { test(t, newOperation(t, "into a bond")) })
		})
	}
}

func TestAutomaticAddressIsNotLost(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		key, method string
		static      o
	}{
		{"method", "dhcp", o{"ipv4": o{"address": "10.5.0.1/24"}}},
		{"method6", "auto", o{"ipv6": o{"address": "fd00:5::1/64"}}},
	} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			op := newOperation(t, "destroy")
			op.editListed(t, "vmbr5", func(listed o) { listed[test.key] = test.method })
			wantRefusal(t, op.object, op.from.With(t, `interfaces["vmbr5"].comment`, "Guests"), "vmbr5 would lose its DHCP address", "static")
			wantQuietPlan(t, op.lab, op.object, allowed(op.from.With(t, `interfaces["vmbr5"]`, objecttest.With(bridgeOn("bond1"), test.static))))
			if test.method == "dhcp" {
				wantRefusal(t, op.object, op.from.With(t, `interfaces["bond1"].mtu`, 1400), cutsOff, "vmbr5 has a DHCP address", "depends on bond1")
			} else {
				wantQuietPlan(t, op.lab, op.object, nil)
			}

			// An unfinished apply leaves the interface as it is.
			op.to = allowed(op.from.With(t, `interfaces["bond1"].comment`, "Uplink"))
			op.hook.Store(nil)
			op.killAfterWrite(t, 1)
			op.editListed(t, "vmbr5", func(listed o) { listed[test.key] = test.method })
			wantQuietPlan(t, op.lab, op.object, op.to)
		})
	}
}

func TestLossOfALinkIsReportedOnlyIfItIsNew(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	object, config := withCorosyncLink(t, lab, o{"bridge": o{}, "autostart": false, "ipv6": o{"gateway": "fd00:5::fe"}})
	wantQuietPlan(t, lab, object, config.With(t, `interfaces["vmbr5"].comment`, "Cluster"))
	planOf(t, lab, object, config.With(t, `interfaces["vmbr5"].ipv6.gateway`, nil)).Single(t, "corosync link 1", "without a gateway")
	wantRefusal(t, object, config.With(t, `interfaces["vmbr5"].mtu`, 1400).With(t, "allow_lockout", nil), "off from its cluster", "loses quorum")
}

func TestOddNetworkIsReportedOnlyIfItIsNew(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	with := func(address, gateway string) o {
		return networkOf(o{"vmbr5": objecttest.With(bridgeOn("eth1"), o{"ipv4": o{"address": address, "gateway": gateway}})})
	}
	outside := with("10.5.0.1/24", "10.6.0.254")
	object := objecttest.Created(t, lab, nodeNetwork, outside)
	protocol.Must(t, lab.Faults().UnplugNIC("pve1", "eth1"))
	wantQuietPlan(t, lab, object, allowed(outside.With(t, `interfaces["vmbr5"].comment`, "Uplink")))
	planOf(t, lab, object, allowed(with("10.7.0.1/24", "10.6.0.254"))).Single(t, "outside its subnet")
}

func TestSharedSubnetIsReportedOnlyIfItIsNew(t *testing.T) {
	t.Parallel()
	m := managementOn(t, objecttest.NewLab(t))
	config := m.installed.With(t, `interfaces["vmbr5"]`, o{"bridge": o{}, "ipv4": o{"address": "10.99.0.77/16"}})
	m.object.Run(t, protocol.Step{Config: config}).Planning.Single(t, "its own subnet")
	wantQuietPlan(t, m.lab, m.object, config.With(t, `interfaces["vmbr5"].comment`, "Second"))

	// Each interface has the link-local subnet anyway.
	linkLocal := config.With(t, `interfaces["vmbr6"]`, o{"bridge": o{}, "ipv6": o{"address": "fd00:6::1/64", "gateway": "fe80::1"}})
	wantQuietPlan(t, m.lab, m.object, linkLocal.With(t, `interfaces["vmbr7"]`, o{"bridge": o{}, "ipv6": o{"address": "fe80::7/64"}}))
}

func TestBlockedAddressThatTheNodeDoesNotNeed(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	config := networkOf(o{
		"vmbr5":    o{"bridge": o{"ports": []any{"eth1"}, "vlan_aware": true, "vlans": []any{"20"}}},
		"vmbr5.10": o{"vlan": o{"interface": "vmbr5", "id": 10}, "ipv4": o{"address": "10.5.0.1/24"}},
	})
	planOf(t, lab, lab.Manage(t, nodeNetwork), config).Single(t, "WARNING", "does not reach the switch", "vlans of vmbr5 lack VLAN 10")
}

func TestAddressComesAndGoesWithItsVLANInOneRun(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	trunk := func(vlans ...any) o {
		return named("vmbr5", o{"bridge": o{"ports": []any{"eth1"}, "vlan_aware": true, "vlans": vlans}})
	}
	address := named("vmbr5.10", o{"vlan": o{"interface": "vmbr5", "id": 10}, "ipv4": o{"address": "10.5.0.1/24"}})
	bridge, device := newInterface(t, lab, trunk("20")), lab.Manage(t, objecttest.NetworkCourse.Kind)
	planOf(t, lab, bridge, trunk("20", "30"))
	device.Save(t, protocol.Step{Config: address}).Planning.Single(t, "vlans of vmbr5 lack VLAN 10")
	planOf(t, lab, bridge, trunk("10", "20"))
	if said := device.Save(t, protocol.Step{Config: address}).Planning; len(said) != 0 {
		t.Errorf("the run adds the VLAN, but the plan says: %s", said)
	}

	wantRun(t, bridge, trunk("10", "20"))
	wantRun(t, device, address)
	planOf(t, lab, bridge, trunk("20")).Single(t, "vlans of vmbr5 lack VLAN 10")
	planOf(t, lab, device, nil)
	if said := bridge.Save(t, protocol.Step{Config: trunk("20")}).Planning; len(said) != 0 {
		t.Errorf("the run removes the address, but the plan says: %s", said)
	}
}

func TestPendingRemovalOfTheNodesAddressDoesNotLiftTheGuard(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	editing("vmbr0", byhand.Params{"type": "bridge", "autostart": 1}).Send(t, lab)
	config := named("eth0", card(o{"mtu": 9000, "apply_waiting": true}))
	planOf(t, lab, lab.Manage(t, objecttest.NetworkCourse.Kind), config).Errors().Single(t, cutsOff, "depends on eth0")
}

func TestDestroyOfAnImportedManagementBridgeNamesRemoved(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"net0": "virtio,bridge=vmbr0"}))
	bridge := objecttest.Imported(t, lab, objecttest.NetworkCourse.Kind, "pve1/vmbr0")
	planOf(t, lab, bridge, nil).Errors().Single(t, cutsOff, "destroy = false")
	wantRun(t, bridge, named("vmbr0", o{"bridge": o{"ports": []any{"eth0"}}, "ipv4": o{"address": "10.99.0.1/24"}, "allow_lockout": true}))
	said := planOf(t, lab, bridge, nil)
	said.Errors().Single(t, "it is in use", "removed block")
	said.Warnings().Single(t, "removes a management address", "removed block")
}
