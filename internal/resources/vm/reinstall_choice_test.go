package vm_test

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// data returns the contents of the volume in each slot of VM 20000.
func (d *device) data(t *testing.T) map[string]pvelab.VolumeContents {
	t.Helper()
	contents := map[string]pvelab.VolumeContents{}
	for slot, drive := range d.real(t) {
		for _, volume := range d.lab.Volumes() {
			if volume.ID == volumeIn(drive) && strings.Contains(volume.ID, "vm-20000-disk-") {
				contents[slot] = volume.Contents
			}
		}
	}
	return contents
}

// writeData writes to each volume of VM 20000, and returns their contents.
func (d *device) writeData(t *testing.T) map[string]pvelab.VolumeContents {
	t.Helper()
	config := d.real(t)
	for slot := range d.data(t) {
		protocol.Must(t, d.lab.WriteVolume("pve1", volumeIn(config[slot])))
	}
	return d.data(t)
}

// wantReplaced checks which slots no longer have their earlier contents.
func (d *device) wantReplaced(t *testing.T, before map[string]pvelab.VolumeContents, want ...string) {
	t.Helper()
	after := d.data(t)
	if got := slices.DeleteFunc(slices.Sorted(maps.Keys(before)), func(slot string) bool { return after[slot] == before[slot] }); !slices.Equal(got, want) {
		t.Errorf("the data of %v was replaced, want that of %v", got, want)
	}
}

func TestReinstallKeepsDataDisksUnlessTheyAreErased(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := awaitedVM("1", block{"disks": block{"scsi1": block{"size_gib": 1}, "scsi2": block{"size_gib": 2}}})
	d.apply(t, base)
	d.byHand(t, byhand.Params{"scsi3": "local-lvm:3"})
	before := d.writeData(t)
	d.converge(t, base.With(t, "reinstall.trigger", "2")).WantContains(t, "scsi1: kept", "finds the old data on scsi1, scsi2, scsi3", "reinstall.erase")
	d.wantReplaced(t, before, "scsi0")

	before = d.writeData(t)
	erasing := base.With(t, "reinstall", block{"trigger": "2", "erase": []any{"scsi2", "scsi3"}})
	d.apply(t, erasing)
	d.wantReplaced(t, before)
	d.WantConsistentFinalPlan(t, base.With(t, "reinstall", block{"trigger": "3", "erase": protocol.Unknown}), erasing.With(t, "reinstall.trigger", "3"))
	d.converge(t, erasing.With(t, "reinstall.trigger", "3")).WantContains(t, "scsi3: replaced by an empty disk")
	d.wantReplaced(t, before, "scsi0", "scsi2", "scsi3")
	d.wantDisks(t, "scsi0", "scsi1", "scsi2", "scsi3")
	if disk := d.real(t)["scsi3"]; !strings.HasSuffix(disk, "size=3G") {
		t.Errorf("scsi3 is %s, want its former size", disk)
	}
}

func TestReinstallAsksAboutADiskThatItsTemplateHasToo(t *testing.T) {
	t.Parallel()
	for list, replaced := range map[string][]string{"keep": {"scsi0"}, "erase": {"scsi0", "scsi1"}} {
		t.Run(list, func(t *testing.T) {
			t.Parallel()
			disks := block{"disks": block{"scsi1": block{"size_gib": 2}}}
			d := newVMBeforeExtraDisk(t, "scsi1", disks)
			before, next := d.writeData(t), fromTemplate(9500, disks)
			d.wantPlanError(t, next, "its new source has data for scsi1", "reinstall.keep", "reinstall.erase", "scsi1: local-lvm:base-9500-disk-")
			d.converge(t, next.With(t, "reinstall."+list, []any{"scsi1"}))
			d.wantReplaced(t, before, replaced...)
		})
	}
}

