package main

import (
	"bytes"
	"context"
	"math"
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// The provider, the lab and the stand-in for the CLI share one process, because they share the fake clock. Go's profilers
// tell them apart: a sample belongs to the innermost function of this module on its stack.

const (
	module = "terraform-provider-proxmox/"
	// operationLabel is the profiler's label for the goroutines of an operation.
	operationLabel = "operation"
	// bytesPerSample is the heap profiler's rate.
	bytesPerSample = 64 << 10
)

// isProviders reports whether a stack, innermost function first, is the provider's work. One without a function of this
// module is the framework's, or too deep to be recorded whole, and counts too.
func isProviders(stack []string) bool {
	for _, function := range stack {
		if name, isOurs := strings.CutPrefix(function, module); isOurs {
			return !strings.HasPrefix(name, "pvelab") && !strings.HasPrefix(name, "internal/acctest") && !strings.HasPrefix(name, "internal/suites")
		}
	}
	return true
}

// startProfile returns a function that ends the profile, and returns the provider's CPU time by the label of [profiled].
func startProfile(t *testing.T) (stop func() map[string]time.Duration) {
	t.Helper()
	runtime.MemProfileRate = bytesPerSample
	var recorded bytes.Buffer
	protocol.Must(t, pprof.StartCPUProfile(&recorded))
	return func() map[string]time.Duration {
		pprof.StopCPUProfile()
		parsed, err := profile.Parse(&recorded)
		protocol.Must(t, err)
		spent := map[string]time.Duration{}
		for _, sample := range parsed.Sample {
			var stack []string
			for _, location := range sample.Location {
				for _, line := range location.Line {
					stack = append(stack, line.Function.Name)
				}
			}
			if labels := sample.Label[operationLabel]; len(labels) == 1 && isProviders(stack) {
				spent[labels[0]] += time.Duration(sample.Value[0] * parsed.Period)
			}
		}
		return spent
	}
}

// profiled runs an operation under a label. If the heap is sampled densely, it returns the bytes that the provider has allocated meanwhile.
func profiled(label string, run func()) (allocated float64) {
	before := allocatedSoFar()
	pprof.Do(context.Background(), pprof.Labels(operationLabel, label), func(context.Context) { run() })
	return allocatedSoFar() - before
}

// owners caches [isProviders] for the stacks of the heap profile. Rows that measure memory run one at a time.
var owners = map[[32]uintptr]bool{}

func allocatedSoFar() (sum float64) {
	if runtime.MemProfileRate > bytesPerSample {
		return 0
	}
	runtime.GC() // The heap profile shows the last collection.
	n, _ := runtime.MemProfile(nil, true)
	records := make([]runtime.MemProfileRecord, n+1000)
	n, _ = runtime.MemProfile(records, true)
	for _, record := range records[:n] {
		isCounted, isKnown := owners[record.Stack0]
		if !isKnown {
			isCounted = isProviders(functionsAt(record.Stack()))
			owners[record.Stack0] = isCounted
		}
		if isCounted && record.AllocObjects > 0 {
			size := float64(record.AllocBytes) / float64(record.AllocObjects)
			sum += float64(record.AllocBytes) / -math.Expm1(-size/float64(runtime.MemProfileRate)) // The divisor is the chance of a sample.
		}
	}
	return sum
}

func functionsAt(stack []uintptr) (names []string) {
	frames := runtime.CallersFrames(stack)
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		names = append(names, frame.Function)
	}
	return names
}
