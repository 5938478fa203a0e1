// Package proxmox is a client for the Proxmox VE (PVE) REST API, versions 8.4 and 9.x.
//
// A [Client] connects to one cluster and exposes its services as fields. Reads are unrestricted.
// Changing an existing guest requires a permission, which the [Gate] grants after reading the
// guest's marker. The methods take that permission as a parameter, so code that skips the gate does
// not compile.
//
// The package does not depend on Terraform.
//
// # The gate
//
// Besides the marker (gate.go, gate_ownership.go), the gate checks three things:
//
//   - A call on a volume takes an [OwnedVolume], because a guest may have attached a volume of another
//     guest.
//   - A call that deletes volumes takes [DeletableVolumes], which cover only what the plan has named or
//     the operation has created.
//   - In an apply, the guest must still be as the plan showed it: see [Journal].
//
// # Volumes
//
// A volume's [Owner] is the guest with which PVE deletes it. If the owner is unknown, a check assumes
// the more dangerous case. Code that cannot call the API assumes that a volume without a VMID in its
// name is the guest's own, and the gate verifies that later.
//
// A LUN has one volume ID for each storage that shows it, so compare [LUN] values, never volume IDs.
//
// # Reads
//
// The [View] reads each cluster-wide list once for all resources. It shows the cluster as it is.
// [View.Planned] adds the objects that the run has planned so far, so that a check needs no exception for them.
// A read that must be fresh, and that many resources make, goes through [ReadFresh].
//
// A guest that is not listed may still exist: its node may be down or without quorum, or its pool
// hidden from the token. The guests of a silent node also lose their names in the cluster's list. So
// only a [KnownGuest] has a name, and a lookup by name uses [View.Search].
//
// Only absence needs proof, and proof.go has the only ways to get it. Only a node with quorum can confirm that
// another node was removed, and is not just offline (node_loss.go).
//
// # Adding a call
//
// Put the call into the file of its service. If it starts a task, add that to task_failures.go.
// A type of object needs no new calls, and package wire needs no entry for a new path. If the provider
// has not read that list before, add an odd object to suites/contract/strangers_test.go.
package proxmox
