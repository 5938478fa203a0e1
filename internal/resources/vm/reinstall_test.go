package vm_test

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// reinstallable configures a running VM with a system disk, a kept disk and a scratch disk.
func reinstallable(template any, trigger any, more block) block {
	return config(merged(block{
		"template": template, "power": nil, "node": "pve1", "storage": "local-lvm", "reinstall": block{"keep": []any{"scsi1"}, "erase": []any{"scsi2"}, "trigger": trigger},
		"disks": block{"scsi0": block{"size_gib": 20, "ssd": true}, "scsi1": block{"size_gib": 1}, "scsi2": block{"size_gib": 2}},
	}, more))
}

// volumesOfVM returns the sorted IDs of the volumes that VM 20000 owns on a storage of pve1.
func (d *device) volumesOfVM(t *testing.T, storage string) []string {
	t.Helper()
	var listed []struct {
		VolID string `json:"volid"`
	}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/storage/"+storage+"/content", byhand.Params{"vmid": 20000, "content": "images"}, &listed))
	var ids []string
	for _, each := range listed {
		ids = append(ids, each.VolID)
	}
	slices.Sort(ids)
	return ids
}

func volumeIn(drive string) string {
	volid, _, _ := strings.Cut(drive, ",")
	return volid
}

// wantReinstalled checks a VM against its configuration before the reinstall.
func (d *device) wantReinstalled(t *testing.T, before map[string]string, status string) {
	t.Helper()
	after := d.real(t)
	if count := records.ReinstallsIn(after["description"]); count != records.ReinstallsIn(before["description"])+1 {
		t.Errorf("the notes were %q and count %d reinstalls, want one more", before["description"], count)
	}
	before = maps.Clone(before)
	for _, each := range []map[string]string{before, after} {
		each["description"] = reinstallRecords.ReplaceAllString(each["description"], "")
	}
	var attached []string
	for _, key := range slices.Sorted(maps.Keys(after)) {
		if strings.Contains(after[key], ":vm-20000-") {
			attached = append(attached, volumeIn(after[key]))
		}
		if replaced := key == "scsi0" || key == "scsi2"; key != "digest" && (after[key] != before[key]) != replaced {
			t.Errorf("%s was %q and is %q, want exactly scsi0 and scsi2 to change", key, before[key], after[key])
		}
	}
	storage, _, _ := strings.Cut(after["scsi0"], ":")
	if slices.Sort(attached); !slices.Equal(d.volumesOfVM(t, storage), attached) {
		t.Errorf("the storage has the volumes %v, want only the attached %v", d.volumesOfVM(t, storage), attached)
	}
	if !strings.HasSuffix(after["scsi0"], "size=20G,ssd=1") || !strings.HasSuffix(after["scsi2"], "size=2G") {
		t.Errorf("the new disks are %s and %s, want size=20G,ssd=1 and size=2G", after["scsi0"], after["scsi2"])
	}
	if now, err := d.lab.Hand.Status(t.Context(), 20000); err != nil || now != status || d.State["status"] != status {
		t.Errorf("the VM is %s (%v), in the state %v, want %s", now, err, d.State["status"], status)
	}
}

func TestReinstallFromAnotherTemplate(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		d := newDevice(t, version)
		around := block{"storage": "local-zfs", "ha": block{"check_failover": false}, "replication": block{"pve2": block{}, "pve3": block{}}, "wait_for": "cloud-init"}
		d.apply(t, reinstallable(9000, nil, around))
		before, uid := d.real(t), d.State["uid"]

		plan, diagnostics := d.Plan(t, reinstallable(9001, nil, around))
		besidesDeletions(t, diagnostics).Single(t, "is reinstalled by this apply", "scsi0: replaced by a copy of local-lvm:base-9001-disk-0", "scsi1: kept", "scsi2: replaced by an empty disk")
		plan.After.Want(t, block{"reinstallation": block{"scsi0": "replaced", "scsi1": "kept", "scsi2": "replaced"}, "uid": uid})
		if diagnostics := plan.Apply(t); len(diagnostics) != 0 || len(plan.Replace) != 0 {
			t.Fatalf("got replacement because of %v and the diagnostics %s, want neither", plan.Replace, diagnostics)
		}
		d.wantReinstalled(t, before, "running")
		d.WantEmpty(t, reinstallable(9001, nil, around))
		d.State.At(t, "ha")
		d.State.At(t, "replication", "pve2")
	})
}

func TestReinstallFromAMissingTemplateGetsOneError(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, reinstallable(9000, nil, nil))
	_, diagnostics := d.Plan(t, reinstallable(8765, nil, nil))
	diagnostics.Errors().Single(t, "use VM 8765 as a template")
}

