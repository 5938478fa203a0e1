package wire

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// membershipLife is how long what a node said of its membership is good for: for calls
// that prove nothing, where it is in doubt, and for those of one proof.
const membershipLife = 5 * time.Second

// MembershipProbe asks an endpoint how its node stands to its cluster, and whether that is the
// cluster that was configured.
type MembershipProbe func(ctx context.Context, at Endpoint) (Membership, error)

// Endpoint is one endpoint, which is asked a single time.
type Endpoint struct {
	// Host is its host and port.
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

// Membership is how an endpoint's node stands to its cluster.
type Membership struct {
	// Asked is when it was asked.
	Asked time.Time
	// NoQuorum is nil for a node that has it. One that is in no cluster does.
	NoQuorum *apierrors.NoQuorumError
	// Offline are the nodes that it is not in touch with.
	Offline []string
}

// sees reports whether the endpoint's node is in touch with most of the cluster, and
// with the node that is named; "" is the endpoint's own.
func (m Membership) sees(node string) bool {
	return m.NoQuorum == nil && !slices.Contains(m.Offline, node)
}

type provingKey struct{}

// Proving is for calls that something is to be proven by, such as that a guest is
// gone or stopped: they are answered by a node that said no earlier than now that it
// has quorum, or fail with a [*NoQuorumError].
func (c *Client) Proving(ctx context.Context) context.Context {
	if IsProving(ctx) {
		return ctx
	}
	return context.WithValue(ctx, provingKey{}, c.options.Clock.Now())
}

// IsProving reports whether a call is part of a proof.
func IsProving(ctx context.Context) bool { return ctx.Value(provingKey{}) != nil }

// CheckQuorum returns a [*apierrors.NoQuorumError] if endpoints answer, and the node of none
// has quorum. Outside of a proof the first one is asked only if it is in doubt. That nobody
// answers is for the next call to tell.
func (c *Client) CheckQuorum(ctx context.Context) error {
	var none error
	for _, index := range c.endpoints.order() {
		m, err := c.memberships.of(ctx, c.endpoints.hosts[index], "")
		if err == nil && m.NoQuorum == nil {
			return nil
		}
		if err == nil {
			none, ctx = m.NoQuorum, c.Proving(ctx)
		}
	}
	return none
}

// AnswersWithQuorum reports whether what was just read has come from a node with quorum.
// That is known only while the first endpoint answers: once another does, the change may
// have come after the read.
func (c *Client) AnswersWithQuorum(ctx context.Context) bool {
	if c.endpoints.order()[0] != 0 {
		return false
	}
	m, err := c.memberships.of(c.Proving(ctx), c.endpoints.hosts[0], "")
	return err == nil && m.NoQuorum == nil
}

// memberships remembers for a while how the endpoints' nodes stand.
type memberships struct {
	ask   func(ctx context.Context, host string) (Membership, error)
	clock Clock
	// first is set where each endpoint is to be asked before its first use.
	first bool

	mu    sync.Mutex
	hosts map[string]*lastMembership
	// doubts are the endpoints whose nodes may be cut off, or see that others are.
	doubts map[string]bool
}

// doubt notes whether an endpoint's node is to be asked before the next call.
func (s *memberships) doubt(host string, doubtful bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.doubts == nil {
		s.doubts = map[string]bool{}
	}
	s.doubts[host] = doubtful
}

func (s *memberships) doubted(host string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	doubtful, known := s.doubts[host]
	return doubtful || !known && s.first
}

// lastMembership is what one endpoint said last. Who holds the turn may ask, and write.
type lastMembership struct {
	turn chan struct{}
	said Membership
	// err is why it last said nothing, and failed when that was known.
	err    error
	failed time.Time
}

// of is how an endpoint's node stands, good enough for a call that the given node is
// to answer through it.
func (s *memberships) of(ctx context.Context, host, node string) (Membership, error) {
	now := s.clock.Now()
	since, proving := ctx.Value(provingKey{}).(time.Time)
	if !proving && !s.doubted(host) {
		return Membership{}, nil
	}
	if recent := now.Add(-membershipLife); since.Before(recent) {
		since = recent
	}
	m, err := s.since(ctx, host, since)
	if err == nil && !m.sees(node) {
		// That may have passed.
		m, err = s.since(ctx, host, now)
	}
	if err == nil {
		s.doubt(host, m.NoQuorum != nil || len(m.Offline) > 0)
	}
	return m, err
}

// since is what an endpoint's node said at that time or later. One caller asks for all
// who wait.
func (s *memberships) since(ctx context.Context, host string, since time.Time) (Membership, error) {
	of, came := s.at(host), s.clock.Now()
	select {
	case of.turn <- struct{}{}:
	case <-ctx.Done():
		return Membership{}, ctx.Err()
	}
	defer func() { <-of.turn }()
	if !of.said.Asked.IsZero() && !of.said.Asked.Before(since) {
		return of.said, nil
	}
	if of.failed.After(came) {
		return Membership{}, of.err
	}
	m, err := s.ask(ctx, host)
	switch {
	case err == nil:
		of.said = m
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
		s.hosts[host] = &lastMembership{turn: make(chan struct{}, 1)}
	}
	return s.hosts[host]
}
