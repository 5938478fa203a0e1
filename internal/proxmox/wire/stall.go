package wire

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

const (
	// stallTime is how long an endpoint must leave a request without a response to count as stalled. It is
	// below the timeouts for a connection.
	stallTime = 8 * time.Second
	// stallTTL is how long an endpoint counts as stalled after the last sign of it.
	stallTTL = 10 * time.Minute
	// firstPatience is how long a stalled endpoint gets for the first attempt of a request. It doubles with each attempt.
	firstPatience = 500 * time.Millisecond
	// stallAttempts is how often a request is sent to a stalled endpoint. The last attempt has the usual timeouts.
	stallAttempts = 5
)

// stallTransport finds the stalled endpoints: those that have let a request time out. Such an endpoint is used
// last. If there is no other, it may be a load balancer with one hung node, which gets a share of all requests.
// So a request is soon sent again, instead of waiting for that node each time.
type stallTransport struct {
	next  http.RoundTripper
	clock Clock
	notes commandNotes

	mu sync.Mutex
	// last is when each endpoint last stalled. began is when one last did so that had not before.
	last  map[string]time.Time
	began time.Time
	// losing has the endpoints at which the copy of a read has overtaken the original.
	losing sync.Map
}

// newStallTransport begins with the endpoints that have stalled in the command's earlier processes.
func newStallTransport(next http.RoundTripper, hosts []string, clock Clock, shared commandNotes) *stallTransport {
	t := &stallTransport{next: next, clock: clock, notes: shared, last: map[string]time.Time{}}
	for _, host := range hosts {
		if shared.read("endpoint "+host) != "" {
			t.last[host], t.began = clock.Now(), clock.Now()
		}
	}
	return t
}

func (t *stallTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	send := t.next.RoundTrip
	switch {
	case !t.isStalled(req.URL.Host):
	case t.mayCopy(req):
		send = t.race
	default:
		send = t.reconnect
	}
	asked := t.clock.Now()
	resp, err := send(req)
	if t.clock.Now().Sub(asked) >= stallTime && blamesEndpoint(req, err) {
		t.record(req.URL.Host)
	}
	return resp, err
}

// mayCopy reports whether a request may be in flight several times. The agent returns a command's result only once. Copies
// of a read of a slow storage would occupy all of pvedaemon's workers, so they need a sign that the endpoint loses requests.
func (t *stallTransport) mayCopy(req *http.Request) bool {
	path := apiPath(req)
	_, isLosing := t.losing.Load(req.URL.Host)
	return isRead(req) && !strings.Contains(path, "/agent/") && (isLosing || !strings.HasPrefix(path, nodesPath+nodeOf(path)+"/storage"))
}

// blamesEndpoint reports whether a request that has taken long has failed because of its endpoint. A call for a
// node may be waiting for that node, and a change for its own work.
func blamesEndpoint(req *http.Request, err error) bool {
	isOwnRead := isRead(req) && targetNode(req) == ""
	return apierrors.IsConnection(err) || isOwnRead && err != nil && (apierrors.IsProxyTimeout(err) || req.Context().Err() != nil)
}

// race sends copies of a read until one gets a response. The earlier ones stay in flight, because the read may just be slow.
func (t *stallTransport) race(req *http.Request) (*http.Response, error) {
	type result struct {
		resp   *http.Response
		err    error
		isCopy bool
	}
	ctx, cancel := context.WithCancel(req.Context())
	defer cancel()
	results := make(chan result, stallAttempts)
	send := func(ctx context.Context, isCopy bool) {
		resp, err := t.next.RoundTrip(req.Clone(ctx)) //nolint:bodyclose // The body is in memory.
		results <- result{resp, err, isCopy}
	}
	go send(ctx, false)
	due := time.After(firstPatience)
	for sent, failed := 1, 0; ; {
		select {
		case <-due:
			go send(Nested(ctx), true)
			if due = time.After(firstPatience << (sent - 1)); sent == stallAttempts-1 {
				due = nil
			}
			sent++
		case got := <-results:
			if failed++; apierrors.IsConnection(got.err) && failed < sent {
				continue
			}
			if got.isCopy && got.err == nil {
				t.losing.Store(req.URL.Host, true)
				t.record(req.URL.Host)
			}
			return got.resp, got.err
		}
	}
}

// reconnect gives up a connection that is not established in time, and tries another. Nothing has been sent by then.
func (t *stallTransport) reconnect(req *http.Request) (*http.Response, error) {
	for attempt := range stallAttempts - 1 {
		if resp, isAbandoned, err := t.sendIfConnected(req, firstPatience<<attempt); !isAbandoned {
			return resp, err
		}
	}
	req, err := cloneRequest(req)
	if err != nil {
		return nil, err
	}
	return t.next.RoundTrip(req)
}

func (t *stallTransport) sendIfConnected(req *http.Request, patience time.Duration) (_ *http.Response, isAbandoned bool, _ error) {
	current, err := cloneRequest(req)
	if err != nil {
		return nil, false, err
	}
	ctx, cancel := context.WithCancel(req.Context())
	defer cancel()
	timer := time.AfterFunc(patience, cancel)
	defer timer.Stop()
	var isConnected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
		isConnected.Store(true)
		timer.Stop()
	}}
	resp, err := t.next.RoundTrip(current.WithContext(httptrace.WithClientTrace(ctx, trace)))
	return resp, err != nil && ctx.Err() != nil && req.Context().Err() == nil && !isConnected.Load(), err
}

func (t *stallTransport) record(host string) {
	isNew, now := !t.isStalled(host), t.clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last[host] = now
	if isNew {
		t.began = now
		t.notes.write("endpoint "+host, "stalled")
	}
}

func (t *stallTransport) isStalled(host string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	last, hasStalled := t.last[host]
	return hasStalled && t.clock.Now().Sub(last) < stallTTL
}

// lastBegan returns when an endpoint last began to stall, or the zero time.
func (t *stallTransport) lastBegan() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.began
}

// commandNotes tell the other processes of a command what has not responded. A note only shortens a wait:
// what it names is still tried.
type commandNotes struct{ store notes.Store }

func (n commandNotes) fact(subject string) string {
	return fmt.Sprintf("%q", []string{n.store.Command, subject})
}

func (n commandNotes) write(subject, content string) {
	if n.store.Command != "" {
		_ = n.store.Put(notes.Unresponsive, n.fact(subject), []byte(content)) // Without it, the next process waits again.
	}
}

func (n commandNotes) read(subject string) string {
	if n.store.Command == "" {
		return ""
	}
	return string(n.store.Content(notes.Unresponsive, n.fact(subject)))
}
