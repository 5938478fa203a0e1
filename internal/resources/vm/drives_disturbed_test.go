package vm_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/pvelab"
)

func TestVolumesThatChangedAfterThePlanAreLeftForTheNextOne(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := config(block{
			"node": "pve1", "cloud_init": block{"drive_slot": "ide2"},
			"disks": block{
				"scsi1": block{"size_gib": 1, "storage": "local-lvm"},
				"scsi2": block{"size_gib": 1, "storage": "shared-nfs", "format": "raw"},
				"scsi3": block{"import_from": image},
			},
		})
		mustRun(t, d.Resource, vm)
		saved := d.savePlan(t, vm.With(t, "description", "new"))
		d.operate(t, "POST /nodes/pve1/qemu/20000/move_disk", "disk=scsi1", "storage=local-zfs", "delete=1")
		d.operate(t, "POST /nodes/pve1/qemu/20000/move_disk", "disk=scsi2", "storage=shared-nfs", "format=qcow2", "delete=1")
		d.byHand(t, byhand.Params{"delete": "scsi3,ide2"}, byhand.Params{"ide0": "local-lvm:cloudinit"})
		before := d.real(t)
		wantUndisturbed(t, saved.Apply(t))
		d.wantChanged(t, before, "description")
	})
}

func TestBootOrderIsRevertedWhileTheCloudInitDriveMoves(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, config(nil))
		inherited := d.real(t)["boot"]
		mustRun(t, d.Resource, config(block{"boot_order": []any{"ide2", "scsi0"}, "cloud_init": block{"drive_slot": "ide2"}}))
		d.settle(t, config(block{"cloud_init": block{"drive_slot": "ide0"}}))
		d.has(t, map[string]string{"boot": inherited})
	})
}

func TestCloudInitDriveMovesWithoutThePrivilegeForTheBootOrder(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, config(nil))
		d.byHand(t, byhand.Params{"boot": "order=ide2;scsi0"})
		d.onCalls(t, "/20000/config .*boot", func() *http.Response {
			return disturbedResponse(http.StatusForbidden, `{"data":null,"message":"Permission check failed (/vms/20000, VM.Config.Disk)"}`)
		})
		d.settle(t, config(block{"cloud_init": block{"drive_slot": "ide0"}})).WantContains(t, "back into the boot order")
		d.wantCloudInitDrive(t, "ide0", "shared-nfs")
	})
}

func TestTemplateKeepsItsBootOrderWithANewDrive(t *testing.T) {
	t.Parallel()
	withDisturbedTemplate(t, func(t *testing.T, d *disturbedVM) {
		template := block{"name": "debian", "disks": blankDisk, "boot_order": []any{"scsi0"}}
		mustRun(t, d.Resource, template)
		template = template.With(t, `cdrom["ide0"].volume_id`, "none")
		d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/9100/config", Status: http.StatusBadRequest, Text: "injected"})
		d.wantFailure(t, template, "injected")
		d.settle(t, template)
		d.has(t, map[string]string{"boot": "order=scsi0"})

		d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/9100/config", Drop: pvelab.DropAfter})
		d.settle(t, template.With(t, `cdrom["ide1"].volume_id`, "none"))
		d.has(t, map[string]string{"boot": "order=scsi0"})
	})
}

func TestRejectedStepOfAnUpdateIsReportedAndRepeated(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := config(block{"node": "pve1"})
		mustRun(t, d.Resource, vm)
		for _, step := range []struct {
			attribute   string
			value       any
			call, words string
		}{
			{`disks["scsi1"].import_from`, image, "/config .*import-from", "import disks"},
			{"cloud_init.drive_slot", "ide0", "/config .*delete", "cannot remove the cloud-init drive from ide2"},
		} {
			vm = vm.With(t, step.attribute, step.value)
			before := d.real(t)
			d.reject(t, step.call)
			d.wantFailure(t, vm, step.words, "injected")
			d.wantChanged(t, before)
			d.settle(t, vm)
		}
	})
}

func TestVMStaysOnItsNodeIfAnImageCannotBeEjected(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := seedOfVersion("1", "local", "pve1")
		mustRun(t, d.Resource, vm.With(t, `cdrom["ide0"].volume_id`, "local:iso/debian-13.1.0-amd64-netinst.iso"))
		moved := vm.With(t, "node", "pve2").With(t, `cdrom["ide0"].volume_id`, "none")
		d.reject(t, "/config .*ide0.{1,3}none")
		d.wantFailure(t, moved, "cannot eject or remove ide0")
		d.reject(t, "/config .*ide2.{1,3}none")
		d.wantFailure(t, moved, "cannot eject the seed")
		d.wantNodeOf(t, 20000, "pve1")
		d.settle(t, moved)
		d.wantSeedsOn(t, "pve2")
	})
}

func TestNewNameWaitsForABootOnlyWithACloudInitDrive(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		vm      block
		pending []any
	}{
		"inherited drive": {config(nil), []any{"name"}},
		"no drive":        {fresh(block{"disks": blankDisk}), []any{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
				running := test.vm.With(t, "power", "running")
				mustRun(t, d.Resource, running)
				d.settle(t, running.With(t, "name", "renamed"))
				d.State.Want(t, block{"reboot_required": test.pending})
			})
		})
	}
}

func TestCloudInitImageIsRegeneratedAfterALostResponse(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		vm := config(block{"power": "running", "cloud_init": block{"user": "first"}})
		mustRun(t, d.Resource, vm)
		d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPut, Path: ".*/20000/config", Drop: pvelab.DropAfter})
		earlier := len(d.lab.Requests())
		mustRun(t, d.Resource, vm.With(t, "cloud_init.user", "second"))
		regenerates := func(each pvelab.Request) bool {
			return each.Method == http.MethodPut && strings.HasSuffix(each.Path, "/cloudinit")
		}
		if !slices.ContainsFunc(d.lab.Requests()[earlier:], regenerates) {
			t.Error("the running VM keeps its outdated cloud-init image")
		}
	})
}

func TestCertificatesAreEnrolledAfterALostResponse(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		mustRun(t, d.Resource, config(nil))
		d.lab.InjectFault(t, pvelab.Fault{Method: http.MethodPost, Path: ".*/20000/config", Drop: pvelab.DropAfter})
		d.settle(t, secureBoot("2023k", nil))
		d.wantCertificates(t, true)
	})
}

func TestRevertedBootOrderWithANewDriveIsThatOfANewClone(t *testing.T) {
	t.Parallel()
	withDisturbedVM(t, func(t *testing.T, d *disturbedVM) {
		withDrive := config(block{"cdrom": block{"ide0": block{"volume_id": "none"}}})
		mustRun(t, d.Resource, withDrive)
		ofNewClone := d.real(t)["boot"]
		mustRun(t, d.Resource, nil)

		mustRun(t, d.Resource, config(block{"boot_order": []any{"net0", "scsi0"}}))
		d.settle(t, withDrive)
		d.has(t, map[string]string{"boot": ofNewClone})
	})
}
