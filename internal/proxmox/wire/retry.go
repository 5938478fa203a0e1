package wire

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// retryTransport retries according to the kind of request: a read always, a mutation only if it is known
// not to have started, and a gate-permitted mutation never, because its caller must get a new
// permission. An "already exists" response to a retry is not treated as success.
//
// Retries continue until the operation's deadline instead of for a fixed count, because restarting
// PVE's daemons takes about 15 seconds. All callers give up sooner on a node that stays
// unresponsive: see [outageTracker] and [hungNodes].
type retryTransport struct {
	next    http.RoundTripper
	policy  RetryPolicy
	clock   Clock
	outages *outageTracker
	hung    *hungNodes
	// isOffline reports whether the cluster lists a node as offline.
	isOffline func(ctx context.Context, next http.RoundTripper, node string) bool
	// broken has the paths whose error about another guest has proved permanent, until they respond
	// otherwise. Later calls do not wait for that again.
	broken sync.Map
}

func (t *retryTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.retry(req)
	if node := nodeOf(apiPath(req)); node != "" && IsNodeLost(err) && t.isKnownOffline(req, node) {
		err = &apierrors.NodeOfflineError{Node: node, Err: err}
	}
	return resp, err
}

// isKnownOffline reports whether the cluster lists the node of a failed request as offline. Only a mutation
// is worth another request for that. A gate-permitted one is left to the gate, which looks for its guest on all nodes.
func (t *retryTransport) isKnownOffline(req *http.Request, node string) bool {
	if isGuarded(req.Context()) {
		return false
	}
	return t.outages.isListedOffline(node) || !isRead(req) && t.isOffline(req.Context(), t.next, node)
}

func (t *retryTransport) retry(req *http.Request) (*http.Response, error) {
	end := t.clock.Now().Add(t.maxElapsed(req.Context()))
	var before streak
	for attempt := 0; ; attempt++ {
		if err := t.outages.check(req, t.clock.Now()); err != nil {
			return nil, err
		}
		if node := targetNode(req); node != "" && t.hung.examine(req.Context(), node) {
			return nil, unresponsiveError(req, nodesPath+node)
		}
		resp, err := t.try(req)
		if err != nil && before.err != nil && req.Context().Err() != nil {
			return nil, fmt.Errorf("%w: %w", req.Context().Err(), before.err)
		}
		before = before.then(err, t.clock.Now())
		pause, broken := t.policy.pause(attempt), t.isBroken(req, before)
		isFinal := broken || before.isPermanent() || before.isRefusedByProxy()
		if err == nil || isFinal || !t.retryable(req, err) || t.clock.Now().Add(pause).After(end) || t.shouldGiveUp(req, err) {
			return resp, err
		}
		if t.clock.Sleep(req.Context(), pause) != nil {
			return nil, err
		}
	}
}

// streak is a run of identical failures.
type streak struct {
	err         error
	since, last time.Time
	// repeats counts the failures after the first.
	repeats int
}

// proxyRetries is how often a request that a proxy has refused is repeated. A proxy may lose its routes while it reloads.
const proxyRetries = 3

// isRefusedByProxy reports whether a proxy has refused a request too often to wait for it.
func (s streak) isRefusedByProxy() bool {
	return s.repeats >= proxyRetries && apierrors.IsProxyRefusal(s.err)
}

func (s streak) then(err error, now time.Time) streak {
	if err == nil || s.err == nil || err.Error() != s.err.Error() {
		return streak{err: err, since: now, last: now}
	}
	s.last, s.repeats = now, s.repeats+1
	return s
}

// isPermanent reports whether a failure has lasted too long to be transient. An error about another
// guest ends once that guest is gone, so a persistent one means a broken image. A node that serves
// other calls but keeps failing this one is not just restarting.
func (s streak) isPermanent() bool {
	e, responded := apierrors.AsResponse(s.err)
	return responded && (apierrors.IsAboutOtherGuest(e) || e.Status >= apierrors.StatusNoConnection) && s.last.Sub(s.since) >= outageThreshold
}

// isBroken reports whether a read keeps failing because of another guest, in this call or an earlier one.
func (t *retryTransport) isBroken(req *http.Request, s streak) bool {
	if !isRead(req) {
		return false
	}
	path := apiPath(req)
	switch {
	case s.err == nil || !apierrors.IsAboutOtherGuest(s.err):
		t.broken.Delete(path)
	case s.isPermanent():
		t.broken.Store(path, true)
	}
	_, broken := t.broken.Load(path)
	return broken
}

// maxElapsed returns how long a call may be retried.
func (t *retryTransport) maxElapsed(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return t.policy.MaxElapsed
}

