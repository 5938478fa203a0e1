// Package rolling takes the members of a group of guests down in turns, and halts the group at the
// first failure.
//
// PVE has the membership, and which member an update left not ready, as tags ([records.GroupTags]),
// so that a later run knows both. A [Run] has what this process is doing to the members.
//
// Readiness is a fact of the moment: all members are checked before and after every turn.
//
// The CLI runs a limited number of updates at once. So a member only ever waits for one whose
// update is running and does not wait for it in turn. If it is blocked by any other, it fails.
//
// # Turns
//
// A turn is the right of one member to be down. Taking it checks all members, tags the guest, and reads
// the tags again to notice a second apply. If a check cannot be made, no turn is given. After a
// failure, ready members are left alone, while broken ones may be updated within max_unavailable.
package rolling
