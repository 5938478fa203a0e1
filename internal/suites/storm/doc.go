// Package storm contains TestAccStorm, which can run on a real node. A real CLI repeatedly applies a
// few VMs under random faults and kills. No unmanaged guest may be touched, no managed one lost or
// doubled, and no secret printed. Once the faults stop, a few more applies must lead to an empty
// plan, and a destroy must leave no guest. What needs the lab's truth is in package history.
//
// CHAOS_ROUNDS or CHAOS_SECONDS sets the length, and CHAOS_SEED the random seed. The same seed gives the same
// rounds, but not the same timing, so no release depends on this test.
package storm
