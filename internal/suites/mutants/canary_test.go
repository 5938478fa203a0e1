package mutants

import (
	"flag"
	"strings"
	"testing"
)

var canarySeed = flag.String("canary", "", "search for the canary from this seed")

// canary is a mutant that loses data in many histories.
const canary = "destroy-ignores-unknown-disks"

// TestSearchFindsTheCanary shows that a search can fail.
func TestSearchFindsTheCanary(t *testing.T) {
	if *canarySeed == "" {
		t.Skip(".ci/search canary runs this test")
	}
	r := &runner{T: t, overlay: writeOverlay(t, plant(t)), binaries: map[string]string{}}
	search, directory := test{"suites/history", "TestSearch"}, "-search="+t.TempDir()

	output, passed := r.run(canary, search, directory, "-seed="+*canarySeed, "-histories=1000")
	if passed {
		t.Fatalf("the search from seed %s misses the mutant %s", *canarySeed, canary)
	}
	found := verdict.FindString(output)
	t.Log(found)
	seed, _, _ := strings.Cut(found, " ")
	r.run("", search, directory, seed, "-histories=1") // That history has to pass without the mutant.
}
