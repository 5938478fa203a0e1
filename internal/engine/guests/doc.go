// Package guests has what the plan and the apply of VMs, containers and templates share, and reads such a guest
// into the state. Its settings are in a table, which a [Kind] names.
//
// # From plan to apply
//
// The plan passes a [Decision] to the apply in private state. Private state also connects the two plans
// of a replacement, the second of which gets nothing else of the old guest. A killed apply loses it,
// and the destroy of a tainted guest gets none: see recognize.go.
//
// # Restored guests
//
// recovery.go explains the replacement of a guest by one from its backup, earlier_uids.go the uids in
// its older backups, and backup_copies.go the unused disks that a restore leaves.
//
// # HA and replication
//
// ha_replication.go has what plan and apply share. Their own parts are in services.go of guestplan and
// guestapply, and the calls in ha.go and replicate.go of package lifecycle.
package guests
