package storage_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func TestStorageWithVolumeTypes(t *testing.T) {
	t.Parallel()
	config := protocol.Object{"name": "disks", "dir": protocol.Object{"path": "/srv"}, "content": []any{"vm-vol", "vm-state", "ct-vol"}}
	storage := objecttest.Created(t, objecttest.LabOf(t, "9.3"), "proxmox_storage", config)
	storage.Validate(t, config.With(t, "content", []any{"images", "vm-vol"})).Single(t, "images includes vm-vol")

	older := objecttest.LabOf(t, "9.2")
	objecttest.PlanOf(t, older, older.Manage(t, "proxmox_storage"), config).Errors().WantContains(t, "vm-vol needs Proxmox VE 9.3")
}

func TestStorageKeepsTheMultipathOfAnOperator(t *testing.T) {
	t.Parallel()
	lab := objecttest.LabOf(t, "9.3")
	config := protocol.Object{"name": "san", "iscsi": protocol.Object{"portal": "192.0.2.9", "target": "iqn.2003-01.org.example:one"}}
	storage := objecttest.Created(t, lab, "proxmox_storage", config)
	objecttest.Put(t, lab, "/storage/san", byhand.Params{"managed-multipath": 1})
	objecttest.WantSettled(t, lab, storage, config)
	objecttest.Settle(t, lab, storage, config.With(t, "nodes", []any{"pve1"}))
	imported := objecttest.ImportInNextRun(t, lab, "proxmox_storage", "san")
	objecttest.Settle(t, lab, imported, config)
	imported.State.At(t, "iscsi").Want(t, protocol.Object{"managed_multipath": true})
}
