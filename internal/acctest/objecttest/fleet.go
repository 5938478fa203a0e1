package objecttest

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// RoundTime is how long each request of a [Fleet] takes on the fake clock.
const RoundTime = 10 * time.Millisecond

// Fleet is many resources of one type, which are planned and applied ten at a time, as by the CLI. Its lab must run on
// the fake clock.
type Fleet struct {
	Resources []*protocol.Resource

	lab  *protocol.Lab
	link *slowLink
}

// Cost is what the requests of a plan or an apply have added up to.
type Cost struct {
	pvelab.Count
	// Writes counts the requests that change something, and Overlaps those of them that were sent during another.
	Writes, Overlaps int
	// Rounds is the time that has passed, in units of [RoundTime].
	Rounds int
}

// FleetLab starts a lab at real pace, whose daemons therefore rarely run while a fleet's requests take their time.
func FleetLab(t *testing.T) *protocol.Lab {
	t.Helper()
	return protocol.NewLabOf(t, pvelab.Options{Version: "9.3"}, provider.New("test")(), "full", protocol.Object{})
}

// NewFleet returns resources that do not exist yet.
func NewFleet(t *testing.T, lab *protocol.Lab, kind string, size int) *Fleet {
	t.Helper()
	f := &Fleet{lab: lab, link: &slowLink{}}
	lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
		f.link.next = nodes
		return f.link
	})
	for range size {
		f.Resources = append(f.Resources, lab.Manage(t, kind))
	}
	return f
}

// Apply refreshes and plans the resources in one run, and applies them in the next. A nil config destroys them. It
// returns the cost of each run.
func (f *Fleet) Apply(t *testing.T, config func(i int) protocol.Object) (planning, applying Cost) {
	t.Helper()
	plans := make([]*protocol.Plan, len(f.Resources))
	plan := func(i int) (diagnostics protocol.Diagnostics) {
		var wanted protocol.Object
		if config != nil {
			wanted = config(i)
		}
		plans[i], diagnostics = f.Resources[i].Plan(t, wanted)
		return diagnostics
	}
	planning = f.run(t, func(i int) (diagnostics protocol.Diagnostics) {
		if f.Resources[i].State != nil {
			diagnostics = f.Resources[i].Refresh(t)
		}
		return append(diagnostics, plan(i)...)
	})
	return planning, f.run(t, func(i int) protocol.Diagnostics {
		if config == nil {
			return plans[i].Apply(t)
		}
		if diagnostics := plan(i); plans[i] == nil {
			return diagnostics
		}
		return plans[i].Apply(t)
	})
}

func (f *Fleet) run(t *testing.T, step func(i int) protocol.Diagnostics) Cost {
	t.Helper()
	f.lab.NextRun(t)
	f.link.take()
	before, begun := f.lab.Counters().Snapshot(), time.Now()
	var all errgroup.Group
	all.SetLimit(10)
	for i := range f.Resources {
		all.Go(func() error {
			if failed := step(i).Errors(); len(failed) > 0 {
				return fmt.Errorf("resource %d: %s", i, failed)
			}
			return nil
		})
	}
	protocol.Must(t, all.Wait())
	writes, overlaps := f.link.take()
	return Cost{Count: f.lab.Counters().Snapshot().Sub(before), Writes: writes, Overlaps: overlaps, Rounds: int(time.Since(begun) / RoundTime)}
}

// Reads counts the reads whose route ends in suffix.
func (c Cost) Reads(suffix string) (count int) {
	for route, n := range c.Requests {
		if strings.HasPrefix(route, http.MethodGet) && strings.HasSuffix(route, suffix) {
			count += n
		}
	}
	return count
}

// slowLink delays each request by [RoundTime], and counts the writes.
type slowLink struct {
	next http.RoundTripper

	mu                        sync.Mutex
	writing, writes, overlaps int
}

// RoundTrip implements [http.RoundTripper].
func (l *slowLink) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method != http.MethodGet {
		defer l.beginWrite()()
	}
	time.Sleep(RoundTime)
	return l.next.RoundTrip(req)
}

func (l *slowLink) beginWrite() (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.overlaps += min(l.writing, 1)
	l.writing++
	l.writes++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.writing--
	}
}

// take returns the counts, and resets them.
func (l *slowLink) take() (writes, overlaps int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	writes, overlaps, l.writes, l.overlaps = l.writes, l.overlaps, 0, 0
	return writes, overlaps
}
