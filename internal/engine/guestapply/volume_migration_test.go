package guestapply

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/proxmox"
)

// The update changes scsi0, and deletes its volume in some cases.
func TestVolumeAfterAMigrationIsTheSameOrAnother(t *testing.T) {
	t.Parallel()
	const sharedZero, sharedOne = "nfs:101/vm-101-disk-0.raw", "nfs:101/vm-101-disk-1.raw"
	for name, test := range map[string]struct {
		was, pending, is string
		deletes, isOther bool
	}{
		"it is renamed":                       {was: volumeZero + ",size=2G", is: volumeOne + ",size=2G"},
		"its size is rounded up":              {was: volumeZero + ",size=2047M", is: volumeOne + ",size=2G"},
		"its size is rounded down":            {was: volumeZero + ",size=2G", is: volumeOne + ",size=2047M"},
		"its size was not shown":              {was: volumeZero, is: volumeOne + ",size=2G"},
		"its size is no longer shown":         {was: volumeZero + ",size=2G", is: volumeOne},
		"its pending value has an older size": {was: volumeZero + ",size=4G", pending: volumeZero + ",size=2G,ssd=1", is: volumeOne + ",size=4G"},
		"it is only requested":                {pending: "tank:8,size=8G", is: volumeOne + ",size=2G"},
		"it is not the guest's":               {was: "nfs:102/vm-102-disk-0.raw", is: "nfs:102/vm-102-disk-1.raw"},
		"a volume that stays has grown":       {was: volumeZero + ",size=2G", is: volumeZero + ",size=4G"},
		"a volume to delete has grown":        {was: volumeZero + ",size=2G", is: volumeZero + ",size=4G", deletes: true, isOther: true},
		"its name and size differ":            {was: volumeZero + ",size=2G", is: volumeOne + ",size=4G", isOther: true},
		"a shared volume has another name":    {was: sharedZero + ",size=2G", is: sharedOne + ",size=2G", isOther: true},
	} {
		cluster := clienttest.NewCluster()
		cluster.Add("/nodes/pve1/storage", clienttest.Entry{"storage": "nfs", "type": "nfs", "content": "images", "enabled": 1, "active": 1, "shared": 1})
		a, before := volumeApply(cluster.Client(t)), vmHaving("scsi0", test.was)
		a.Decided.Touches = []string{"scsi0"}
		if test.pending != "" {
			before.Pending = map[string]string{"scsi0": test.pending}
		}
		if test.deletes {
			a.Volumes.Deletes = proxmox.Deletions{proxmox.DeletionOf("scsi0", test.was)}
		}
		err := a.Volumes.followMigration(t.Context(), before, vmHaving("scsi0", test.is))
		if (err != nil) != test.isOther || len(a.Volumes.Deletes) > 0 {
			t.Errorf("%s: got %v and the deletions %v, want none, and an error: %t", name, err, a.Volumes.Deletes, test.isOther)
		}
	}
}

// The migration renames disk 2 to disk 0 and disk 3 to disk 2. Disks 0 and 5 stay on the old node.
func TestNamesOfVolumesToDeleteFollowAMigration(t *testing.T) {
	t.Parallel()
	const two, three, five = "tank:vm-101-disk-2", "tank:vm-101-disk-3", "tank:vm-101-disk-5"
	a := volumeApply(nil)
	a.Volumes.Known.Leftovers = []string{volumeZero, two, five}
	a.Volumes.Deletes = proxmox.Deletions{{Volume: three, Slot: "scsi0", Size: 2047 << 20}, {Volume: two, Size: 1 << 30}, {Volume: five, Slot: "scsi1", Size: 1 << 30}}
	before := vmHaving("unused0", two, "scsi0", three+",size=2047M")
	after := vmHaving("unused0", volumeZero, "scsi0", two+",size=2G", "scsi1", five+",size=8G")
	if err := a.Volumes.followMigration(t.Context(), before, after); err != nil {
		t.Fatal(err)
	}
	if want := []string{volumeZero, five}; !slices.Equal(a.Volumes.Known.Leftovers, want) {
		t.Errorf("the leftovers are %v, want %v", a.Volumes.Known.Leftovers, want)
	}
	want := proxmox.Deletions{{Volume: two, Slot: "scsi0", Size: 2 << 30}, {Volume: volumeZero, Size: 1 << 30}, {Volume: five, Slot: "scsi1", Size: 1 << 30}}
	if !slices.Equal(a.Volumes.Deletes, want) {
		t.Errorf("the deletions are %v, want %v", a.Volumes.Deletes, want)
	}
}
