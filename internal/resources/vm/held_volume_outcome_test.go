package vm_test

import (
	"fmt"
	"net/http"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

func dataVolumeConfig(storage string) block {
	return block{"name": "data", "storage": storage, "size_gib": 1, "node": "pve1"}
}

// userOfHeldVolume configures VM 20050 with a proxmox_volume.
func userOfHeldVolume(volid any, more block) block {
	return config(merged(block{"vmid": 20050, "node": "pve1", "disks": block{"scsi1": block{"volume": volid}}}, more))
}

// createDataVolume creates a proxmox_volume, whose holder is VM 20000.
func (d *device) createDataVolume(t *testing.T, storage string) (volume *device, volid string) {
	t.Helper()
	volume = d.besideInLab(t, "proxmox_volume")
	mustRun(t, volume.Resource, dataVolumeConfig(storage))
	return volume, fmt.Sprint(volume.State["volume_id"])
}

func TestPlanOfAFreeHeldVolume(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "local-lvm")
	base := userOfHeldVolume(volid, nil)
	d.wantOutcomes(t, planOutcomes{
		"other node":   {config: base.With(t, "node", "pve2"), verb: protocol.Refused, says: "Only node pve1 has the volume"},
		"unknown node": {config: base.With(t, "node", protocol.Unknown), verb: protocol.Create},
		"two unknown volumes": {
			config: userOfHeldVolume(protocol.Unknown, nil).With(t, "disks.scsi2.volume", protocol.Unknown),
			verb:   protocol.Create,
		},
		"unreadable storages": {
			config: base.With(t, "node", "pve2"), failing: "(/nodes/pve1)?/storage",
			verb: protocol.Refused, says: "injected", omits: "Only node pve1",
		},
	})

	mustRun(t, d.Resource, base.With(t, "disks.scsi1", block{"size_gib": 1}))
	replaced := base.With(t, "vmid", 20051).With(t, "replace", "auto").With(t, "disks", block{"scsi2": block{"volume": volid}})
	d.wantOutcomes(t, planOutcomes{
		"slot of an own disk": {config: base, verb: protocol.Refused, says: "the slot contains one of the VM's own drives"},
		"replacement":         {config: replaced, verb: protocol.Replace, omits: "still in use"},
	})
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 100, byhand.Params{"scsi0": volid}))
	d.wantOutcomes(t, planOutcomes{
		"replacement beside an unmanaged user": {
			config: replaced,
			verb:   protocol.Refused, says: "Cannot attach a volume that is in use", omits: "may destroy",
		},
	})
}

func TestPlanOfHeldVolumesThatTheRunCreates(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	volumes := func(second block) func(*testing.T) {
		return func(t *testing.T) {
			d.besideInLab(t, "proxmox_volume").plannedFirst(dataVolumeConfig("local-lvm"))(t)
			d.besideInLab(t, "proxmox_volume").plannedFirst(second.With(t, "name", "logs"))(t)
		}
	}
	vm := userOfHeldVolume(protocol.Unknown, block{"node": "pve2"})
	d.wantOutcomes(t, planOutcomes{
		"one for two disks": {
			config: vm.With(t, "disks.scsi2.volume", protocol.Unknown), first: d.besideInLab(t, "proxmox_volume").plannedFirst(dataVolumeConfig("shared-nfs")),
			verb: protocol.Refused, says: "Cannot attach a volume twice",
		},
		"none is reachable": {
			config: vm, first: volumes(dataVolumeConfig("local-lvm")),
			verb: protocol.Refused, says: "Only node pve1 has the volume",
		},
		"the second is shared": {config: vm, first: volumes(dataVolumeConfig("shared-nfs")), verb: protocol.Create},
		"the second is on the VM's node": {
			config: vm, first: volumes(dataVolumeConfig("local-lvm").With(t, "node", "pve2")),
			verb: protocol.Create,
		},
	})
}

func TestPlanOfAHeldVolumeInASnapshot(t *testing.T) {
	t.Parallel()
	const inUse = "Cannot attach a volume that is in use"
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "local-lvm")
	base := userOfHeldVolume(volid, block{"storage": "local-lvm"})
	mustRun(t, d.Resource, base)
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20050/snapshot", byhand.Params{"snapname": "before"}))
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20050, byhand.Params{"delete": "scsi1"}))

	other := d.besideInLab(t, "proxmox_vm")
	namesake := base.With(t, "vmid", 20051)
	unrelated := namesake.With(t, "name", "other")
	other.wantOutcomes(t, planOutcomes{
		"its VM stays":        {config: unrelated, verb: protocol.Refused, says: inUse},
		"its VM is destroyed": {config: unrelated, first: d.plannedFirst(nil), verb: protocol.Create},
		"its VM's successor":  {config: namesake, verb: protocol.Create},
	})
	mustRun(t, other.Resource, unrelated.With(t, "disks", nil))
	other.wantOutcomes(t, planOutcomes{
		"a renamed VM is no successor": {config: namesake, verb: protocol.Refused, says: inUse},
	})
}

