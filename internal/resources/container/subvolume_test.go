package container_test

import (
	"maps"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// stoppedWith configures a stopped container with one mount point.
func stoppedWith(storage string, size float64, extra object) object {
	config := placed(object{"node": "pve1", "power": "stopped", "mount_points": object{"mp0": data(object{"storage": storage, "size_gib": size})}})
	maps.Copy(config, extra)
	return config
}

func TestReinstallCannotKeepASubvolumeInADirectory(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"dir", "btrfs"} {
		lab := labWithVersion(t, "9.2")
		guest := lab.Manage(t, "proxmox_container")
		with := func(storage, trigger string) object {
			return stoppedWith(storage, 0, object{"reinstall": object{"trigger": trigger}})
		}
		storage := lab.DiskStorage(kind)
		apply(t, guest, with(storage, "a"))
		wantRefused(t, guest, with(storage, "b"), "reinstall", "in reinstall.erase")
		run(t, guest, protocol.Step{Config: with(storage, "erased").With(t, "reinstall.erase", []any{"mp0"})})
		guest.State.At(t, "reinstallation").Want(t, object{"mp0": "rebuilt"})
		apply(t, guest, with("local-zfs", "erased"))
		apply(t, guest, with("local-zfs", "b"))
	}
}

func TestSubvolumeInADirectoryGetsNoSize(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"dir", "btrfs"} {
		lab := labWithVersion(t, "9.2")
		guest, storage := lab.Manage(t, "proxmox_container"), lab.DiskStorage(kind)
		apply(t, guest, stoppedWith(storage, 0, nil))
		wantRefused(t, guest, stoppedWith(storage, 1, nil), "mount_points.mp0.size_gib", "Cannot give mp0 a size")
		wantRefused(t, guest, stoppedWith("local-lvm", 1, nil), "mount_points.mp0.size_gib", "Cannot give mp0 a size")
		apply(t, guest, stoppedWith("local-zfs", 0, nil))
		apply(t, guest, stoppedWith("local-lvm", 1, nil))
		wantEmpty(t, lab, guest, stoppedWith("local-lvm", 1, nil))
	}
}

func TestUnlimitedVolumeIsNotCopiedToLVM(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	do(t, lab, "POST", "/nodes/pve1/lxc", "vmid", "100", "ostemplate", oldTemplate, "rootfs", "local-zfs:2", "mp0", "local-zfs:0,mp=/data,backup=1")
	do(t, lab, "POST", "/nodes/pve1/vzdump", "vmid", "100", "storage", "local")
	listed, _ := do(t, lab, "GET", "/nodes/pve1/storage/local/content", "content", "backup", "vmid", "100").([]any)
	backup, _ := listed[0].(map[string]any)
	for name, source := range map[string]any{"restore_from": backup["volid"], "clone_from": 100} {
		guest := lab.Manage(t, "proxmox_container")
		with := func(storage string, mounts any) object {
			return object{"hostname": "copy", "node": "pve1", "power": "stopped", name: source, "root_volume": object{"storage": storage}, "mount_points": mounts}
		}
		sized := object{"mp0": data(nil)}
		wantRefused(t, guest, with("local-lvm", nil), name, "mp0 has no size limit")
		wantRefused(t, guest, with("local-lvm", sized), name, "mp0 has no size limit")
		apply(t, guest, with("local-zfs", sized))
		wantEmpty(t, lab, guest, with("local-zfs", sized))
	}
}

func TestLinkedClonesOnBtrfs(t *testing.T) {
	t.Parallel()
	for size, links := range map[float64]bool{0: false, 1: true} {
		lab := protocol.NewLabOf(t, pvelab.Options{Speed: fast}, provider.New("test")(), "full", object{
			"vmid_range": object{"first": 20000, "last": 29999}, "template_range": object{"first": 9100, "last": 9199},
		})
		template, clone := lab.Manage(t, "proxmox_container"), lab.Manage(t, "proxmox_container")
		config := placed(object{"vmid": 9100, "node": "pve1", "as_template": true, "root_volume": object{"storage": lab.DiskStorage("btrfs"), "size_gib": size}})
		linked := object{"hostname": "clone", "power": "stopped", "clone_from": 9100, "linked_clone": true}
		planned, diagnostics := template.Plan(t, config)
		if planned == nil {
			t.Fatal(diagnostics)
		}
		if !links {
			wantRefused(t, clone, linked, "linked_clone", "subvolume")
		}
		planned.Apply(t)
		lab.NextRun(t)
		if links {
			apply(t, clone, linked)
		} else {
			wantRefused(t, clone, linked, "linked_clone", "subvolume")
		}
	}
}

