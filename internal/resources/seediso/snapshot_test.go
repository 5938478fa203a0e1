package seediso_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestSeedInSnapshotIsKept(t *testing.T) {
	t.Parallel()
	const snapshots = "/nodes/pve1/qemu/300/snapshot"
	lab := newLab(t)
	seed := lab.Manage(t, "proxmox_seed_iso")
	snapshotWith := func(volid string) {
		protocol.Must(t, lab.Hand.Configure(t.Context(), 300, byhand.Params{"ide2": volid + ",media=cdrom"}))
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, snapshots, byhand.Params{"snapname": "s1"}))
		protocol.Must(t, lab.Hand.Configure(t.Context(), 300, byhand.Params{"ide2": "none,media=cdrom"}))
		lab.NextRun(t)
	}
	deleteSnapshot := func() { protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, snapshots+"/s1", nil)) }
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 300, byhand.Params{"scsi0": "local-lvm:1"}))

	a := apply(t, seed, wanted("a", nil))
	snapshotWith(a)
	apply(t, seed, wanted("b", nil))
	c := apply(t, seed, wanted("c", nil))
	d := apply(t, seed, wanted("d", nil))
	wantImages(t, lab, a, c, d)
	deleteSnapshot()
	e := apply(t, seed, wanted("e", nil))
	wantImages(t, lab, d, e)

	snapshotWith(e)
	seed.Apply(t, nil).Single(t, "a snapshot refers to it", `snapshot "s1" of VM 300`)
	wantImages(t, lab, e)
	deleteSnapshot()
	if said := seed.Apply(t, nil); len(said) != 0 {
		t.Fatal(said)
	}
	wantImages(t, lab)
}