func TestPlanOfAnAttachedHeldVolume(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "local-lvm")
	base := userOfHeldVolume(volid, nil)
	mustRun(t, d.Resource, base)
	protocol.Must(t, d.lab.Hand.CreateVM(t.Context(), "pve1", 30000, byhand.Params{"scsi0": volid}))
	d.besideInLab(t, "proxmox_vm").wantOutcomes(t, planOutcomes{
		"unmanaged second user": {
			config: base.With(t, "vmid", 20051),
			verb:   protocol.Refused, says: "Cannot attach a volume that is in use",
		},
	})

	d.stateFromImport(t, "proxmox_vm", "20050")
	edited := base.With(t, "description", "imported")
	d.wantOutcomes(t, planOutcomes{
		"imported size": {config: edited.With(t, "disks.scsi1.size_gib", 1), verb: protocol.Update},
		"imported size of a new volume": {
			config: edited.With(t, "disks.scsi1", block{"volume": protocol.Unknown, "size_gib": 1}),
			verb:   protocol.Refused, says: "the disk is a proxmox_volume",
		},
		"other size": {
			config: edited.With(t, "disks.scsi1.size_gib", 2),
			verb:   protocol.Refused, says: "the disk is a proxmox_volume",
		},
	})
	d.makeEndpointUnknown(t)
	d.wantOutcomes(t, planOutcomes{
		"destroy without a cluster": {noRefresh: true, verb: protocol.Delete},
	})
}

func TestPlanOfAHeldVolumeThatWasMovedThroughItsHolder(t *testing.T) {
	t.Parallel()
	const moved, copied = "Save its newer data from inside the VM", "local-zfs:vm-20000-disk-0"
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "local-lvm")
	mustRun(t, d.Resource, userOfHeldVolume(volid, block{"power": "running"}))
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20000/move_disk", byhand.Params{"disk": "scsi0", "storage": "local-zfs", "delete": 1}))
	d.wantOutcomes(t, planOutcomes{
		"the copy": {config: userOfHeldVolume(copied, nil), verb: protocol.Refused, says: moved},
		"the deleted source": {
			config: userOfHeldVolume(volid, nil),
			verb:   protocol.Refused, says: "The volume in scsi1 no longer exists",
		},
	})
	protocol.Must(t, d.lab.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/qemu/20050/status/stop", nil))
	d.wantOutcomes(t, planOutcomes{"the copy, after a stop": {config: userOfHeldVolume(copied, nil), verb: protocol.Update, omits: moved}})
}

func TestPlanOfADeletedHeldVolumeWhoseHolderIsElsewhere(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "shared-nfs")
	base := userOfHeldVolume(volid, block{"node": "pve2"})
	mustRun(t, d.Resource, base)
	protocol.Must(t, d.lab.Hand.DeleteImage(t.Context(), "pve1", volid))
	d.wantOutcomes(t, planOutcomes{
		"kept":    {config: base, verb: protocol.Refused, says: "The volume in scsi1 no longer exists"},
		"removed": {config: base.With(t, "disks", block{}), verb: protocol.Update},
	})
}

func TestPlanOfAHeldVolumeWithoutItsPrivileges(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "local-zfs")
	d.restrict(t, nil)
	d.wantOutcomes(t, planOutcomes{
		"no access to its storage": {
			config: userOfHeldVolume(volid, nil),
			verb:   protocol.Refused, says: "/storage/local-zfs", omits: "no longer exists",
		},
	})
}

func TestPlanOfAHeldVolumeThatIsAnUnusedDisk(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	volume, volid := d.createDataVolume(t, "local-lvm")
	without := userOfHeldVolume(nil, block{"disks": nil})
	mustRun(t, d.Resource, without)
	protocol.Must(t, d.lab.Hand.Configure(t.Context(), 20050, byhand.Params{"unused0": volid}))
	d.wantOutcomes(t, planOutcomes{
		"the volume stays": {config: without, verb: protocol.NoOp},
		"the volume is deleted": {
			config: without, first: volume.plannedFirst(nil),
			verb: protocol.Refused, says: "Remove unused0 from the VM",
		},
	})
}

func TestPlanOfAnAttachedLocalVolume(t *testing.T) {
	t.Parallel()
	d := newDevice(t, "9.2")
	_, volid := d.createDataVolume(t, "local-zfs")
	base := userOfHeldVolume(volid, block{"storage": "local-zfs"})
	mustRun(t, d.Resource, base)
	d.wantOutcomes(t, planOutcomes{
		"other node":  {config: base.With(t, "node", "pve2"), verb: protocol.Refused, says: "on a local storage with node pve2"},
		"replication": {config: base.With(t, "replication.pve2", block{}), verb: protocol.Refused, says: "on a local storage with replication"},
	})
}
