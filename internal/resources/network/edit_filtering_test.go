package network_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// filtered is a VLAN-aware bridge with a running guest that has a VLAN.
type filtered struct {
	lab           *protocol.Lab
	bridge, guest *protocol.Resource
	// plain is the bridge's configuration without vlan_aware, and tagged the guest's present one.
	plain, tagged o
}

const (
	vlanAware       = `interfaces["vmbr5"].bridge.vlan_aware`
	wouldBeUntagged = "would land in the untagged network of vmbr5"
)

// eachFiltered runs a subtest for a VM, and one for a container.
func eachFiltered(t *testing.T, test func(*testing.T, filtered)) {
	t.Helper()
	for kind, tagged := range taggedGuests("vmbr5") {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := filtered{lab: labWithCards(t), plain: networkOf(o{"vmbr5": bridgeOn("eth1")}), tagged: tagged}
			f.lab.Reconfigure(t, o{"vmid_range": o{"first": 20000, "last": 20999}})
			f.bridge = objecttest.Created(t, f.lab, nodeNetwork, f.plain.With(t, vlanAware, true))
			f.guest = objecttest.Created(t, f.lab, kind, tagged)
			f.lab.Restart(t)
			test(t, f)
		})
	}
}

// The later of the two plans fails.
func TestVLANAwarenessUnderAGuestThatStays(t *testing.T) {
	t.Parallel()
	eachFiltered(t, func(t *testing.T, f filtered) {
		planOf(t, f.lab, f.bridge, f.plain).Warnings().Single(t, "land in the untagged network", "(web)")
		f.guest.Save(t, protocol.Step{Config: f.tagged}).Planning.Errors().Single(t, wouldBeUntagged, `"web"`, "terraform taint")
		planOf(t, f.lab, f.guest, f.tagged)
		f.bridge.Save(t, protocol.Step{Config: f.plain}).Planning.Errors().Single(t, wouldBeUntagged, "(web)")
	})
}

func TestVLANAwarenessWithUnknownValuesOfTheBridge(t *testing.T) {
	t.Parallel()
	eachFiltered(t, func(t *testing.T, f filtered) {
		const comment = `interfaces["vmbr5"].comment`
		f.bridge.Save(t, protocol.Step{Config: f.plain.With(t, comment, "uplink"), Unknown: []string{comment}})
		f.guest.Save(t, protocol.Step{Config: f.tagged}).Planning.Errors().Single(t, wouldBeUntagged)

		// An unknown vlan_aware may well stay on.
		planOf(t, f.lab, f.guest, f.tagged)
		if plan := f.bridge.Save(t, protocol.Step{Config: f.plain.With(t, vlanAware, true), Unknown: []string{vlanAware}}); len(plan.Planning) != 0 {
			t.Error(plan.Planning)
		}
	})
}

func TestVLANAwarenessUnderAnUnknownVLANThatStays(t *testing.T) {
	t.Parallel()
	eachFiltered(t, func(t *testing.T, f filtered) {
		reload := f.bridge.Save(t, protocol.Step{Config: f.plain})
		update := f.guest.Save(t, protocol.Step{Config: f.tagged, Unknown: []string{`network["net0"].vlan`}})
		f.lab.Restart(t)
		if said := reload.Apply(t); len(said.Errors()) != 0 {
			t.Fatal(said)
		}
		update.Apply(t).Errors().Single(t, "is in the untagged network of vmbr5", "Stop and start the guest")

		for _, power := range []string{"stopped", "running"} {
			f.lab.Restart(t)
			if run := f.guest.Run(t, protocol.Step{Config: f.tagged.With(t, "power", power)}); len(run.Diagnostics().Errors()) != 0 {
				t.Fatal(run.Diagnostics())
			}
		}
		f.guest.WantSettled(t, protocol.Step{Config: f.tagged})
	})
}

func TestVLANAwarenessEndsInTheRunThatChangesItsGuest(t *testing.T) {
	t.Parallel()
	for attribute, value := range (o{`network["net0"].vlan`: 0, `network["net0"].firewall`: true, "power": "stopped"}) {
		t.Run(attribute, func(t *testing.T) {
			t.Parallel()
			eachFiltered(t, func(t *testing.T, f filtered) {
				changed := f.tagged.With(t, attribute, value)
				plans := []*protocol.Saved{f.bridge.Save(t, protocol.Step{Config: f.plain}), f.guest.Save(t, protocol.Step{Config: changed})}
				if unknown := f.guest.Save(t, protocol.Step{Config: changed, Unknown: []string{attribute}}); unknown.Verb == protocol.Refused {
					t.Errorf("with an unknown value: %s", unknown.Planning)
				}
				f.lab.Restart(t)
				for _, plan := range plans {
					if plan.Verb == protocol.Refused || len(plan.Apply(t).Errors()) != 0 {
						t.Fatal(plan.Diagnostics())
					}
				}
				f.bridge.WantSettled(t, protocol.Step{Config: f.plain})
				f.guest.WantSettled(t, protocol.Step{Config: changed})
			})
		})
	}
}

// The CLI plans a guest as unchanged before it follows -replace, but not a tainted guest.
func TestVLANAwarenessEndsInTheRunThatReplacesItsGuest(t *testing.T) {
	t.Parallel()
	eachFiltered(t, func(t *testing.T, f filtered) {
		f.guest.Tainted = true
		reload := f.bridge.Save(t, protocol.Step{Config: f.plain})
		replacement := f.guest.Save(t, protocol.Step{Config: f.tagged})
		if reload.Verb != protocol.Update || replacement.Verb != protocol.Replace {
			t.Fatal(reload.Planning, replacement.Planning)
		}

		// This is the CLI's order for a guest that depends on the bridge.
		f.lab.Restart(t)
		if !replacement.ApplyDestroy(t) || len(reload.Apply(t).Errors()) != 0 || !replacement.ApplyChange(t, f.tagged) {
			t.Fatal(reload.Applying, replacement.Applying)
		}
		f.bridge.WantSettled(t, protocol.Step{Config: f.plain})
		f.guest.WantSettled(t, protocol.Step{Config: f.tagged})
	})
}

func TestVLANAwarenessUnderAGuestOfAnotherRange(t *testing.T) {
	t.Parallel()
	eachFiltered(t, func(t *testing.T, f filtered) {
		runGuest(t, f.lab, 21000, "bridge=vmbr5,tag=20")
		f.lab.Reconfigure(t, o{"vmid_range": o{"first": 21000, "last": 21999}})
		wantRefusal(t, f.bridge, f.plain, wouldBeUntagged, "20000 (web), 21000 (db).")
	})
}
