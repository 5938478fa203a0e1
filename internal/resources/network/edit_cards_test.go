package network_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func card(settings o) o { return objecttest.With(settings, o{"ethernet": o{}}) }

func TestCardIsNeverCreatedOrDeleted(t *testing.T) {
	t.Parallel()
	bothResources(t, func(t *testing.T, kind string, configure func(string, o) o) {
		lab := labWithCards(t)
		protocol.Must(t, lab.Faults().AddInterfaceLines("pve1", "eth1", "post-up true"))
		object := lab.Manage(t, kind)
		wantRefusal(t, object, configure("eth7", card(o{})), "has no network card eth7", "eth0, eth1, eth2")
		wantRefusal(t, object, configure("eth1", o{"bridge": o{}}), "already exists")
		config := configure("eth1", card(o{"mtu": 9000, "comment": "Ceph", "ipv4": o{"address": "10.5.0.1/24"}, "ipv6": o{"address": "fd00:5::1/64"}}))
		wantReloads(t, lab, object, config, 1)
		wantRefusal(t, lab.Manage(t, kind), config, "pve1/eth1: it already exists", "import")
		objecttest.ImportInNextRun(t, lab, kind, "pve1/eth1").WantSettled(t, protocol.Step{Config: config})

		wantReloads(t, lab, object, nil, 1)
		left := interfacesOf(t, lab)["eth1"]
		if left["type"] != "eth" || left["options"] == nil || left["mtu"] != nil || left["cidr"] != nil || left["cidr6"] != nil || left["comments"] != nil {
			t.Errorf("the destroy has left %v, want the card with only its hand-written line", left)
		}
		wantReloads(t, lab, object, configure("eth1", card(o{})), 0)
	})
}

func TestCardOfTheManagementBridge(t *testing.T) {
	t.Parallel()
	bothResources(t, func(t *testing.T, kind string, configure func(string, o) o) {
		lab := objecttest.NewLab(t)
		object := lab.Manage(t, kind)
		wantRefusal(t, object, configure("eth0", card(o{"mtu": 9000})), "may cut the provider off", "depends on eth0")
		wantRun(t, object, configure("eth0", card(o{"comment": "Switch 1"})))
		wantRun(t, object, nil)
	})
}

func TestJumboFramesOnACard(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"bridge", "ovs_bridge"} {
		lab := labWithCards(t)
		object, config := lab.Manage(t, nodeNetwork), networkOf(o{"vmbr5": o{"mtu": 9000, kind: o{"ports": []any{"eth1"}}}})
		if kind == "bridge" {
			wantRefusalByApply(t, lab, object, config, "cannot exceed that of eth1", "ethernet = {}")
		} else {
			wantRun(t, object, config)
		}
		wantReloads(t, lab, object, config.With(t, `interfaces["eth1"]`, card(o{"mtu": 9000})), 1)
		wantReloads(t, lab, object, config.With(t, `interfaces["vmbr5"].mtu`, nil), 1)
		if left := interfacesOf(t, lab)["eth1"]; left["mtu"] != nil || (left["ovs_bridge"] != nil) != (kind == "ovs_bridge") {
			t.Errorf("%s: the card is %v", kind, left)
		}
	}
}

func TestCardWithSettingsNeedsAdopt(t *testing.T) {
	t.Parallel()
	lab := labWithCards(t)
	object, config := lab.Manage(t, nodeNetwork), networkOf(o{"eth1": card(o{"mtu": 9000}), "eth2": card(o{"mtu": 9000})})
	editing("eth1", byhand.Params{"type": "eth", "mtu": 9000, "autostart": 1}).Send(t, lab)
	objecttest.Reload.Send(t, lab)
	editing("eth2", byhand.Params{"type": "eth", "mtu": 9000, "autostart": 1}).Send(t, lab) // As a killed run leaves it.
	wantRefusal(t, object, config, "pve1/eth1: it already exists", "adopt = true")
	config = config.With(t, `interfaces["eth1"].adopt`, true)
	wantReloads(t, lab, object, config, 1)
	bonded := config.With(t, `interfaces["bond0"]`, objecttest.With(bondOf("eth1"), o{"mtu": 9000}))
	wantRefusal(t, object, bonded.With(t, `interfaces["eth1"].autostart`, false), "starts with its bond")
}
