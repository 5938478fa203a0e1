// Package lifecycle implements the multi-step operations on guests: create, change, move, start,
// stop and destroy. Its subpackages build on these: agent, volumes, ctreinstall and vmreinstall.
//
// Each function takes the client and runs until it finishes or its context ends. Every change
// requires a permission from [proxmox.Gate]. New VMIDs come from the client's [proxmox.Allocator],
// which all operations on that client share. The calls that only write a marker,
// [proxmox.Client.Mark] and [proxmox.Client.Complete], live next to the gate.
//
// # Unfinished guests
//
// The call that creates a guest writes the marker with the word "creating", and the last call of the
// creation removes that word. If an unfinished guest is in the state, the next apply finishes it. After
// a kill it is in no state, so the next create finds it by name, and asks the user to import or destroy
// it.
//
// A create takes over only two kinds of guest by itself: the VM of the same customized template
// ([TakeOver]), and the holder of a volume that was never attached (package volumes).
//
// # Leftovers
//
// A task can end with OK and still leave a volume behind. So each operation looks for such leftovers,
// and deletes those that are provably ours. leftovers.go has the proofs. The HA resources, jobs and
// replicas of a removed node's guests have no such proof: see [Remains].
//
// # States
//
// Package gueststate says what an operation does with a guest that is locked, frozen or halted. states.go waits
// or refuses accordingly, and stale_lock.go finds the locks that no task holds.
//
// # Backups
//
// A backup starts and stops guests, so a change waits for it before it trusts the power state: see
// [AwaitIdle].
package lifecycle
