// Package successor decides whether an old guest may be destroyed. Its successor is the guest that replaces it. While
// that has never been ready, the destroy fails, and the old guest is kept.
//
// The CLI tells neither guest of the other. So [Check] looks for candidates in three places: the guests that this run
// has created or finished, the successors that an earlier destroy has recorded (record.go), and the members of rolling
// update groups (members.go). pair.go chooses among candidates, and ready.go tests the chosen ones.
//
// With create_before_destroy, the old guest is deposed. In the run of the replacement and in each later one, the CLI
// destroys it only after the create or update of the same resource, and skips the destroy after an error. It also plans
// that destroy again during the apply, which it does for no other destroy.
//
// Under another for_each key or address, the old guest is removed from the configuration instead (plan.go). The CLI
// then keeps that order only while a dependent resource changes too, so the destroy tests the successor itself.
//
// # Rejected designs
//
// The destroy does not wait for a create, because that may need the destroy's place in the CLI's parallelism. Add no
// rule for pairing: each is a guess, and a user who needs certainty can create and destroy in two applies.
package successor
