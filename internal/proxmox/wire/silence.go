package wire

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	// outageThreshold is how long a node may be unresponsive before it counts as down, and an endpoint that
	// has never responded before it counts as wrong. Restarting PVE's daemons takes half of that.
	// PVE's proxy waits for half a minute, so one proxy timeout is enough.
	outageThreshold = 25 * time.Second
	// outageTTL is how long a target is skipped once it counts as down. For a hung node, see [hungNodes].
	outageTTL = 15 * time.Second
)

// outageTracker tracks unresponsive targets for all calls, so that only one call has to find out.
// Targets are keyed by path prefix: a node, or a storage or guest that blocks the node's daemon. ""
// represents the endpoints.
type outageTracker struct {
	// endpointLimit is how long endpoints that have responded before may be unresponsive.
	endpointLimit time.Duration

	mu sync.Mutex
	// lastResponse is when each target last responded.
	lastResponse map[string]time.Time
	of           map[string]outage
	// reads contains the cancel functions of the reads in progress, by target node.
	reads map[string]map[*context.CancelFunc]bool
}

// outage is an ongoing outage of one target. down is set for a node that the cluster lists as
// offline.
type outage struct {
	since, last time.Time
	down        bool
}

func newOutageTracker(patience time.Duration) *outageTracker {
	// A limit below a millisecond means none, so a single failure counts as an outage.
	return &outageTracker{
		endpointLimit: patience.Truncate(time.Millisecond), lastResponse: map[string]time.Time{},
		of: map[string]outage{}, reads: map[string]map[*context.CancelFunc]bool{},
	}
}

// check rejects a read if its target was recently found to be down.
func (s *outageTracker) check(req *http.Request, now time.Time) error {
	place, long := s.findDown(apiPath(req), now)
	if !long || !isRead(req) {
		return nil
	}
	return unresponsiveError(req, place)
}

// unresponsiveError returns an error that satisfies [apierrors.IsUnavailable].
func unresponsiveError(req *http.Request, place string) error {
	cause := apierrors.ErrUnresponsive
	switch ofNode := nodesPath + nodeOf(place); {
	case strings.HasPrefix(place, ofNode+"/storage"):
		cause = apierrors.ErrStorageTimedOut
	case strings.HasPrefix(place, ofNode+"/"):
		cause = apierrors.ErrGuestTimedOut
	}
	return &apierrors.ConnectionError{Method: req.Method, Path: apiPath(req), Endpoint: cmp.Or(nodeOf(place), req.URL.Host), Err: cause}
}

// findDown returns the target along a path that was recently found to be down, if any.
func (s *outageTracker) findDown(path string, now time.Time) (place string, long bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, place := range targetsOf(path) {
		if found, silent := s.of[place]; silent && now.Sub(found.last) < outageTTL && s.isConfirmed(place, found) {
			return place, true
		}
	}
	return "", false
}

// isConfirmed reports whether an outage is too long to be a restart.
func (s *outageTracker) isConfirmed(place string, found outage) bool {
	bound := min(outageThreshold, s.endpointLimit)
	if place == "" && !s.lastResponse[place].IsZero() {
		bound = s.endpointLimit
	}
	return found.down || found.last.Sub(found.since) >= bound
}

// follow returns a context for a read that is canceled when the target node is found to be down.
// Otherwise a read that is queued for a connection would go on to wait for PVE's proxy.
func (s *outageTracker) follow(ctx context.Context, path string) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	node := nodeOf(path)
	if node == "" {
		return ctx, cancel
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reads[node] == nil {
		s.reads[node] = map[*context.CancelFunc]bool{}
	}
	s.reads[node][&cancel] = true
	return ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.reads[node], &cancel)
		cancel()
	}
}

// recordFailure records that a call sent at asked got no response. An outage starts over if the target was
// not tried for a while, since it may have been up in between, and never starts before the target's
// last response. It reports whether the target now counts as down although the cluster does not list it as offline.
func (s *outageTracker) recordFailure(place string, asked, now time.Time) (isHung bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, silent := s.of[place]
	if !silent || asked.Sub(found.last) > outageTTL {
		found = outage{since: asked}
	}
	if asked.Before(found.since) {
		found.since = asked
	}
	if heard := s.lastResponse[place]; found.since.Before(heard) {
		found.since = heard
	}
	found.last = now
	s.note(place, found)
	return !found.down && now.Sub(found.since) >= outageThreshold
}

