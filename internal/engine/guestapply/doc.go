// Package guestapply has the steps that create, update and destroy VMs, containers and templates. It carries out what
// the plan has decided, and never sees the Terraform configuration.
//
// # Parts
//
// [Apply] has what all steps share. Each subject is a part with its own fields, such as [Turn], [Power] or [Volumes].
// The parts embed the apply. They are not separate packages, because they call each other: a reboot waits for the
// guest's turn in a rolling update, and a turn writes tags.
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
//   - Call [Turn.Take] before the step stops or disconnects the guest.
//   - Run a step that waits without changing the guest in [Permission.Wait], so that the next change reads
//     the guest again.
//   - If the step brings the guest back or cleans up, use [proxmox.Recovering], so that a change since
//     the plan does not block it.
//   - Add the step's effect to package predict, or to the kind's predict.go. The contract test fails
//     while the two differ.
//
// The step need not record its writes. The client's journal records them, and the state of a failed update is built
// from that journal (failed.go).
//
// # Protection
//
// An update that turns protection off does so before it deletes volumes. An update that turns protection on does so
// afterwards (remove.go).
//
// # Network devices
//
// PVE disconnects a network device in order to change it. If connecting the device again fails, the apply gives a
// container its old device back. A VM needs a restart for that, so reboot_required lists the slot (write.go).
package guestapply
