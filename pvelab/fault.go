package pvelab

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"time"
)

// Faults injects failures into a lab's requests, tasks, nodes, storages and guests.
type Faults struct {
	lab *Lab

	mu    sync.Mutex
	next  int
	calls []*callFault
	tasks []*taskFault
	locks []*storageLockFault
	full  map[string]bool
	away  map[string]bool
	churn churn

	// imageTime is set by [Faults.SlowImages].
	imageTime time.Duration

	// hanging is keyed by storage ID, and missing by the name of a pool.
	hanging, missing map[string]bool

	cloneLimits map[string]*cloneLimit
}

// Drop specifies when a [Fault] closes a request's connection.
type Drop string

const (
	// DropNone keeps the connection open.
	DropNone Drop = ""
	// DropBefore closes the connection before the request takes effect.
	DropBefore Drop = "before"
	// DropAfter closes the connection after the request has taken effect, without a response.
	DropAfter Drop = "after"
	// DropBody closes the connection partway through the response body.
	DropBody Drop = "body"
)

// Fault describes a failure to inject into matching requests. Activate it with [Faults.Add].
type Fault struct {
	// Method is the HTTP method to match. Empty matches all methods.
	Method string `json:"method,omitempty"`
	// Path is a regular expression that must match the whole path after /api2/json.
	Path string `json:"path"`
	// Agent is an unanchored regular expression for the User-Agent header, which limits the fault
	// to some clients. Empty matches all clients.
	Agent string `json:"agent,omitempty"`
	// Skip is the number of matching requests to let through first.
	Skip int `json:"skip,omitempty"`
	// Times is how many times the fault fires. Zero means once, and a negative number means no
	// limit.
	Times int `json:"times,omitempty"`
	// Delay is how long to wait before handling the request. It is divided by [Options].Speed.
	Delay time.Duration `json:"delay,omitempty"`
	// Drop specifies whether and when the connection is closed.
	Drop Drop `json:"drop,omitempty"`
	// Status and Text replace the response, unless Status is 0. The request then has no effect,
	// unless After is set.
	Status int    `json:"status,omitempty"`
	Text   string `json:"text,omitempty"`
	After  bool   `json:"after,omitempty"`
	// Foreign makes that response a reverse proxy's own page, with Text as its title.
	Foreign bool `json:"foreign,omitempty"`
	// Hold withholds the response, after the request has taken effect, until [Faults.Release] or
	// [Faults.Remove] is called.
	Hold bool `json:"hold,omitempty"`
}

// LockTimeout returns a fault that fails a request with PVE's error for a timeout on a VM's lock
// file.
func LockTimeout(method, path string, vmid int) Fault {
	return Fault{Method: method, Path: path, Status: http.StatusInternalServerError, Text: lockText(vmid)}
}

func lockText(vmid int) string {
	return fmt.Sprintf("can't lock file '/var/lock/qemu-server/lock-%d.conf' - got timeout", vmid)
}

// quota tracks how many matches a fault still skips and how often it fires.
type quota struct{ skip, times, hits int }

func newQuota(skip, times int) quota {
	if times == 0 {
		times = 1
	}
	return quota{skip: skip, times: times}
}

// take counts a match and reports whether the fault fires.
func (q *quota) take() bool {
	if q.skip > 0 {
		q.skip--
		return false
	}
	if q.times == 0 {
		return false
	}
	if q.times > 0 {
		q.times--
	}
	q.hits++
	return true
}

type callFault struct {
	Fault
	id    int
	path  *regexp.Regexp
	agent *regexp.Regexp
	quota
	*holdPoint
}

func newFaults(l *Lab) *Faults {
	return &Faults{
		lab: l, full: map[string]bool{}, away: map[string]bool{}, hanging: map[string]bool{}, missing: map[string]bool{},
		cloneLimits: map[string]*cloneLimit{},
	}
}

