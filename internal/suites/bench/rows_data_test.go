package main

import (
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/acctest/objecttest"
	"terraform-provider-proxmox/pvelab"
)

// The steps of the operations that replace or move data. Each change passes the gate, and "OK is no proof".
const (
	// gatedWrite is the gate and a write, and gatedTask the gate and a task.
	gatedWrite, gatedTask = 2, 3
	// provenTask also reads what the task has done: the guest's power, or the storage's volumes.
	provenTask = gatedTask + 1
	// newGuest is the task that creates a guest, and the read of its marker.
	newGuest = 3
	// reassignment moves a volume between two guests, so both pass the gate.
	reassignment = gatedTask + 1
	// checksOfGuest are the guest's read by the apply's plan, and its snapshots in both plans, which would keep its volumes.
	checksOfGuest = 1 + 2
	// checksOfBackup are the backup's existence and configuration, in both plans.
	checksOfBackup = 2 * 2
	// agentIsBack is the agent's response, and the guest's addresses.
	agentIsBack = 2
	// readAccess reads a container's firewall, in four parts, and its ACL entries.
	readAccess = 5
	// savedFromDestroy is what PVE deletes with a container: those, and its addresses in the IPAM.
	savedFromDestroy = readAccess + 1
	// leftByKill is the fresh list that shows whether a killed run has left a temporary guest.
	leftByKill = 1
	// newHolder also records that the holder has all that it keeps, so that a later run may rely on it.
	newHolder = leftByKill + newGuest + gatedWrite
	// finish ends the record of the update, and reads the result.
	finish = gatedWrite + 1
	// bothPlans is how often an update reads the guests that could have attached one of the volumes that it deletes.
	bothPlans = 2
	// beforeDeletion is the scan right before a VM's rebuild deletes its old disks, which another guest may have attached
	// meanwhile. Ten rebuilds can share it, and its list of guests.
	beforeDeletion = 1
)

// plus returns a configuration with further attributes.
func plus(config func(*world, int) o, more o) func(*world, int) o {
	return func(w *world, i int) o { return objecttest.With(config(w, i), more) }
}

func backUpGuests(w *world) {
	for i := range w.size {
		w.post("/nodes/pve1/vzdump", fmt.Sprint("vmid=", managedID(i)), "storage=local")
	}
}

func restoreBackup(w *world, i int) o {
	all := w.lab.Volumes()
	backup := all[slices.IndexFunc(all, func(v pvelab.Volume) bool { return v.Content == "backup" && v.VMID == managedID(i) })]
	return o{"restore_from": backup.ID, "restore_trigger": "1"}
}

