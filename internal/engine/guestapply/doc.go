// Package guestapply has the steps with which VMs, containers and templates are created, updated and destroyed.
// It carries out a plan's decision, and never sees the configuration.
//
// # Parts
//
// [Apply] has what all steps share. Each subject is a part with its own fields, such as [Turn], [Power] or [Volumes]. The parts
// embed the apply, and are no packages, because they call each other: a reboot takes a turn, and a turn writes tags.
//
// # Changes since the plan
//
// A slot may contain another device than the plan showed. So before each permission, an update compares
// the slots that it changes with the prior state plus its own writes, and a destroy compares all
// volumes (drift.go). A destroy also repeats its plan's checks before the first change (destroy.go).
//
// # States
//
// Before its first change, an update asks package gueststate whether the guest's state still allows all of its
// steps (states.go). A member asks again when it gets its turn, and so does each reboot.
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
// The step need not record its writes: the client's journal has them for the state of a failed update
// (failed.go).
//
// # Protection
//
// An update that changes protection turns it off before it deletes volumes, or on afterwards
// (remove.go).
//
// # Network devices
//
// PVE disconnects a network device in order to change it. If connecting it again fails, a container
// gets its old device back. A VM needs a restart, so reboot_required lists the slot (write.go).
package guestapply
