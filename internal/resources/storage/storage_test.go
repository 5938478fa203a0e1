package storage_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// TestStorageTypes creates and imports a minimal storage of each type.
func TestStorageTypes(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	for kind, config := range map[string]protocol.Object{
		"dir":     {"path": "/srv/a"},
		"cifs":    {"server": "nas.example.com", "share": "pve", "username": "pve", "password_wo": "secret"},
		"lvm":     {"volume_group": "vg0"},
		"lvmthin": {"volume_group": "vg0", "thin_pool": "thin"},
		"zfspool": {"pool": "tank/guests", "thin": true},
		"btrfs":   {"path": "/srv/b"},
		"pbs":     {"server": "pbs.example.com", "datastore": "main", "username": "backup@pbs", "password_wo": "secret"},
		"cephfs":  {},
		"rbd":     {"pool": "guests"},
		"iscsi":   {"portal": "192.0.2.9", "target": "iqn.2003-01.org.example:disks"},
		"esxi":    {"server": "esx.example.com", "username": "root", "password_wo": "secret"},
	} {
		object := lab.Manage(t, "proxmox_storage")
		given := protocol.Object{"name": "s-" + kind, kind: config}
		objecttest.Settle(t, lab, object, given)
		imported, diagnostics := lab.Import(t, "proxmox_storage", "s-"+kind, nil)
		if len(diagnostics) != 0 {
			t.Fatalf("%s: %s", kind, diagnostics)
		}
		objecttest.WantSettled(t, lab, imported, given)
		if plan, _ := object.Plan(t, protocol.Object{"name": "s-" + kind, "nfs": protocol.Object{"server": "a.example.com", "export": "/a"}}); plan == nil || len(plan.Replace) == 0 {
			t.Errorf("changing %s to nfs does not force replacement", kind)
		}
		said := object.Apply(t, nil)
		if kind == "cephfs" {
			said.Single(t, "umount -f -l /mnt/pve/s-cephfs")
		} else if len(said) != 0 {
			t.Errorf("the destroy of %s: %s", kind, said)
		}
		lab.NextRun(t)
	}
	for _, config := range []protocol.Object{{"name": "two", "dir": protocol.Object{"path": "/a"}, "btrfs": protocol.Object{"path": "/b"}}, {"name": "none"}} {
		_, diagnostics := lab.Manage(t, "proxmox_storage").Plan(t, config)
		diagnostics.Single(t, "it needs exactly one type")
	}
}

// TestStorageInUse expects a warning for guests that would lose access to their volumes.
func TestStorageInUse(t *testing.T) {
	t.Parallel()
	lab := protocol.NewLab(t, provider.New("test")(), "full", protocol.Object{})
	imported, diagnostics := lab.Import(t, "proxmox_storage", "shared-nfs", nil)
	if len(diagnostics) != 0 {
		t.Fatal(diagnostics)
	}
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "shared-nfs:1"}))
	_, diagnostics = imported.Plan(t, nil)
	diagnostics.Warnings().WantContains(t, "These guests have volumes on storage shared-nfs", "101", "terraform@pve has PVEDatastoreUser")
}
