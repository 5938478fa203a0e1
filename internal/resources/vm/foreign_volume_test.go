package vm_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// withForeignDisk creates a stopped VM that has a disk of the unmanaged VM 100 in scsi1.
func withForeignDisk(t *testing.T, storage string) (d *device, volid string) {
	t.Helper()
	d = newDevice(t, "9.2")
	d.apply(t, config(nil))
	volid = unmanagedDisk(t, d, 100, d.lab.DiskStorage(storage))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi1": volid}))
	d.Refresh(t)
	return d, volid
}

// unmanagedDisk creates a VM on pve1, and returns its disk of 1 GiB.
func unmanagedDisk(t *testing.T, d *device, vmid int, storage string) string {
	t.Helper()
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{"name": "theirs", "scsi0": storage + ":1"}))
	theirs, err := d.lab.Hand.Config(t.Context(), vmid)
	protocol.Must(t, err)
	volid, _, _ := strings.Cut(theirs["scsi0"], ",")
	return volid
}

// volumeSize returns the size of a volume on pve1, or 0 if it does not exist.
func (d *device) volumeSize(t *testing.T, volid string) int64 {
	t.Helper()
	storage, _, _ := strings.Cut(volid, ":")
	var volumes []struct {
		VolID string `json:"volid"`
		Size  int64  `json:"size"`
	}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/content", nil, &volumes))
	for _, each := range volumes {
		if each.VolID == volid {
			return each.Size
		}
	}
	return 0
}

func TestForeignVolumeIsRejectedInThePlan(t *testing.T) {
	t.Parallel()
	for _, storage := range []string{"dir", "lvmthin", "zfspool", "rbd"} {
		t.Run(storage, func(t *testing.T) {
			t.Parallel()
			d, volid := withForeignDisk(t, storage)
			d.apply(t, config(block{"disks": block{"scsi1": block{"attach": volid}}}))
			for action, disk := range map[string]block{"grow": {"size_gib": 2}, "move": {"storage": "shared-nfs"}, "convert": {"format": "vmdk"}} {
				d.wantPlanError(t, config(block{"disks": block{"scsi1": disk}}), "Cannot "+action+" scsi1 of VM 20000", volid+" belongs to VMID 100")
			}
			d.apply(t, config(block{"disks": block{"scsi1": block{"size_gib": 1, "backup": false}}}))
		})
	}
}

func TestForeignVolumeIsRejectedBeforeTheCall(t *testing.T) {
	t.Parallel()
	for name, disk := range map[string]block{"grow": {"size_gib": 2}, "move": {"size_gib": 1, "storage": "shared-nfs"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, config(block{"disks": block{"scsi1": block{"size_gib": 1, "storage": "local-lvm"}}}))
			plan, diagnostics := d.Plan(t, config(block{"disks": block{"scsi1": disk}}))
			if plan == nil {
				t.Fatal(diagnostics)
			}
			volid := unmanagedDisk(t, d, 100, "local-lvm")
			protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi1": volid}))
			plan.Apply(t).Errors().WantContains(t, "changed since the plan", "now contains "+volid)
			if size := d.volumeSize(t, volid); size != 1<<30 {
				t.Errorf("the volume of VM 100 has %d bytes, want 1 GiB as before", size)
			}
		})
	}
}

func TestForeignVolumeSurvivesDestroyAndRemoval(t *testing.T) {
	t.Parallel()
	d, volid := withForeignDisk(t, "dir")
	d.apply(t, config(block{"disks": block{"scsi1": block{"attach": volid}}}))
	d.apply(t, config(block{"disks": block{"scsi1": block{"on_removal": "destroy"}}}))
	d.apply(t, config(nil))
	d.has(t, map[string]string{"scsi1": "", "unused0": ""})

	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi2": volid}))
	d.Refresh(t)
	if diagnostics := d.Apply(t, nil); len(diagnostics) != 0 {
		t.Errorf("the destroy reported %s, want no diagnostics", diagnostics)
	}
	if d.State != nil || d.volumeSize(t, volid) != 1<<30 {
		t.Errorf("the state is %v and the volume has %d bytes, want no state and 1 GiB", d.State, d.volumeSize(t, volid))
	}
}

func TestForeignLocalVolumeBlocksMigration(t *testing.T) {
	t.Parallel()
	d, volid := withForeignDisk(t, "lvmthin")
	d.wantPlanError(t, config(block{"node": "pve2"}), "the local volume "+volid+" belongs to VMID 100")
}

func TestImportFromRunningVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	from := func(volid, node string) block {
		return block{"name": "copy", "vmid": 20001, "node": node, "power": "stopped", "disks": block{"scsi0": block{"import_from": volid, "storage": "shared-nfs"}}}
	}
	theirs := unmanagedDisk(t, d, 103, "shared-nfs")
	copied := &device{d.lab.Manage(t, "proxmox_vm"), d.lab}
	copied.wantPlanError(t, from(theirs, "pve2"), "is on node pve1, not on pve2")
	plan, diagnostics := copied.Plan(t, from(theirs, "pve1"))
	if plan == nil || len(diagnostics) != 0 {
		t.Fatalf("the plan with a stopped source reported %s, want no diagnostics", diagnostics)
	}

	protocol.Must(t, d.lab.Hand.Power(t.Context(), 103, "start"))
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 103, "suspend"))
	plan.Apply(t).Errors().WantContains(t, "VM 103, is running and is not managed")
	copied.wantPlanError(t, from(theirs, "pve1"), "VM 103, is running and is not managed", "Stop it first")
	var status struct {
		QMP string `json:"qmpstatus"`
	}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/qemu/103/status/current", nil, &status))
	if status.QMP != "paused" || copied.State != nil {
		t.Errorf("the source is %s and the copy's state is %v, want paused and no state", status.QMP, copied.State)
	}

	d.apply(t, config(block{"power": "running", "storage": "shared-nfs"}))
	ours, _, _ := strings.Cut(d.real(t)["scsi0"], ",")
	copied.Apply(t, from(ours, "pve1")).Single(t, "Copying a disk interrupts the running VM", "VM 20000")
}

func TestImportFromLinkedClone(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	unmanagedDisk(t, d, 100, "shared-nfs")
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/100/template", nil))
	protocol.Must(t, d.lab.Hand.Clone(t.Context(), 100, 101, "linked", byhand.Params{"full": 0}))
	linked, err := d.lab.Hand.Config(t.Context(), 101)
	protocol.Must(t, err)
	volid, _, _ := strings.Cut(linked["scsi0"], ",")
	if !strings.Contains(volid, "base-100-") {
		t.Fatalf("%s is not a linked clone", volid)
	}
	d.apply(t, block{"name": "copy", "node": "pve1", "vmid": 20000, "power": "stopped", "disks": block{"scsi0": block{"import_from": volid, "storage": "local-lvm"}}})
}

// backUp backs up a VM on pve1, and returns the backup's volume ID.
func (d *device) backUp(t *testing.T, vmid int) string {
	t.Helper()
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/vzdump", byhand.Params{"vmid": vmid, "storage": "local"}))
	var backups []struct {
		VolID string `json:"volid"`
	}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/local/content", byhand.Params{"content": "backup", "vmid": vmid}, &backups))
	return backups[len(backups)-1].VolID
}

func TestRestoreThatKeepsTheOriginalVolume(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	volid := unmanagedDisk(t, d, 100, "shared-nfs")
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 100, byhand.Params{"scsi0": volid + ",product=Data Disk"}))
	restore := func(from any) block {
		return block{"name": "copy", "node": "pve1", "vmid": 20000, "restore_from": from}
	}
	backup := d.backUp(t, 100)
	d.wantPlanError(t, restore(backup), "Cannot restore scsi0: its options contain a space")

	// Without a client the plan checks nothing, as in a plan whose provider block is not known yet.
	unchecked := protocol.New(t, provider.New("test")())
	d.HandTo(unchecked)
	plan, diagnostics := d.Plan(t, restore(backup))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	d.HandTo(d.lab.Server)
	plan.Apply(t).Errors().WantContains(t, "was not started", "scsi0 still refers to "+volid)
	if status, err := d.lab.Hand.Status(t.Context(), 20000); err != nil || status != "stopped" {
		t.Errorf("the restored VM is %s (%v), want stopped", status, err)
	}
}

func TestForeignBootDiskStaysWithoutItsEntry(t *testing.T) {
	t.Parallel()
	d, volid := withForeignDisk(t, "dir")
	base := config(block{"boot_order": []any{"scsi1"}})
	mustRun(t, d.Resource, base.With(t, "disks.scsi1.attach", volid).With(t, "disks.scsi1.backup", false))
	d.run(t, protocol.Step{Config: base})
	if got := volumeIn(d.real(t)["scsi1"]); got != volid {
		t.Errorf("scsi1 has %q, want %s", got, volid)
	}
}
