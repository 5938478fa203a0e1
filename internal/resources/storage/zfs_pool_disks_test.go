package storage_test

import (
	"fmt"
	"testing"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

func singleOn(disk string) o {
	return objecttest.With(tank, o{"raid_level": "single", "disks": []any{disk}})
}

func TestZFSPoolOnAPartition(t *testing.T) {
	t.Parallel()
	for device, partition := range map[string]string{"/dev/sdx": "/dev/sdx", "/dev/nvme0n1": "/dev/nvme0n1p"} {
		t.Run(device, func(t *testing.T) {
			t.Parallel()
			lab := diskLab(t)
			protocol.Must(t, lab.Faults().SetDisk("pve1", pvelab.Disk{Device: device, Serial: "P", Link: "/dev/disk/by-id/scsi-X_P", Partitions: map[int]string{1: "ext4", 2: "", 3: "ZFS"}}))
			config := singleOn("/dev/disk/by-id/scsi-X_P-part2")
			pool := objecttest.Created(t, lab, "proxmox_zfs_pool", config)
			created := pool.State["creation_task"]
			for _, taken := range []string{partition + "1", partition + "3", "P"} {
				if len(pool.Run(t, protocol.Step{Config: singleOn(taken), Replace: true}).Planning.Errors()) == 0 {
					t.Fatalf("a replacement on %s was planned", taken)
				}
			}
			if failed := pool.Run(t, protocol.Step{Config: config, Replace: true}).Diagnostics().Errors(); len(failed) != 0 || pool.State["creation_task"] == created {
				t.Fatalf("the pool was not replaced: %s", failed)
			}
			objecttest.WantSettled(t, lab, pool, config)
		})
	}
}

// The pool keeps the link under which a disk was added, and the node lists the one that udev now has first.
func TestZFSPoolKnowsItsDiskByAnyLink(t *testing.T) {
	t.Parallel()
	const links, wwn = "/dev/disk/by-id/", "0x5000c500a1b2c3d4"
	for name, each := range map[string]struct {
		disk         pvelab.Disk
		named, later string
	}{
		"only a WWN":    {pvelab.Disk{Device: "/dev/sdx", WWN: wwn}, links + "wwn-" + wwn, ""},
		"WWN":           {pvelab.Disk{Device: "/dev/sdx", Serial: "Z", WWN: wwn}, wwn, ""},
		"SAS":           {pvelab.Disk{Device: "/dev/sdx", Serial: "Z", WWN: wwn, Link: links + "scsi-35000c500a1b2c3d4"}, "Z", links + "scsi-SVENDOR_MODEL_Z"},
		"namespace":     {pvelab.Disk{Device: "/dev/nvme0n1", Serial: "Z", Link: links + "nvme-MODEL_Z_1"}, "Z", links + "nvme-MODEL_Z"},
		"unlisted link": {pvelab.Disk{Device: "/dev/nvme0n1", Serial: "Z"}, links + "nvme-LAB_DISK_Z_1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := diskLab(t)
			protocol.Must(t, lab.Faults().SetDisk("pve1", each.disk))
			pool := objecttest.Created(t, lab, "proxmox_zfs_pool", singleOn(each.named))
			before := fmt.Sprint(pool.State["serial_numbers"])
			each.disk.Link = each.later
			protocol.Must(t, lab.Faults().SetDisk("pve1", each.disk))
			objecttest.WantSettled(t, lab, pool, singleOn(each.named))
			if after := fmt.Sprint(pool.State["serial_numbers"]); after != before {
				t.Errorf("the disks were %s, and are %s", before, after)
			}
		})
	}
}

func TestZFSPoolWhoseTaskFailsLateIsSaved(t *testing.T) {
	t.Parallel()
	lab, kept := diskLab(t), objecttest.With(tank, o{"on_destroy": nil})
	_, err := lab.Faults().AddTask(pvelab.TaskFault{Type: "zfscreate", Exit: "systemctl failed", After: true})
	protocol.Must(t, err)
	pool := lab.Manage(t, "proxmox_zfs_pool")
	pool.Run(t, protocol.Step{Config: kept}).Diagnostics().Errors().Single(t, "systemctl failed")
	pool.Run(t, protocol.Step{Config: kept}).Planning.Errors().Single(t, "terraform untaint")
	pool.Tainted = false
	objecttest.WantSettled(t, lab, pool, kept)
	wantZpools(t, lab, "[{tank}]")
}
