package provider

import (
	"math"
	"runtime/debug"
	"testing"
)

func TestTuneGC(t *testing.T) {
	percent, limit := debug.SetGCPercent(100), debug.SetMemoryLimit(math.MaxInt64)
	t.Cleanup(func() {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	})
	for name, test := range map[string]struct {
		env     map[string]string
		percent int
		limit   int64
	}{
		"nothing is set": {map[string]string{"GOGC": "", "GOMEMLIMIT": ""}, gcPercent, softMemoryLimit},
		"GOGC":           {map[string]string{"GOGC": "100", "GOMEMLIMIT": ""}, 100, math.MaxInt64},
		"GOMEMLIMIT":     {map[string]string{"GOGC": "", "GOMEMLIMIT": "1GiB"}, 100, math.MaxInt64},
	} {
		t.Run(name, func(t *testing.T) {
			for key, value := range test.env {
				t.Setenv(key, value)
			}
			debug.SetGCPercent(100)
			TuneGC()
			if got := debug.SetGCPercent(100); got != test.percent {
				t.Errorf("the GC percentage is %d %%, want %d", got, test.percent)
			}
			if got := debug.SetMemoryLimit(math.MaxInt64); got != test.limit {
				t.Errorf("the limit is %d bytes, want %d", got, test.limit)
			}
		})
	}
}
