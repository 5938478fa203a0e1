package vm_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

func labWithTemplates(t *testing.T, version string) *protocol.Lab {
	t.Helper()
	ranges := merged(idRange, block{"template_range": block{"first": 9100, "last": 9199}})
	return protocol.NewLabOf(t, pvelab.Options{Version: version, Speed: 1000}, provider.New("test")(), "full", ranges)
}

func templateOn(storage string, more block) block {
	return merged(block{"name": "base", "node": "pve1", "storage": storage, "disks": block{"scsi0": block{"import_from": cloudImage}}}, more)
}

func mustRun(t *testing.T, r *protocol.Resource, config block) *protocol.Saved {
	t.Helper()
	saved := r.Run(t, protocol.Step{Config: config})
	if failed := saved.Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	return saved
}

func TestReinstallOfALinkedCloneWithAnEFIDisk(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := labWithTemplates(t, version)
		old, next, vm := lab.Manage(t, "proxmox_template"), lab.Manage(t, "proxmox_template"), lab.Manage(t, "proxmox_vm")
		uefi := func(vmid int) block {
			return templateOn("local-zfs", block{"vmid": vmid, "bios": "ovmf", "efi_disk": block{"type": "4m"}})
		}
		clone := func(template int, more block) block {
			return config(merged(block{"template": template, "linked_clone": true, "reinstall": block{}, "power": "running", "wait_for": "none"}, more))
		}
		mustRun(t, old, uefi(9100))
		mustRun(t, next, uefi(9101))
		mustRun(t, vm, clone(9100, nil))
		variables, final := lab.Contents(20000)["efidisk0"], clone(9101, nil)
		if version == "8.4" {
			lab.Restart(t)
			vm.Save(t, protocol.Step{Config: final}).Planning.Warnings().WantContains(t, "efidisk0", "linked clone of template 9100")
			old.Save(t, protocol.Step{})
			vm.Save(t, protocol.Step{Config: final}).Planning.Errors().WantContains(t, "efidisk0", "this run destroys")
			final = clone(9101, block{"efi_disk": block{"storage": "local-lvm"}})
		}
		lab.Restart(t)
		if said := vm.Save(t, protocol.Step{Config: final}).Planning; said.Contains("stays linked") {
			t.Errorf("the EFI disk is copied or moved, but the plan warns: %s", said)
		}
		// The new template's VMID is unknown in the plan that replaces the old one.
		if failed := vm.Run(t, protocol.Step{Config: final, Unknown: []string{"template"}}).Diagnostics().Errors(); len(failed) > 0 {
			t.Fatal(failed)
		}
		vm.WantSettled(t, protocol.Step{Config: final})
		if after := lab.Contents(20000); after["efidisk0"] != variables || after["unused0"] != "" {
			t.Errorf("the volumes contain %v, want the EFI variables %s and no unused disk", after, variables)
		}
		mustRun(t, old, nil)
	})
}

func TestReinstallNamesAKeptLinkedDisk(t *testing.T) {
	t.Parallel()
	lab := labWithTemplates(t, "9.2")
	template, vm := lab.Manage(t, "proxmox_template"), lab.Manage(t, "proxmox_vm")
	mustRun(t, template, templateOn("local-zfs", block{"vmid": 9100, "disks": block{"scsi0": block{"import_from": cloudImage}, "scsi1": block{"size_gib": 1}}}))
	with := func(trigger string) block {
		return config(block{"template": 9100, "linked_clone": true, "reinstall": block{"keep": []any{"scsi1"}, "trigger": trigger}})
	}
	mustRun(t, vm, with("1"))
	mustRun(t, vm, with("2")).Planning.Warnings().WantContains(t, "scsi1", "linked clone of template 9100")
}

func TestOnePlanKnowsWhatThickLVMLacks(t *testing.T) {
	t.Parallel()
	for kind, lacks := range map[string]bool{"lvm": true, "lvmthin": false} {
		for _, known := range []bool{true, false} {
			lab := labWithTemplates(t, "9.2")
			storage := lab.DiskStorage(kind)
			plan := func(name string, config block, vmid string) protocol.Diagnostics {
				step := protocol.Step{Config: config}
				if !known && vmid != "" {
					step.Unknown = []string{vmid}
				}
				return lab.Manage(t, name).Save(t, step).Planning
			}
			plan("proxmox_template", templateOn(storage, block{"vmid": 9100}), "vmid")
			plan("proxmox_vm", config(block{"storage": storage}), "vmid")
			for want, found := range map[string]protocol.Diagnostics{
				"linked clones": plan("proxmox_vm", config(block{"name": "clone", "vmid": 20001, "template": 9100, "linked_clone": true}), "template"),
				"snapshots":     plan("proxmox_snapshot", block{"vmid": 20000, "name": "first"}, "vmid"),
			} {
				if found.Contains("does not support "+want) != lacks || len(found.Errors()) > 0 != (lacks && known) {
					t.Errorf("%s on %s, VMID known: %v, got: %s", want, kind, known, found)
				}
			}
		}
	}
}

