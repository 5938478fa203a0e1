package proxy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/pvelab"
)

// Fault describes what happens to matching calls.
type Fault struct {
	// Method is an HTTP method; empty matches all.
	Method string `json:"method,omitempty"`
	// Path is a regular expression for the whole unescaped path below /api2/json; empty matches
	// all.
	Path string `json:"path,omitempty"`
	// Changes skips read-only calls. PVE's state is the same throughout the reads between two
	// changes, so one kill there covers them all. It also skips the repetitions of a guest agent's
	// ping, whose number depends on how slowly the guest boots.
	Changes bool `json:"changes,omitempty"`
	// Skip is the number of matching calls to let through first.
	Skip int `json:"skip,omitempty"`
	// Times is how often the fault fires: 0 means once, a negative number always.
	Times int `json:"times,omitempty"`
	// Delay is how long to wait before forwarding the call to PVE.
	Delay time.Duration `json:"delay,omitempty"`
	// Drop aborts the connection.
	Drop pvelab.Drop `json:"drop,omitempty"`
	// Status and Text replace the response. PVE does not receive the call unless Done is set.
	// Status 0 leaves the response unchanged.
	Status int    `json:"status,omitempty"`
	Text   string `json:"text,omitempty"`
	Done   bool   `json:"done,omitempty"`
	// Then is called after PVE has processed the call, before the response is forwarded.
	Then func() `json:"-"`
	// Hold withholds the response, after PVE has processed the call, until [InjectedFault.Remove].
	Hold bool `json:"hold,omitempty"`
	// Optional excludes the fault from [Proxy.Unfired], for example if it was chosen at random.
	Optional bool `json:"-"`
}

// Polls returns the path pattern of the status polls for tasks of a type, such as qmclone.
func Polls(taskType string) string {
	return "/nodes/[^/]+/tasks/UPID:[^/]+:" + taskType + ":[^/]+/status"
}

// LockTimeout returns the fault of a call that times out on a guest's lock.
func LockTimeout(method, path string, vmid int) Fault {
	said := pvelab.LockTimeout(method, path, vmid)

	return Fault{Method: method, Path: path, Status: said.Status, Text: said.Text}
}

// InjectedFault is an injected fault.
type InjectedFault struct {
	Fault
	path  *regexp.Regexp
	proxy *Proxy
	// left counts down. The proxy's lock guards it, hits and lastChange.
	left, hits int
	// lastChange is the path of the latest matching call that was no GET.
	lastChange string

	reached, removeOnce sync.Once
	isReached           chan struct{}
	removed             chan struct{}
}

// Inject injects a fault. It panics if the path is not a valid regular expression.
func (p *Proxy) Inject(fault Fault) *InjectedFault {
	fault.Path = cmp.Or(fault.Path, ".*")
	fault.Times = cmp.Or(fault.Times, 1)
	b := &InjectedFault{
		Fault: fault, path: regexp.MustCompile("^(?:" + fault.Path + ")$"), proxy: p,
		left: fault.Times, isReached: make(chan struct{}), removed: make(chan struct{}),
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults = append(p.faults, b)

	return b
}

// RemoveAllFaults removes all faults.
func (p *Proxy) RemoveAllFaults() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.faults {
		b.release()
	}
	p.faults = nil
}

// Unfired returns the faults that no call has triggered, except optional ones and those that
// RemoveAllFaults has removed.
func (p *Proxy) Unfired() []Fault {
	p.mu.Lock()
	defer p.mu.Unlock()
	var unfired []Fault
	for _, b := range p.faults {
		if b.hits == 0 && !b.Optional {
			unfired = append(unfired, b.Fault)
		}
	}

	return unfired
}

// Paused runs do while no call is in flight. It waits for current calls and blocks new ones.
func (p *Proxy) Paused(do func()) {
	p.passing.Lock()
	defer p.passing.Unlock()
	do()
}

// Hits returns how often the fault has fired. The caller now checks that number, so the fault
// becomes optional.
func (b *InjectedFault) Hits() int {
	b.proxy.mu.Lock()
	defer b.proxy.mu.Unlock()
	b.Optional = true

	return b.hits
}

// Reached waits until the fault has withheld a response.
func (b *InjectedFault) Reached(ctx context.Context) error {
	select {
	case <-b.isReached:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("no call reached the fault %s %s: %w", b.Method, b.Path, ctx.Err())
	}
}

// Remove removes the fault and releases any withheld response.
func (b *InjectedFault) Remove() {
	b.proxy.mu.Lock()
	defer b.proxy.mu.Unlock()
	b.left = 0
	b.release()
}

func (b *InjectedFault) release() { b.removeOnce.Do(func() { close(b.removed) }) }

// matchFault returns the earliest injected fault that matches a call, or nil.
func (p *Proxy) matchFault(method, path string) *InjectedFault {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.faults {
		if b.left == 0 || b.Method != "" && b.Method != method || !b.path.MatchString(path) {
			continue
		}
		if b.Changes && !b.noteChange(method, path) {
			continue
		}
		if b.Skip > 0 {
			b.Skip--
			continue
		}
		b.left--
		b.hits++

		return b
	}

	return nil
}

// noteChange reports whether a call counts as a change, and remembers it for the next one.
func (b *InjectedFault) noteChange(method, path string) bool {
	isRepeatedPing := path == b.lastChange && strings.HasSuffix(path, "/agent/ping")
	if method == http.MethodGet || isRepeatedPing {
		return false
	}
	b.lastChange = path

	return true
}

// through applies the fault to a call, using pass to forward it to PVE. It returns what the client
// receives. An error closes the connection afterward.
func (b *InjectedFault) through(pass func() ([]byte, error)) ([]byte, error) {
	if b == nil {
		return pass()
	}
	if b.Delay > 0 {
		select {
		case <-b.removed:
		case <-time.After(b.Delay):
		}
	}
	switch {
	case b.Drop == pvelab.DropBefore:
		return nil, errLost
	case b.Status != 0 && !b.Done:
		return b.ownResponse(), errEnd
	}

	response, err := pass()
	if err != nil {
		return nil, err
	}
	if b.Then != nil {
		b.Then()
	}
	if b.Hold {
		b.reached.Do(func() { close(b.isReached) })
		<-b.removed
	}
	switch {
	case b.Drop == pvelab.DropAfter:
		return nil, errLost
	case b.Drop == pvelab.DropBody:
		body := bytes.Index(response, []byte("\r\n\r\n")) + 4
		return response[:body+(len(response)-body)/2], errLost
	case b.Status != 0:
		return b.ownResponse(), errEnd
	}

	return response, nil
}

// ownResponse returns the fault's own response, formatted as PVE would. Responses from PVE's proxy (502 and
// above) have no body.
func (b *InjectedFault) ownResponse() []byte {
	head := fmt.Sprintf("HTTP/1.1 %d %s\r\nConnection: close\r\n", b.Status, b.Text)
	if b.Status >= http.StatusBadGateway {
		return []byte(head + "\r\n")
	}
	body, err := json.Marshal(map[string]any{"data": nil, "message": b.Text + "\n"})
	if err != nil {
		panic(err) // Marshaling strings cannot fail.
	}

	return fmt.Appendf(nil, "%sContent-Type: application/json;charset=UTF-8\r\nContent-Length: %d\r\n\r\n%s", head, len(body), body)
}
