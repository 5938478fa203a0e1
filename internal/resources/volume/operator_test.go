package volume_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

const userPath = "/nodes/pve1/qemu/20001"

// inUse creates a volume, and VM 20001, which uses it.
func inUse(t *testing.T, lab *protocol.Lab, storage string, extra object) (volume, vm *protocol.Resource, volid string) {
	t.Helper()
	volume, volid = created(t, lab, storage)
	vm = lab.Manage(t, "proxmox_vm")
	apply(t, lab, vm, vmWith(volid, extra))
	return volume, vm, volid
}

// unguard makes the holder what it was before holders had guards.
func unguard(t *testing.T, lab *protocol.Lab) {
	t.Helper()
	do(t, lab, "PUT", holderPath+"/config", "delete", "machine,usb0")
}

func evacuate(lab *protocol.Lab) {
	// The task fails if it skips every guest.
	_, _ = lab.Do("POST", "/nodes/pve1/migrateall", map[string]string{"target": "pve2", "vms": "20000,20001", "maxworkers": "1", "with-local-disks": "1"})
}

func wantHolder(t *testing.T, lab *protocol.Lab, node, status string) {
	t.Helper()
	if got, _ := do(t, lab, "GET", "/nodes/"+node+"/qemu/20000/status/current").(map[string]any); got["status"] != status {
		t.Errorf("the holder is %v, want %s", got["status"], status)
	}
}

// wantVerb runs a step, and checks what its plan does and that its diagnostics contain the words.
func wantVerb(t *testing.T, r *protocol.Resource, step protocol.Step, verb protocol.Verb, words ...string) {
	t.Helper()
	saved := r.Run(t, step)
	if saved.Verb != verb || len(saved.Applying.Errors()) != 0 {
		t.Fatalf("the plan is %s, want %s and no error in the apply: %s", saved.Verb, verb, saved.Diagnostics())
	}
	saved.Planning.WantContains(t, words...)
}

func TestBulkActionsSkipTheHolder(t *testing.T) {
	t.Parallel()
	for storage, node := range map[string]string{"local-lvm": "pve1", "shared-nfs": "pve2"} {
		lab := newLab(t, "9.2")
		inUse(t, lab, storage, nil)
		do(t, lab, "POST", "/nodes/pve1/startall", "force", "1")
		evacuate(lab)
		wantHolder(t, lab, node, "stopped")
	}
}

func TestOldHolderGetsItsGuardsInAPlannedUpdate(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "8.4")
	volume, vm, volid := inUse(t, lab, "local-lvm", nil)
	unguard(t, lab)
	data, step := lab.Contents(20000), protocol.Step{Config: volumeOn("local-lvm", nil)}
	do(t, lab, "POST", "/nodes/pve1/startall", "force", "1")
	wantVerb(t, volume, step, protocol.Update, "The holder VM of a volume is running")
	volume.WantSettled(t, step)
	wantEmpty(t, lab, vm, vmWith(volid, nil))
	do(t, lab, "POST", "/nodes/pve1/startall", "force", "1")
	evacuate(lab)
	wantHolder(t, lab, "pve1", "stopped")
	if !maps.Equal(lab.Contents(20000), data) {
		t.Errorf("the holder has %v, want %v", lab.Contents(20000), data)
	}

	// On a shared storage the holder may migrate again.
	apply(t, lab, vm, nil)
	do(t, lab, "POST", holderPath+"/move_disk", "disk", "scsi0", "storage", "shared-nfs", "delete", "1")
	wantVerb(t, volume, protocol.Step{Config: volumeOn("shared-nfs", object{"node": "pve2"})}, protocol.Update)
	wantHolder(t, lab, "pve2", "stopped")
}

