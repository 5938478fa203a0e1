package wire

import (
	"context"
	"crypto/rand"
	"fmt"
	"math/big"
	"net/http"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// retryTransport retries according to the kind of request: a read always, a mutation only if it is known
// not to have started, and a gate-permitted mutation never, because its caller must get a new
// permission. An "already exists" response to a retry is not treated as success.
//
// Retries continue until the operation's deadline instead of for a fixed count, because restarting
// PVE's daemons takes about 15 seconds. A call ends sooner if its target stays unresponsive, unless it is [Persisting].
type retryTransport struct {
	next   http.RoundTripper
	policy RetryPolicy
	clock  Clock
	health *health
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
	if t.health.of(nodesPath+node).condition == offline {
		return true
	}
	return !isRead(req) && t.health.c.isOffline(req.Context(), node)
}

func (t *retryTransport) retry(req *http.Request) (*http.Response, error) {
	began := t.clock.Now()
	end := began.Add(t.maxElapsed(req.Context()))
	var before streak
	for attempt := 0; ; attempt++ {
		resp, err := t.try(req, began)
		if err != nil && before.err != nil && req.Context().Err() != nil {
			return nil, fmt.Errorf("%w: %w", req.Context().Err(), before.err)
		}
		before = before.then(err, t.clock.Now())
		pause, broken := t.policy.pause(attempt), t.isBroken(req, before)
		isHopeless := before.isPermanent() && !isIndispensable(req, err)
		isFinal := broken || isHopeless || before.isRefusedByProxy()
		if err == nil || isFinal || !t.retryable(req, err) {
			return resp, err
		}
		isOutOfTime := t.clock.Now().Add(pause).After(end)
		if isOutOfTime || t.shouldGiveUp(req, err) {
			return resp, err
		}
		if t.clock.Sleep(req.Context(), pause) != nil {
			return nil, err
		}
	}
}

var guestOrTask = lazyregexp.New(`^/nodes/[^/]+/(qemu|lxc|tasks)`)

// isIndispensable reports whether a call that keeps failing is retried for a guest that is down. What else a
// responding node fails to deliver, such as its bridges, mostly serves a check, and must not keep the guest down.
func isIndispensable(req *http.Request, err error) bool {
	if !persists(req) || !apierrors.IsUnavailable(err) {
		return false
	}
	return isNoConnection(err) || targetNode(req) == "" || guestOrTask.MatchString(apiPath(req))
}

// IsFinalTimeout reports whether a read has timed out as often as it would have for a guest that is down.
func IsFinalTimeout(err error) bool {
	e, ok := apierrors.AsResponse(err)
	if !ok || !apierrors.IsProxyTimeout(e) {
		return false
	}
	return nodeOf(e.Path) != "" && !guestOrTask.MatchString(e.Path) && blockingTarget(e.Path) == ""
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
	if !responded {
		return false
	}
	shouldBeBrief := apierrors.IsAboutOtherGuest(e) || e.Status >= apierrors.StatusNoConnection
	return shouldBeBrief && s.last.Sub(s.since) >= outageThreshold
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

// try sends a request once, unless its target is known not to respond. began is the time of the first attempt.
func (t *retryTransport) try(req *http.Request, began time.Time) (*http.Response, error) {
	node, path := targetNode(req), apiPath(req)
	if err := t.health.skip(req); err != nil {
		if !isRead(req) && isGuarded(req.Context()) && persists(req) {
			err = &apierrors.PermissionExpiredError{Method: req.Method, Path: path} // The gate's next read waits for the node.
		}
		return nil, err
	}
	current, err := cloneRequest(req)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(req.Context())
	defer cancel()
	if isRead(req) {
		defer context.AfterFunc(t.health.of(nodesPath+node).up, cancel)() //nolint:contextcheck // That context only signals the node's failure.
	}
	asked := t.clock.Now()
	resp, err := t.next.RoundTrip(current.WithContext(ctx))
	switch _, responded := apierrors.AsResponse(err); {
	case req.Context().Err() != nil: // A canceled call says nothing about the target.
	case err != nil && ctx.Err() != nil:
		err = skipped(req, node, apierrors.ErrUnresponsive)
	case isUnanswered(path, err):
		err = t.charge(req, err, began, asked)
	case apierrors.IsConnection(err):
		if !unreached(err) {
			asked = t.clock.Now() // The endpoint was there, so the wait is charged to the request.
		}
		if isRead(req) && !apierrors.IsProxyRefusal(err) { // The proxy may forward other paths.
			t.health.recordFailure(allEndpoints, asked)
		}
	case err == nil, responded:
		t.health.recordResponse(path)
	}
	return resp, err
}

// charge charges a failure that PVE's proxy has reported to its request, unless a probe of the node fails too.
func (t *retryTransport) charge(req *http.Request, err error, began, asked time.Time) error {
	node := targetNode(req)
	if node != "" && t.clock.Now().Sub(began) >= outageThreshold {
		t.health.suspect(req.Context(), node, isPooled(req))
	}
	if !isRead(req) || isNoConnection(err) {
		return err
	}
	if t.health.examine(req.Context(), node) != healthy {
		return skipped(req, node, apierrors.ErrUnresponsive)
	}
	if name := blockingTarget(apiPath(req)); name != "" {
		t.health.recordFailure(name, asked)
	}
	return err
}

// shouldGiveUp reports whether the next attempt would be skipped, and there is no reason to wait for its target.
func (t *retryTransport) shouldGiveUp(req *http.Request, err error) bool {
	node := targetNode(req)
	if node != "" && isUnanswered(apiPath(req), err) && t.health.c.isOffline(req.Context(), node) {
		t.health.set(nodesPath+node, offline)
		return true
	}
	found := t.health.examine(req.Context(), node) // A probe may change it at any moment, so it is read once.
	waitsForNode := persists(req) && found.isHung()
	return !waitsForNode && t.health.skipGiven(req, found) != nil
}

func (t *retryTransport) retryable(req *http.Request, err error) bool {
	switch {
	case req.Context().Err() != nil:
		return false
	case isRead(req):
		return apierrors.CanRetryRead(err) && (!skipsTimeoutRetry(req.Context()) || !apierrors.IsProxyTimeout(err))
	default:
		isSkippedLockTimeout := skipsLockRetry(req.Context()) && apierrors.IsLockTimeout(err)
		return !isGuarded(req.Context()) && apierrors.DidNotStart(err) && !isSkippedLockTimeout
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
