// Package records parses and prints all that the provider writes into PVE for its own later use:
// the marker and its words, lines in notes, tags, serial numbers, pools and names. A record survives
// a kill and the loss of a state. The package calls nothing and decides nothing.
//
// Records are a stored format. What a release wrote must keep its meaning, so each record has one
// reader, which accepts every released form and returns today's. Only today's form is written.
// released_test.go has the releases' strings.
//
// # Adding a record
//
// Declare its key in keys.go or tags.go, with a comment that names the package that uses it. Write its
// parser and printer in this package, and add a case to released_test.go.
package records