func TestVolumePartedFromItsVMFailsThePlan(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, vm, volid := inUse(t, lab, "local-lvm", nil)
	unguard(t, lab)
	evacuate(lab)
	step := protocol.Step{Config: vmWith(volid, nil)}
	wantVerb(t, vm, step, protocol.Refused, "is on node pve1", "local storage of node pve2", "migrate the holder VM to pve1")
	wantVerb(t, volume, protocol.Step{Config: volumeOn("local-lvm", nil)}, protocol.Refused, "of node pve2", "migrate it back to pve1")
	if planned := vm.Run(t, protocol.Step{Config: vmWith(volid, object{"node": "pve2"})}).Planning; planned.Contains("Only node pve1 has") {
		t.Errorf("the plan puts the volume on the wrong node: %s", planned)
	}
	do(t, lab, "POST", "/nodes/pve2/qemu/20000/migrate", "target", "pve1")
	vm.WantSettled(t, step)
}

func TestVolumeMovedThroughItsVM(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, vm, volid := inUse(t, lab, "shared-nfs", nil)
	lab.NextRun(t)
	stale := vm.Save(t, protocol.Step{})
	do(t, lab, "POST", userPath+"/move_disk", "disk", "scsi1", "storage", "local-lvm", "delete", "1")
	data := lab.Contents(20001)["scsi1"]
	lab.NextRun(t)
	stale.Apply(t).Errors().WantContains(t, "was moved to local-lvm:vm-20001-")
	for _, step := range []protocol.Step{
		{Config: vmWith(volid, nil)},
		{Config: vmWith(volid, object{"template": 9001, "replace": "auto"})},
		{Config: vmWith(volid, nil), Replace: true},
		{Config: vmWith(volid, nil), Unknown: []string{`disks["scsi1"].volume`}},
		{},
	} {
		wantVerb(t, vm, step, protocol.Refused, "the data of the proxmox_volume in scsi1 was moved")
	}
	wantVerb(t, lab.Manage(t, "proxmox_vm"), protocol.Step{Config: vmWith(volid, object{"name": "other"})}, protocol.Refused, "no longer exists on its storage")

	kept := protocol.Step{Config: vmWith(nil, nil)}
	wantVerb(t, vm, kept, protocol.Update)
	vm.WantSettled(t, kept)
	if saved := vm.Save(t, protocol.Step{}); saved.Verb != protocol.Delete {
		t.Errorf("a VM with its own disks cannot be destroyed: %s", saved.Planning)
	}
	step := protocol.Step{Config: volumeOn("shared-nfs", nil)}
	wantVerb(t, volume, step, protocol.Replace, "A volume no longer exists", "VM 20001 used it last")
	volume.WantSettled(t, step)
	if got := lab.Contents(20001)["scsi1"]; got != data || data == "" {
		t.Errorf("the VM's disk contains %q, want %q", got, data)
	}
}

func TestVolumeIsMissingOnlyIfProven(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, volid := created(t, lab, "shared-nfs")
	step := protocol.Step{Config: volumeOn("shared-nfs", nil)}
	lab.Faults().StorageAway("shared-nfs", true)
	wantVerb(t, volume, step, protocol.NoOp, "Cannot check that a volume exists")
	lab.Faults().StorageAway("shared-nfs", false)

	do(t, lab, "DELETE", "/nodes/pve1/storage/shared-nfs/content/"+volid)
	lab.NextRun(t)
	saved := volume.Save(t, step)
	do(t, lab, "PUT", holderPath+"/config", "scsi1", "shared-nfs:1,format=qcow2") // It gets the free name.
	lab.NextRun(t)
	saved.Apply(t).Errors().WantContains(t, "exists again")

	lab.Restrict(t, map[string]string{"/vms": "VM.Audit", "/storage": "Datastore.Audit"})
	wantVerb(t, volume, step, protocol.NoOp) // The token does not see the volume.
}