// try sends a request once and records whether its target responded.
func (t *retryTransport) try(req *http.Request) (*http.Response, error) {
	current, err := cloneRequest(req)
	if err != nil {
		return nil, err
	}
	if isRead(req) {
		ctx, leave := t.outages.follow(req.Context(), apiPath(req))
		defer leave()
		current = current.WithContext(ctx)
	}
	asked := t.clock.Now()
	resp, err := t.next.RoundTrip(current)
	_, responded := apierrors.AsResponse(err)
	switch place, silent := unresponsiveTarget(req, err); {
	case req.Context().Err() != nil:
		// A canceled call says nothing about the target.
	case err != nil && current.Context().Err() != nil:
		return nil, unresponsiveError(req, nodesPath+nodeOf(apiPath(req)))
	case silent && isRead(req):
		if t.outages.recordFailure(place, asked, t.clock.Now()) && t.isNodeHung(req, place, asked) && !isNoConnection(err) {
			return nil, unresponsiveError(req, nodesPath+targetNode(req))
		}
	case silent: // A mutation may time out because of its own work, so a probe decides, with the usual patience.
		if node := targetNode(req); node != "" && apierrors.IsProxyTimeout(err) && t.clock.Now().Sub(asked) >= outageThreshold {
			t.hung.suspect(req.Context(), node, asked, outageThreshold)
		}
	case err == nil, responded:
		t.outages.recordResponse(apiPath(req), t.clock.Now())
		if IsForwarded(apiPath(req)) && isRead(req) {
			t.hung.record(targetNode(req), "")
		}
	}
	return resp, err
}

// isNodeHung reports whether the node of a read counts as hung, now that place counts as down.
func (t *retryTransport) isNodeHung(req *http.Request, place string, asked time.Time) bool {
	switch node := targetNode(req); {
	case node == "" || place == "":
		return false
	case place == nodesPath+node:
		t.hung.record(node, probeFor(req))
		return true
	default:
		t.hung.suspect(req.Context(), node, asked, shortPatience)
		return t.hung.await(req.Context(), node)
	}
}

// shouldGiveUp reports whether the target has been unresponsive for too long, or is a node that the
// cluster lists as offline.
func (t *retryTransport) shouldGiveUp(req *http.Request, err error) bool {
	if _, long := t.outages.findDown(apiPath(req), t.clock.Now()); long || errors.Is(err, apierrors.ErrUnresponsive) {
		return true
	}
	place, _ := unresponsiveTarget(req, err)
	node := nodeOf(place)
	if node == "" || !t.isOffline(req.Context(), t.next, node) {
		return false
	}
	t.outages.recordOffline(place)
	return true
}

func (t *retryTransport) retryable(req *http.Request, err error) bool {
	switch {
	case req.Context().Err() != nil:
		return false
	case isRead(req):
		return apierrors.CanRetryRead(err) && (!skipsTimeoutRetry(req.Context()) || !apierrors.IsProxyTimeout(err))
	default:
		return !isGuarded(req.Context()) && apierrors.CanResendChange(err) && (!skipsLockRetry(req.Context()) || !apierrors.IsLockTimeout(err))
	}
}

// pause returns the delay after an attempt, counted from 0. It doubles each time, with jitter so
// that parallel callers do not collide again.
func (p RetryPolicy) pause(attempt int) time.Duration {
	pause := p.Max
	if attempt < 16 {
		pause = min(p.Max, p.Base<<attempt)
	}
	if pause < 2 {
		return pause
	}
	jitter, _ := rand.Int(rand.Reader, big.NewInt(int64(pause/2))) // It never fails, and unlike math/rand a test can seed it.
	return pause/2 + time.Duration(jitter.Int64())
}

// Retry calls try, with growing delays, until it returns false or a proxy keeps refusing it, and returns its
// last error. If the context ends during a delay, the result wraps both errors.
func (c *Client) Retry(ctx context.Context, try func() (again bool, err error)) error {
	var failures streak
	for attempt := 0; ; attempt++ {
		again, err := try()
		if failures = failures.then(err, c.options.Clock.Now()); !again || failures.isRefusedByProxy() {
			return err
		}
		switch stopped := c.Backoff(ctx, attempt); {
		case stopped != nil && err != nil:
			return fmt.Errorf("%w: %w", stopped, err)
		case stopped != nil:
			return stopped
		}
	}
}

// Backoff waits before a retry; attempt counts from 0. It returns the context's error if the
// context ends first.
func (c *Client) Backoff(ctx context.Context, attempt int) error {
	return c.options.Clock.Sleep(ctx, c.options.Retry.pause(attempt))
}
