// Package apierrors defines and classifies the errors of calls to PVE. Most of PVE's errors can be
// distinguished only by their text.
//
// # Recognizing an error
//
// cause.go has the patterns. A new one also goes into TestTextsAreRecorded, and needs a recording or an
// entry in that test's list "unrecorded". Logs and a few other texts are matched elsewhere: in task*.go,
// allocate_scan.go, storage_transfer.go, activity.go, ha.go and replication_log.go of package proxmox, and
// in lifecycle/migrate.go, engine/guestapply/linked_clones.go and resources/access/realm_sync_plan.go.
//
// PVE rewords its texts, so decide by status and parameter where they suffice. A text that decides more than
// the advice in a message goes into suites/upstream/texts.go, which is compared with PVE's source each week.
//
// # Retries
//
// retry.go decides what may be retried, error_test.go has the cases, and proxmox/wire/retry.go has the
// delays. The firewall (resources/firewall/job.go) and the creation of a guest
// (lifecycle/create_attempt.go) decide for themselves.
package apierrors
