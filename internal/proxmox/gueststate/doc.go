// Package gueststate has the table of the states in which an operation can find a guest, and of what the operation
// does in each. It makes no call.
//
// A guest has several states at once: a lock, the state of its HA service, HA's mode and QEMU's status. [Found] has
// them, and [Found.Judge] returns the strictest verdict for the operations of an apply, in their order.
//
// # Who reads the table
//
//   - The refresh records an unusual state, so that the plan needs no call (engine/guests/states.go).
//   - The plan lists its operations. It refuses them, or leaves a reboot pending (engine/guestplan/operations.go and states.go).
//   - The apply judges that list again before its first change (engine/guestapply/states.go).
//   - Package lifecycle judges before a shutdown and after PVE has rejected a call for a lock, and does the waiting.
//   - A fence never waits for a lock (package fencing).
//
// # Adding a state
//
// Add a row to table.go, and tell the test in suites/states how the lab enters and leaves the state. That test also
// compares the guide guest-states.md with the table.
package gueststate