func TestRollbackShrinksAVolumeAndThePlanGrowsIt(t *testing.T) {
	t.Parallel()
	for kind, detaches := range map[string]bool{"dir": false, "rbd": true} {
		lab := newLab(t, "9.2")
		storage := lab.DiskStorage(kind)
		volume, vm, _ := inUse(t, lab, storage, object{"power": "stopped", "storage": "local-lvm"})
		do(t, lab, "POST", userPath+"/snapshot", "snapname", "before")
		grown := protocol.Step{Config: volumeOn(storage, object{"size_gib": 2.0})}
		wantVerb(t, volume, grown, protocol.Update)
		if _, diagnostics := lab.InvokeAction(t, "proxmox_rollback", object{"vmid": 20001, "snapshot": "before"}); len(diagnostics.Without("erases all newer data")) != 0 {
			t.Fatal(diagnostics)
		}
		if detaches {
			apply(t, lab, vm, nil)
		}
		wantVerb(t, volume, grown, protocol.Update)
		volume.WantSettled(t, grown)
	}
}

func TestSnapshotsDoNotReachTheVolumeOfAnotherVM(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	stopped := object{"power": "stopped", "storage": "local-lvm"}
	_, a, volid := inUse(t, lab, "shared-nfs", stopped)
	snapshot, rollback := lab.Manage(t, "proxmox_snapshot"), object{"vmid": 20001, "snapshot": "before"}
	apply(t, lab, snapshot, object{"vmid": 20001, "name": "before"})
	lab.NextRun(t)
	deletion := snapshot.Save(t, protocol.Step{})
	apply(t, lab, a, vmWith(nil, with(stopped, object{"disks": nil})))
	lab.NextRun(t)
	lab.PlanAction(t, "proxmox_rollback", rollback).Errors().WantContains(t, "the guest no longer has that volume")
	b, attach := lab.Manage(t, "proxmox_vm"), protocol.Step{Config: vmWith(volid, object{"name": "b"})}
	wantVerb(t, b, attach, protocol.Refused, "snapshot before", "delete the snapshot")

	do(t, lab, "POST", "/nodes/pve2/qemu", "vmid", "100", "scsi1", volid)
	lab.NextRun(t)
	lab.PlanAction(t, "proxmox_rollback", rollback).Errors().WantContains(t, "is in use by VM 100")
	deletion.Apply(t).Errors().WantContains(t, "is in use by VM 100")
	wantVerb(t, snapshot, protocol.Step{}, protocol.Refused, "is in use by VM 100")

	do(t, lab, "DELETE", "/nodes/pve2/qemu/100")
	wantVerb(t, snapshot, protocol.Step{}, protocol.Delete)
	wantVerb(t, b, attach, protocol.Create)
}

func TestVolumesThatAreNotHeldAreSparedToo(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	vm, config := lab.Manage(t, "proxmox_vm"), object{"name": "a", "template": 9000, "node": "pve1", "storage": "local-lvm", "power": "stopped"}
	apply(t, lab, vm, config)
	do(t, lab, "POST", holderPath+"/snapshot", "snapname", "own")
	do(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "100", "scsi0", "local-lvm:1")
	do(t, lab, "PUT", holderPath+"/config", "scsi5", "local-lvm:vm-100-disk-0")
	do(t, lab, "POST", holderPath+"/snapshot", "snapname", "foreign")
	own, _, _ := strings.Cut(configOf(t, lab, 20000)["scsi0"], ",")
	lab.NextRun(t)
	lab.PlanAction(t, "proxmox_rollback", object{"vmid": 20000, "snapshot": "foreign"}).Errors().WantContains(t, "belongs to VMID 100")

	do(t, lab, "PUT", "/nodes/pve1/qemu/100/config", "scsi1", own)
	lab.NextRun(t)
	lab.PlanAction(t, "proxmox_rollback", object{"vmid": 20000, "snapshot": "own"}).Errors().WantContains(t, own+" is in use by VM 100")
	for _, step := range []protocol.Step{{}, {Config: config, Replace: true}, {Config: with(config, object{"template": 9001, "replace": "auto"})}} {
		wantVerb(t, vm, step, protocol.Refused, "another guest uses its volumes", "VM 100")
	}
}

