package vm_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestAttach reattaches a detached volume, with its data.
func TestAttach(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	with := func(disks block) block {
		disks["scsi0"] = block{}
		return config(block{"power": nil, "disks": disks})
	}
	d.wantPlanError(t, with(block{"scsi1": block{"attach": "local-lvm:vm-9999-disk-0"}}), "is not an unused volume of the VM", "It has no unused volumes")
	d.apply(t, with(block{"scsi1": block{"size_gib": 1, "storage": "local-lvm"}}))
	d.awaitBoot(t)
	d.apply(t, with(block{}))
	const volume = "local-lvm:vm-20000-disk-0"
	d.has(t, map[string]string{"scsi1": "", "unused0": volume})
	d.wantPlanError(t, with(block{"scsi2": block{"attach": "local-lvm:vm-9999-disk-0"}}), "is not an unused volume of the VM", "Its unused volumes are: "+volume)
	d.wantPlanError(t, with(block{"scsi2": block{"attach": volume, "size_gib": 2}}), "Cannot change size_gib of scsi2 while attaching", "and apply to attach the volume")
	d.wantPlanError(t, config(block{"power": nil, "disks": block{"scsi0": block{"attach": volume}}}), "scsi0 already has a volume")

	d.apply(t, with(block{"scsi2": block{"attach": volume, "ssd": true}}))
	d.has(t, map[string]string{"scsi2": volume + ",iothread=1,size=1G,ssd=1", "unused0": ""})
	d.apply(t, with(block{"scsi2": block{"attach": volume, "size_gib": 2, "ssd": true}}))
	d.apply(t, with(block{"scsi2": block{"attach": volume, "size_gib": 2, "ssd": true, "storage": "shared-nfs"}}))
	d.has(t, map[string]string{"scsi2": "shared-nfs:20000/vm-20000-disk-1.qcow2,iothread=1,size=2G,ssd=1", "unused0": ""})
	if plan, diagnostics := d.Plan(t, nil); plan == nil {
		t.Errorf("the attached disk blocks the VM's destroy: %s", diagnostics)
	}
}

// TestPendingDiskBlocksDestroy checks that a manually added disk counts as unknown even while it is only
// pending.
func TestPendingDiskBlocksDestroy(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"power": nil}))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"ide1": "local-lvm:1"}))
	if diagnostics := d.Refresh(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	if waits := fmt.Sprint(d.State["reboot_required"]); waits != "[ide1]" {
		t.Fatalf("precondition: reboot_required is %s, want [ide1]", waits)
	}
	if plan, diagnostics := d.Plan(t, nil); plan != nil || !strings.Contains(diagnostics.String(), "ide1=local-lvm:vm-20000-disk-0") {
		t.Errorf("got %s, want the destroy to be rejected because of ide1", diagnostics)
	}
}

// TestDisksOfARunningVM checks that disk changes apply in place, without pending changes or a
// restart.
func TestDisksOfARunningVM(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	with := func(disks block) block {
		disks["scsi0"] = block{}
		return config(block{"power": nil, "disks": disks, "cpu": block{"cores": 2}})
	}
	d.apply(t, with(block{}))
	started := d.uptimeTask(t)
	d.awaitBoot(t)
	d.apply(t, with(block{
		"scsi1": block{"size_gib": 1, "storage": "local-lvm", "limits": block{"iops": 100}}, "scsi2": block{"size_gib": 1, "storage": "shared-nfs", "on_removal": "destroy"},
	}))
	d.has(t, map[string]string{"scsi1": "local-lvm:vm-20000-disk-0,iops=100,iothread=1,size=1G", "scsi2": "shared-nfs:20000/vm-20000-disk-1.qcow2,iothread=1,size=1G"})
	d.apply(t, with(block{
		"scsi1": block{"size_gib": 3, "storage": "shared-nfs", "format": "qcow2"}, "scsi2": block{"size_gib": 1, "on_removal": "destroy"},
	}))
	d.has(t, map[string]string{"scsi1": "shared-nfs:20000/vm-20000-disk-2.qcow2,iothread=1,size=3G", "unused0": ""})
	d.apply(t, with(block{}))
	d.has(t, map[string]string{"scsi1": "", "scsi2": "", "unused0": "shared-nfs:20000/vm-20000-disk-2.qcow2"})
	if waits := d.State["reboot_required"].([]any); len(waits) != 0 {
		t.Errorf("reboot_required is %v, want it empty", waits)
	}
	if again := d.uptimeTask(t); again != started {
		t.Errorf("the VM was restarted: its last start task changed from %s to %s", started, again)
	}
	boot := d.real(t)["scsi0"]
	d.apply(t, config(block{"power": nil, "disks": block{}, "cpu": block{"cores": 2}}))
	d.has(t, map[string]string{"scsi0": boot})
}

// TestManuallyStartedVMIsRestarted checks that a manually started VM is restarted for pending
// changes, although power is configured as stopped and not enforced.
func TestManuallyStartedVMIsRestarted(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"reboot": "auto"}))
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "start"))
	d.lab.NextRun(t)
	d.Refresh(t)
	protocol.Must(t, d.applyWithoutErrors(t, config(block{"reboot": "auto", "cpu": block{"cores": 3}})))
	d.Refresh(t)
	if waits := fmt.Sprint(d.State["reboot_required"]); waits != "[]" || d.State["status"] != "running" {
		t.Errorf("status is %v and reboot_required is %s, want running and []", d.State["status"], waits)
	}
}