func TestReinstallByTriggerKeepsAStoppedVMStopped(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, reinstallable(9000, "1", block{"reinstall": nil}))
	before := d.real(t)
	d.apply(t, reinstallable(9000, "1", nil))
	d.has(t, map[string]string{"scsi0": before["scsi0"]})

	plan, _ := d.Plan(t, reinstallable(9000, "2", nil))
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "stop")) // As a fence does, after the plan.
	if diagnostics := plan.Apply(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	d.wantReinstalled(t, before, "stopped")
	d.WantEmpty(t, reinstallable(9000, "2", nil))
}

func TestReinstallFromAnotherImage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	from := func(image string, cores int) block {
		return reinstallable(nil, nil, block{"cpu": block{"cores": cores}, "disks": block{
			"scsi0": block{"size_gib": 20, "ssd": true, "import_from": image}, "scsi1": block{"size_gib": 1}, "scsi2": block{"size_gib": 2},
		}})
	}
	d.apply(t, from(cloudImage, 1))
	before := d.real(t)
	besidesDeletions(t, d.Apply(t, from(unmanagedDisk(t, d, 100, "shared-nfs"), 2))).Single(t, "is reinstalled by this apply")
	before["cores"] = "2"
	d.wantReinstalled(t, before, "running")
	d.State.Want(t, block{"reboot_required": []any{}})
}

func TestReinstallLeavesOtherDisksAlone(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, reinstallable(9000, "1", nil))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi3": unmanagedDisk(t, d, 100, "shared-nfs"), "scsi4": "local-lvm:1"}))
	before := d.real(t)
	d.Refresh(t)
	besidesDeletions(t, d.Apply(t, reinstallable(9000, "2", nil))).Single(t, "scsi3: kept", "scsi4: kept")
	d.wantReinstalled(t, before, "running")
}

func TestReinstallWithUnknownSource(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, reinstallable(9000, "1", nil))
	for _, unknown := range []block{reinstallable(protocol.Unknown, "1", nil), reinstallable(9000, protocol.Unknown, nil)} {
		plan, diagnostics := d.Plan(t, unknown)
		besidesDeletions(t, diagnostics).Single(t, "may be reinstalled", "scsi0: replaced", "scsi1: kept")
		if len(plan.Replace) != 0 {
			t.Errorf("the VM is replaced because of %v, want no replacement", plan.Replace)
		}
		d.WantConsistentFinalPlan(t, unknown, reinstallable(9000, "1", nil))
	}
	d.WantConsistentFinalPlan(t, reinstallable(protocol.Unknown, "1", nil), reinstallable(9001, "1", nil))
}

func TestReinstallIsRejectedInThePlan(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, reinstallable(9000, "1", block{"power": "stopped"}))
	keep := func(slot string) block { return block{"reinstall": block{"keep": []any{slot}, "trigger": "2"}} }
	d.wantPlanError(t, reinstallable(9000, "2", keep("scsi0")), "its system disk scsi0 is in reinstall.keep")
	d.wantPlanError(t, reinstallable(9000, "2", keep("scsi7")), "there is no disk scsi7 to keep")
	d.wantPlanError(t, reinstallable(9000, "2", block{"disks": block{"scsi0": block{"size_gib": 1}}}), "scsi0 is larger than configured")
	d.wantPlanError(t, reinstallable(9099, "1", nil), "there is no guest 9099")

	plan, _ := d.Plan(t, reinstallable(9000, "2", nil))
	before := d.volumesOfVM(t, "local-lvm")
	d.snapshot(t, "s1")
	d.wantPlanError(t, reinstallable(9000, "2", nil), "it has snapshots", "s1")
	plan.Apply(t).Errors().WantContains(t, "the VM's snapshots refer to the old disks")
	if after := d.volumesOfVM(t, "local-lvm"); !slices.Equal(before, after) {
		t.Errorf("the volumes changed from %v to %v", before, after)
	}
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"protection": 1}))
	d.Refresh(t)
	d.wantPlanError(t, reinstallable(9000, "2", nil), "it is protected")
}

