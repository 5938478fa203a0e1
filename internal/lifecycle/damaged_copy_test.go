package lifecycle

import (
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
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
