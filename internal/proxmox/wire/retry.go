package wire

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// retrying repeats by meaning: a read always, a mutation only when it is known
// not to have begun, and one that the gate permitted never (its caller asks the
// gate again). An answer "already exists" to a repeated call is no success.
//
// It goes on until the operation's deadline, and not by a count: a restart of PVE's
// daemons takes a quarter of a minute. A node that stays silent is given up sooner,
// by all who ask it, see [silences].
type retrying struct {
	next   http.RoundTripper
	policy RetryPolicy
	clock  Clock
	silent *silences
	// misses asks the cluster whether it misses a node.
	misses func(ctx context.Context, next http.RoundTripper, node string) bool
}

func (t *retrying) RoundTrip(req *http.Request) (*http.Response, error) {
	end := t.clock.Now().Add(t.patience(req.Context()))
	var before streak
	for attempt := 0; ; attempt++ {
		if err := t.silent.check(req, t.clock.Now()); err != nil {
			return nil, err
		}
		resp, err := t.try(req)
		if err != nil && before.err != nil && req.Context().Err() != nil {
			return nil, fmt.Errorf("%w: %w", req.Context().Err(), before.err)
		}
		before = before.then(err, t.clock.Now())
		pause := t.policy.pause(attempt)
		if err == nil || !t.repeatable(req, err) || t.clock.Now().Add(pause).After(end) || before.isOver() || t.isGivenUp(req, err) {
			return resp, err
		}
		if t.clock.Sleep(req.Context(), pause) != nil {
			return nil, err
		}
	}
}

// streak is one failure that comes again and again.
type streak struct {
	err         error
	since, last time.Time
}

func (s streak) then(err error, now time.Time) streak {
	if err == nil || s.err == nil || err.Error() != s.err.Error() {
		return streak{err: err, since: now, last: now}
	}
	s.last = now
	return s
}

// isOver reports whether a failure would have passed if it could: one over another
// guest passes with that guest, and is a broken image where it is the same for long; a
// node that answers others and not this call has something else than a restart.
func (s streak) isOver() bool {
	e, answered := apierrors.Answer(s.err)
	return answered && (apierrors.IsOfAnother(e) || e.Status >= apierrors.StatusNoConnection) && s.last.Sub(s.since) >= doubt
}

// patience is how long a call may be made again.
func (t *retrying) patience(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return t.policy.Patience
}

// try makes a request once, and keeps in mind who did not answer.
func (t *retrying) try(req *http.Request) (*http.Response, error) {
	current, err := resend(req)
	if err != nil {
		return nil, err
	}
	if isRead(req) {
		ctx, leave := t.silent.follow(req.Context(), apiPath(req))
		defer leave()
		current = current.WithContext(ctx)
	}
	asked := t.clock.Now()
	resp, err := t.next.RoundTrip(current)
	_, answered := apierrors.Answer(err)
	switch place, silent := silentPlace(req, err); {
	case req.Context().Err() != nil:
		// Who stopped listening has learnt nothing.
	case err != nil && current.Context().Err() != nil:
		return nil, silentError(req, apiPath(req))
	case silent && isRead(req):
		t.silent.begin(place, asked, t.clock.Now())
	case silent: // What a mutation waits for may be its own work.
	case err == nil, answered:
		t.silent.end(apiPath(req), t.clock.Now())
	}
	return resp, err
}

// isGivenUp reports whether who did not answer was silent for too long, or is a node
// that the cluster misses.
func (t *retrying) isGivenUp(req *http.Request, err error) bool {
	if _, long := t.silent.long(apiPath(req), t.clock.Now()); long {
		return true
	}
	place, _ := silentPlace(req, err)
	node := nodeOf(place)
	if node == "" || !t.misses(req.Context(), t.next, node) {
		return false
	}
	t.silent.down(place)
	return true
}

func (t *retrying) repeatable(req *http.Request, err error) bool {
	switch {
	case req.Context().Err() != nil:
		return false
	case isRead(req):
		return apierrors.CanRetryRead(err)
	default:
		return !isGuarded(req.Context()) && apierrors.CanResendChange(err) && (!isImpatient(req.Context()) || !apierrors.IsLockTimeout(err))
	}
}

// pause is the time to wait after an attempt (0 is the first): doubling, with
// jitter, so that parallel callers do not meet again.
func (p RetryPolicy) pause(attempt int) time.Duration {
	pause := p.Max
	if attempt < 16 {
		pause = min(p.Max, p.Base<<attempt)
	}
	if pause < 2 {
		return pause
	}
	return pause/2 + rand.N(pause/2) //nolint:gosec // jitter needs no secrecy
}

// Retry calls try until it says not to do so again, and returns its last error. The pauses
// in between grow. When the context ends in one of them, the error is both.
func (c *Client) Retry(ctx context.Context, try func() (again bool, err error)) error {
	for attempt := 0; ; attempt++ {
		again, err := try()
		if !again {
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

// Backoff waits before a repetition (attempt 0 is the first) and returns the
// context's error when that ends first.
func (c *Client) Backoff(ctx context.Context, attempt int) error {
	return c.options.Clock.Sleep(ctx, c.options.Retry.pause(attempt))
}