func TestGrowthWithinWhatLVMRounded(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	for _, sizes := range [][]float64{{17, 18, 20, 21}, {25, 28}} {
		for _, mib := range sizes {
			apply(t, guest, stoppedWith("local-lvm", mib/1024, nil))
			wantEmpty(t, lab, guest, stoppedWith("local-lvm", mib/1024, nil))
		}
	}
}

func TestRevertingUndoesAnUnfinishedReinstall(t *testing.T) {
	t.Parallel()
	failure := func(method, path string) pvelab.Fault {
		return pvelab.Fault{Method: method, Path: guestPath + path}
	}
	for name, test := range map[string]struct {
		fault    pvelab.Fault
		reverted object
	}{
		"nothing was moved":    {fault: failure(http.MethodPost, "/move_volume")},
		"a volume was moved":   {fault: failure(http.MethodDelete, "")},
		"reinstall is removed": {failure(http.MethodDelete, ""), object{"reinstall": nil}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lab := labWithVersion(t, "9.2")
			guest := lab.Manage(t, "proxmox_container")
			apply(t, guest, keeping(object{"power": nil}))
			before := lab.Contents(20000)
			failReinstall(t, lab, guest, keeping(object{"power": nil}), test.fault)

			step := protocol.Step{Config: keeping(test.reverted).With(t, "power", nil)}
			saved := guest.Run(t, step)
			if failed := saved.Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			if after := lab.Contents(20000); !maps.Equal(after, before) || vmids(t, lab) != "[{20000}]" || statusOf(t, lab) != "running" {
				t.Errorf("containers %s, status %v, data %v; want only 20000, running, with %v", vmids(t, lab), statusOf(t, lab), after, before)
			}
			saved.Planning.WantContains(t, "is undone by this apply")
			guest.WantSettled(t, step)
		})
	}
}

// A destroy that fails halfway leaves a configuration without its root volume.
func TestRevertingFinishesAReinstallThatDeletedAVolume(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest, changed := reinstalled(t, lab)
	before := lab.Contents(20000)
	failReinstall(t, lab, guest, changed, destroyingOld)
	do(t, lab, "DELETE", "/nodes/pve1/storage/local-lvm/content/vm-20000-disk-0")

	saved := guest.Run(t, protocol.Step{Config: keeping(nil)})
	saved.Planning.WantContains(t, "is finished by this apply")
	wantRebuilt(t, lab, before)
}

func TestOvercommittedThinPoolIsNotCalledFull(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "100", "scsi0", "local-lvm:1000")
	plan, diagnostics := lab.Manage(t, "proxmox_container").Plan(t, placed(object{"node": "pve1"}))
	if plan == nil {
		t.Fatal(diagnostics)
	}
	do(t, lab, "DELETE", "/nodes/pve1/storage/local/content/"+oldTemplate)
	failed := plan.Apply(t).Errors()
	if failed.WantContains(t, "does not exist"); failed.Contains("the storage is full") {
		t.Errorf("the storage is called full: %s", failed)
	}
}

func TestUndoneReinstallRestoresHAAndReplication(t *testing.T) {
	t.Parallel()
	lab := labWithVersion(t, "9.2")
	guest := lab.Manage(t, "proxmox_container")
	with := func(template string) object {
		return placed(object{
			"node": "pve1", "template": template, "root_volume": object{"storage": "local-zfs", "size_gib": 1.0},
			"reinstall": object{}, "ha": object{}, "replication": object{"pve2": object{}},
		})
	}
	apply(t, guest, with(oldTemplate))
	do(t, lab, "POST", "/cluster/replication", "id", "20000-7", "type", "local", "target", "pve3")
	before := lab.Contents(20000)
	lab.InjectFault(t, pvelab.Fault{Method: http.MethodDelete, Path: guestPath, Status: http.StatusInternalServerError, Text: "not now"})
	guest.Run(t, protocol.Step{Config: with(newTemplate)}).Applying.Errors().WantContains(t, "not now")

	step := protocol.Step{Config: with(oldTemplate)}
	if failed := guest.Run(t, step).Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	guest.WantSettled(t, step)
	jobs, _ := do(t, lab, "GET", "/cluster/replication").([]any)
	ha, _ := do(t, lab, "GET", "/cluster/ha/resources/ct:20000").(map[string]any)
	if len(jobs) != 2 || ha["state"] != "started" || statusOf(t, lab) != "running" || !maps.Equal(lab.Contents(20000), before) {
		t.Errorf("jobs %v, HA %v, status %v, data %v; want both jobs and the running container with %v", jobs, ha, statusOf(t, lab), lab.Contents(20000), before)
	}
}
