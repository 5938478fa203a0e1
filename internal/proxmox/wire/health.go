package wire

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

const (
	// outageThreshold is how long a call must fail before a restart of PVE's daemons, which takes half of that, no
	// longer explains it. PVE's proxy waits for half a minute, so one proxy timeout is enough.
	outageThreshold = 25 * time.Second
	// outageTTL is how long a target is skipped after its last failure.
	outageTTL = 15 * time.Second
	// stallTTL is how long an endpoint is avoided after its last timeout.
	stallTTL = 10 * time.Minute
	// probeInterval is the least time between two probes of a hung node.
	probeInterval = 5 * time.Second
	// shortPatience is how long requests wait for the probe of a node that this command has already found hung.
	shortPatience = 3 * time.Second
)

// condition is what is wrong with a target.
type condition string

const (
	healthy condition = ""
	// offline is a node that the cluster lists as offline.
	offline condition = "offline"
	// The conditions of a hung node are the paths of its probes. Neither needs a privilege. pveproxy serves the version
	// itself, and passes the list of replication jobs, which only reads files, on to pvedaemon, which can hang alone.
	proxyHung  condition = "version"
	daemonHung condition = "replication"
	// slow is an endpoint that has let a request time out, and silent one whose connection has.
	slow   condition = "slow"
	silent condition = "silent"
	// balanced is a silent endpoint that has responded as two nodes.
	balanced condition = "balanced"
)

func (c condition) isHung() bool { return c == proxyHung || c == daemonHung }

// health knows what does not respond, so that only one call has to find out. A target is an endpoint's host,
// [allEndpoints], the path of a node, or a [blockingTarget].
type health struct {
	c *Client
	// notes tell the conditions to the other processes of a command. They only shorten a wait.
	notes notes.Store

	mu      sync.Mutex
	targets map[string]*target
}

// target is what is known of one target.
type target struct {
	condition condition
	// since and last are the start and the end of the current run of failures.
	since, last time.Time
	responded   time.Time
	// judged is nil unless a probe is in flight, and is closed when requests no longer wait for it.
	judged <-chan struct{}
	// up ends when a node is found to be down.
	up    context.Context
	endUp context.CancelFunc
}

// update changes a target under the lock, and returns a copy of it.
func (h *health) update(name string, change func(t *target, now time.Time)) target {
	h.mu.Lock()
	defer h.mu.Unlock()
	t, now := h.targets[name], h.c.Clock().Now()
	if t == nil {
		t = &target{}
		if h.targets[name] = t; h.notes.Command != "" && blockingTarget(name) == "" {
			t.condition = condition(h.notes.Content(notes.Unresponsive, h.fact(name)))
		}
		if t.condition != healthy {
			t.last = now.Add(-outageTTL)
		}
	}
	if t.up == nil || t.up.Err() != nil {
		t.up, t.endUp = context.WithCancel(context.Background())
	}
	before := t.condition
	if change(t, now); t.condition != before && h.notes.Command != "" {
		_ = h.notes.Put(notes.Unresponsive, h.fact(name), []byte(t.condition)) // Without it, the next process waits again.
	}
	return *t
}

func (h *health) fact(name string) string { return fmt.Sprintf("%q", []string{h.notes.Command, name}) }

func (h *health) of(name string) target { return h.update(name, func(*target, time.Time) {}) }

func (h *health) age(t target) time.Duration { return h.c.Clock().Now().Sub(t.last) }

// set records the condition of a node or an endpoint. The reads of a node that is down end, because one that
// is queued for a connection would go on to wait for PVE's proxy.
func (h *health) set(name string, found condition) {
	h.update(name, func(t *target, now time.Time) {
		if t.condition, t.last = found, now; found != healthy {
			t.endUp()
		}
	})
}

// recordResponse records that the targets of a path have responded.
func (h *health) recordResponse(path string) {
	respond := func(t *target, now time.Time) { t.condition, t.responded, t.last = healthy, now, time.Time{} }
	h.update(allEndpoints, respond)
	if IsForwarded(path) {
		h.update(nodesPath+nodeOf(path), respond)
	}
	if name := blockingTarget(path); name != "" {
		h.update(name, respond)
	}
}

// recordFailure records that a read sent at asked got no response. A run of failures starts over if the target was
// not tried for a while, and never starts before the target's last response.
func (h *health) recordFailure(name string, asked time.Time) {
	h.update(name, func(t *target, now time.Time) {
		if asked.Sub(t.last) > outageTTL || asked.Before(t.since) {
			t.since = asked
		}
		if t.last = now; t.since.Before(t.responded) {
			t.since = t.responded
		}
	})
}

// hasFailedFor reports whether a target has just failed, and has been failing for some time.
func (h *health) hasFailedFor(name string, limit time.Duration) bool {
	t := h.of(name)
	return h.age(t) < outageTTL && t.last.Sub(t.since) >= limit
}