func TestVMIsKeptWhileItsHoldersNodeIsDown(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, vm := lab.Manage(t, "proxmox_volume"), lab.Manage(t, "proxmox_vm")
	placed := volumeOn("shared-nfs", object{"node": "pve3"})
	apply(t, lab, volume, placed)
	replace := protocol.Step{Config: vmWith(volume.State["volume_id"], object{"power": "stopped"}), Replace: true}
	apply(t, lab, vm, replace.Config)
	lab.NextRun(t)
	saved := vm.Save(t, replace)
	protocol.Must(t, lab.Faults().NodeOffline("pve3"))

	lab.NextRun(t)
	volume.Save(t, protocol.Step{Config: placed})
	if planned := vm.Save(t, replace); planned.Verb != protocol.Refused {
		t.Errorf("the plan is %s, want it refused: %s", planned.Verb, planned.Planning)
	}
	lab.NextRun(t)
	saved.Apply(t).Errors().WantContains(t, "cannot be reached")
	if configOf(t, lab, 20001)["scsi1"] == "" {
		t.Error("the VM was destroyed")
	}
	wantVerb(t, vm, protocol.Step{}, protocol.Delete)
}

func TestRestrictedTokenIsWarnedOfItsLimits(t *testing.T) {
	t.Parallel()
	block := object{"vmid_range": object{"first": 20000, "last": 20999}, "defaults": object{"pool": "terraform"}}
	lab := protocol.NewLabOf(t, pvelab.Options{Speed: fast}, provider.New("test")(), "least", block)
	least, _ := lab.Token("least")
	do(t, lab, "PUT", "/access/acl", "path", "/mapping/usb/terraform-volume-holder", "roles", "PVEMappingUser", "tokens", least, "delete", "1")
	volume, step := lab.Manage(t, "proxmox_volume"), protocol.Step{Config: volumeOn("local-lvm", nil)}
	wantVerb(t, volume, step, protocol.Create, "Mapping.Use on /mapping/usb/terraform-volume-holder")
	volume.WantSettled(t, step)
	do(t, lab, "POST", "/nodes/pve1/startall", "force", "1")
	wantHolder(t, lab, "pve1", "stopped")
	wantVerb(t, volume, protocol.Step{}, protocol.Delete, "cannot see every guest")
}

func TestOldCopyIsDeletedWithItsVolume(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	volume, volid := created(t, lab, "local-lvm")
	do(t, lab, "POST", holderPath+"/move_disk", "disk", "scsi0", "storage", "local-zfs")
	wantEmpty(t, lab, volume, volumeOn("local-zfs", nil))
	wantVerb(t, volume, protocol.Step{}, protocol.Delete, "Old copies", volid)
	if node, _ := lab.Hand.Node(t.Context(), 20000); node != "" || len(volumesOn(t, lab, "local-lvm")) != 0 {
		t.Errorf("got a holder on %q and the volumes %v, want neither", node, volumesOn(t, lab, "local-lvm"))
	}

	volume, _ = created(t, lab, "local-lvm")
	do(t, lab, "PUT", fmt.Sprint("/nodes/pve1/qemu/", volume.State["holder_vmid"], "/config"), "scsi1", "local-zfs:1")
	wantVerb(t, volume, protocol.Step{}, protocol.Delete, "The holder VM of a deleted volume is kept", "local-zfs:vm-")
}

func TestVolumesShareOneListForEachStorage(t *testing.T) {
	t.Parallel()
	lab := newLab(t, "9.2")
	first, vm, volid := inUse(t, lab, "shared-nfs", nil)
	second, elsewhere := lab.Manage(t, "proxmox_volume"), volumeOn("shared-nfs", object{"name": "other", "node": "pve2"})
	apply(t, lab, second, elsewhere)
	lab.NextRun(t)
	before := lab.Counters().Snapshot()
	first.WantEmpty(t, volumeOn("shared-nfs", nil))
	second.WantEmpty(t, elsewhere)
	vm.WantEmpty(t, vmWith(volid, nil))
	if calls := lab.Counters().Snapshot().Sub(before).Requests; calls["GET /nodes/{node}/storage/{storage}/content"] != 1 {
		t.Errorf("the refresh sent %v, want one list of the storage", calls)
	}
}