// dataRows returns the rows whose change is a reinstall, a restore or a move, and those of rollbacks.
func dataRows() []row {
	var (
		fullVM    = plus(runningVM, o{"linked_clone": false})
		reinstall = func(trigger string) o { return o{"reinstall": o{"trigger": trigger}} }
		dataOn    = func(storage string) o {
			return o{"mount_points": o{"mp0": o{"path": "/data", "storage": storage, "size_gib": 1, "backup": true}}}
		}
		diskOn = func(storage string) o { return o{"disks": o{"scsi1": o{"storage": storage, "size_gib": 1}}} }

		// These are as in the rows vm+running and container.
		ofVM = row{
			kind: "vm", create: calls{once: guestChecks, each: 11, perTen: 1}, refresh: calls{once: 4, each: 2}, destroy: destroyRunningGuests,
		}
		ofContainer = row{
			kind: "container", create: calls{once: guestChecks, each: 5 + provenTask, perTen: 1}, refresh: refreshGuests, destroy: destroyRunningGuests,
		}
		ofSnapshot = row{
			kind: "snapshot", config: ofGuest(o{"name": "before"}),
			create: takeSnapshots, refresh: calls{once: 1, each: 2}, destroy: calls{once: 1, each: destroySnapshot, perNeighbor: bothPlans},
		}
	)
	ofRestoredContainer := ofContainer
	ofRestoredContainer.exceptions = except{"change": {2.3, resumesRestore}}
	changed := func(r row, variant string, config, edit func(*world, int) o, change calls) row {
		r.variant, r.config, r.edit, r.change = variant, config, edit, change
		if variant == "restore" {
			r.prepareChange = backUpGuests
		}
		return r
	}
	rolledBack := func(kind string, guest func(*world, int) o) row {
		r := ofSnapshot
		r.variant, r.prepare = kind+"_rollback", func(w *world) { w.provide(kind, w.size, guest) }
		// The plan and the apply read the guest, its snapshots and that one's volumes. PVE stops the guest, so its power is
		// read before, and it is started again.
		fewest := calls{once: 4, each: 2*3 + 1 + gatedTask + provenTask, perNeighbor: bothPlans}
		r.actions = []use{{kind: "rollback", config: ofGuest(o{"snapshot": "before"}), fewest: fewest}}
		return r
	}
	// One task copies the disk and deletes the source. Each storage proves its part, and the result is read.
	const moveOfDisk = checksOfGuest + provenTask + 1 + 1

	rows := []row{
		// The copy of the template's disk, the shutdown, the swap, the start, and the deletion of the old disk.
		changed(ofVM, "reinstall", plus(fullVM, reinstall("1")), set(reinstall("2")), calls{
			once: 8, perGuest: bothPlans + beforeDeletion, rescans: beforeDeletion, perTen: beforeDeletion,
			each: checksOfGuest + gatedTask + gatedTask + gatedWrite + provenTask + agentIsBack + provenTask + finish,
		}),
		// The backup goes to a temporary VM, and its storage must not have run full. The shutdown, the swap, the start, the deletion
		// of the old disk, and that VM's destroy.
		changed(ofVM, "restore", fullVM, restoreBackup, calls{
			once: guestChecks, perGuest: bothPlans + beforeDeletion, rescans: beforeDeletion, perTen: 1 + beforeDeletion,
			each: checksOfGuest + checksOfBackup + leftByKill + newGuest + 1 + gatedTask + reassignment + gatedWrite + provenTask + agentIsBack + provenTask + gatedTask + finish,
		}),
		// A holder tries the template, and keeps the mount point from the shutdown and destroy until the creation. The start, and the holder's destroy.
		changed(ofContainer, "reinstall", plus(plus(container("running"), dataOn("local-zfs")), reinstall("1")), set(reinstall("2")), calls{
			once: guestChecks, perNeighbor: bothPlans, perTen: 1,
			each: checksOfGuest + savedFromDestroy + newHolder + gatedTask + reassignment + provenTask + newGuest + reassignment + provenTask + provenTask + finish,
		}),
		// A holder tries the backup. The shutdown, the proof that the backup is still there, the destroy, the restore, the
		// firewall that it has brought, its settings, the start, and the holder's destroy.
		changed(ofRestoredContainer, "restore", container("running"), restoreBackup, calls{
			once: guestChecks, perNeighbor: bothPlans, perTen: 1,
			each: checksOfGuest + checksOfBackup + savedFromDestroy + newHolder + gatedTask + 1 + provenTask + newGuest + readAccess + gatedWrite + provenTask + provenTask + finish,
		}),
		// A VM's disk moves while it runs. A container is shut down and started for that, and records that it owes the start.
		changed(ofVM, "move", plus(fullVM, diskOn("local-lvm")), set(diskOn("local-zfs")), calls{once: 8, each: moveOfDisk + 1, perNeighbor: bothPlans}),
		changed(ofContainer, "move", plus(container("running"), objecttest.With(dataOn("local-lvm"), o{"reboot": "auto"})), set(dataOn("local-zfs")), calls{
			once: 8, each: moveOfDisk + gatedWrite + gatedTask + provenTask + gatedWrite, perNeighbor: bothPlans,
		}),
		rolledBack("vm", plus(fullVM, o{"storage": "local-zfs"})),
		rolledBack("container", container("running")),
		{
			kind: "volume", variant: "move", config: numbered(o{"storage": storage, "size_gib": 1}, "name", "data-%d"), edit: set(o{"format": "raw"}),
			create: calls{once: 8, each: 5, perTen: 1}, refresh: calls{once: 2, each: 1},
			// The holder records the move and its end, and is unprotected for the source's deletion. Any guest or snapshot may have
			// the volume, so both plans read each guest and its snapshots. After the copy, each guest is read again, and its digest
			// shows that its snapshots are the same.
			change: calls{
				once: 8, perTen: 2, perGuest: 2*bothPlans + 1, rescans: 1,
				each: checksOfGuest + gatedWrite + provenTask + gatedWrite + gatedWrite + provenTask + gatedWrite,
			},
			destroy:    calls{once: 4, each: gatedWrite + provenTask + 1, perGuest: 2 * bothPlans, rescans: 1},
			exceptions: except{"change": {2, scansHolders}},
		},
	}
	for i := range rows {
		rows[i].size, rows[i].crowd = 3, 1000
	}
	return rows
}
