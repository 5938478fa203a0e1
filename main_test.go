package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/hashicorp/terraform-plugin-go/tfprotov6"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/provider"
)

// allocatedByInit is how many bytes the initialization of the plugin's packages has allocated.
var allocatedByInit uint64

func TestMain(m *testing.M) {
	allocatedByInit = allocated()
	os.Exit(m.Run())
}

func allocated() uint64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.TotalAlloc
}

// TestStartAllocations bounds what every process pays before its first request, and what the first of a command's three
// processes pays for the schema. It cannot run in parallel, because it counts the allocations of the whole process.
func TestStartAllocations(t *testing.T) {
	// A pooled buffer is allocated again on each processor, and after a garbage collection.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))

	check := func(step string, bytes, budgetKiB uint64) {
		t.Logf("%s: %d KiB", step, bytes>>10)
		if bytes>>10 > budgetKiB {
			t.Errorf("%s allocates %d KiB, more than %d: build tables and patterns on first use", step, bytes>>10, budgetKiB)
		}
	}
	check("the initialization", allocatedByInit, 2500)

	// ServeAsPlugin would also read the parent's command line, which has all the packages that go test was given.
	before := allocated()
	server := provider.Serve(t.Context(), "test")
	check("creating the server", allocated()-before, 75)

	before = allocated()
	readSchema(t, server)
	check("serving the schema", allocated()-before, 5000)
}

// TestPatternsAreValid compiles the patterns that a process compiles only if it needs them.
func TestPatternsAreValid(t *testing.T) {
	readSchema(t, provider.ServeAsPlugin(t.Context(), "test")) // Schemas declare further patterns.
	if count, err := lazyregexp.CompileAll(); count == 0 || err != nil {
		t.Errorf("of %d patterns, these are invalid: %v", count, err)
	}
}

func readSchema(t *testing.T, server tfprotov6.ProviderServer) {
	t.Helper()
	response, err := server.GetProviderSchema(t.Context(), &tfprotov6.GetProviderSchemaRequest{})
	if err != nil || len(response.Diagnostics) != 0 || response.ResourceSchemas["proxmox_vm"] == nil {
		t.Fatalf("the schema was not served: %v", err)
	}
}
