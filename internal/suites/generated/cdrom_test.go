package generated_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestDiskInACDROMDrive imports a VM that has another guest's disk in two drives.
func TestDiskInACDROMDrive(t *testing.T) {
	t.Parallel()
	const disk = "local-lvm:vm-110-disk-0"
	lab := newLab(t)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 110, byhand.Params{"scsi0": "local-lvm:1"}))
	create(t, lab, "qemu", 20000)
	protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{"ide0": disk + ",media=cdrom", "ide2": disk + ",media=cdrom"}))
	vm := objecttest.Imported(t, lab, "proxmox_vm", "20000")
	config := vm.Generated(t)
	if run := vm.Run(t, protocol.Step{Config: config}); run.Verb != protocol.NoOp || len(run.Diagnostics()) > 0 {
		t.Fatalf("the plan is %s: %s", run.Verb, run.Diagnostics())
	}

	drive := protocol.Object{"volume_id": disk}
	config["cdrom"] = protocol.Object{"ide2": drive}
	config["name"], config["boot_order"] = "renamed", nil
	objecttest.Settle(t, lab, vm, config)

	const rejected = "Only an ISO image can be inserted"
	vm.Save(t, protocol.Step{Config: config, Replace: true}).Planning.Errors().WantContains(t, rejected)
	for _, volume := range []string{disk, "local-lvm:1", "local-lvm:cloudinit"} {
		inserting := objecttest.With(config, protocol.Object{"cdrom": protocol.Object{"ide2": drive, "sata0": protocol.Object{"volume_id": volume}}})
		vm.Save(t, protocol.Step{Config: inserting}).Planning.Errors().Single(t, rejected, volume)
		template := protocol.Object{"name": "base", "node": "pve1", "cdrom": protocol.Object{"ide2": protocol.Object{"volume_id": volume}}}
		lab.Manage(t, "proxmox_template").Save(t, protocol.Step{Config: template}).Planning.Errors().WantContains(t, rejected)
	}

	if failed := vm.Run(t, protocol.Step{}).Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	if volumes, err := lab.Do(http.MethodGet, "/nodes/pve1/storage/local-lvm/content", nil); !strings.Contains(fmt.Sprint(volumes), disk) {
		t.Errorf("%s is gone after the destroy: %v, %v", disk, volumes, err)
	}
}

// PVE neither deletes a VM's own volume in a CD-ROM drive, nor lists it as unused once it is ejected.
func TestOwnDisksInCDROMDrivesAreKept(t *testing.T) {
	t.Parallel()
	lab := newLab(t)
	create(t, lab, "qemu", 20000)
	names := map[string]string{"ide0": "vm-20000-disk-7", "ide1": "vm-20000-disk-8", "ide2": "vm-20000-disk-9"}
	for slot, name := range names {
		objecttest.Post(t, lab, "/nodes/pve1/storage/local-lvm/content", byhand.Params{"vmid": 20000, "filename": name, "size": "1G"})
		protocol.Must(t, lab.Hand.Configure(t.Context(), 20000, byhand.Params{slot: "local-lvm:" + name + ",media=cdrom"}))
	}
	vm := objecttest.Imported(t, lab, "proxmox_vm", "20000")
	config := vm.Generated(t)
	config["name"], config["boot_order"] = "renamed", nil
	objecttest.Settle(t, lab, vm, config)

	config["cdrom"] = protocol.Object{"ide1": protocol.Object{"volume_id": "none"}, "ide2": protocol.Object{"volume_id": "local-lvm:" + names["ide2"]}}
	said := vm.Run(t, protocol.Step{Config: config}).Planning
	if !said.Contains(names["ide0"]) || !said.Contains(names["ide1"]) || said.Contains(names["ide2"]) {
		t.Errorf("the plan does not name just the ejected volumes: %s", said)
	}
	if failed := vm.Run(t, protocol.Step{}).Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	volumes, err := lab.Do(http.MethodGet, "/nodes/pve1/storage/local-lvm/content", nil)
	for _, name := range names {
		if !strings.Contains(fmt.Sprint(volumes), name) {
			t.Errorf("%s is gone after the destroy: %v", name, err)
		}
	}
}