// stallOf returns the condition of an endpoint.
func (h *health) stallOf(host string) condition {
	if t := h.of(host); h.age(t) < stallTTL {
		return t.condition
	}
	return healthy
}

// recordStall records a timeout of an endpoint. It keeps an earlier condition that tells more.
func (h *health) recordStall(host string, found condition) {
	before := h.stallOf(host)
	earlierTellsMore := before == balanced || (before == silent && found == slow)
	if earlierTellsMore {
		found = before
	}
	h.set(host, found)
}

// outageOf returns why a node is known to be down right now.
func (h *health) outageOf(node string) condition {
	t := h.of(nodesPath + node)
	select {
	case <-t.judged:
	default:
		if h.age(t) >= outageTTL {
			return healthy
		}
	}
	return t.condition
}

// examine is [health.outageOf] after the verdict of a probe that is in flight or due.
func (h *health) examine(ctx context.Context, node string) condition {
	t := h.update(nodesPath+node, func(t *target, _ time.Time) {
		switch {
		case t.judged != nil || !t.condition.isHung():
		case h.age(*t) >= outageTTL:
			t.judged = h.probe(ctx, node, t.condition, shortPatience)
		case h.age(*t) >= probeInterval:
			t.judged = h.probe(ctx, node, t.condition, 0)
		}
	})
	if t.judged != nil {
		select {
		case <-t.judged:
		case <-ctx.Done():
		}
	}
	return h.outageOf(node)
}

// suspect probes the node of a request that has timed out, perhaps only because of its own storage, guest or work.
func (h *health) suspect(ctx context.Context, node string, isServedByProxy bool) {
	suspected := daemonHung
	if isServedByProxy {
		suspected = proxyHung
	}
	h.update(nodesPath+node, func(t *target, _ time.Time) {
		if t.judged == nil && !t.condition.isHung() {
			t.judged = h.probe(ctx, node, suspected, readTimeout)
		}
	})
}

// probe sends a cheap read to a node in the background, and records the result. Nothing else makes a node count
// as hung. The channel is closed when the probe ends, or patience does.
func (h *health) probe(ctx context.Context, node string, suspected condition, patience time.Duration) <-chan struct{} {
	ctx = Nested(withoutNeed(context.WithoutCancel(ctx)))
	verdict, judge := context.WithTimeout(ctx, patience)
	go func() {
		defer judge()
		path := At("nodes", node, string(suspected))
		switch err := h.c.GetOnce(ctx, path, nil); {
		case !isUnanswered(path.String(), err): // An endpoint that does not respond says nothing against the node.
			suspected = healthy
		case h.c.isOffline(ctx, node):
			suspected = offline
		}
		h.set(nodesPath+node, suspected)
		h.update(nodesPath+node, func(t *target, _ time.Time) { t.judged = nil })
	}()
	return verdict.Done()
}

// skip returns why a request is not sent, or nil. The error satisfies [apierrors.IsUnavailable].
func (h *health) skip(req *http.Request) error {
	return h.skipGiven(req, h.examine(req.Context(), targetNode(req)))
}

// skipGiven is [health.skip] for a condition of the request's node that the caller has read.
func (h *health) skipGiven(req *http.Request, found condition) error {
	node, blocking, isPatient := targetNode(req), blockingTarget(apiPath(req)), persists(req)
	// A limit below a millisecond means none, so a single failure counts as an outage.
	endpointLimit := h.c.RetryLimit().Truncate(time.Millisecond)
	limit := min(outageThreshold, endpointLimit)
	if h.of(allEndpoints).responded.IsZero() {
		endpointLimit = limit // The endpoint is probably wrong.
	}
	if isPatient {
		limit *= 2 // A third attempt could block the last of pvedaemon's workers, which the start of the guest needs.
	}
	switch {
	case found.isHung(), found == offline && isRead(req):
		return skipped(req, node, apierrors.ErrUnresponsive)
	case !isRead(req):
	case !isPatient && h.hasFailedFor(allEndpoints, endpointLimit):
		return skipped(req, req.URL.Host, apierrors.ErrUnresponsive)
	case blocking != "" && h.hasFailedFor(blocking, limit):
		return skipped(req, node, apierrors.ErrTimedOut)
	}
	return nil
}

func skipped(req *http.Request, endpoint string, cause error) error {
	return &apierrors.ConnectionError{Method: req.Method, Path: apiPath(req), Endpoint: endpoint, Err: cause}
}

// IsUnresponsive reports whether a read of a node would fail without being sent.
func (c *Client) IsUnresponsive(ctx context.Context, node string) bool {
	found := c.health.outageOf(node)
	return found == offline || (found.isHung() && !Persists(ctx, node))
}
