package pvelab

import (
	"fmt"
	"strings"
	"testing"
)

func TestMigrationOfLocalVolumes(t *testing.T) {
	const (
		snapshot = "POST qemu/100/snapshot snapname=s1"
		start    = "POST qemu/100/status/start"
		job      = "POST /cluster/replication id=100-0&type=local&target="
		iso      = "local:iso/debian-13.1.0-amd64-netinst.iso,media=cdrom"
	)
	vm := func(disk string, calls ...string) []string {
		return append([]string{"POST qemu vmid=100&scsi0=" + disk}, calls...)
	}
	for name, c := range map[string]struct {
		calls []string
		// refusal is "" if the migration succeeds.
		refusal string
	}{
		"snapshot on thin LVM":                   {vm("local-lvm:1", snapshot), "non-migratable snapshot exists"},
		"snapshot in qcow2":                      {vm("local-dir:1,format=qcow2", snapshot), ""},
		"snapshot on ZFS":                        {vm("local-zfs:1", snapshot), ""},
		"running with a snapshot":                {vm("local-zfs:1", snapshot, start), "non-replicated snapshot exists"},
		"replicated with a snapshot":             {vm("local-zfs:1", snapshot, start, job+"pve2"), ""},
		"running, not to the replication target": {vm("local-zfs:1", start, job+"pve3"), "not a replication target"},
		"stopped, not to the replication target": {vm("local-zfs:1", job+"pve3"), ""},
		"running on RBD with snapshots":          {vm("ceph:1", snapshot, start), ""},
		"local ISO in a snapshot":                {vm("ceph:1&ide2="+iso, snapshot, "PUT qemu/100/config delete=ide2"), "local cdrom image"},
		"another VM's local volume": {
			append([]string{"POST qemu vmid=101&scsi0=local-lvm:1"}, vm("local-lvm:vm-101-disk-0")...), "owned by other VM (owner = VM 101)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := newStorageAdmin(t, "9.2")
			a.must(c.calls...)
			const migrate = "POST qemu/100/migrate target=pve2&online=1&with-local-disks=1"
			if c.refusal == "" {
				a.must(migrate, "GET /nodes/pve2/qemu/100/config")
			} else {
				a.wantError(migrate, c.refusal)
			}
			a.wantLine(100, "lock", "")
			if a.Contents(100)["scsi0"] == "" {
				t.Error("the VM's node lacks its disk")
			}
		})
	}
}

func TestMigrationPreconditionNamesSnapshots(t *testing.T) {
	a := newStorageAdmin(t, "9.2")
	got := fmt.Sprint(a.must("POST qemu vmid=100&scsi0=local-lvm:1", "POST qemu/100/snapshot snapname=s1", "GET qemu/100/migrate"))
	if !strings.Contains(got, "referenced_in_snapshot:map[s1:1]") {
		t.Error(got)
	}
}

func TestMigrationToAnotherStorageType(t *testing.T) {
	a := newStorageAdmin(t, "9.2")
	a.must("POST qemu vmid=100&scsi0=local-lvm:1&scsi1=local-zfs:1")
	const migrate = "POST qemu/100/migrate target=pve2&online=1&with-local-disks=1&targetstorage=local-dir"
	a.wantError(migrate, "cannot migrate from storage type 'zfspool' to 'dir'")
	a.wantLine(100, "scsi0", "local-lvm:vm-100-disk-0,size=1G")
	a.must("POST qemu/100/status/start", migrate)
	a.wantLine(100, "scsi0", "local-dir:100/vm-100-disk-0.raw,format=raw,size=1G")
	a.wantLine(100, "scsi1", "local-dir:100/vm-100-disk-1.raw,format=raw,size=1G")
}

func TestMoveOfRunningVM(t *testing.T) {
	for version, refusesDefault := range map[string]bool{"9.2": false, "8.4": true} {
		t.Run(version, func(t *testing.T) {
			a := newStorageAdmin(t, version)
			a.must("POST qemu vmid=100&scsi0=local-lvm:1&scsi1=local-lvm:1,aio=io_uring&scsi2=local-lvm:1,aio=native&tpmstate0=local-lvm:1",
				"POST qemu/100/status/start")
			const move, ring = "POST qemu/100/move_disk storage=local-thick&disk=", "known to cause issues with aio=io_uring"
			a.wantError(move+"tpmstate0", "cannot move TPM state while VM is running")
			a.wantError(move+"scsi1", ring)
			a.must(move + "scsi2")
			if refusesDefault {
				a.wantError(move+"scsi0", ring)
				a.must("POST qemu/100/status/stop")
			}
			a.must(move + "scsi0")
		})
	}
}

