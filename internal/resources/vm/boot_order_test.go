package vm_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// imageBeside configures disks with an image in one slot and an empty disk in another.
func imageBeside(system, data string) block {
	return block{system: block{"import_from": image, "storage": "local-lvm"}, data: block{"size_gib": 1, "storage": "local-lvm"}}
}

func TestNewVMBootsFromItsImage(t *testing.T) {
	t.Parallel()
	network := block{"net0": block{"bridge": "vmbr0"}}
	for want, given := range map[string]block{
		"order=virtio0;scsi1;ide2;net0": {"disks": imageBeside("virtio0", "scsi1"), "network": network, "cloud_init": block{"user": "ops"}},
		"order=sata0;ide0":              {"disks": imageBeside("sata0", "ide0")},
		"order=scsi2":                   {"disks": imageBeside("scsi2", "scsi10")},
		"order=scsi1":                   {"disks": imageBeside("virtio0", "scsi1"), "boot_order": []any{"scsi1"}},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			d.apply(t, fresh(given))
			d.has(t, map[string]string{"boot": want})
		})
	}
}

// TestReinstallFindsTheSystemDisk covers a VM whose boot order starts with its data disk.
func TestReinstallFindsTheSystemDisk(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	given := func(trigger string) block {
		return fresh(block{"disks": imageBeside("virtio0", "scsi1"), "reinstall": block{"keep": []any{"scsi1"}, "trigger": trigger}})
	}
	d.apply(t, given("1"))
	protocol.Must(t, d.lab.Hand.Call(t.Context(), http.MethodPut, "/nodes/pve1/qemu/20000/config", byhand.Params{"boot": "order=scsi1"}, nil))
	before := d.real(t)
	d.lab.NextRun(t)
	d.Refresh(t)

	diagnostics := d.try(t, given("2"))
	diagnostics.WantContains(t, `set boot_order = ["virtio0"]`)
	if after := d.real(t); len(diagnostics.Errors()) > 0 || after["scsi1"] != before["scsi1"] || after["virtio0"] == before["virtio0"] {
		t.Errorf("want only virtio0 replaced, got %s and %s: %s", after["virtio0"], after["scsi1"], diagnostics)
	}
}

// TestTemplateBootsFromItsImage also reinstalls a clone, whose data disk must stay.
func TestTemplateBootsFromItsImage(t *testing.T) {
	t.Parallel()
	template := newTemplate(t, "9.2")
	if diagnostics := template.Apply(t, block{"name": "base", "node": "pve1", "disks": imageBeside("virtio0", "scsi1")}); len(diagnostics) > 0 {
		t.Fatal(diagnostics)
	}
	d := &device{template.lab.Manage(t, "proxmox_vm"), template.lab}
	given := func(trigger string) block {
		return config(block{"template": template.State["vmid"], "reinstall": block{"keep": []any{"scsi1"}, "trigger": trigger}})
	}
	d.apply(t, given("1"))
	d.has(t, map[string]string{"boot": "order=virtio0;scsi1"})
	protocol.Must(t, d.applyWithoutErrors(t, given("2")))
	d.State.At(t, "reinstallation").Want(t, block{"virtio0": "replaced", "scsi1": "kept"})
}
