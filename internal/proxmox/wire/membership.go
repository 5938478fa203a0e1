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
	// doubt is set for a load balancer while a node is offline. The other fields are then those of the majority.
	doubt *apierrors.NoQuorumError
}

// sees reports whether the endpoint's node has quorum and can reach the named node. "" is the
// endpoint's own node.
func (m Membership) sees(node string) bool {
	return m.NoQuorum == nil && !slices.Contains(m.Offline, node)
}

// unmet returns why the endpoint cannot serve the calls of a context, or nil.
func (m Membership) unmet(ctx context.Context) *apierrors.NoQuorumError {
	if m.NoQuorum == nil && NeedOf(ctx) == NeedsProof {
		return m.doubt
	}
	return m.NoQuorum
}

// Need is what a call demands of the endpoint that serves it. Each level includes the lower ones.
type Need int

const (
	// NeedsNothing accepts any endpoint that is not known to lack quorum.
	NeedsNothing Need = iota
	// NeedsQuorum demands that the endpoint has confirmed its quorum. It may be a load balancer in doubt.
	NeedsQuorum
	// NeedsProof also demands that no other node can respond in place of the one that has confirmed it.
	NeedsProof
)

// quorumNeed is the need of a context. since is how old a confirmation may be, or zero for [membershipTTL].
type quorumNeed struct {
	level Need
	since time.Time
}

type needKey struct{}

func needOf(ctx context.Context) quorumNeed {
	need, _ := ctx.Value(needKey{}).(quorumNeed)
	return need
}

// NeedOf returns what the calls of a context demand.
func NeedOf(ctx context.Context) Need { return needOf(ctx).level }

// NeedsOwnConfirmation reports whether a context comes from [Client.Require], so that no read of another context can serve it.
func NeedsOwnConfirmation(ctx context.Context) bool { return !needOf(ctx).since.IsZero() }

func withoutNeed(ctx context.Context) context.Context {
	return context.WithValue(ctx, needKey{}, quorumNeed{})
}

// Require returns a context whose calls are served by an endpoint that has met a need since the context was
// created, or fail with a [*apierrors.NoQuorumError]. It never lowers the need of ctx.
func (c *Client) Require(ctx context.Context, level Need) context.Context {
	need := needOf(ctx)
	if need.since.IsZero() {
		need.since = c.options.Clock.Now()
	}
	return context.WithValue(ctx, needKey{}, quorumNeed{max(level, need.level), need.since})
}

// RequireRecentQuorum is like [Client.Require] with [NeedsQuorum], but also accepts a confirmation from the last
// membershipTTL before the context was created.
func RequireRecentQuorum(ctx context.Context) context.Context {
	if NeedOf(ctx) != NeedsNothing {
		return ctx
	}
	return context.WithValue(ctx, needKey{}, quorumNeed{level: NeedsQuorum})
}

// CheckQuorum returns a [*apierrors.NoQuorumError] if endpoints respond but none of their nodes has
// quorum. Unless the context requires quorum, the first endpoint is checked only if it is suspect.
// Unreachable endpoints are not an error here; the next call reports them.
func (c *Client) CheckQuorum(ctx context.Context) error {
	var none error
	for _, index := range c.endpoints.order() {
		m, err := c.memberships.of(ctx, c.endpoints.hosts[index], "")
		if err == nil && m.unmet(ctx) == nil {
			return nil
		}
		if err == nil {
			none, ctx = m.unmet(ctx), c.Require(ctx, NeedsQuorum)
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
	ctx = c.Require(ctx, NeedsProof)
	m, err := c.memberships.of(ctx, c.endpoints.hosts[0], "")
	return err == nil && m.unmet(ctx) == nil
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
	return doubtful || (!known && s.first)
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
	need := needOf(ctx)
	if need.level == NeedsNothing && !s.isSuspect(host) {
		return Membership{}, nil
	}
	since := need.since
	// A call whose permission expires relies on the check for the gate's read, because a slow one would outlast each permission.
	if recent := now.Add(-membershipTTL); expiryOf(ctx).IsZero() && since.Before(recent) {
		since = recent
	}
	check := func(since time.Time) (Membership, error) {
		m, err := s.since(ctx, host, since)
		if err != nil {
			return m, err
		}
		return s.withDoubt(ctx, host, m, !need.since.IsZero())
	}
	m, err := check(since)
	if err == nil && !m.sees(node) && m.CheckedAt.Before(now) {
		// The node may have recovered.
		m, err = check(now)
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
