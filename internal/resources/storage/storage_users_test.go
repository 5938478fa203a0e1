package storage_test

import (
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

var storageOfFiles = o{"name": "extra", "content": []any{"images", "iso"}, "dir": o{"path": "/srv/extra"}}

func TestStorageDeletionSaysWhatItCouldNotCheck(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	storage := objecttest.Created(t, lab, "proxmox_storage", storageOfFiles)
	for path, want := range map[string]string{
		"/pools": "which pools have storage extra", "/cluster/backup": "which backup jobs use storage extra",
		"/nodes/pve2/storage/extra/content": "whether guests have volumes on storage extra",
	} {
		remove := lab.InjectFault(t, pvelab.Fault{Method: http.MethodGet, Path: path, Status: http.StatusInternalServerError, Text: "broken", Times: -1})
		objecttest.PlanOf(t, lab, storage, nil).Warnings().WantContains(t, want)
		remove()
	}
}

// storageWithASeed creates the storage, and a managed VM that has only its seed there.
func storageWithASeed(t *testing.T) (*protocol.Lab, *protocol.Resource) {
	t.Helper()
	lab := objecttest.GuestLab(t)
	storage := objecttest.Created(t, lab, "proxmox_storage", storageOfFiles)
	config := o{
		"name": "web", "power": "stopped", "disks": o{"scsi0": o{"storage": "local-lvm", "size_gib": 1}},
		"seed": o{"storage": "extra", "user_data": "#cloud-config\n"},
	}
	if failed := lab.Manage(t, "proxmox_vm").Run(t, protocol.Step{Config: config}).Diagnostics().Errors(); len(failed) != 0 {
		t.Fatal(failed)
	}
	return lab, storage
}

func TestStorageWithTheSeedOfAVMIsDeletedOnlyIfItIsDisabled(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab, storage := storageWithASeed(t)
		storage.Run(t, protocol.Step{}).Applying.Errors().Single(t, "Cannot delete storage extra", "another seed.storage")
		objecttest.StoredObject(t, lab, "/storage/extra")

		lab.Faults().StorageAway("extra", true)
		storage.Run(t, protocol.Step{}).Applying.Errors().Single(t, "Cannot delete storage extra", "enabled = false")
		storage.Run(t, protocol.Step{Config: storageOfFiles.With(t, "enabled", false)})
		if failed := storage.Run(t, protocol.Step{}).Diagnostics().Errors(); len(failed) != 0 {
			t.Error(failed)
		}
	})
}

func TestVolumeThatItsManagedOwnerDoesNotUseGetsOnlyAWarning(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.GuestLab(t)
		storage := objecttest.Created(t, lab, "proxmox_storage", storageOfFiles)
		lab.Manage(t, "proxmox_vm").Run(t, protocol.Step{Config: o{"name": "web", "template": 9000, "power": "stopped"}})
		objecttest.Post(t, lab, "/nodes/pve1/storage/extra/content", byhand.Params{"vmid": 20000, "filename": "vm-20000-disk-9.raw", "size": "1G"})
		storage.Run(t, protocol.Step{}).Diagnostics().Single(t, "WARNING", "have volumes on storage extra: 20000")
	})
}

// TestCloneWithACopiedMarkerIsUnmanaged has a clone that was created in Proxmox VE, with its disk on the storage.
func TestCloneWithACopiedMarkerIsUnmanaged(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.GuestLab(t)
		storage := objecttest.Created(t, lab, "proxmox_storage", storageOfFiles)
		objecttest.Created(t, lab, "proxmox_vm", o{"name": "web", "power": "stopped", "template": 9000})
		objecttest.Post(t, lab, "/nodes/pve1/qemu/20000/clone", byhand.Params{"newid": 150, "full": 1, "storage": "extra"})
		objecttest.PlanOf(t, lab, storage, nil).Single(t, "ERROR", "does not manage them: 150.")
	})
}

func TestImageInAnUnmanagedVMBlocksAStorageDeletion(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	storage := objecttest.Created(t, lab, "proxmox_storage", storageOfFiles)
	objecttest.Post(t, lab, "/nodes/pve1/storage/extra/download-url", byhand.Params{"content": "iso", "filename": "a.iso", "url": "https://images.example.com/a.iso"})
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"ide2": "extra:iso/a.iso,media=cdrom"}))
	storage.Run(t, protocol.Step{}).Planning.Single(t, "ERROR", "They use ISO images", "101")
}

func TestBorrowedFileBlocksAStorageDeletion(t *testing.T) {
	t.Parallel()
	for key, value := range map[string]string{"cicustom": "user=local:snippets/a.yaml,network=extra:snippets/b.yaml", "scsi0": "extra:999/vm-999-disk-0.raw"} {
		lab := objecttest.NewLab(t)
		storage := objecttest.Created(t, lab, "proxmox_storage", storageOfFiles)
		objecttest.Post(t, lab, "/nodes/pve1/storage/extra/content", byhand.Params{"vmid": 999, "filename": "vm-999-disk-0.raw", "size": "1G"})
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{key: value}))
		objecttest.PlanOf(t, lab, storage, nil).Errors().Single(t, "it is in use", "101")
		protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodDelete, "/nodes/pve1/qemu/101", nil))
		if failed := storage.Run(t, protocol.Step{}).Diagnostics().Errors(); len(failed) != 0 {
			t.Errorf("%s: %s", key, failed)
		}
	}
}

func TestTaintedStorageKeepsItsNameUnderAGuest(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	storage := objecttest.Created(t, lab, "proxmox_storage", storageOfFiles)
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "extra:1"}))
	storage.Tainted = true
	storage.Run(t, protocol.Step{Config: storageOfFiles.With(t, "name", "other")}).Applying.Errors().Single(t, "it is in use", "101")
	if failed := storage.Run(t, protocol.Step{Config: storageOfFiles}).Diagnostics().Errors(); len(failed) != 0 {
		t.Error(failed)
	}
	storage.WantSettled(t, protocol.Step{Config: storageOfFiles})
}

func TestDeadStorageUnderAGuestIsDeletedOnlyIfItIsDisabled(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		lab := objecttest.NewLab(t)
		storage := objecttest.Created(t, lab, "proxmox_storage", storageOfFiles)
		protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "extra:1"}))
		lab.Faults().StorageAway("extra", true)
		objecttest.PlanOf(t, lab, storage, nil).Errors().Single(t, "it is in use", "101", "enabled = false")
		for _, config := range []o{storageOfFiles.With(t, "enabled", false), nil} {
			if failed := storage.Run(t, protocol.Step{Config: config}).Diagnostics().Errors(); len(failed) != 0 {
				t.Fatal(failed)
			}
		}
	})
}