// TestDevicesThatCannotBeRemoved covers removals that PVE would accept silently.
func TestDevicesThatCannotBeRemoved(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	all := block{
		"boot_order": []any{"scsi0"}, "disks": block{"scsi0": block{}, "scsi1": block{"size_gib": 1, "storage": "local-lvm"}},
		"network": block{"net0": block{}, "net1": block{"bridge": "vmbr1"}}, "cloud_init": block{"user": "ops"},
	}
	with := func(changes block) block {
		changed := maps.Clone(all)
		maps.Copy(changed, changes)
		return config(changed)
	}
	drive := block{"ide2": block{"volume_id": "none"}}
	d.wantPlanError(t, with(block{"cdrom": drive}), "ide2 is the cloud-init drive and cannot be removed", "use seed instead")
	d.apply(t, config(all))
	d.wantPlanError(t, with(block{"cdrom": drive}), "ide2 is the cloud-init drive and cannot be removed", "use seed instead")
	// A setting that is no longer configured removes no device, and blocks none of the other
	// changes.
	d.apply(t, with(block{"cloud_init": nil, "boot_order": []any{"scsi1"}, "network": block{"net0": block{"link_down": true}}}))
	d.has(t, map[string]string{"ciuser": "", "ide2": "shared-nfs:20000/vm-20000-cloudinit.qcow2,media=cdrom,size=4M", "net1": ""})
	d.try(t, with(block{"cloud_init": nil, "boot_order": []any{"scsi1"}, "disks": block{"scsi1": block{}}, "cdrom": drive})).WantContains(t, "An inherited device will be removed: scsi0")
	d.has(t, map[string]string{"scsi0": "", "ide2": "none,media=cdrom"})
}

// TestResizeSurvivesPendingChanges checks that a pending disk change, which contains the old size,
// does not undo a resize.
func TestResizeSurvivesPendingChanges(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	with := func(size int, cache string) block {
		return config(block{"power": nil, "disks": block{"scsi0": block{"size_gib": size, "cache": cache}}})
	}
	d.apply(t, with(5, "none"))
	d.apply(t, with(5, "writeback"))
	if waits := fmt.Sprint(d.State["reboot_required"]); waits != "[scsi0]" {
		t.Fatalf("precondition: reboot_required is %s, want [scsi0]", waits)
	}
	started := d.uptimeTask(t)
	d.apply(t, with(7, "writeback"))
	if again := d.uptimeTask(t); again != started {
		t.Errorf("the VM was restarted: its last start task changed from %s to %s", started, again)
	}
	protocol.Must(t, d.lab.Hand.Power(t.Context(), 20000, "stop"))
	if diagnostics := d.Refresh(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	d.apply(t, with(7, "writeback"))
	grown := d.real(t)["scsi0"]
	if !strings.Contains(grown, "size=7G") || !strings.Contains(grown, "cache=writeback") {
		t.Errorf("scsi0 is %s, want size=7G and cache=writeback", grown)
	}

	// If that has already happened, growing the disk to its actual size changes nothing.
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"scsi0": strings.Replace(grown, "size=7G", "size=5G", 1)}))
	if diagnostics := d.Refresh(t); len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	d.apply(t, with(7, "writeback"))
	d.has(t, map[string]string{"scsi0": grown})
}

// uptimeTask returns the last task that started the guest.
func (d *device) uptimeTask(t *testing.T) string {
	t.Helper()
	var tasks []struct {
		UPID string `json:"upid"`
	}
	protocol.Must(t, d.lab.Hand.Call(t.Context(), "GET", "/nodes/pve1/tasks", byhand.Params{"typefilter": "qmstart"}, &tasks))
	if len(tasks) == 0 {
		t.Fatal("found no qmstart task")
	}
	return tasks[0].UPID
}

// awaitBoot waits for the guest's operating system, which hot-unplugging requires.
func (d *device) awaitBoot(t *testing.T) {
	t.Helper()
	for range 1000 {
		if d.lab.Hand.Call(t.Context(), "POST", fmt.Sprintf("/nodes/pve1/qemu/%v/agent/ping", d.State["vmid"]), nil, nil) == nil {
			return
		}
	}
	t.Fatal("the guest agent never responded")
}

// TestRejectedChangeIsReverted covers a change that PVE rejects on a running VM, which would
// otherwise stay pending until the VM is stopped.
func TestRejectedChangeIsReverted(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	disks := block{"scsi0": block{}, "scsi1": block{"size_gib": 1, "storage": "local-lvm"}}
	d.apply(t, config(block{"power": nil, "disks": disks, "boot_order": []any{"scsi0", "scsi1"}}))
	d.awaitBoot(t)
	diagnostics := d.try(t, config(block{"power": nil, "disks": block{"scsi0": block{}}, "boot_order": []any{"scsi0"}}))
	if !strings.Contains(diagnostics.String(), "can't unplug bootdisk 'scsi1'") {
		t.Fatalf("got %s, want PVE's error about unplugging the boot disk", diagnostics)
	}
	var pending []map[string]any
	protocol.Must(t, d.lab.Hand.Call(t.Context(), "GET", "/nodes/pve1/qemu/20000/pending", nil, &pending))
	for _, each := range pending {
		if each["pending"] != nil || each["delete"] != nil {
			t.Errorf("still pending: %v", each)
		}
	}
	d.has(t, map[string]string{"scsi1": "local-lvm:vm-20000-disk-0,iothread=1,size=1G", "boot": "order=scsi0;scsi1"})
}

// TestDisabledOptionIsOmittedOnUnsupportedBus checks that a disabled option is omitted on a bus that lacks it: PVE rejects
// even ssd=0 for a virtio disk.
func TestDisabledOptionIsOmittedOnUnsupportedBus(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	d.apply(t, config(block{"disks": block{"scsi0": block{}, "virtio0": block{"size_gib": 1, "storage": "local-lvm", "ssd": false}}}))
	d.has(t, map[string]string{"virtio0": "local-lvm:vm-20000-disk-0,iothread=1,size=1G"})
}