// recordOffline records that the cluster lists a node as offline.
func (s *outageTracker) recordOffline(place string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.of[place]
	found.down = true
	s.note(place, found)
}

// isListedOffline reports whether a node has not responded since the cluster listed it as offline.
func (s *outageTracker) isListedOffline(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.of[nodesPath+node].down
}

func (s *outageTracker) note(place string, found outage) {
	s.of[place] = found
	node := nodeOf(place)
	if node == "" || place != nodesPath+node || !s.isConfirmed(place, found) {
		return
	}
	for cancel := range s.reads[node] {
		(*cancel)()
	}
}

// cancelReads ends the reads of a node that are in progress.
func (s *outageTracker) cancelReads(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for cancel := range s.reads[node] {
		(*cancel)()
	}
}

// recordResponse records a response.
func (s *outageTracker) recordResponse(path string, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, place := range targetsOf(path) {
		s.lastResponse[place] = now
		delete(s.of, place)
	}
}

const nodesPath = "/nodes/"

// targetPattern matches the targets that can fail independently: a node, and each storage and guest on
// it.
var targetPattern = lazyregexp.New(`^(` + nodesPath + `[^/]+)(/storage(?:/[^/]+)?|/(?:qemu|lxc)/\d+)?`)

// targetsOf lists the targets that a call depends on, outermost first.
func targetsOf(path string) []string {
	found := targetPattern.FindStringSubmatch(path)
	if found == nil {
		return []string{""}
	}
	return slices.Compact([]string{"", found[1], found[0]})
}

// nodeOf returns a target's node, or "" for the endpoints.
func nodeOf(place string) string {
	below, isOnNode := strings.CutPrefix(place, nodesPath)
	if !isOnNode {
		return ""
	}
	node, _, _ := strings.Cut(below, "/")
	return node
}

// unresponsiveTarget returns the target that did not respond. If PVE's proxy connected but got no
// response, the node's daemon may be waiting for a storage or guest, unless the node's own proxy
// serves the call. An endpoint that reports that it cannot reach the node has responded, whatever
// happened to the other endpoints.
func unresponsiveTarget(req *http.Request, err error) (place string, silent bool) {
	e, ok := apierrors.AsResponse(err)
	unreachable := ok && e.Status == apierrors.StatusNoConnection && e.Path == apiPath(req)
	if apierrors.IsConnection(err) && !unreachable {
		return "", !apierrors.IsProxyRefusal(err) // The proxy may forward other paths.
	}
	if !ok || !apierrors.IsGateway(e.Status) {
		return "", false
	}
	on := targetsOf(apiPath(req))
	if e.Status == apierrors.StatusNoConnection || isPooled(req) {
		return on[min(1, len(on)-1)], true
	}
	return on[len(on)-1], true
}

// isOffline reports whether the cluster lists a node as offline, or no longer lists it.
func (c *Client) isOffline(ctx context.Context, chain http.RoundTripper, node string) bool {
	type entry struct{ Node, Status string }
	var nodes []entry
	if err := (Endpoint{Host: c.host, c: c, chain: chain}).Get(ctx, At("nodes"), &nodes); err != nil || len(nodes) == 0 {
		return false
	}
	all := len(nodes)
	present := slices.DeleteFunc(nodes, func(n entry) bool { return n.Status == "offline" })
	if slices.ContainsFunc(present, func(n entry) bool { return n.Node == node }) {
		return false
	}
	// Behind a load balancer, the list may be that of a node that is cut off itself.
	if 2*len(present) > all {
		return true
	}
	doubt := c.FindDoubt(ctx)
	return doubt == nil || slices.Contains(doubt.Offline, node)
}

// IsUnresponsive reports whether a path's node recently failed to respond.
func (c *Client) IsUnresponsive(path Route) bool {
	place, silent := c.outages.findDown(path.String(), c.options.Clock.Now())
	return silent && nodeOf(place) != "" || c.hung.isHung(nodeOf(path.String()))
}

// IsNodeLost reports whether a call failed because its node cannot be reached, although an endpoint can.
func IsNodeLost(err error) bool {
	var skipped *apierrors.ConnectionError
	if errors.As(err, &skipped) && errors.Is(err, apierrors.ErrUnresponsive) {
		return skipped.Endpoint == nodeOf(skipped.Path)
	}
	return apierrors.HasStatus(err, apierrors.StatusNoConnection) || apierrors.HasStatus(err, http.StatusInternalServerError) && apierrors.IsUnavailable(err)
}
