// Package tier keeps long tests out of make test, which runs go test -short.
package tier

import (
	"flag"
	"os"
	"testing"
)

// Long skips a test under -short. It is for tests that need more than about a second of CPU time,
// or another program than Go and a shell.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short skips this long test")
	}
}

// LongPackage skips all tests of a package under -short, unless TF_ACC asks for its short acceptance
// tests. Call it first in TestMain. go test then reports "no tests to run".
func LongPackage() {
	flag.Parse()
	if !testing.Short() || os.Getenv("TF_ACC") != "" {
		return
	}
	if err := flag.Set("test.skip", "."); err != nil {
		panic(err)
	}
}
