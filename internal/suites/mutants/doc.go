// Package mutants tests the tests: it plants faults in the provider, and fails unless they are noticed.
//
// A mutant is a small edit of the source that only the compiler sees, through `go test -overlay`. All
// mutants are compiled into one binary, each behind a switch, because a build takes much longer than
// most mutants survive. With every switch off, the binary is the baseline. It must pass, and it reports
// which histories reach which switch, so that a mutant runs only where it can make a difference.
package mutants
