// Package chaos holds two tests. TestAccChaos applies a mixed configuration again and again,
// under random faults and kills, while others do as they like in Proxmox VE. They
// back up, migrate, copy, destroy and protect guests, attach volumes of their own, use
// ids again, empty notes, and take rights, nodes and storages away. After each round it
// checks that no guest or volume of others was touched, no guest of ours was lost or
// doubled, no volume was lost, no guest runs that was reported fenced, and no secret
// was printed. When the trouble ends, a few more applies have to leave an empty plan, and a
// destruction nothing. TestAccStorm is the part that can run on a real node.
//
// CHAOS_SECONDS is how long it goes on, CHAOS_SEED which random numbers it draws: the
// same rounds, though not to the millisecond. A trial that fails writes its rounds,
// and the last one's output and requests, to a file that it names.
package chaos