func TestGrowthWithinWhatLVMRounded(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	for _, mib := range []float64{5, 6, 8, 9, 12} {
		d.apply(t, config(block{"disks": block{"scsi1": block{"storage": "local-lvm", "size_gib": mib / 1024}}}))
	}
}

func TestSlowOrDeadStorageDoesNotBlockOthers(t *testing.T) {
	t.Parallel()
	lab := labWithTemplates(t, "9.2")
	lab.Faults().HangStorage(lab.DiskStorage("lvm"), true)
	lab.Faults().StorageAway(lab.DiskStorage("rbd"), true)
	vm, container := lab.Manage(t, "proxmox_vm"), lab.Manage(t, "proxmox_container")
	with := func(disk block) block { return config(block{"storage": "local-zfs", "disks": block{"scsi1": disk}}) }
	mustRun(t, vm, with(block{"size_gib": 1, "storage": "shared-nfs", "format": "qcow2"}))
	mustRun(t, vm, with(block{"size_gib": 2, "storage": "local-zfs", "format": "raw"}))
	for want, disk := range map[string]block{
		"does not support the format qcow2": {"size_gib": 2, "storage": "local-zfs", "format": "qcow2"},
		"There is no storage":               {"size_gib": 2, "storage": "none"},
		"does not allow disk images":        {"size_gib": 2, "storage": "seeds"},
	} {
		vm.Run(t, protocol.Step{Config: with(disk)}).Planning.Errors().WantContains(t, want)
	}
	mustRun(t, container, block{
		"hostname": "c", "node": "pve1", "power": "stopped", "template": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst",
		"root_volume": block{"storage": "local-zfs", "size_gib": 1},
	})
	node, diagnostics := lab.ReadDataSource(t, "proxmox_node", block{"name": "pve1"})
	if len(diagnostics.Errors()) > 0 || !strings.Contains(diagnostics.String(), "storages") {
		t.Fatalf("want a warning about the storages, got: %s", diagnostics)
	}
	node.At(t, "storages", "ceph").Want(t, block{"type": "rbd", "active": nil, "available_bytes": nil})
	mustRun(t, vm, nil)
	mustRun(t, container, nil)
}

func TestCopyOfTheEFIDiskIsResumed(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]pvelab.TaskFault{
		"failed":          {Type: "qmconfig", Skip: 1, Exit: "not now"},
		"failed after it": {Type: "qmconfig", Skip: 1, Exit: "not now", After: true},
	} {
		lab := labWithTemplates(t, "9.2")
		_, err := lab.Do("POST", "/nodes/pve1/qemu", map[string]string{"vmid": "9100", "bios": "ovmf", "scsi0": "shared-nfs:1", "efidisk0": "shared-nfs:1"})
		protocol.Must(t, err)
		_, err = lab.Do("POST", "/nodes/pve1/qemu/9100/template", nil)
		protocol.Must(t, err)
		d := &device{lab.Manage(t, "proxmox_vm"), lab}
		with := func(trigger string) block {
			return config(block{"template": 9100, "linked_clone": true, "reinstall": block{"trigger": trigger}, "power": nil, "wait_for": "none"})
		}
		mustRun(t, d.Resource, with("1"))
		variables := lab.Contents(20000)["efidisk0"]
		labtest.InjectTask(t, lab.Lab, fault)
		d.Run(t, protocol.Step{Config: with("2")}).Applying.Errors().WantContains(t, "copy the EFI disk")
		mustRun(t, d.Resource, with("2"))
		d.WantSettled(t, protocol.Step{Config: with("2")})
		volumes := d.volumesOfVM(t, "shared-nfs")
		if len(volumes) != 2 || strings.Contains(strings.Join(volumes, " "), "base-") || lab.Contents(20000)["efidisk0"] != variables || d.State["status"] != "running" {
			t.Errorf("%s: the VM is %v with %v, want it running with two full copies and its EFI variables", name, d.State["status"], volumes)
		}
	}
}

