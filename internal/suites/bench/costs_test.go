package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

var (
	report    = flag.Bool("report", false, "run the rows of TestCosts one at a time, and print what they cost")
	showPaths = flag.Bool("paths", false, "log the calls of each operation by their paths")
)

const (
	// maxTimes is how many times its fewest calls an operation may take.
	maxTimes = 1.5
	// maxGrowth is how many times as much an operation may cost at ten times the size.
	maxGrowth = 12
)

// result is the cost of one operation of a row.
type result struct {
	row, operation  string
	size, unrelated int
	traffic
	fewest int
	// simulated is the time on the fake clock, which has the round trips, PVE's tasks and all pauses, but no CPU time.
	simulated time.Duration
	allocated float64
}

func (r result) label() string {
	return fmt.Sprintf("%s of %d %s beside %d guests", r.operation, r.size, r.row, r.unrelated)
}

func (r result) times() float64 { return float64(r.calls) / float64(r.fewest) }

// growth is one operation at the usual size and at ten times that.
type growth struct{ usual, tenfold result }

// outgrowsMemory reports whether the allocations grow too fast. The usual size gets the benefit of a few samples.
func (g growth) outgrowsMemory() bool {
	return g.tenfold.allocated > maxGrowth*(g.usual.allocated+16*float64(runtime.MemProfileRate))
}

// TestCosts runs each row at its usual size and at ten times that, alone and beside unrelated guests, and checks the
// calls. The fake clock makes their number independent of the machine's load. -short runs only the usual size alone.
func TestCosts(t *testing.T) {
	var all []growth
	if *report {
		stop := startProfile(t)
		defer func() { printReport(os.Stdout, all, stop()) }()
	}
	for _, r := range table() {
		t.Run(r.name(), func(t *testing.T) {
			if !*report {
				t.Parallel()
			}
			if testing.Short() {
				r.check(t, r.usualSize(), 0)
				return
			}
			for _, unrelated := range []int{0, r.crowdSize()} {
				usual, tenfold := r.check(t, r.usualSize(), unrelated), r.check(t, 10*r.usualSize(), unrelated)
				for i := range min(len(usual), len(tenfold)) {
					if tenfold[i].calls > maxGrowth*usual[i].calls {
						t.Errorf("%s takes %d calls, and a tenth of that size %d: %s", tenfold[i].label(), tenfold[i].calls, usual[i].calls, tenfold[i].paths())
					}
					if *report {
						all = append(all, growth{usual[i], tenfold[i]})
					}
				}
			}
		})
	}
}

// check runs a row once, and compares each operation with its fewest calls.
func (r row) check(t *testing.T, size, unrelated int) (results []result) {
	t.Helper()
	t.Run(fmt.Sprint(size, "_beside_", unrelated), func(t *testing.T) {
		protocol.OnFakeClock(t, func(t *testing.T) { results = live(t, r, size, unrelated) })
		for operation := range r.exceptions {
			if !slices.ContainsFunc(results, func(each result) bool { return each.operation == operation }) && !t.Failed() {
				t.Errorf("the row has an exception for %s, which it does not run", operation)
			}
		}
		for _, each := range results {
			limit := maxTimes
			if excepted, ok := r.exceptions[each.operation]; ok {
				limit = excepted.times
			}
			text := fmt.Sprintf("%s takes %d calls in %d rounds, %.1f times its fewest %d", each.label(), each.calls, each.rounds, each.times(), each.fewest)
			if each.times() > limit {
				t.Errorf("%s, and the limit is %.1f times: %s", text, limit, each.paths())
			} else if *showPaths {
				t.Logf("%s: %s", text, each.paths())
			}
		}
	})
	return results
}

// printReport prints all results, then the operations whose CPU time or memory grows too fast, and the exceptions.
func printReport(out io.Writer, all []growth, cpu map[string]time.Duration) {
	columns := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(columns, "row\toperation\tsize\tbeside\trequests\tcalls\tfewest\ttimes\trounds\tsimulated\tCPU\tallocated")
	var notes []string
	worst := map[[2]string]float64{}
	for _, g := range all {
		for _, r := range []result{g.usual, g.tenfold} {
			key := [2]string{r.row, r.operation}
			worst[key] = max(worst[key], r.times())
			fmt.Fprintf(columns, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%.2f\t%d\t%.1f s\t%d ms\t%.1f MiB\n", r.row, r.operation, r.size, r.unrelated,
				r.requests, r.calls, r.fewest, r.times(), r.rounds, r.simulated.Seconds(), cpu[r.label()].Milliseconds(), r.allocated/(1<<20))
		}
		// The profiler samples every 10 ms, so the usual size gets the benefit of a few samples.
		usual, tenfold := cpu[g.usual.label()], cpu[g.tenfold.label()]
		if tenfold > maxGrowth*(usual+30*time.Millisecond) || g.outgrowsMemory() {
			notes = append(notes, fmt.Sprintf("Not linear: %s takes %v and %.0f MiB, and a tenth of that size %v and %.0f MiB.",
				g.tenfold.label(), tenfold, g.tenfold.allocated/(1<<20), usual, g.usual.allocated/(1<<20)))
		}
	}
	for _, r := range table() {
		for operation, excepted := range r.exceptions {
			if times, hasRun := worst[[2]string{r.name(), operation}]; hasRun {
				notes = append(notes, fmt.Sprintf("Exception: %s of %s takes up to %.1f times its fewest calls, and may take %g. %s",
					operation, r.name(), times, excepted.times, excepted.reason))
			}
		}
	}
	slices.Sort(notes)
	_ = columns.Flush()
	fmt.Fprintf(out, "\n%s\n", strings.Join(notes, "\n"))
}
