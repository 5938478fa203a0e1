package storage_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

const chainsKey = "snapshot-as-volume-chain"

func TestVolumeChainsOnLVM(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	thick := func(chains any) o {
		return o{"name": "thick", "lvm": o{"volume_group": "vg0", "snapshot_as_volume_chain": chains}}
	}
	object := objecttest.Created(t, lab, "proxmox_storage", thick(nil))
	if saved := object.Run(t, protocol.Step{Config: thick(true)}); len(saved.Forcing) > 0 {
		t.Errorf("%v forces replacement", saved.Forcing)
	}
	object.Run(t, protocol.Step{Config: thick(nil)}).Planning.Single(t, "stays true")
	objecttest.WantSettled(t, lab, object, thick(nil))
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "thick:1"}))
	protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/101/snapshot", byhand.Params{"snapname": "first"}))

	if lab.Hand.Call(t.Context(), http.MethodPut, "/storage/thick", byhand.Params{"delete": chainsKey}, nil) == nil {
		t.Error("the lab has turned volume chains off")
	}
	objecttest.PlanOf(t, lab, object, thick(false)).Errors().Single(t, "thick:vm-101-disk-0.qcow2", "delete them first")
	protocol.Must(t, lab.Hand.Destroy(t.Context(), 101))
	objecttest.Settle(t, lab, object, thick(false))

	_, diagnostics := objecttest.LabOf(t, "8.4").Manage(t, "proxmox_storage").Plan(t, thick(true))
	diagnostics.Errors().Single(t, "needs Proxmox VE 9.0")
}

func TestStorageOptionsThatWereSetByHand(t *testing.T) {
	t.Parallel()
	lab := objecttest.NewLab(t)
	nas := func(server string, chains any) o {
		return o{"name": "nas", "nfs": o{"server": server, "export": "/a", "snapshot_as_volume_chain": chains}}
	}
	object := objecttest.Created(t, lab, "proxmox_storage", nas("192.0.2.1", nil))
	objecttest.Call{Method: http.MethodDelete, Path: "/storage/nas"}.Send(t, lab)
	objecttest.Post(t, lab, "/storage", byhand.Params{"storage": "nas", "type": "nfs", "server": "192.0.2.1", "export": "/a", chainsKey: 1, "format": "qcow2", "content": "images,iso"})
	protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", 101, byhand.Params{"scsi0": "nas:1"}))

	// The first is like the state of an earlier release.
	for _, each := range []*protocol.Resource{object, objecttest.ImportInNextRun(t, lab, "proxmox_storage", "nas")} {
		objecttest.WantSettled(t, lab, each, nas("192.0.2.1", nil))
		objecttest.PlanOf(t, lab, each, nas("192.0.2.2", nil)).Warnings().WantContains(t,
			"format: qcow2", "(the attribute content)", chainsKey+": 1 (the attribute snapshot_as_volume_chain)")
		for chains, replaces := range map[bool]int{true: 0, false: 1} {
			if saved := each.Save(t, protocol.Step{Config: nas("192.0.2.1", chains)}); len(saved.Forcing) != replaces {
				t.Errorf("with %t, %v force replacement", chains, saved.Forcing)
			}
		}
	}
	objecttest.Settle(t, lab, object, nas("192.0.2.1", true))

	saved := object.Run(t, protocol.Step{Config: nas("192.0.2.1", true), Replace: true})
	saved.Applying.Warnings().WantContains(t, "format: qcow2")
	if saved.Diagnostics().Contains(chainsKey) || objecttest.StoredObject(t, lab, "/storage/nas")[chainsKey] != 1.0 {
		t.Errorf("the configured option was not kept: %s", saved.Diagnostics())
	}
	objecttest.WantSettled(t, lab, object, nas("192.0.2.1", true))
}

func TestReplacementThatMakesSnapshotsUnusable(t *testing.T) {
	t.Parallel()
	for _, current := range []bool{true, false} {
		protocol.OnFakeClock(t, func(t *testing.T) {
			lab := objecttest.NewLab(t)
			nas := func(chains any) o {
				return o{"name": "nas", "nfs": o{"server": "192.0.2.1", "export": "/a", "snapshot_as_volume_chain": chains}}
			}
			object := objecttest.Created(t, lab, "proxmox_storage", nas(current))
			for _, vmid := range []int{101, 102} {
				protocol.Must(t, lab.Hand.CreateVM(t.Context(), "pve1", vmid, byhand.Params{"scsi0": "nas:1,format=qcow2"}))
			}
			if failed := objecttest.PlanOf(t, lab, object, nas(!current)).Errors(); len(failed) > 0 {
				t.Errorf("no disk has a snapshot, but: %s", failed)
			}

			protocol.Must(t, lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/101/snapshot", byhand.Params{"snapname": "first"}))
			remedy := fmt.Sprintf("Set snapshot_as_volume_chain = %t", current)
			for _, unknown := range [][]string{nil, {"nfs.snapshot_as_volume_chain"}} {
				failed := object.Run(t, protocol.Step{Config: nas(!current), Unknown: unknown}).Diagnostics().Errors()
				failed.Single(t, "snapshots of its disks unusable", ": nas:101/vm-101-disk-0.qcow2. ", remedy)
			}
			if failed := object.Run(t, protocol.Step{Config: nas(current), Replace: true}).Diagnostics().Errors(); len(failed) > 0 {
				t.Fatal(failed)
			}
			objecttest.WantSettled(t, lab, object, nas(current))
		})
	}
}
