package vm_test

import (
	"maps"
	"net/http"
	"strconv"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

const cloudImage = "local:import/debian-13-genericcloud-amd64.qcow2"

func (d *device) snapshot(t *testing.T, name string) {
	t.Helper()
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/snapshot", byhand.Params{"snapname": name}))
	d.Refresh(t)
}

func merged(base, more block) block {
	all := maps.Clone(base)
	maps.Copy(all, more)
	return all
}

func TestFormatThatTheStorageLacks(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d := newDevice(t, version)
		qcow2On := func(storage string) block { return block{"storage": storage, "format": "qcow2"} }
		for _, kind := range []string{"lvmthin", "zfspool", "rbd"} {
			storage := d.lab.DiskStorage(kind)
			d.lab.NextRun(t)
			want := "Storage " + storage + " does not support the format qcow2"
			d.wantPlanError(t, config(block{"storage": storage, "disks": block{"scsi0": block{"format": "qcow2"}}}), want, "supports raw")
			d.wantPlanError(t, config(block{"disks": block{"scsi1": merged(qcow2On(storage), block{"size_gib": 1})}}), want)
			d.wantPlanError(t, block{"name": "new", "node": "pve1", "disks": block{"scsi0": merged(qcow2On(storage), block{"import_from": cloudImage})}}, want)
		}
		d.apply(t, config(block{"disks": block{"scsi0": qcow2On("shared-nfs")}}))
		d.wantPlanError(t, config(block{"disks": block{"scsi0": qcow2On("local-lvm")}}), "does not support the format qcow2")
	})
}

func TestMoveIsComparedWithTheRequest(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"storage": "local-lvm"}))
	d.HandTo(protocol.New(t, provider.New("test")())) // It plans without checks.
	plan, diagnostics := d.Plan(t, config(block{"storage": "local-lvm", "disks": block{"scsi0": block{"format": "qcow2"}}}))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	d.HandTo(d.lab.Server)
	plan.Apply(t).Errors().WantContains(t, "does not support the format qcow2", "created raw instead")
}

func TestSizeThatLVMRoundsUp(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	with := func(mib float64, backup bool) block {
		return config(block{"disks": block{"scsi1": block{"storage": "local-lvm", "size_gib": mib / 1024, "backup": backup}}})
	}
	d.apply(t, with(2250, true))
	d.apply(t, with(2250, false))
	d.has(t, map[string]string{"scsi1": "local-lvm:vm-20000-disk-0,backup=0,iothread=1,size=2252M"})
	d.apply(t, with(2250, true))
	d.apply(t, with(2301, true))
	d.wantPlanError(t, with(2290, true), "larger than configured")
}

func TestVolumesAreCreatedAndDeletedInTasks(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	zfs := d.lab.DiskStorage("zfspool")
	protocol.Must(t, d.lab.Faults().SlowPool(zfs, true))
	d.apply(t, config(block{"storage": zfs, "disks": block{"scsi1": block{"size_gib": 1, "on_removal": "destroy"}}, "tpm": block{"version": "v2.0"}}))
	d.apply(t, config(block{"storage": zfs, "tpm": block{"version": "v2.0"}}))
	if n := d.lab.Faults().PoolTimeouts(zfs); n != 0 {
		t.Errorf("%d calls timed out, want 0", n)
	}
	if d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi2": zfs + ":1"}) == nil {
		t.Error("a synchronous allocation succeeded, want a timeout from the slow pool")
	}
}

func TestMoveThatWouldEndReplication(t *testing.T) {
	t.Parallel()
	on := func(disk, more block) block {
		return config(merged(block{"storage": "local-zfs", "disks": block{"scsi0": disk}}, more))
	}
	for name, replication := range map[string]block{"inline": {"replication": block{"pve2": block{}}}, "job": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, on(block{}, replication))
			if name == "job" {
				protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/cluster/replication", byhand.Params{"id": "20000-0", "target": "pve2", "type": "local"}, nil))
				d.lab.NextRun(t)
			}
			d.wantPlanError(t, on(block{"storage": "local-lvm"}, replication), "Volumes on local-lvm cannot be replicated")
			if _, diagnostics := d.Plan(t, on(block{"storage": "shared-nfs"}, replication)); len(diagnostics) > 0 {
				t.Error(diagnostics)
			}
			d.apply(t, on(block{"storage": "local-lvm", "replicate": false}, replication))
		})
	}
}