func TestVMWhoseStorageIsDeletedAfterThePlanKeepsTrackOfItsDisk(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := labWithTemplates(t, version)
		storage, d := lab.Manage(t, "proxmox_storage"), &device{lab.Manage(t, "proxmox_vm"), lab}
		extra := block{"name": "extra", "content": []any{"images"}, "lvmthin": block{"volume_group": "pve", "thin_pool": "extra"}}
		mustRun(t, storage, extra)
		mustRun(t, d.Resource, config(block{"disks": block{"scsi1": block{"storage": "extra", "size_gib": 8}}}))
		lab.Restart(t)
		destroy := d.Save(t, protocol.Step{})
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/storage/extra", nil, nil))
		lab.Restart(t)
		destroy.Apply(t).Errors().WantContains(t, "storage extra was deleted")

		mustRun(t, storage, extra)
		mustRun(t, d.Resource, nil)
		if left := d.volumesOfVM(t, "extra"); len(left) > 0 {
			t.Errorf("the storage still has %v", left)
		}
	})
}

func TestDestroyWarnsOfAStorageThatIsDeletedAfterItsCheck(t *testing.T) {
	t.Parallel()
	lab := labWithTemplates(t, "9.2")
	vm := lab.Manage(t, "proxmox_vm")
	mustRun(t, vm, config(block{"disks": block{"scsi1": block{"storage": "shared-nfs", "size_gib": 8}}}))
	destroy := vm.Save(t, protocol.Step{}) // Without a restart, the apply has the plan's list of storages.
	protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodDelete, "/storage/shared-nfs", nil, nil))
	destroy.Apply(t).Single(t, "destroyed with warnings", "Storage shared-nfs was deleted")
}

// Each destroy outdates the list of guests, so reading it would make the cost of each grow with the cluster.
func TestDestroyChecksItsStoragesWithoutTheListOfGuests(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", idRange)
		vm := lab.Manage(t, "proxmox_vm")
		mustRun(t, vm, config(block{}))
		destroy := vm.Save(t, protocol.Step{})
		lab.Restart(t)
		lists := func() int { return lab.Counters().Snapshot().Requests["GET /cluster/resources"] }
		before := lists()
		if failed := destroy.Apply(t).Errors(); len(failed) > 0 || lists() != before {
			t.Errorf("the destroy has listed the guests %d times: %s", lists()-before, failed)
		}
	})
}

func TestDestroyDoesNotWaitForAStorageThatIsSlowToFail(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", idRange)
		vm := lab.Manage(t, "proxmox_vm")
		mustRun(t, vm, config(block{"disks": block{"scsi1": block{"storage": "shared-nfs", "size_gib": 8}}}))
		// The cluster's list then offers the storage for disks as little as one that is offline.
		protocol.Must(t, lab.Hand.Call(t.Context(), http.MethodPut, "/storage/shared-nfs", byhand.Params{"content": "iso"}, nil))
		lab.InjectFault(t, pvelab.Fault{
			Path: "/nodes/pve1/storage/shared-nfs/content", Times: -1, Delay: 10 * time.Second,
			Status: http.StatusInternalServerError, Text: "storage 'shared-nfs' is not online",
		})
		mustRun(t, vm, nil)
	})
}

func TestVMWhoseStorageWasDestroyedFirstKeepsTrackOfItsDisk(t *testing.T) {
	t.Parallel()
	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := labWithTemplates(t, version)
		storage, d := lab.Manage(t, "proxmox_storage"), &device{lab.Manage(t, "proxmox_vm"), lab}
		extra := block{"name": "extra", "content": []any{"images"}, "lvmthin": block{"volume_group": "pve", "thin_pool": "extra"}}
		mustRun(t, storage, extra)
		mustRun(t, d.Resource, config(block{"disks": block{"scsi1": block{"storage": "extra", "size_gib": 8}}}))
		lab.Restart(t)
		second := d.Save(t, protocol.Step{})
		mustRun(t, storage, extra.With(t, "enabled", false)) // An enabled storage would stay for the VM.
		first := storage.Save(t, protocol.Step{})
		lab.Restart(t)
		first.Apply(t)
		second.Apply(t).Errors().WantContains(t, "storage extra was deleted")
		d.Run(t, protocol.Step{}).Planning.Errors().WantContains(t, "its storage does not exist", "extra")

		mustRun(t, storage, extra)
		mustRun(t, d.Resource, nil)
		if left := d.volumesOfVM(t, "extra"); len(left) > 0 {
			t.Errorf("the storage still has %v", left)
		}
	})
}
