// Package lifecycle implements the multi-step operations on guests: create, change, move, start,
// stop and destroy. Its subpackages build on these: agent, volumes, ctreinstall and vmreinstall.
//
// Each function takes the client and runs until it finishes or its context ends. Every change requires a proof of
// ownership from [proxmox.Gate]. New VMIDs come from the client's [proxmox.Allocator], which all operations on that
// client share. The calls that only write an ownership marker, [proxmox.Client.Mark] and [proxmox.Client.Complete],
// live next to the gate.
//
// # Unfinished guests
//
// The API call that creates a guest writes the ownership marker with the word "creating", and the last call of the
// creation removes that word. Until then the guest is unfinished. If an unfinished guest is in the Terraform state,
// the next apply finishes it. After the provider was killed, the guest is in no state, so the next create finds it by
// name, and asks the user to import or destroy it.
//
// A create adopts only two kinds of unfinished guest by itself: the VM in which the same template was being
// customized ([TakeOver]), and the holder VM of a volume that was never attached (package volumes).
//
// # Leftovers
//
// A task can end with OK and still leave a volume behind. So each operation checks for such leftover volumes, and
// deletes those that provably belong to its guest. leftovers.go explains what counts as proof. There is no such proof
// for the HA resources, replication jobs and replicas of a removed node's guests: see [Remains].
//
// # States
//
// Package gueststate defines what an operation does with a guest that is locked, frozen or halted. states.go waits or
// fails accordingly, and stale_lock.go detects the locks that no task holds.
//
// # Backups
//
// A backup starts and stops guests, so an operation waits for the backup to end before it trusts a guest's power
// state: see [AwaitIdle].
package lifecycle