// TestReinstallResumes fails a reinstall at each of its mutating calls, and continues with the
// same, the previous or a third configuration.
func TestReinstallResumes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const vm = "/nodes/pve1/qemu/20000"
	for step, fault := range map[string]pvelab.Fault{
		"shutdown": {Method: http.MethodPost, Path: vm + "/status/shutdown"},
		"swap":     {Method: http.MethodPut, Path: vm + "/config"},
		"resize":   {Method: http.MethodPut, Path: vm + "/resize"},
		"start":    {Method: http.MethodPost, Path: vm + "/status/start"},
	} {
		for _, next := range []string{"1", "2", "3"} {
			t.Run(fmt.Sprint(step, " then ", next), func(t *testing.T) {
				t.Parallel()
				d := newDevice(t, "9.2")
				d.apply(t, reinstallable(9000, "1", nil))
				before := d.real(t)
				d.Apply(d.lab.InterruptAt(t, fault), reinstallable(9000, "2", nil))
				d.LosePrivate()
				d.Refresh(t)
				if errors := d.Apply(t, reinstallable(9000, next, nil)).Errors(); len(errors) != 0 {
					t.Fatal(errors)
				}
				d.WantEmpty(t, reinstallable(9000, next, nil))
				if next == "3" && (step == "resize" || step == "start") { // The second system counts too.
					before["description"] = "terraform-proxmox-reinstalls=1\n" + before["description"]
				}
				if next != "1" { // Reverting brings the old disks back, also after the swap.
					d.wantReinstalled(t, before, "running")
					return
				}
				after := d.real(t)
				if after["digest"] = before["digest"]; !maps.Equal(before, after) || len(d.volumesOfVM(t, "local-lvm")) != 4 || d.State["status"] != "running" {
					t.Errorf("the VM is %v with %v and the volumes %v, want it running and unchanged, with 4 volumes", d.State["status"], after, d.volumesOfVM(t, "local-lvm"))
				}
			})
		}
	}
}

func TestReinstallWhoseCopyFails(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, reinstallable(9000, "1", nil))
	before := d.real(t)
	id, err := d.lab.Faults().AddTask(pvelab.TaskFault{Type: "qmconfig", Exit: "no space left"})
	protocol.Must(t, err)
	d.Apply(t, reinstallable(9000, "2", nil)).Errors().WantContains(t, "create the new disks", "no space left")
	d.lab.Faults().Remove(id)
	d.has(t, map[string]string{"scsi0": before["scsi0"], "description": before["description"], "sata5": ""})
	d.WantEmpty(t, reinstallable(9000, "1", nil))
	d.State.Want(t, block{"status": "running"})
}

// failReinstall fails a reinstall at a call, and refreshes.
func (d *device) failReinstall(t *testing.T, config block, method, path string) {
	t.Helper()
	d.Apply(d.lab.InterruptAt(t, pvelab.Fault{Method: method, Path: "/nodes/pve1/qemu/20000" + path}), config).Errors().WantContains(t, "cancel")
	d.Refresh(t)
}

func TestReinstallAbandonedTwiceReturnsToItsSource(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, reinstallable(9000, "1", nil))
	d.failReinstall(t, reinstallable(9001, "1", nil), http.MethodPost, "/status/start")
	d.failReinstall(t, reinstallable(9001, "2", nil), http.MethodPut, "/config")
	before := d.real(t)
	besidesDeletions(t, d.Apply(t, reinstallable(9000, "1", nil))).Single(t, "is reinstalled by this apply", "scsi0: replaced by its old disk, local-lvm:vm-20000-disk-0")
	if after := d.real(t); after["scsi0"] == before["scsi0"] || len(d.volumesOfVM(t, "local-lvm")) != 4 {
		t.Errorf("the VM is %v with the volumes %v, want its first scsi0 and 4 volumes", after, d.volumesOfVM(t, "local-lvm"))
	}
	d.WantEmpty(t, reinstallable(9000, "1", nil))
}

func TestResumedReinstallUpdatesARunningVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, reinstallable(9000, "1", nil))
	d.failReinstall(t, reinstallable(9000, "2", nil), http.MethodPost, "/status/start")
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "start"))
	d.lab.NextRun(t)
	d.Refresh(t)

	namesake := d.lab.Manage(t, "proxmox_vm")
	corrected := reinstallable(9000, "2", block{"cpu": block{"cores": 3}, "reboot": "auto"})
	if errors := append(namesake.Apply(t, config(block{"vmid": 20001})), d.Apply(t, corrected)...).Errors(); len(errors) != 0 {
		t.Fatal(errors)
	}
	d.WantEmpty(t, corrected)
	d.State.Want(t, block{"reboot_required": []any{}, "status": "running"})
}

func TestReinstallSeesSnapshotsWithoutAParent(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, reinstallable(9000, "1", block{"power": "stopped"}))
	d.snapshot(t, "first")
	d.snapshot(t, "second")
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/snapshot/first/rollback", nil))
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/qemu/20000/snapshot/first", nil))
	d.Refresh(t)
	d.has(t, map[string]string{"parent": ""})
	d.wantPlanError(t, reinstallable(9000, "2", block{"power": "stopped"}), "it has snapshots", "second")
}