// Add activates a request fault and returns its ID. It fails if Path or Agent is not a valid
// regular expression, or if Drop is not one of its constants.
func (f *Faults) Add(fault Fault) (int, error) {
	if !slices.Contains([]Drop{DropNone, DropBefore, DropAfter, DropBody}, fault.Drop) {
		return 0, fmt.Errorf("fault drop: %q is not one of before, after and body", fault.Drop)
	}
	re, err := regexp.Compile("^(?:" + fault.Path + ")$")
	if err != nil {
		return 0, fmt.Errorf("fault path: %w", err)
	}
	agent, err := regexp.Compile(fault.Agent)
	if err != nil {
		return 0, fmt.Errorf("fault agent: %w", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.next++
	f.calls = append(f.calls, &callFault{Fault: fault, id: f.next, path: re, agent: agent, quota: newQuota(fault.Skip, fault.Times), holdPoint: newHoldPoint()})
	return f.next, nil
}

// Hits returns how many times a fault has fired, or 0 if the ID is unknown or the fault was
// removed.
func (f *Faults) Hits(id int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.calls {
		if c.id == id {
			return c.hits
		}
	}
	for _, t := range f.tasks {
		if t.id == id {
			return t.hits
		}
	}
	for _, l := range f.locks {
		if l.id == id {
			return l.hits
		}
	}
	return 0
}

// Remove removes a fault and releases any responses or tasks that it holds.
func (f *Faults) Remove(id int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = without(f.calls, func(c *callFault) bool {
		if c.id == id {
			c.release()
		}
		return c.id == id
	})
	f.tasks = without(f.tasks, func(t *taskFault) bool {
		if t.id == id {
			t.release()
		}
		return t.id == id
	})
	f.locks = without(f.locks, func(l *storageLockFault) bool { return l.id == id })
}

// Clear removes all request, task and storage lock faults, and releases any responses or tasks that
// they hold. It does not reset offline nodes, the state of storages, or clock skew.
func (f *Faults) Clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, t := range f.tasks {
		t.release()
	}
	for _, c := range f.calls {
		c.release()
	}
	f.calls, f.tasks, f.locks = nil, nil, nil
}

func without[T any](all []T, gone func(T) bool) []T {
	var out []T
	for _, e := range all {
		if !gone(e) {
			out = append(out, e)
		}
	}
	return out
}

// match returns the first fault that fires for a request, or nil.
func (f *Faults) match(method, path, agent string) *callFault {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.calls {
		if c.Method != "" && c.Method != method || !c.path.MatchString(path) || !c.agent.MatchString(agent) {
			continue
		}
		if c.take() {
			return c
		}
	}
	return nil
}

// before returns the response to a request that must not take effect, or nil to let it run.
func (c *callFault) before(ctx context.Context, clk *Clock) *response {
	if c == nil {
		return nil
	}
	if c.Delay > 0 && clk.Sleep(ctx, c.Delay) != nil {
		return &response{fate: fateDrop}
	}
	if c.Drop == DropBefore {
		return &response{fate: fateDrop}
	}
	if c.Status != 0 && !c.After {
		return c.errorResponse()
	}
	return nil
}

// after applies the fault to the response of a request that has run.
func (c *callFault) after(ctx context.Context, resp *response) *response {
	switch {
	case c == nil:
		return resp
	case c.Hold && c.waitForRelease(ctx) != nil:
		return &response{fate: fateDrop}
	case c.Drop == DropAfter:
		return &response{fate: fateDrop}
	case c.Drop == DropBody:
		resp.fate = fateCut
		return resp
	case c.Status != 0:
		return c.errorResponse()
	}
	return resp
}

// errorResponse returns the response that the fault specifies. Errors from pveproxy itself (502 and
// above) have no body.
func (c *callFault) errorResponse() *response {
	if c.Foreign {
		page := "<html><head><title>" + html.EscapeString(c.Text) + "</title></head></html>"
		return &response{status: c.Status, contentType: "text/html", body: []byte(page), final: true}
	}
	if c.Status >= http.StatusBadGateway {
		return emptyResponse(c.Status, c.Text)
	}
	resp := failure(httpError(c.Status, c.Text))
	resp.final = true
	return resp
}

// NodeOffline takes a node offline. Its endpoint stops responding, its connections are closed, its
// tasks are lost, and requests for it through other nodes fail with status 595.
func (f *Faults) NodeOffline(name string) error { return f.setOnline(name, false) }

// NodeOnline brings a node back online. Its status is "unknown" until its next pvestatd broadcast.
// If the node became unreachable through its own network configuration, the previous configuration
// is restored.
func (f *Faults) NodeOnline(name string) error { return f.setOnline(name, true) }

// withNode changes a node under the lab's lock.
func (f *Faults) withNode(name string, change func(*Lab, *node) error) error {
	f.lab.mu.Lock()
	defer f.lab.mu.Unlock()
	n := f.lab.nodes[name]
	if n == nil {
		return fmt.Errorf("no node %q", name)
	}
	return change(f.lab, n)
}

func (f *Faults) setOnline(name string, online bool) error {
	return f.withNode(name, func(l *Lab, n *node) error {
		switch {
		case !online:
			l.dropNode(name)
		case n.removed:
			return fmt.Errorf("node %q was removed from the cluster, and cannot return", name)
		case l.cutOff[name] != nil:
			return fmt.Errorf("node %q is cut off, not offline: use NodeJoin to reconnect it", name)
		case !n.online:
			n.online = true
			delete(l.status, "node/"+name)
			n.repairNetwork()
			if n.shuttingDown {
				l.boot(n)
			}
		}
		return nil
	})
}

// dropNode takes a node down, along with its connections and tasks.
func (l *Lab) dropNode(name string) {
	l.nodes[name].online = false
	delete(l.cutOff, name)
	l.tasks.loseTasks(name)
	l.server.endpoints[name].dropAll()
}

// FillStorage makes a storage full on all nodes. Passing false restores its free space.
func (f *Faults) FillStorage(id string, full bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.full[id] = full
}

// storageFull reports whether FillStorage has made a storage full.
func (l *Lab) storageFull(id string) bool {
	l.faults.mu.Lock()
	defer l.faults.mu.Unlock()
	return l.faults.full[id]
}

// StorageAway makes a storage unreachable on all nodes, so that it is enabled but not active.
// Passing false restores it.
func (f *Faults) StorageAway(id string, away bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.away[id] = away
}

// storageAway reports whether StorageAway has made a storage unreachable.
func (l *Lab) storageAway(id string) bool {
	l.faults.mu.Lock()
	defer l.faults.mu.Unlock()
	return l.faults.away[id]
}
