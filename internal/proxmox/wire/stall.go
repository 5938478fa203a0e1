package wire

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	// stallTime is how long an endpoint must leave a request without a response to count as stalled. It is
	// below the timeouts for a connection.
	stallTime = 8 * time.Second
	// firstPatience is how long a stalled endpoint gets for the first attempt of a request. It doubles with each attempt.
	firstPatience = 500 * time.Millisecond
	// stallAttempts is how often a request is sent to a stalled endpoint. The last attempt has the usual timeouts.
	stallAttempts = 5
)

// stallTransport gets a request past the hung node of a load balancer, which gets a share of all requests. It
// connects again to a [silent] endpoint, and sends copies of a read only to a [balanced] one.
type stallTransport struct {
	next   http.RoundTripper
	health *health
	// isIdentifying is set during [stallTransport.hasSeveralNodes].
	isIdentifying atomic.Bool
}

func (t *stallTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	send, host, clock := t.next.RoundTrip, req.URL.Host, t.health.c.Clock()
	before := t.health.stallOf(host)
	switch {
	case before == balanced && isRead(req) && !strings.Contains(apiPath(req), "/agent/"): // The agent returns a command's result only once.
		send = t.race
	case before == balanced, before == silent:
		send = t.reconnect
	}
	asked := clock.Now()
	resp, err := send(req)
	wasLostAfterSending := apierrors.IsConnection(err) && !unreached(err)
	isEndpointRead := isRead(req) && targetNode(req) == ""
	switch {
	case err == nil || clock.Now().Sub(asked) < stallTime:
	case wasLostAfterSending && before != balanced && t.hasSeveralNodes(req.Context(), host):
		t.health.recordStall(host, balanced)
	case apierrors.IsConnection(err):
		t.health.recordStall(host, silent)
	// A call for a node may be waiting for that node, and a change for its own work.
	case isEndpointRead && (apierrors.IsProxyTimeout(err) || req.Context().Err() != nil):
		t.health.recordStall(host, slow)
	}
	return resp, err
}

// hasSeveralNodes reports whether an endpoint that has left a read without even the timeout of PVE's proxy responds as
// two nodes: promptly, then not at all, and promptly again. A hung node cannot name itself, and a slow one responds late.
func (t *stallTransport) hasSeveralNodes(ctx context.Context, host string) bool {
	if t.isIdentifying.Swap(true) {
		return false
	}
	defer t.isIdentifying.Store(false)
	c, hasResponded := t.health.c, false
	for sent, lost := 0, 0; sent < BalancerAttempts && lost < surveyFailures; sent++ {
		bounded, cancel := context.WithTimeout(Nested(ctx), stallTime)
		asked := c.Clock().Now()
		err := Endpoint{Host: host, c: c, chain: t.next}.Get(bounded, At("version"), nil)
		cancel()
		switch {
		case err != nil:
			lost++
		case c.Clock().Now().Sub(asked) > time.Second:
			return false
		case hasResponded && lost > 0:
			return true
		default:
			hasResponded, lost = true, 0
		}
	}
	return false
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
				t.health.recordStall(req.URL.Host, balanced)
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
	ranOutOfPatience := ctx.Err() != nil && req.Context().Err() == nil
	return resp, err != nil && ranOutOfPatience && !isConnected.Load(), err
}
