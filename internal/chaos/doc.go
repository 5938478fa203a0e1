// Package chaos contains two tests. TestAccChaos repeatedly applies a mixed configuration under
// random faults and kills, while other users interfere in Proxmox VE. They back up, migrate, copy,
// destroy and protect guests, attach their own volumes, reuse VMIDs, clear notes, revoke
// privileges, and take nodes and storages offline. After each round, the test checks that no
// unmanaged guest or volume was touched, no managed guest was lost or duplicated, no volume was
// lost, no guest reported as fenced is running, and no secret was printed. Once the faults stop, a
// few more applies must lead to an empty plan, and a destroy must leave nothing behind.
// TestAccStorm is the subset that can run on a real node.
//
// CHAOS_SECONDS sets the duration and CHAOS_SEED the random seed. The same seed gives the same
// rounds, but not the same timing. A failed trial writes its rounds, and the last round's output
// and requests, to a file whose name it prints.
package chaos
