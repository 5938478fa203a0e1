// Package successor decides whether an old guest may be destroyed. The successor is the new guest that replaces the old
// guest. As long as the successor has never been ready, the destroy fails, and the old guest is kept.
//
// The CLI does not report which new guest replaces which old guest. So [Check] searches for candidates in three places:
// the guests that this run has created or finished, the successors that an earlier destroy has recorded (record.go),
// and the members of rolling update groups (members.go). pair.go chooses among the candidates, and ready.go checks
// whether the chosen guests are ready.
//
// With create_before_destroy, the old guest is deposed. In the run of the replacement and in each later run, the CLI
// destroys the deposed guest only after the create or update of the same resource, and skips the destroy after an
// error. The CLI also plans that destroy again during the apply, which it does for no other destroy.
//
// If the new guest has another for_each key or address, the old guest is not deposed, but removed from the
// configuration (plan.go). The CLI then creates before it destroys only if a dependent resource changes too, so the
// destroy has to check the successor itself.
//
// # Rejected designs
//
// The destroy does not wait for a create, because the create may need the slot that the destroy occupies in the CLI's
// parallelism. Do not add rules for pairing old and new guests: each rule is a guess, and a user who needs certainty
// can create and destroy in two applies.
package successor
