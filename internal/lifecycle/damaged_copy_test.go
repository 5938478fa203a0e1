package lifecycle

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// The first copy's deletion frees the pool before the second one is checked.
func TestCopyBesideADamagedOneIsDamaged(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	copied := proxmox.Copy{Node: "pve1", Storages: []string{"local-lvm"}, Began: c.Clock.Now().Add(-time.Second)}
	for _, isFull := range []bool{true, false} {
		lab.Faults().FillStorage("local-lvm", isFull)
		if err := c.ProveCopy(t.Context(), copied); !proxmox.IsDamagedCopy(err) {
			t.Errorf("the pool is full: %v; got %v, want a damaged copy", isFull, err)
		}
	}
	pvetest.NoError(t, c.ProveCopy(t.Context(), proxmox.Copy{Node: "pve2", Storages: copied.Storages, Began: copied.Began}))
	copied.Began = c.Clock.Now()
	pvetest.NoError(t, c.ProveCopy(t.Context(), copied))
}

func TestOnlyACopyToAThinPoolCostsACall(t *testing.T) {
	t.Parallel()
	lab := labtest.Start(t, pvelab.Options{Speed: clienttest.LabSpeed})
	c := clienttest.OnLab(t, lab)
	_, _ = c.View.BackupsOf(t.Context(), 20000) // The allocator lists the storages once in a run.
	c.View.Drop("pve1")
	for _, test := range []struct {
		spec CloneSpec
		want int
	}{
		{CloneSpec{Name: "linked", Linked: true}, 0},
		{CloneSpec{Name: "zfs", Storage: "local-zfs"}, 0},
		{CloneSpec{Name: "thin"}, 1},
	} {
		test.spec.TemplateNode, test.spec.Template, test.spec.UID = "pve1", 9001, records.NewUID()
		lab.Counters().Reset()
		_, err := CreateClone(t.Context(), c, test.spec)
		pvetest.NoError(t, err)
		calls := lab.Counters().Snapshot().Requests
		if got := calls["GET /nodes/{node}/storage"] + calls["GET /storage"]; got != test.want {
			t.Errorf("%s: %d calls for storages, want %d", test.spec.Name, got, test.want)
		}
	}
}

// A full pool under an unused or foreign volume must not get a new guest destroyed.
func TestStoragesOfVolumesAreThoseOfOwnAttachedOnes(t *testing.T) {
	t.Parallel()

	config := &guestconfig.Config{VMID: 10000, Current: map[string]string{"unused0": thinDisk0, "sata0": "vg:vm-777-disk-0"}}
	for i := range 12 {
		config.Current[fmt.Sprint("scsi", i)] = fmt.Sprintf("s%d:vm-10000-disk-%d", i%3, i)
	}
	if got, want := StoragesOfVolumes(config), []string{"s0", "s1", "s2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFullPoolCostsOnlyTheImportedDisk(t *testing.T) {
	t.Parallel()

	const imported = "thin:0,import-from=local:import/a.qcow2"
	for name, test := range map[string]struct {
		set   map[string]string
		setup func(*fakeNode)
		kept  []string
		want  string
	}{
		"an empty disk is no copy":    {set: map[string]string{"scsi1": "thin:1"}, kept: []string{thinDisk0, thinDisk1}},
		"an imported disk is deleted": {set: map[string]string{"scsi1": imported}, kept: []string{thinDisk0}, want: "The new disk (scsi1) was deleted"},
		"a failed import has not replaced the disk": {
			set: map[string]string{"scsi0": imported}, setup: func(n *fakeNode) { n.ends["qmconfig"] = []taskEnd{{exit: "no space"}} }, kept: []string{thinDisk0}, want: "no space",
		},
		"the protection cannot be turned on again": {
			set: map[string]string{"scsi1": imported}, kept: []string{thinDisk0}, want: "protection may still be off",
			setup: func(n *fakeNode) { n.config["protection"] = "1"; n.reject(pvetest.WriteGuest, 403, "no", 2) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t).withVM("scsi0", thinDisk0)
			n.storage("thin")["avail"] = 0
			n.setUpWith(test.setup)
			_, err := Configure(n.ctx, n.client(), n.guest(), nil, fixed(proxmox.ConfigUpdate{Set: test.set}))
			wantErrorWith(t, err, test.want)
			n.wantVolumes(test.kept...)
		})
	}
}
