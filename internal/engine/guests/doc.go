// Package guests has what the plan and the apply of VMs, containers and templates share, and reads these guests into
// the state. A [Kind] describes one type of guest, and has the table of its settings.
//
// # From plan to apply
//
// The plan passes a [Decision] to the apply in private state. Private state also connects the two plans of a
// replacement: the second plan learns nothing else about the old guest. A killed apply loses the private state, and the
// destroy of a tainted guest gets none: see recognize.go.
//
// # Killed updates
//
// The refresh takes over from the guest's notes what a killed update has added, removed and detached, and shows what an
// update still owes the guest: see update_record.go.
//
// # Restored guests
//
// recovery.go explains how a guest is replaced by a restore of its own backup. earlier_uids.go explains the uids in the
// guest's older backups, and fingerprints.go the unused disks that a restore leaves.
//
// # HA and replication
//
// ha_replication.go has what plan and apply share. The rest is in services.go of guestcheck, guestplan and guestapply.
// The API calls are in ha.go and replicate.go of package lifecycle.
package guests
