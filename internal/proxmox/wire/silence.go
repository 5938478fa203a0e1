package wire

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	// doubt is how long a node may be unresponsive before it counts as down, and an endpoint that
	// has never responded before it counts as wrong. Restarting PVE's daemons takes half of that.
	// PVE's proxy waits for half a minute, so one proxy timeout is enough.
	doubt = 25 * time.Second
	// silenceLife is how long a target is skipped once it counts as down.
	silenceLife = 15 * time.Second
)

// silences tracks unresponsive targets for all calls, so that only one call has to find out.
// Targets are keyed by path prefix: a node, or a storage or guest that blocks the node's daemon. ""
// represents the endpoints.
type silences struct {
	// patience is how long endpoints that have responded before may be unresponsive.
	patience time.Duration

	mu sync.Mutex
	// heard is when each target last responded.
	heard map[string]time.Time
	of    map[string]silence
	// reads contains the cancel functions of the reads in progress, by target node.
	reads map[string]map[*context.CancelFunc]bool
}

// silence is an ongoing outage of one target. down is set for a node that the cluster lists as
// offline.
type silence struct {
	since, last time.Time
	down        bool
}

var errSilent = errors.New("it did not respond to a recent request")

func newSilences(patience time.Duration) *silences {
	// A limit below a millisecond means none, so a single failure counts as an outage.
	return &silences{
		patience: patience.Truncate(time.Millisecond), heard: map[string]time.Time{},
		of: map[string]silence{}, reads: map[string]map[*context.CancelFunc]bool{},
	}
}

// check rejects a read if its target was recently found to be down.
func (s *silences) check(req *http.Request, now time.Time) error {
	place, long := s.long(apiPath(req), now)
	if !long || !isRead(req) {
		return nil
	}
	return silentError(req, place)
}

// silentError returns an error that satisfies [apierrors.IsUnavailable].
func silentError(req *http.Request, place string) error {
	return &apierrors.ConnectionError{Method: req.Method, Path: apiPath(req), Endpoint: cmp.Or(nodeOf(place), req.URL.Host), Err: errSilent}
}

// long returns the target along a path that was recently found to be down, if any.
func (s *silences) long(path string, now time.Time) (place string, long bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, place := range placesOf(path) {
		if found, silent := s.of[place]; silent && now.Sub(found.last) < silenceLife && s.lasts(place, found) {
			return place, true
		}
	}
	return "", false
}

// lasts reports whether an outage is too long to be a restart.
func (s *silences) lasts(place string, found silence) bool {
	bound := min(doubt, s.patience)
	if place == "" && !s.heard[place].IsZero() {
		bound = s.patience
	}
	return found.down || found.last.Sub(found.since) >= bound
}

// follow returns a context for a read that is canceled when the target node is found to be down.
// Otherwise a read that is queued for a connection would go on to wait for PVE's proxy.
func (s *silences) follow(ctx context.Context, path string) (context.Context, func()) {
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

// begin records that a call sent at asked got no response. An outage starts over if the target was
// not tried for a while, since it may have been up in between, and never starts before the target's
// last response.
func (s *silences) begin(place string, asked, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, silent := s.of[place]
	if !silent || asked.Sub(found.last) > silenceLife {
		found = silence{since: asked}
	}
	if asked.Before(found.since) {
		found.since = asked
	}
	if heard := s.heard[place]; found.since.Before(heard) {
		found.since = heard
	}
	found.last = now
	s.note(place, found)
}

// down records that the cluster lists a node as offline.
func (s *silences) down(place string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.of[place]
	found.down = true
	s.note(place, found)
}

func (s *silences) note(place string, found silence) {
	s.of[place] = found
	node := nodeOf(place)
	if node == "" || place != nodesPath+node || !s.lasts(place, found) {
		return
	}
	for cancel := range s.reads[node] {
		(*cancel)()
	}
}

// end records a response.
func (s *silences) end(path string, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, place := range placesOf(path) {
		s.heard[place] = now
		delete(s.of, place)
	}
}

const nodesPath = "/nodes/"

// answerers matches the targets that can fail independently: a node, and each storage and guest on
// it.
var answerers = regexp.MustCompile(`^(` + nodesPath + `([^/]+))(/storage(?:/[^/]+)?|/(?:qemu|lxc)/\d+)?`)

// placesOf lists the targets that a call depends on, outermost first.
func placesOf(path string) []string {
	found := answerers.FindStringSubmatch(path)
	if found == nil {
		return []string{""}
	}
	return slices.Compact([]string{"", found[1], found[0]})
}

// nodeOf returns a target's node, or "" for the endpoints.
func nodeOf(place string) string {
	if found := answerers.FindStringSubmatch(place); found != nil {
		return found[2]
	}
	return ""
}

// silentPlace returns the target that did not respond. If PVE's proxy connected but got no
// response, the node's daemon may be waiting for a storage or guest, unless the node's own proxy
// serves the call. An endpoint that reports that it cannot reach the node has responded, whatever
// happened to the other endpoints.
func silentPlace(req *http.Request, err error) (place string, silent bool) {
	e, ok := apierrors.Answer(err)
	unreachable := ok && e.Status == apierrors.StatusNoConnection && e.Path == apiPath(req)
	if apierrors.IsConnection(err) && !unreachable {
		return "", true
	}
	if !ok || !apierrors.IsGateway(e.Status) {
		return "", false
	}
	on := placesOf(apiPath(req))
	switch {
	case e.Status < apierrors.StatusNoConnection:
		return "", true
	case e.Status == apierrors.StatusNoConnection, isPooled(req):
		return on[min(1, len(on)-1)], true
	default:
		return on[len(on)-1], true
	}
}

// misses reports whether the cluster lists a node as offline.
func (c *Client) misses(ctx context.Context, chain http.RoundTripper, node string) bool {
	var nodes []struct{ Node, Status string }
	err := Endpoint{Host: c.host, c: c, chain: chain}.Get(ctx, At("nodes"), &nodes)
	return err == nil && slices.ContainsFunc(nodes, func(n struct{ Node, Status string }) bool { return n.Node == node && n.Status == "offline" })
}

// IsSilent reports whether a path's node recently failed to respond.
func (c *Client) IsSilent(path Route) bool {
	place, silent := c.silent.long(path.String(), c.options.Clock.Now())
	return silent && nodeOf(place) != ""
}
