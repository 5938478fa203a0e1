// Package records parses and prints all that the provider writes into PVE for its own later use:
// the marker and its words, lines in notes, tags, serial numbers, pools and names. A record survives
// a kill and the loss of a state. The package calls nothing and decides nothing.
//
// Records are a stored format. What a release wrote must keep its meaning, and an earlier release
// must still recognize the marker, so a new fact gets a line of its own. released_test.go has the
// releases' strings.
//
// # Adding a record
//
// Declare its key in keys.go or tags.go, with a comment that names the package that uses it. Write its
// parser and printer in this package, and add a case to released_test.go.
package records