func TestMigrationWithSnapshots(t *testing.T) {
	t.Parallel()
	seed := block{"seed": block{"storage": "seeds", "user_data": "#cloud-config\n{}\n"}}
	for name, test := range map[string]struct {
		storage, power, target string
		more                   block
		rejected               string
	}{
		"LVM-thin":             {"lvmthin", "stopped", "pve2", nil, "cannot copy the snapshots of local-lvm:"},
		"ZFS, stopped":         {"zfspool", "stopped", "pve2", nil, ""},
		"ZFS, running":         {"zfspool", "running", "pve2", nil, "has snapshots and is not replicated"},
		"replicated":           {"zfspool", "running", "pve2", block{"replication": block{"pve2": block{}}}, ""},
		"replicated elsewhere": {"zfspool", "running", "pve3", block{"replication": block{"pve2": block{}}}, "only to a replication target (pve2)"},
		"Ceph":                 {"rbd", "running", "pve2", nil, ""},
		"Ceph with a seed":     {"rbd", "running", "pve2", seed, "the local ISO image seeds:iso/"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			on := func(node string) block {
				return config(merged(block{"node": node, "storage": d.lab.DiskStorage(test.storage), "power": test.power}, test.more))
			}
			d.apply(t, on("pve1"))
			d.snapshot(t, "s1")
			if test.rejected != "" {
				d.wantPlanError(t, on(test.target), "Cannot migrate the VM from pve1 to "+test.target, test.rejected)
			} else if errors := d.Apply(t, on(test.target)).Errors(); len(errors) != 0 || d.State["node"] != test.target {
				t.Errorf("the VM is on %v, want %s and no errors: %s", d.State["node"], test.target, errors)
			}
		})
	}
}

func TestMoveOfADiskInASnapshot(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"storage": "local-lvm"}))
	d.snapshot(t, "s1")
	with := func(disks block) block { return config(block{"storage": "local-lvm", "disks": disks}) }
	d.wantPlanError(t, with(block{"scsi0": block{"storage": "shared-nfs"}}), "Cannot move scsi0 of VM 20000: a snapshot refers to the volume", "s1")
	d.apply(t, with(block{"scsi1": block{"size_gib": 1}}))
	d.apply(t, with(block{"scsi1": block{"size_gib": 1, "storage": "shared-nfs"}}))
}

func TestMovesThatNeedAStoppedVM(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		version, target, says string
		on                    func(storage string) block
	}{
		"TPM":      {"9.2", "dir", "TPM state of a running VM", func(s string) block { return block{"tpm": block{"version": "v2.0", "storage": s}} }},
		"aio":      {"9.2", "lvm", "uses io_uring", func(s string) block { return block{"disks": block{"scsi0": block{"storage": s, "aio": "io_uring"}}} }},
		"8.4, LVM": {"8.4", "lvm", "uses io_uring", func(s string) block { return block{"disks": block{"scsi0": block{"storage": s}}} }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, test.version)
			target := d.lab.DiskStorage(test.target)
			d.apply(t, config(merged(test.on("local-lvm"), block{"power": "running"})))
			d.wantPlanError(t, config(merged(test.on(target), block{"power": "running"})), "while VM 20000 is running", test.says)
			d.apply(t, config(test.on(target)))
		})
	}
}

