package lifecycle

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// withHolder gives the VMID to the holder VM of the managed guest's leftover volume.
func (n *fakeNode) withHolder(name string) *fakeNode {
	marker := records.Marker{UID: pvetest.UIDB, VMID: 10000, Creating: true, Progress: records.Leftovers(pvetest.UIDA)}
	n.listedName = name
	return n.withVM("name", name, "description", marker.String(), "unused0", tankDisk0)
}

func TestHolderGoesIntoAPoolThatLetsTheTokenEmptyIt(t *testing.T) {
	t.Parallel()

	allocate, disks, both := privilegesNamed("VM.Allocate"), privilegesNamed("VM.Config.Disk"), privilegesNamed("VM.Allocate", "VM.Config.Disk")
	for name, test := range map[string]struct {
		granted clienttest.Entry
		want    string
	}{
		"all guests":               {clienttest.Entry{"/vms": both, "/pool/b": both}, ""},
		"only disks of all guests": {clienttest.Entry{"/vms": disks, "/pool/b": both}, "b"},
		"no disks of all guests":   {clienttest.Entry{"/vms": allocate, "/pool/b": both}, "b"},
		"one pool has both":        {clienttest.Entry{"/pool/a": allocate, "/pool/b": disks, "/pool/c": both}, "c"},
		"one guest is no pool":     {clienttest.Entry{"/vms/10001": both}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t)
			n.granted = test.granted
			if got := holderPool(n.ctx, n.client()); got != test.want {
				t.Errorf("got the pool %q, want %q", got, test.want)
			}
		})
	}
}

func TestFinishDestroy(t *testing.T) {
	t.Parallel()

	holder := records.LeftoversHolderName(10000)
	for name, test := range map[string]struct {
		setup           func(*fakeNode)
		writes          int
		kept, leftovers []string
	}{
		"the holder is emptied and destroyed": {writes: 2},
		"an unmanaged VM has its name":        {setup: func(n *fakeNode) { n.config["description"] = "" }, kept: []string{tankDisk0}},
		"a VM of another name is not read": {
			setup: func(n *fakeNode) { n.listedName = "other"; n.reject(pvetest.ReadGuest, 500, "unreadable") }, kept: []string{tankDisk0},
		},
		"another run has destroyed it": {setup: func(n *fakeNode) { n.afterFirst(pvetest.ReadGuest, func() { n.config, n.volumes = nil, nil }) }},
		"another run is destroying it": {setup: func(n *fakeNode) {
			n.afterFirst(pvetest.ReadGuest, func() { n.config, n.volumes = map[string]string{"lock": "destroyed"}, nil })
			n.clock.atPause = func(int) { n.config = nil }
		}},
		"it is empty, but stays": {setup: func(n *fakeNode) { n.reject(destroy, 403, "no") }, writes: 2, leftovers: []string{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withHolder(holder)
			n.setUpWith(test.setup)
			c := n.client()
			listed, err := c.Cluster.Resources(n.ctx, "vm")
			pvetest.NoError(t, err)
			err = FinishDestroy(n.ctx, c, n.guest(), listed[0])
			if wantLeftovers(t, err, test.leftovers); test.leftovers == nil {
				pvetest.NoError(t, err)
			}
			n.wantWrites(test.writes)
			n.wantVolumes(test.kept...)
		})
	}
}

// PVE gives the names of deleted volumes out again, so the log of our destroy counts only if no guest has had the
// VMID since.
func TestLeftoversTrustOnlyTheLogOfTheLastDestroy(t *testing.T) {
	t.Parallel()

	type later struct{ kind, exit string }
	for name, test := range map[string]struct {
		kind   guestconfig.Kind
		later  []later
		isOurs bool
	}{
		"nothing has happened since":             {guestconfig.KindVM, nil, true},
		"a creation has failed":                  {guestconfig.KindVM, []later{{"qmcreate", "no space"}}, true},
		"a creation has succeeded":               {guestconfig.KindVM, []later{{"qmcreate", "OK"}}, false},
		"a creation has succeeded with warnings": {guestconfig.KindVM, []later{{"vzcreate", "WARNINGS: 1"}}, false},
		"a container is not that VM":             {guestconfig.KindContainer, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t)
			n.kind = test.kind
			log := []string{logNotDeleted(tankDisk0)}
			n.addEndedTask("qmdestroy", taskEnd{exit: "WARNINGS: 1", log: log, leaves: []string{tankDisk0}})
			for _, task := range test.later {
				n.addEndedTask(task.kind, taskEnd{exit: task.exit, log: log})
			}
			left, err := Leftovers(n.ctx, n.client(), n.guest(), proxmox.Gone, nil)
			if err != nil || slices.Contains(left, tankDisk0) != test.isOurs {
				t.Errorf("got %q, %v", left, err)
			}
		})
	}
}
