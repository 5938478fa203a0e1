package image_test

import (
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

const (
	firstISO  = "local:iso/v1.iso"
	secondISO = "local:iso/v2.iso"
)

func release(name string) protocol.Object {
	return iso(protocol.Object{"url": "https://images.example.com/" + name})
}

// inserted is an ISO image in the drive ide2 of a guest, which does not boot from that drive.
type inserted struct {
	lab          *protocol.Lab
	image, guest *protocol.Resource
	config       protocol.Object
}

func insert(t *testing.T, resource string) inserted {
	t.Helper()
	lab := newGuestLab(t)
	in := inserted{lab, lab.Manage(t, kind), lab.Manage(t, resource), protocol.Object{
		"name": "nas", "boot_order": []any{"scsi0"}, "disks": protocol.Object{"scsi0": protocol.Object{"size_gib": 1}},
		"cdrom": protocol.Object{"ide2": protocol.Object{"volume_id": firstISO}},
	}}
	run(t, in.image, release("v1.iso"), protocol.Create)
	run(t, in.guest, in.config, protocol.Create)
	return in
}

// edit plans both resources in one run, and applies them in the CLI's order.
func (in inserted) edit(t *testing.T, image, guest protocol.Object) protocol.Diagnostics {
	t.Helper()
	in.lab.Restart(t)
	first, second := in.image.Save(t, protocol.Step{Config: image}), in.guest.Save(t, protocol.Step{Config: guest})
	if first.Verb == protocol.Refused || second.Verb == protocol.Refused {
		t.Fatal(first.Planning, second.Planning)
	}
	in.lab.Restart(t)
	if len(first.Apply(t).Errors()) == 0 {
		second.Apply(t)
	}
	return append(first.Diagnostics(), second.Diagnostics()...)
}

func (in inserted) wantEdited(t *testing.T, image, guest protocol.Object) {
	t.Helper()
	if failed := in.edit(t, image, guest).Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	in.image.WantSettled(t, protocol.Step{Config: image})
	in.guest.WantSettled(t, protocol.Step{Config: guest})
}

// wantDrive checks the medium that ide2 has now, and the keys with a pending change.
func (in inserted) wantDrive(t *testing.T, medium, pending string) {
	t.Helper()
	var entries []struct {
		Key            string
		Value, Pending any
		Delete         int
	}
	protocol.Must(t, in.lab.Hand.Call(t.Context(), http.MethodGet, "/nodes/pve1/qemu/"+in.guest.State["id"].(string)+"/pending", nil, &entries))
	var drive, keys string
	for _, each := range entries {
		if each.Key == "ide2" {
			drive, _, _ = strings.Cut(each.Value.(string), ",")
		}
		if each.Pending != nil || each.Delete != 0 {
			keys += each.Key
		}
	}
	if drive != medium || keys != pending {
		t.Errorf("ide2 has %q and %q is pending, want %q and %q", drive, keys, medium, pending)
	}
}

func TestANewVersionOfAnInsertedImageTakesOneApply(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"proxmox_vm", "proxmox_template"} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			in := insert(t, resource)
			in.wantEdited(t, release("v2.iso"), in.config.With(t, "cdrom.ide2.volume_id", secondISO))
			in.wantDrive(t, secondISO, "")
			wantFiles(t, in.lab, "iso/v", secondISO)
		})
	}
}

func TestAnInsertedImageIsRemovedInOneApply(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		in := insert(t, "proxmox_vm")
		in.wantEdited(t, nil, in.config.With(t, "cdrom.ide2.volume_id", "none"))
		in.wantDrive(t, "none", "")
		wantFiles(t, in.lab, "iso/v")
	})
	protocol.OnFakeClock(t, func(t *testing.T) {
		in := insert(t, "proxmox_vm")
		in.wantEdited(t, nil, in.config.With(t, "cdrom", nil))
		in.wantDrive(t, "none", "ide2")
		wantFiles(t, in.lab, "iso/v")
	})
}

func TestEjectingKeepsThePendingRemovalOfADrive(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		in := insert(t, "proxmox_vm")
		protocol.Must(t, in.lab.Hand.Configure(t.Context(), 20000, byhand.Params{"delete": "ide2"}))
		run(t, in.image, nil, protocol.Delete)
		in.wantDrive(t, "none", "ide2")
	})
}

func TestAnImageStaysInTheDriveOfAVMThatKeepsIt(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		in := insert(t, "proxmox_vm")
		in.edit(t, nil, in.config).Single(t, "it is in use", "VM 20000", `volume_id = "none"`)
		in.wantDrive(t, firstISO, "")

		// No VM loses the image while another one keeps it from being deleted.
		protocol.Must(t, in.lab.Hand.CreateVM(t.Context(), "pve1", 300, byhand.Params{"ide2": firstISO + ",media=cdrom"}))
		in.edit(t, nil, in.config.With(t, "cdrom", nil)).Errors().Single(t, "it is in use", "VM 300")
		in.wantDrive(t, firstISO, "")
		wantFiles(t, in.lab, "iso/v", firstISO)
	})
}

func TestAnImageThatKeepsItsNameIsInsertedAgain(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		in := insert(t, "proxmox_vm")
		in.edit(t, release("new/v1.iso"), in.config).Single(t, "A running VM gets another image in its drive", "ide2")
		in.wantDrive(t, firstISO, "")
		in.guest.WantSettled(t, protocol.Step{Config: in.config})

		_, err := in.lab.Faults().AddTask(pvelab.TaskFault{Type: "download", Exit: "download failed: exit code 4"})
		protocol.Must(t, err)
		in.edit(t, release("newer/v1.iso"), in.config).WantContains(t, "download failed", "stay empty until the next apply")
		in.wantDrive(t, "none", "")
		in.wantEdited(t, release("newer/v1.iso"), in.config)
		in.wantDrive(t, firstISO, "")
	})
}

func TestAnImageIsInsertedAlthoughTheGuestClosesTheTray(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		in := insert(t, "proxmox_vm")
		in.lab.InjectFault(t, pvelab.Fault{
			Method: http.MethodPut, Path: "/nodes/pve1/qemu/20000/config", Skip: 2, Status: http.StatusBadRequest, // Two writes eject it.
			Text: "hotplug problem - VM 20000 qmp command 'blockdev-insert-medium' failed - Tray of the device is not open",
		})
		in.wantEdited(t, release("new/v1.iso"), in.config)
		in.wantDrive(t, firstISO, "")
	})
}

func TestAnImageThatQEMUDoesNotReleaseIsKept(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		in := insert(t, "proxmox_vm")
		in.lab.Faults().HoldMedia(20000, true)
		in.edit(t, nil, in.config.With(t, "cdrom", nil)).Errors().Single(t, "eject the image from VM 20000")
		in.wantDrive(t, firstISO, "")
		wantFiles(t, in.lab, "iso/v", firstISO)
	})
}
