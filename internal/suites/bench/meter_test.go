package main

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/pvelab"
)

// roundTrip is how long a request takes to reach the lab. Without it, no two requests would overlap on the fake clock.
const roundTrip = 10 * time.Millisecond

// polled matches the requests that a wait repeats. How often it does depends on PVE's pace, so each counts as one call.
var polled = regexp.MustCompile(`/tasks$|/tasks/[^/]+/status$|/agent/(ping|exec-status|network-get-interfaces)$`)

// traffic is what an operation has sent.
type traffic struct {
	// requests includes the repeated polls that calls and rounds leave out.
	requests, calls int
	// rounds is the length of the longest series of calls of which none overlaps the next.
	rounds int
	// byPath counts the calls by their method and the path in PVE's schema.
	byPath map[string]int
	// guestReads counts the reads of the first managed guest's configuration.
	guestReads int
}

// paths lists the calls, the most frequent first.
func (t traffic) paths() string {
	paths := slices.SortedFunc(maps.Keys(t.byPath), func(a, b string) int { return cmp.Or(t.byPath[b]-t.byPath[a], strings.Compare(a, b)) })
	for i, path := range paths {
		paths[i] = fmt.Sprint(t.byPath[path], " ", path)
	}
	return strings.Join(paths, ", ")
}

// meter counts the requests on their way to the lab.
type meter struct {
	next http.RoundTripper

	mu      sync.Mutex
	traffic traffic
	polls   map[string]bool
	// roundEnd is when the last call that counted as a round got its response.
	roundEnd time.Time
}

func (m *meter) before(nodes http.RoundTripper) http.RoundTripper {
	m.next = nodes
	m.reset()
	return m
}

// reset returns what was sent since the last reset.
func (m *meter) reset() traffic {
	m.mu.Lock()
	defer m.mu.Unlock()
	sent := m.traffic
	m.traffic, m.polls = traffic{byPath: map[string]int{}}, map[string]bool{}
	return sent
}

// RoundTrip implements [http.RoundTripper]. Every host leads to the first node.
func (m *meter) RoundTrip(req *http.Request) (*http.Response, error) {
	defer m.count(req, time.Now())
	time.Sleep(roundTrip)
	req = req.Clone(req.Context())
	req.URL.Host = node + ":8006"
	return m.next.RoundTrip(req)
}

func (m *meter) count(req *http.Request, start time.Time) {
	path := strings.TrimPrefix(req.URL.EscapedPath(), "/api2/json")
	m.mu.Lock()
	defer m.mu.Unlock()
	m.traffic.requests++
	if m.polls[path] {
		return
	}
	m.polls[path] = polled.MatchString(path)
	m.traffic.calls++
	if strings.HasSuffix(path, fmt.Sprintf("/%d/pending", managedID(0))) {
		m.traffic.guestReads++
	}
	m.traffic.byPath[req.Method+" "+pvelab.Template(req.Method, path)]++
	if !start.Before(m.roundEnd) {
		m.traffic.rounds++
		m.roundEnd = time.Now()
	}
}
