// Package guestapply has the steps that create, update and destroy VMs, containers and templates. It carries out what
// the plan has decided, and never sees the Terraform configuration.
//
// # Parts
//
// An apply has three levels, and each uses only those before it:
//
//  1. What all parts share. The [Job] is the approved plan, with the client and the diagnostics. [Shared] adds which
//     guest it is for, its latest configuration, and the two flags Unprovisioned and Configured.
//  2. The parts. Each is a struct for one subject. Its first fields are the parts that it may call, and the rest is its
//     state, which only its own methods change. [New] creates them in an order in which each needs only earlier ones.
//  3. The operation, [Apply]. It has all parts and no state of its own. Its methods are the steps that need several
//     parts (steps.go, steps_power.go, save.go). Apply.perform has the order of every create and update, and calls the
//     resource's function for the rest.
//
// The VM and the container extend the operation with parts and steps of their own, by the same rules. Package
// suites/tree checks that no part has the operation, is in a cycle, or assigns a field of another.
//
//	part         changes in PVE                          remembers
//	Deadline     nothing                                 the timeout, and whether it is an error
//	Permission   a missing ownership marker              unused proofs of ownership
//	Inheritance  nothing                                 the values from before the configured ones
//	Power        the power state                         the state that was reached, and whether by a start
//	Notes        the update's record, with each write    what a state would lack after a kill
//	NextBoot     nothing                                 changes that wait for a boot, such as cloud-init's
//	Location     the pool; the node after a move by HA   the node that was chosen for a new guest
//	Services     HA and replication                      that both are removed for a reinstall
//	Config       settings and protection                 which attributes are not written; lost network devices
//	Volumes      sizes, storages, deletions              the own, detached and leftover volumes; what may be deleted
//	Creation     a restored guest; its marker            the creation's task, room, namesakes and damage
//	drift        nothing                                 the guest as the plan showed it
//	Turn         the group's tags                        the guest's turn and readiness in a rolling update
//	Readiness    nothing                                 the addresses that the guest has reported
//	DiskSwap     a VM's disks, and its power meanwhile   the staged disks and their room
//	Undo         what is owed; what an undo puts back    that a start is owed; what it has put back
//	response     nothing                                 where the new state goes
//
// # Errors
//
// [Apply.Run] lets the error report itself. A new kind of error needs only the method report (report.go).
//
// # Changes since the plan
//
// A slot may contain another device than the plan showed. So at each ownership check, which precedes every change, an
// update compares the slots that it changes with the prior state plus its own writes. A destroy compares all volumes
// (drift.go). A destroy also repeats its plan's checks before the first change (destroy.go).
//
// # States
//
// Before its first change, an update asks package gueststate whether the guest's condition, such as a lock, still
// allows all steps (states.go). It asks again when a member of a rolling update group gets its turn, and before each
// reboot.
//
// # Adding a step
//
// Write the step as a method of the part for its subject, or of a new part at the end of [New], and call it from the
// operation. If it needs a part that is created later, it is a method of the operation instead.
//
//   - Call [Turn.Take] before the step stops or disconnects the guest, and Undo.begin before it restarts it.
//   - Run a step that waits without changing the guest in [Permission.Wait], so that the next change reads
//     the guest again.
//   - If the step brings the guest back or cleans up, use [proxmox.Recovering], so that a change since
//     the plan does not block it.
//   - Add the step's effect to package predict, or to the kind's predict.go. The contract test fails
//     while the two differ.
//
// The step need not record its writes. The client's journal records them, and the state of a failed update is built
// from that journal (failed.go). So is the record in the guest's notes, for the run after a kill, if the step writes with
// [Config.Write] (notes.go).
//
// # Undo
//
// An update that restarts a running guest first records that it owes a start, and closes the record when the guest is
// back. If the guest is down at the end of Apply.perform, where it still has its turn, [Undo] puts back what the journal
// shows as written or pending, and starts it. The record has these values too, for the apply after a kill. It stays open
// after a shutdown that has timed out, and after a failed wait (undo_owed.go). HA starts a broken guest again by itself,
// also on other nodes, which undo_ha.go allows for.
//
// An undo changes no data: a volume keeps its size and storage, a new one is detached, and the deletion of a removed one waits
// for the guest. The pool, the node, HA and replication stay as they are written. The abort of a reinstall or restore uses
// it to start the guest, and to put settings back (rebuild.go).
//
// # Protection
//
// An update that turns protection off does so before it deletes volumes. An update that turns protection on does so
// afterwards, or lifts it for a deletion that has waited for a restart (protection.go, remove.go).
//
// # Network devices
//
// PVE disconnects a network device in order to change it. If connecting the device again fails, the apply gives a
// container its old device back. A VM needs a restart for that, so reboot_required lists the slot (write.go).
package guestapply