func TestReplicatedVMRequiresZFS(t *testing.T) {
	a := newStorageAdmin(t, "9.2")
	a.must("POST qemu vmid=100&scsi0=local-zfs:1", "POST /cluster/replication id=100-0&type=local&target=pve2")
	a.wantError("POST qemu/100/config scsi1=local-lvm:1", "cannot add non-replicatable volume")
	a.must("POST qemu/100/config scsi1=local-lvm:1,replicate=0&scsi2=ceph:1", "POST qemu/100/move_disk disk=scsi0&storage=local-lvm&delete=1")
	a.locked(func() {
		a.replications["100-0"].busy = true
		a.endReplication("100-0")
		if got := a.replications["100-0"].failure; !strings.Contains(got, "missing replicate feature") {
			t.Errorf("the job's failure is %q", got)
		}
	})
}

func TestImportResumesPausedSource(t *testing.T) {
	a := newStorageAdmin(t, "9.2")
	const disk = "scsi0=local-lvm:0,import-from=ceph:vm-100-disk-0"
	a.must("POST qemu vmid=100&scsi0=ceph:1", "POST qemu/100/status/start", "POST qemu/100/status/suspend", "POST qemu vmid=101&"+disk)
	if status, _ := a.must("GET qemu/100/status/current").(map[string]any); status["qmpstatus"] != "running" {
		t.Errorf("the source is %v", status["qmpstatus"])
	}
	a.wantError("POST /nodes/pve2/qemu vmid=102&"+disk, "owner VM 100 not on local node")
}

// The target node allocates the disks of a running VM in the alphabetical order of their slots, after it
// has received the others under their own names.
func TestLiveMigrationNamesDisksBySlot(t *testing.T) {
	a := newStorageAdmin(t, "9.2")
	a.must("POST qemu vmid=100&virtio0=local-lvm:1", "PUT qemu/100/config scsi9=local-lvm:2", "PUT qemu/100/config delete=scsi9",
		"PUT qemu/100/config scsi2=local-lvm:3", "PUT qemu/100/config scsi10=local-lvm:4", "POST qemu/100/status/start",
		"POST qemu/100/migrate target=pve2&online=1&with-local-disks=1")
	a.wantLine(100, "scsi10", "local-lvm:vm-100-disk-0,format=raw,size=4G")
	a.wantLine(100, "unused0", "local-lvm:vm-100-disk-1")
	a.wantLine(100, "scsi2", "local-lvm:vm-100-disk-2,format=raw,size=3G")
	a.wantLine(100, "virtio0", "local-lvm:vm-100-disk-3,format=raw,size=1G")
}

func TestMigrationNeedsRoomOnAThickStorage(t *testing.T) {
	a := newStorageAdmin(t, "9.2")
	a.must("POST qemu vmid=100&scsi0=local-lvm:300&scsi1=local-lvm:200")
	const migrate = "POST qemu/100/migrate target=pve2&online=1&with-local-disks=1&targetstorage="
	a.wantError(migrate+"local-thick", "insufficient free space")
	a.must("POST qemu/100/status/start")
	a.wantError(migrate+"local-thick", "insufficient free space")
	a.wantError(migrate+"local-lvm", "No space left") // The mirror writes the zeros.
	a.must("POST qemu/100/status/stop")
	a.must("POST /nodes/pve2/qemu vmid=101&scsi0=local-thick:400", migrate+"local-lvm") // No copy was left, and a thin pool takes more than its size.
}

func TestOnlyARunningVMTakesQcow2ToOrFromLVM(t *testing.T) {
	for _, route := range [][2]string{{"chain", "chain"}, {"chain", "local-dir"}, {"local-dir", "chain"}} {
		t.Run(route[0]+" to "+route[1], func(t *testing.T) {
			a := newStorageAdmin(t, "9.2")
			a.must("POST /storage storage=chain&type=lvm&vgname=chain&content=images&snapshot-as-volume-chain=1", "POST qemu vmid=100&scsi0="+route[0]+":1,format=qcow2")
			migrate := "POST qemu/100/migrate target=pve2&online=1&with-local-disks=1&targetstorage=" + route[1]
			a.wantError(migrate, "cannot migrate from storage type")
			a.must("POST qemu/100/status/start", migrate)
		})
	}
}
