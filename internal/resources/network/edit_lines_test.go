package network_test

import (
	"reflect"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// bothResources runs a test for each resource. configure returns the configuration with one interface.
func bothResources(t *testing.T, test func(t *testing.T, kind string, configure func(name string, entry o) o)) {
	t.Helper()
	for kind, configure := range map[string]func(string, o) o{
		objecttest.NetworkCourse.Kind: named,
		nodeNetwork:                   func(name string, entry o) o { return networkOf(o{name: entry}) },
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, kind, configure)
		})
	}
}

func TestUnlistedAddressIsNotLost(t *testing.T) {
	t.Parallel()
	bothResources(t, func(t *testing.T, kind string, configure func(string, o) o) {
		lab := objecttest.NewLab(t)
		protocol.Must(t, lab.Faults().AddSecondAddress("pve1", "vmbr0", "10.9.9.10/24"))
		before := interfacesOf(t, lab)
		reloads := reloadsDuring(lab, func() {
			run := lab.Manage(t, kind).Run(t, protocol.Step{Config: configure("vmbr9", o{"bridge": o{}})})
			run.Planning.Single(t, "vmbr0 of node pve1 has several inet stanzas", "interfaces.d")
			run.Applying.Errors().Single(t, "address 10.99.0.1/24", "pending changes were discarded")
		})
		if after := interfacesOf(t, lab); reloads != 0 || !reflect.DeepEqual(after, before) {
			t.Errorf("the node has %v after %d reloads, want %v", after, reloads, before)
		}
	})
}

func TestHandWrittenLinesAreReported(t *testing.T) {
	t.Parallel()
	bothResources(t, func(t *testing.T, kind string, configure func(string, o) o) {
		lab := objecttest.NewLab(t)
		protocol.Must(t, lab.Faults().AddLooseLines("pve1", "post-up nat"))
		ipv4 := o{"bridge": o{}, "ipv4": o{"address": "10.5.0.1/24"}}
		object, both := lab.Manage(t, kind), ipv4.With(t, "ipv6", o{"address": "fd00:5::1/64"})
		object.Run(t, protocol.Step{Config: configure("vmbr5", both)}).Applying.Single(t, "post-up nat (now of vmbr5)")

		protocol.Must(t, lab.Faults().AddInterfaceLines("pve1", "vmbr5", "post-up four"))
		protocol.Must(t, lab.Faults().AddIPv6Lines("pve1", "vmbr5", "post-up six"))
		wantRun(t, object, configure("vmbr5", both.With(t, "comment", "Kept")))
		wantRefusal(t, object, configure("vmbr5", both.With(t, "ipv4", nil)), "again:\n  post-up four\n\n")
		wantRefusal(t, object, configure("vmbr5", ipv4), "again:\n  post-up six\n\n")
		wantRefusal(t, object, nil, "would delete hand-written lines", "post-up four", "delete them if")

		protocol.Must(t, lab.Faults().RemoveInterfaceLines("pve1", "vmbr5"))
		lab.Restart(t)
		saved := object.Save(t, protocol.Step{})
		protocol.Must(t, lab.Faults().AddInterfaceLines("pve1", "vmbr5", "post-up late"))
		saved.Apply(t).Errors().Single(t, "would delete hand-written lines", "post-up late")
		protocol.Must(t, lab.Faults().RemoveInterfaceLines("pve1", "vmbr5"))
		object.Run(t, protocol.Step{}).Diagnostics().Single(t, "post-up nat (now of ")
	})
}

func TestLinesOfAnInterfaceWithoutAnAddressStay(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	config := named("vmbr5", o{"bridge": o{}})
	object := newInterface(t, lab, config)
	protocol.Must(t, lab.Faults().AddInterfaceLines("pve1", "vmbr5", "post-up true"))
	wantRun(t, object, config.With(t, "mtu", 1400))
	if left := interfacesOf(t, lab)["vmbr5"]; left["options"] == nil {
		t.Errorf("the node has %v, want the line too", left)
	}
}