func TestGuestStaysWhileItsNodeIsOffline(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	onThree := config(block{"node": "pve3", "storage": "shared-nfs"})
	d.apply(t, onThree)
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve3/qemu/20000/migrate", byhand.Params{"target": "pve1"}))
	protocol.Must(t, d.lab.Faults().NodeOffline("pve3"))
	d.lab.NextRun(t)
	d.Refresh(t)
	plan, diagnostics := d.Plan(t, onThree)
	diagnostics.Single(t, "is not migrated, because the target node is offline", "stays on pve1 until pve3 is online")
	if plan == nil || !plan.Empty() {
		t.Fatal("the plan is not empty")
	}
	if diagnostics := d.Apply(t, nil); len(diagnostics) != 0 || d.State != nil {
		t.Errorf("the destroy reported %s, want no diagnostics and no state", diagnostics)
	}
}

func TestLeftoverCloudInitVolume(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPost, "/nodes/pve1/storage/local-lvm/content",
		byhand.Params{"vmid": 20000, "filename": "vm-20000-cloudinit", "size": "4M"}, nil))
	errors := d.Apply(t, config(block{"storage": "local-lvm"})).Errors()
	errors.WantContains(t, "no guest has VMID 20000, but a leftover volume with that VMID exists", "pvesm free")
	if errors.Contains("is taken") || errors.Contains("is already in use") {
		t.Errorf("the VMID is reported as in use by a guest: %s", errors)
	}
	d.lab.NextRun(t)
	d.Apply(t, config(block{"storage": "local-lvm", "vmid": nil})).Warnings().WantContains(t, "a leftover volume")
	d.State.Want(t, block{"vmid": 20001.0})
}

func TestTemplateWithPassthroughDevices(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	template := func(vmid int, device string) {
		t.Helper()
		_, err := d.lab.Do("POST", "/nodes/pve1/qemu", map[string]string{"vmid": strconv.Itoa(vmid), "name": "gpu", "template": "1", "hostpci0": device})
		protocol.Must(t, err)
	}
	template(9500, "0000:01:00.0")
	template(9501, "mapping=gpu")
	d.wantPlanError(t, config(block{"template": 9500}), "Only root@pam can clone template 9500", "hostpci0")
	d.lab.Restrict(t, map[string]string{"/": "VM.Audit VM.Allocate VM.Clone VM.Config.Options VM.Config.CPU VM.Config.Memory VM.Config.Disk VM.Config.Network " +
		"VM.PowerMgmt Datastore.Audit Datastore.AllocateSpace SDN.Use Sys.Audit"})
	d.wantPlanError(t, config(block{"template": 9501}), "Mapping.Use", "/mapping/pci/gpu")
}

func TestReplicationIsCheckedForEachVolume(t *testing.T) {
	t.Parallel()
	with := func(disks, more block) block {
		disks = merged(block{"scsi0": block{"replicate": false}, "scsi1": block{"size_gib": 1, "storage": "local-zfs"}}, disks)
		return config(merged(block{"power": "stopped", "storage": "local-lvm", "replication": block{"pve2": block{}}, "disks": disks}, more))
	}
	d := newDevice(t, "9.2")
	d.apply(t, with(nil, nil))
	d.wantPlanError(t, with(block{"scsi2": block{"size_gib": 1}, "scsi3": block{"size_gib": 1, "replicate": false}}, nil), "cannot be replicated", "scsi2")
	d.wantPlanError(t, with(block{"scsi0": block{"replicate": true}}, nil), "cannot be replicated", "scsi0")
	for _, storage := range []string{"local-zfs", "local-lvm"} { // Replication skips a CD-ROM drive.
		d.apply(t, with(nil, block{"cloud_init": block{"drive_storage": storage}}))
	}
}

func TestRoundedSizeIsNoChangeSinceThePlan(t *testing.T) {
	t.Parallel()
	with := func(backup bool) block {
		return config(block{"power": "stopped", "storage": "local-lvm", "disks": block{"scsi1": block{"size_gib": 1025.0 / 1024, "backup": backup}}})
	}
	d := newDevice(t, "9.2")
	d.apply(t, with(true))
	plan, diagnostics := d.Plan(t, with(false))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	// Each write of the drive gives it the size that LVM has allocated.
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi1": d.real(t)["scsi1"] + ",ssd=1"}))
	if failed := plan.Apply(t).Errors(); len(failed) > 0 {
		t.Error(failed)
	}
}
