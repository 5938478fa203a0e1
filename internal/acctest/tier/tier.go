// Package tier keeps long tests out of make test, which runs go test -short.
package tier

import (
	"flag"
	"os"
	"path"
	"reflect"
	"runtime"
	"strings"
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

// LongPackage skips the tests of a package under -short, unless TF_ACC asks for its short acceptance
// tests. Call it first in TestMain. The tests in except still run, unless -run is set.
func LongPackage(except ...func(*testing.T)) {
	flag.Parse()
	if !testing.Short() || os.Getenv("TF_ACC") != "" {
		return
	}
	option, pattern := "test.skip", "."
	if len(except) > 0 && flag.Lookup("test.run").Value.String() == "" {
		names := make([]string, len(except))
		for i, test := range except {
			names[i] = path.Ext(runtime.FuncForPC(reflect.ValueOf(test).Pointer()).Name())[1:]
		}
		option, pattern = "test.run", "^("+strings.Join(names, "|")+")$"
	}
	if err := flag.Set(option, pattern); err != nil {
		panic(err)
	}
}
