package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func TestSeedStaysWhileASnapshotNamesIt(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	const snapshots = "/nodes/pve1/qemu/20000/snapshot"
	change := func(text string) string {
		d.apply(t, seeded(block{"user_data": script + text}, block{"storage": "local-lvm"}))
		return d.image(t)
	}
	take := func(name string) *protocol.Resource {
		snapshot := d.lab.Manage(t, "proxmox_snapshot")
		if said := snapshot.Apply(t, block{"vmid": 20000, "name": name}); len(said) != 0 {
			t.Fatal(said)
		}
		return snapshot
	}
	remove := func(snapshot *protocol.Resource) {
		if said := snapshot.Apply(t, nil); len(said) != 0 {
			t.Fatal(said)
		}
	}
	a := change("a")
	first, second := take("s1"), take("s2")
	b := change("b")
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, snapshots, byhand.Params{"snapname": "manual"}))
	c := change("c")
	wantImages(t, d.lab, a, b, c)

	remove(take("of-the-seed-in-use"))
	remove(first)
	wantImages(t, d.lab, a, b, c)
	remove(second)
	wantImages(t, d.lab, b, c)

	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodDelete, snapshots+"/manual", nil))
	wantImages(t, d.lab, change("d"))

	take("goes-with-the-vm")
	change("e")
	if said := destroy(t, d.Resource).Errors(); len(said) != 0 {
		t.Fatal(said)
	}
	wantImages(t, d.lab)
}

func TestFailedMigrationPutsTheSeedBack(t *testing.T) {
	t.Parallel()
	for _, power := range []string{"stopped", "running"} {
		t.Run(power, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			on := func(node string) block { return seeded(block{"storage": "local"}, block{"node": node, "power": power}) }
			d.apply(t, on("pve1"))
			before, err := d.lab.Hand.Config(t.Context(), 20000)
			protocol.Must(t, err)
			labtest.InjectTask(t, d.lab.Lab, pvelab.TaskFault{Type: "qmigrate", Exit: "migration aborted"})

			d.Apply(t, on("pve2")).Errors().Single(t, "migration aborted")
			after, err := d.lab.Hand.Config(t.Context(), 20000)
			protocol.Must(t, err)
			if slot, _ := d.State.At(t, "seed")["slot"].(string); after[slot] == "" || after[slot] != before[slot] || after["boot"] != before["boot"] {
				t.Errorf("%s is %q, want %q; the boot order is %q, want %q", slot, after[slot], before[slot], after["boot"], before["boot"])
			}
			d.WantEmpty(t, on("pve1"))
		})
	}
}
