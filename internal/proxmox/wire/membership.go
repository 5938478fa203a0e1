package wire

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// membershipTTL is how long a node's membership is cached, both for ordinary calls to a suspect
// endpoint and for the calls of one proof.
const membershipTTL = 5 * time.Second

// MembershipProbe checks the cluster membership of an endpoint's node, and that it belongs to the
// configured cluster.
type MembershipProbe func(ctx context.Context, at Endpoint) (Membership, error)

// Endpoint sends requests to one endpoint, without retries or failover.
type Endpoint struct {
	// Host is the endpoint's host and port.
	Host  string
	c     *Client
	chain http.RoundTripper
}

// Get reads path into out.
func (e Endpoint) Get(ctx context.Context, path Route, out any) error {
	req, err := e.c.request(ctx, e.Host, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	return read(e.chain, req, out)
}

// Membership is the cluster membership of an endpoint's node.
type Membership struct {
	// CheckedAt is when the membership was checked.
	CheckedAt time.Time
	// NoQuorum is nil if the node has quorum, which a standalone node always does.
	NoQuorum *apierrors.NoQuorumError
	Responder
	// HasOtherResponder is set if the calls of the check were served by different nodes.
	HasOtherResponder bool
	// Identify asks the endpoint for its responder again, in one request.
	Identify func(context.Context) (Responder, error)
}

// sees reports whether the endpoint's node has quorum and can reach the named node. "" is the
// endpoint's own node.
func (m Membership) sees(node string) bool {
	return m.NoQuorum == nil && !slices.Contains(m.Offline, node)
}

type requireQuorumKey struct{}

// RequireQuorum returns a context for calls whose results serve as proof, for example that a guest is
// deleted or stopped. Each call is served by a node that has confirmed its quorum since the context
// was created, or fails with a [*apierrors.NoQuorumError].
func (c *Client) RequireQuorum(ctx context.Context) context.Context {
	if RequiresQuorum(ctx) {
		return ctx
	}
	return context.WithValue(ctx, requireQuorumKey{}, c.options.Clock.Now())
}

// RequireRecentQuorum is like [Client.RequireQuorum], but also accepts a confirmation from the last
// membershipTTL before the context was created, and one through a load balancer. Its results are no proof.
func RequireRecentQuorum(ctx context.Context) context.Context {
	if RequiresQuorum(ctx) {
		return ctx
	}
	return context.WithValue(ctx, requireQuorumKey{}, time.Time{})
}

// RequiresQuorum reports whether a context comes from [Client.RequireQuorum].
func RequiresQuorum(ctx context.Context) bool { return ctx.Value(requireQuorumKey{}) != nil }

// CheckQuorum returns a [*apierrors.NoQuorumError] if endpoints respond but none of their nodes has
// quorum. Unless the context requires quorum, the first endpoint is checked only if it is suspect.
// Unreachable endpoints are not an error here; the next call reports them.
func (c *Client) CheckQuorum(ctx context.Context) error {
	var none error
	for _, index := range c.endpoints.order() {
		m, err := c.memberships.of(ctx, c.endpoints.hosts[index], "")
		if err == nil && m.NoQuorum == nil {
			return nil
		}
		if err == nil {
			none, ctx = m.NoQuorum, c.RequireQuorum(ctx)
		}
	}
	return none
}

// LastReadHadQuorum reports whether the last read came from a node with quorum. That is known only
// while the first endpoint is in use, because a failover may have happened after the read.
func (c *Client) LastReadHadQuorum(ctx context.Context) bool {
	if c.endpoints.order()[0] != 0 {
		return false
	}
	m, err := c.memberships.of(c.RequireQuorum(ctx), c.endpoints.hosts[0], "")
	return err == nil && m.NoQuorum == nil
}

// memberships caches the cluster membership of the endpoints' nodes.
type memberships struct {
	probe func(ctx context.Context, host string) (Membership, error)
	clock Clock
	// first is set if each endpoint must be checked before its first use.
	first bool

	mu    sync.Mutex
	hosts map[string]*lastMembership
	// suspect marks the suspect endpoints, whose nodes may be cut off or have lost contact with
	// others.
	suspect map[string]bool
}

// setSuspect records whether an endpoint's node must be checked before the next call.
func (s *memberships) setSuspect(host string, doubtful bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.suspect == nil {
		s.suspect = map[string]bool{}
	}
	s.suspect[host] = doubtful
}

func (s *memberships) isSuspect(host string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	doubtful, known := s.suspect[host]
	return doubtful || !known && s.first
}

// lastMembership is the result of an endpoint's last check. Only the holder of turn may run a check
// or write to it.
type lastMembership struct {
	turn   chan struct{}
	result Membership
	// err is the error of the last failed check, and failed is its time.
	err    error
	failed time.Time
	// survey belongs to the holder of surveying.
	surveying chan struct{}
	survey    survey
}

// of returns the membership of an endpoint's node, recent enough for a call to node through that
// endpoint.
func (s *memberships) of(ctx context.Context, host, node string) (Membership, error) {
	now := s.clock.Now()
	since, proving := ctx.Value(requireQuorumKey{}).(time.Time)
	if !proving && !s.isSuspect(host) {
		return Membership{}, nil
	}
	isProof := !since.IsZero()
	if recent := now.Add(-membershipTTL); since.Before(recent) {
		since = recent
	}
	m, err := s.since(ctx, host, since)
	if err == nil && !m.sees(node) {
		// The node may have recovered.
		m, err = s.since(ctx, host, now)
	}
	if err == nil && isProof {
		m, err = s.forProof(ctx, host, m)
	}
	if err == nil {
		s.setSuspect(host, m.NoQuorum != nil || len(m.Offline) > 0)
	}
	return m, err
}

// since returns the membership of an endpoint's node, checked no earlier than since. Waiting
// callers share one check.
func (s *memberships) since(ctx context.Context, host string, since time.Time) (Membership, error) {
	of, came := s.at(host), s.clock.Now()
	select {
	case of.turn <- struct{}{}:
	case <-ctx.Done():
		return Membership{}, ctx.Err()
	}
	defer func() { <-of.turn }()
	if !of.result.CheckedAt.IsZero() && !of.result.CheckedAt.Before(since) {
		return of.result, nil
	}
	if of.failed.After(came) {
		return Membership{}, of.err
	}
	m, err := s.probe(ctx, host)
	switch {
	case err == nil:
		of.result = m
	case ctx.Err() == nil:
		of.err, of.failed = err, s.clock.Now()
	}
	return m, err
}

func (s *memberships) at(host string) *lastMembership {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hosts == nil {
		s.hosts = map[string]*lastMembership{}
	}
	if s.hosts[host] == nil {
		s.hosts[host] = &lastMembership{turn: make(chan struct{}, 1), surveying: make(chan struct{}, 1)}
	}
	return s.hosts[host]
}
