package provider

import (
	"os"
	"runtime/debug"
)

const (
	// gcPercent is the heap growth, in percent, that triggers a garbage collection.
	gcPercent = 400
	// softMemoryLimit is the memory use in bytes above which the collector runs as often as needed.
	softMemoryLimit = 512 << 20
)

// TuneGC trades memory for CPU time. A provider runs for seconds, and by default Go's
// garbage collector takes a quarter of that or more. It does nothing if GOGC or GOMEMLIMIT is set.
func TuneGC() {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	debug.SetGCPercent(gcPercent)
	debug.SetMemoryLimit(softMemoryLimit)
}
