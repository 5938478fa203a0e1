package proxy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"sync"
	"time"

	"terraform-provider-proxmox/pvelab"
)

// Fault is what shall happen to some calls.
type Fault struct {
	// Method is an HTTP method; empty matches all.
	Method string `json:"method,omitempty"`
	// Path is a regular expression for the whole path below /api2/json, as PVE reads
	// it, without escapes; empty matches all.
	Path string `json:"path,omitempty"`
	// Changes leaves out the calls that only read. Between two others PVE is the same,
	// whatever was read: one kill there stands for all.
	Changes bool `json:"changes,omitempty"`
	// Skip lets so many matching calls go by first.
	Skip int `json:"skip,omitempty"`
	// Times is how often it happens: 0 means once, a negative number always.
	Times int `json:"times,omitempty"`
	// Delay is waited before the call goes on to PVE.
	Delay time.Duration `json:"delay,omitempty"`
	// Drop cuts the connection.
	Drop pvelab.Drop `json:"drop,omitempty"`
	// Status and Text are answered instead; PVE is not told of the call, except with
	// Done. Status 0 leaves the answer as it is.
	Status int    `json:"status,omitempty"`
	Text   string `json:"text,omitempty"`
	Done   bool   `json:"done,omitempty"`
	// Then is called when PVE has done the call, before its answer goes on.
	Then func() `json:"-"`
	// Hold keeps the answer back, when PVE has done the call, until Mend.
	Hold bool `json:"hold,omitempty"`
	// Optional keeps the fault out of [Proxy.Unfired], as one that is drawn at random.
	Optional bool `json:"-"`
}

// Polls is the path of the calls that ask tasks of a type, such as qmclone, whether
// they have ended.
func Polls(taskType string) string {
	return "/nodes/[^/]+/tasks/UPID:[^/]+:" + taskType + ":[^/]+/status"
}

// LockTimeout is the answer to a call that could not take a guest's lock.
func LockTimeout(method, path string, vmid int) Fault {
	said := pvelab.LockTimeout(method, path, vmid)

	return Fault{Method: method, Path: path, Status: said.Status, Text: said.Text}
}

// Broken is a fault that was asked for.
type Broken struct {
	Fault
	path  *regexp.Regexp
	proxy *Proxy
	// left counts down; the proxy's lock guards it, and hits.
	left, hits int

	reached, mended sync.Once
	isReached       chan struct{}
	isMended        chan struct{}
}

// Break asks for a fault. It panics where the path is no regular expression.
func (p *Proxy) Break(fault Fault) *Broken {
	fault.Path = cmp.Or(fault.Path, ".*")
	fault.Times = cmp.Or(fault.Times, 1)
	b := &Broken{
		Fault: fault, path: regexp.MustCompile("^(?:" + fault.Path + ")$"), proxy: p,
		left: fault.Times, isReached: make(chan struct{}), isMended: make(chan struct{}),
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults = append(p.faults, b)

	return b
}

// MendAll mends all that is broken.
func (p *Proxy) MendAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.faults {
		b.release()
	}
	p.faults = nil
}

// Unfired returns the faults that no call has met, apart from optional ones and those
// that MendAll has withdrawn.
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

// Paused does something while no call is with PVE: it waits for those that are, and
// keeps new ones waiting.
func (p *Proxy) Paused(do func()) {
	p.passing.Lock()
	defer p.passing.Unlock()
	do()
}

// Hits is how often the fault has fired. The caller judges that number, so the fault
// becomes optional.
func (b *Broken) Hits() int {
	b.proxy.mu.Lock()
	defer b.proxy.mu.Unlock()
	b.Optional = true

	return b.hits
}

// Reached waits until the fault has held an answer back.
func (b *Broken) Reached(ctx context.Context) error {
	select {
	case <-b.isReached:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("no call came to the fault %s %s: %w", b.Method, b.Path, ctx.Err())
	}
}

// Mend withdraws the fault; what it holds goes on.
func (b *Broken) Mend() {
	b.proxy.mu.Lock()
	defer b.proxy.mu.Unlock()
	b.left = 0
	b.release()
}

func (b *Broken) release() { b.mended.Do(func() { close(b.isMended) }) }

// meet returns the fault that a call meets, the one that was asked for first; nil for
// none.
func (p *Proxy) meet(method, path string) *Broken {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.faults {
		if b.left == 0 || b.Method != "" && b.Method != method || !b.path.MatchString(path) || b.Changes && method == http.MethodGet {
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

// through has a call go through the fault: pass asks PVE. What it returns is what the
// client gets; an error ends the connection afterwards.
func (b *Broken) through(pass func() ([]byte, error)) ([]byte, error) {
	if b == nil {
		return pass()
	}
	if b.Delay > 0 {
		select {
		case <-b.isMended:
		case <-time.After(b.Delay):
		}
	}
	switch {
	case b.Drop == pvelab.DropBefore:
		return nil, errLost
	case b.Status != 0 && !b.Done:
		return b.own(), errEnd
	}

	answer, err := pass()
	if err != nil {
		return nil, err
	}
	if b.Then != nil {
		b.Then()
	}
	if b.Hold {
		b.reached.Do(func() { close(b.isReached) })
		<-b.isMended
	}
	switch {
	case b.Drop == pvelab.DropAfter:
		return nil, errLost
	case b.Drop == pvelab.DropBody:
		body := bytes.Index(answer, []byte("\r\n\r\n")) + 4
		return answer[:body+(len(answer)-body)/2], errLost
	case b.Status != 0:
		return b.own(), errEnd
	}

	return answer, nil
}

// own is the answer that the fault gives by itself, as PVE writes it: what its proxy
// says, 502 and above, has no body.
func (b *Broken) own() []byte {
	head := fmt.Sprintf("HTTP/1.1 %d %s\r\nConnection: close\r\n", b.Status, b.Text)
	if b.Status >= http.StatusBadGateway {
		return []byte(head + "\r\n")
	}
	body, err := json.Marshal(map[string]any{"data": nil, "message": b.Text + "\n"})
	if err != nil {
		panic(err) // Two texts can always be written.
	}

	return fmt.Appendf(nil, "%sContent-Type: application/json;charset=UTF-8\r\nContent-Length: %d\r\n\r\n%s", head, len(body), body)
}
