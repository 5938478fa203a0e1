package vm_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func (d *device) wantFormats(t *testing.T, want map[string]string) {
	t.Helper()
	for slot, format := range want {
		if volume, _, _ := strings.Cut(d.real(t)[slot], ","); !strings.HasSuffix(volume, "."+format) {
			t.Errorf("%s is %s, want the format %s", slot, volume, format)
		}
	}
}

func warnsOfRawCopy(said protocol.Diagnostics) bool {
	return strings.Contains(said.String(), "can take no snapshots")
}

func TestCopyOnAFileStorageKeepsSnapshots(t *testing.T) {
	t.Parallel()
	on := func(storage string) block {
		return bare(block{"bios": "ovmf", "disks": block{"scsi0": block{"size_gib": 1, "storage": storage}}, "efi_disk": block{"storage": storage}, "tpm": block{"storage": storage}})
	}
	moved := block{"storage": "shared-nfs"}
	for name, configs := range map[string][]block{
		"move":           {on("local-lvm"), on("shared-nfs")},
		"clone":          {config(block{"template": 9050, "storage": "shared-nfs"})},
		"clone and move": {config(block{"template": 9050, "disks": block{"scsi0": moved}, "efi_disk": moved, "tpm": moved})},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			labtest.EachVersion(t, func(t *testing.T, version string) {
				d := newDevice(t, version)
				d.template(t, 9050, byhand.Params{"bios": "ovmf", "scsi0": "local-lvm:1", "efidisk0": "local-lvm:1", "tpmstate0": "local-lvm:1,version=v2.0"})
				var said protocol.Diagnostics
				for _, each := range configs {
					said = d.converge(t, each)
				}
				tpm := "raw"
				if version >= "9.1" {
					tpm = "qcow2"
					d.snapshot(t, "first")
				}
				if d.wantFormats(t, map[string]string{"scsi0": "qcow2", "efidisk0": "qcow2", "tpmstate0": tpm}); warnsOfRawCopy(said) != (tpm == "raw") {
					t.Errorf("with a %s TPM state, the run says: %s", tpm, said)
				}
			})
		})
	}
}

func TestCopyKeepsAChosenFormat(t *testing.T) {
	t.Parallel()
	for name, attributes := range map[string]block{
		"configured, cloned": {"template": 9050, "storage": "shared-nfs", "disks": block{"scsi0": block{"format": "raw"}}},
		"configured, moved":  {"template": 9050, "disks": block{"scsi0": block{"storage": "shared-nfs", "format": "raw"}}},
		"a file, cloned":     {"storage": "files"},
		"a file, moved":      {"disks": block{"scsi0": block{"storage": "files"}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/storage", byhand.Params{"storage": "files", "type": "dir", "path": "/files", "content": "images"}, nil))
			d.template(t, 9050, byhand.Params{"scsi0": "local-lvm:1"})
			if said := d.converge(t, config(attributes)); warnsOfRawCopy(said) {
				t.Error(said)
			}
			d.wantFormats(t, map[string]string{"scsi0": "raw"})
		})
	}
}

// TestMigrationToAFileStorageWarnsOfRawDisks has a storage that only the target node has, so that a migration copies the disk.
func TestMigrationToAFileStorageWarnsOfRawDisks(t *testing.T) {
	t.Parallel()
	for name, isNew := range map[string]bool{"clone": true, "existing VM": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDevice(t, "9.2")
			protocol.Must(t, d.lab.Hand.Call(t.Context(), "POST", "/storage", byhand.Params{"storage": "files", "type": "dir", "path": "/files", "content": "images", "nodes": "pve2"}, nil))
			d.template(t, 9050, byhand.Params{"scsi0": "local-lvm:1"})
			with := func(format any) block {
				return config(block{"template": 9050, "node": "pve2", "storage": "files", "disks": block{"scsi0": block{"storage": "files", "format": format}}})
			}
			if !isNew {
				d.apply(t, config(block{"template": 9050}))
			}
			if _, said := d.Plan(t, with(nil)); !warnsOfRawCopy(said) || !strings.Contains(said.String(), "format = ") {
				t.Errorf("no warning names format: %s", said)
			}
			if said := d.converge(t, with("qcow2")); warnsOfRawCopy(said) {
				t.Errorf("the remedy warns: %s", said)
			}
			d.wantFormats(t, map[string]string{"scsi0": "qcow2"})
		})
	}
}
