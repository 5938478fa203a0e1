package vm_test

import (
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// bareWindows returns a resource, and a configuration with which it gets an EFI disk and a TPM state by itself.
func bareWindows(t *testing.T, resource string) (*device, block) {
	t.Helper()
	d, windows := newDevice(t, "9.2").besideInLab(t, resource), bare(block{"os_type": "win11"})
	if resource == "proxmox_template" {
		d.lab.Reconfigure(t, block{"template_range": block{"first": 9100, "last": 9199}})
		maps.DeleteFunc(windows, func(name string, _ any) bool { return name == "template" || name == "power" || name == "vmid" })
	}
	return d, windows
}

// failHalfway leaves a guest unfinished, and returns its configuration.
func failHalfway(t *testing.T, d *device, windows block) block {
	t.Helper()
	labtest.InjectTask(t, d.lab.Lab, pvelab.TaskFault{Type: "resize", Exit: "no space left"})
	grown := merged(windows, block{"disks": block{"scsi0": block{"import_from": "shared-nfs:9000/base-9000-disk-0.raw", "size_gib": 8}}})
	if diagnostics := d.Apply(t, grown); len(diagnostics.Errors()) == 0 || d.State == nil {
		t.Fatalf("the creation has not failed halfway: %s", diagnostics)
	}
	return grown
}

// importAgain loses the guest's state, as a killed creation does, and imports the guest.
func importAgain(t *testing.T, d *device, windows block) {
	t.Helper()
	resource, vmid := "proxmox_template", "9100"
	if windows["vmid"] != nil {
		resource, vmid = "proxmox_vm", "20000"
	}
	d.Resource, _ = d.lab.Import(t, resource, vmid, nil)
	d.converge(t, windows)
}

func TestFirmwareVolumesAreDestroyedWithTheirGuest(t *testing.T) {
	t.Parallel()
	histories := map[string]func(*testing.T, *device, block){
		"created": func(t *testing.T, d *device, windows block) { t.Helper(); d.apply(t, windows) },
		"updated": func(t *testing.T, d *device, windows block) {
			t.Helper()
			d.apply(t, windows)
			d.apply(t, merged(windows, block{"description": "edited"}))
		},
		"with another disk": func(t *testing.T, d *device, windows block) {
			t.Helper()
			d.apply(t, windows)
			d.run(t, protocol.Step{Config: merged(windows, block{"disks": block{"scsi0": block{"size_gib": 2}}})})
		},
		"imported": func(t *testing.T, d *device, windows block) {
			t.Helper()
			d.apply(t, windows)
			importAgain(t, d, windows)
		},
		"unfinished": func(t *testing.T, d *device, windows block) { t.Helper(); failHalfway(t, d, windows) },
		"unfinished and without a state": func(t *testing.T, d *device, windows block) {
			t.Helper()
			importAgain(t, d, failHalfway(t, d, windows))
		},
		"reinstalled": func(t *testing.T, d *device, windows block) {
			t.Helper()
			d.template(t, 9050, byhand.Params{"scsi0": "shared-nfs:1"})
			if windows["vmid"] != nil {
				windows["reinstall"] = block{}
			}
			for _, image := range []string{"shared-nfs:9000/base-9000-disk-0.raw", "shared-nfs:9050/base-9050-disk-0.raw"} {
				d.run(t, protocol.Step{Config: merged(windows, block{"disks": block{"scsi0": block{"import_from": image}}})})
			}
		},
	}
	for _, resource := range []string{"proxmox_vm", "proxmox_template"} {
		for name, history := range histories {
			t.Run(resource+" "+name, func(t *testing.T) {
				t.Parallel()
				d, windows := bareWindows(t, resource)
				if resource == "proxmox_template" {
					windows["replace"] = "auto" // It has no source for its disk.
				}
				history(t, d, windows)
				if diagnostics := d.Apply(t, nil).Errors(); len(diagnostics) != 0 {
					t.Fatal(diagnostics)
				}
				for _, volume := range d.lab.Volumes() {
					if strings.Contains(volume.ID, "-9100-") || strings.Contains(volume.ID, "-20000-") {
						t.Errorf("the destroy has left %s", volume.ID)
					}
				}
			})
		}
	}
}

func TestUEFIWithoutAnEFIDiskWarnsOnce(t *testing.T) {
	t.Parallel()
	const remedy = "efi_disk = {}"
	warns := func(said protocol.Diagnostics) bool { return strings.Contains(said.String(), remedy) }
	for name, test := range map[string]struct{ before, uefi block }{
		"clone":       {nil, config(block{"bios": "ovmf"})},
		"existing VM": {bare(nil), bare(block{"bios": "ovmf"})},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			if test.before != nil {
				d.apply(t, test.before)
			}
			if plan, said := d.Plan(t, merged(test.uefi, block{"efi_disk": block{}})); plan == nil || warns(said) {
				t.Errorf("with the remedy, the plan says: %s", said)
			}
			if said := d.converge(t, test.uefi); !warns(said) {
				t.Errorf("no warning names %s: %s", remedy, said)
			}
			if said := d.converge(t, merged(test.uefi, block{"description": "edited"})); warns(said) {
				t.Errorf("an unrelated edit warns: %s", said)
			}
			if d.converge(t, merged(test.uefi, block{"efi_disk": block{}})); d.real(t)["efidisk0"] == "" {
				t.Error("the remedy adds no EFI disk")
			}
		})
	}
}
