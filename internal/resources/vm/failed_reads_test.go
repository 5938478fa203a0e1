package vm_test

import (
	"net/http"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/pvelab"
)

// wantNoWriteWhicheverReadFails repeats an apply that must be refused, and fails another of its reads each time.
// In the last round no read fails, and the error must name the reason.
func (d *device) wantNoWriteWhicheverReadFails(t *testing.T, plan *protocol.Plan, reason string) {
	t.Helper()
	d.wantNoWriteIfReadsFail(t, ".*", plan.Apply, reason)
}

// wantNoWriteIfReadsFail is [device.wantNoWriteWhicheverReadFails] for the reads that match a path.
func (d *device) wantNoWriteIfReadsFail(t *testing.T, path string, apply func(testing.TB) protocol.Diagnostics, reason string) {
	t.Helper()
	stored, earlier := *d.Resource, len(d.lab.Requests())
	fault := pvelab.Fault{Method: http.MethodGet, Path: path, Status: http.StatusBadRequest, Text: "injected"}
	for ; ; fault.Skip++ {
		*d.Resource = stored
		d.lab.Elsewhere(t)
		id, err := d.lab.Faults().Add(fault)
		protocol.Must(t, err)
		said := apply(t).Errors()
		hits := d.lab.Faults().Hits(id)
		d.lab.Faults().Remove(id)
		writes := slices.DeleteFunc(d.lab.Requests()[earlier:], func(each pvelab.Request) bool { return each.Method == http.MethodGet })
		if len(writes) > 0 || len(said) == 0 {
			t.Fatalf("want an error and no writes if read %d fails, got %v and: %s", fault.Skip+1, writes, said)
		}
		if hits == 0 {
			said.WantContains(t, reason)
			return
		}
	}
}

// lastPlan returns a plan that its apply does not repeat, so only the apply's own checks see later changes.
func (d *device) lastPlan(t *testing.T, config block) *protocol.Plan {
	t.Helper()
	d.lab.Restart(t)
	plan, said := d.Plan(t, config)
	if plan == nil {
		t.Fatal(said)
	}
	return plan
}

// A single VM that cannot be read, as on an offline node, only causes a warning in the plan.
func TestLUNIsNotAttachedIfTheVMsCannotBeListed(t *testing.T) {
	t.Parallel()
	d := withSAN(t)
	mustRun(t, d.Resource, config(block{"node": "pve1"}))
	plan := d.lastPlan(t, onLUN(nil, nil))
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{"scsi0": firstLUN}))
	d.wantNoWriteIfReadsFail(t, "/cluster/resources", plan.Apply, "VM 100")
}

func TestHeldVolumeInUseIsNotAttachedWhicheverReadFails(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "local-lvm")
	plan := d.lastPlan(t, userOfHeldVolume(volid, nil))
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{"scsi0": volid}))
	d.wantNoWriteWhicheverReadFails(t, plan, "VM 100")
}

func TestMovedHeldVolumeIsNotDestroyedWhicheverReadFails(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "local-lvm")
	mustRun(t, d.Resource, userOfHeldVolume(volid, nil))
	plan := d.lastPlan(t, nil)
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20050/move_disk",
		byhand.Params{"disk": "scsi1", "storage": "local-zfs"}))
	d.wantNoWriteWhicheverReadFails(t, plan, "moved")
}

// The privileges stay readable: without them, a volume that is not listed does not count as missing.
func TestVMWhoseReplacementLacksItsVolumeStaysIfAReadFails(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "local-lvm")
	vm := userOfHeldVolume(volid, nil)
	mustRun(t, d.Resource, vm.With(t, "disks", nil))
	saved := d.Save(t, protocol.Step{Config: vm, Replace: true})
	protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", volid))
	replace := func(t testing.TB) protocol.Diagnostics {
		attempt := *saved
		return attempt.Apply(t)
	}
	d.wantNoWriteIfReadsFail(t, "/(nodes|cluster|storage).*", replace, "no longer exists on its storage")
}

func TestUnmanagedDiskIsNotDestroyedWhicheverReadFails(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	mustRun(t, d.Resource, config(nil))
	plan := d.lastPlan(t, nil)
	d.byHand(t, byhand.Params{"scsi5": "local-lvm:1"})
	d.wantNoWriteWhicheverReadFails(t, plan, "scsi5")
}

func TestNamesakeOfAnOldDiskIsNotDeletedWhicheverReadFails(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	d := newDevice(t, "9.2")
	mustRun(t, d.Resource, awaitedVM("1", nil))
	d.applyUnready(t, awaitedVM("2", nil))
	plan := d.lastPlan(t, awaitedVM("2", nil))
	// A new volume gets the old disk's name. A second one fills unused0 for a while, so it also gets its slot.
	d.byHand(t, byhand.Params{"delete": "unused1"}, byhand.Params{"scsi5": "local-lvm:1"}, byhand.Params{"scsi6": "local-lvm:1"})
	d.byHand(t, byhand.Params{"delete": "scsi6"}, byhand.Params{"delete": "scsi5"}, byhand.Params{"delete": "unused0"})
	d.wantNoWriteWhicheverReadFails(t, plan, "no longer proven")
	d.wantUnused(t, firstDisk)
}

func TestRestoredVMKeepsASeedThatCannotBeRead(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, seeded(nil, nil))
		copied := d.besideInLab(t, "proxmox_vm")
		plan := copied.lastPlan(t, block{"name": "copy", "vmid": 20001, "node": "pve1", "power": "stopped", "restore_from": d.backUp(t, 20000)})
		d.reject(t, "GET .*/storage/seeds/content")
		plan.Apply(t).WantContains(t, "cannot read the seed in ide2")
		if got := volumeIn(copied.real(t)["ide2"]); got != d.image(t) {
			t.Errorf("ide2 has %q, want the seed", got)
		}
	})
}