func TestReinstallReplacesADataDiskOnlyForItsOwnNewImage(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := awaitedVM("1", block{"disks": block{"scsi1": block{"import_from": cloudImage}, "scsi2": block{"import_from": cloudImage}, "scsi3": block{"size_gib": 9}}})
	d.apply(t, base)
	before, other := d.writeData(t), unmanagedDisk(t, d, 100, "shared-nfs")
	next := base.With(t, "disks.scsi2.import_from", other)
	d.wantPlanError(t, next.With(t, "disks.scsi3.import_from", other), "its new source has data for scsi3")
	d.converge(t, next)
	d.wantReplaced(t, before, "scsi0", "scsi2")
}

func TestImpossibleEraseIsRejected(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	base := awaitedVM("1", block{"disks": block{"scsi1": block{"size_gib": 1}}})
	d.apply(t, base)
	d.byHand(t, byhand.Params{"scsi3": unmanagedDisk(t, d, 100, "shared-nfs")})
	d.Refresh(t)
	d.wantPlanError(t, base.With(t, "reinstall", block{"trigger": "1", "keep": []any{"scsi1"}, "erase": []any{"scsi1"}}), "scsi1 is in both")
	d.wantPlanError(t, base.With(t, "reinstall", block{"trigger": "2", "erase": []any{"scsi7"}}), "there is no disk scsi7 to erase")
	d.wantPlanError(t, base.With(t, "reinstall", block{"trigger": "2", "erase": []any{"scsi3"}}), "scsi3 cannot be erased")
}

// Earlier releases replaced each disk that reinstall.keep did not list. Their record is the one that reinstall.erase gives.
func TestUnfinishedReinstallWhoseConfigurationNoLongerErases(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		failsAt, trigger string
		replaced         []string
	}{
		"staged and resumed":   {"/status/shutdown", "2", []string{"scsi0"}},
		"staged and reverted":  {"/status/shutdown", "1", nil},
		"swapped and resumed":  {"/status/start", "2", []string{"scsi0", "scsi2"}},
		"swapped and reverted": {"/status/start", "1", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			base := awaitedVM("1", block{"disks": block{"scsi2": block{"size_gib": 1}}})
			d.apply(t, base)
			before := d.writeData(t)
			d.failReinstall(t, base.With(t, "reinstall", block{"trigger": "2", "erase": []any{"scsi2"}}), http.MethodPost, test.failsAt)
			d.converge(t, base.With(t, "reinstall.trigger", test.trigger))
			d.wantReplaced(t, before, test.replaced...)
			d.wantDisks(t, "scsi0", "scsi2")
		})
	}
}

func TestVMThatIsNotProvisionedIsReinstalled(t *testing.T) {
	t.Parallel()
	disks := block{"disks": block{"scsi1": block{"size_gib": 1}}}
	for name, create := range map[string]func(*testing.T, *device){
		"its start has failed": func(t *testing.T, d *device) { t.Helper(); d.createUntilStart(t, fromTemplate(9000, disks)) },
		"its wait has failed":  func(t *testing.T, d *device) { t.Helper(); d.createUntilWait(t, fromTemplate(9000, disks)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			create(t, d)
			before, uid := d.writeData(t), d.State["uid"]
			d.runAsPredicted(t, protocol.Step{Config: fromTemplate(9001, disks)})
			d.State.Want(t, block{"uid": uid, "provisioned": true, "status": "running"})
			d.wantReplaced(t, before, "scsi0")
			d.wantDisks(t, "scsi0", "scsi1")
		})
	}
}

// createUntilWait creates a VM whose guest agent cannot be reached.
func (d *device) createUntilWait(t *testing.T, config block) {
	t.Helper()
	fix := d.lab.InjectFault(t, pvelab.Fault{Path: ".*/20000/agent/ping", Status: http.StatusForbidden, Text: "Permission check failed (/vms/20000, VM.GuestAgent.Audit)"})
	d.Apply(t, config)
	fix()
	d.State.Want(t, block{"provisioned": false})
}
