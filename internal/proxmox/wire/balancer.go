package wire

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"time"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// A response does not name its node. So behind a load balancer, one node may confirm its quorum, and another, which
// is cut off, may then report that a guest does not exist. That is harmless while all nodes are in contact.
// Otherwise the endpoint is in doubt, and serves every call except a proof. What it finds can be changed, because
// PVE rejects a change without quorum, and forwards a call for a node to that very node, except as in [IsForwarded].

// surveySize is how often an endpoint is asked for its node. A balancer that chooses between two nodes at random
// goes unnoticed once in 65,536 surveys.
const surveySize = 16

// BalancerAttempts is how often a request is sent to an endpoint in doubt, so that a node with quorum gets it.
const BalancerAttempts = 8

// Responder is the node that has responded to one request.
type Responder struct {
	// Name tells nodes apart, as far as the token can.
	Name string
	// Offline lists the nodes that it has lost contact with, sorted.
	Offline []string
	// IsInMinority is set if it reports that it has no quorum.
	IsInMinority bool
}

func (r Responder) equal(other Responder) bool {
	return r.Name == other.Name && slices.Equal(r.Offline, other.Offline)
}

// survey has the responders of one endpoint. It is valid until a check meets another one.
type survey struct {
	responders []Responder
	// checkedAt is the time of the check that it began with.
	checkedAt time.Time
}

// doubt returns why the endpoint proves nothing, or nil. hasMajority is set if a responder with quorum has named
// the offline nodes.
func (s survey) doubt(host string) (doubt *apierrors.NoQuorumError, hasMajority bool) {
	if !slices.ContainsFunc(s.responders, func(each Responder) bool { return each.Name != s.responders[0].Name }) {
		return nil, false
	}
	var ofMajority, ofAll []string
	for _, each := range s.responders {
		if ofAll = append(ofAll, each.Offline...); !each.IsInMinority {
			ofMajority = append(ofMajority, each.Offline...)
		}
	}
	offline := ofMajority
	if len(offline) == 0 {
		offline = ofAll
	}
	if len(offline) == 0 {
		return nil, false
	}
	slices.Sort(offline)
	doubt = &apierrors.NoQuorumError{Endpoint: host, Offline: slices.Compact(offline), IsBalanced: true}
	doubt.HasOutsider = slices.ContainsFunc(s.responders, func(each Responder) bool { return each.IsInMinority || len(each.Offline) == 0 })
	return doubt, len(ofMajority) > 0
}

// withDoubt returns the membership of the endpoint as a whole, given that of the node that has served its check. Unless
// mustKnow is set, a balancer is looked for only if that node has no quorum, or to renew a doubt. It makes no call for
// a single node of a healthy cluster.
func (s *memberships) withDoubt(ctx context.Context, host string, m Membership, mustKnow bool) (Membership, error) {
	if m.Identify == nil {
		return m, nil
	}
	of := s.at(host)
	select {
	case of.surveying <- struct{}{}:
	case <-ctx.Done():
		return m, ctx.Err()
	}
	defer func() { <-of.surveying }()
	earlier, _ := of.survey.doubt(host)
	// That is also what a node reports whose corosync has stopped.
	seesAll := m.NoQuorum == nil && len(m.Offline) == 0
	isNewer := seesAll && of.survey.checkedAt.Before(m.CheckedAt)
	mayHaveHealed := isNewer && earlier != nil
	hasCleanSurvey := earlier == nil && len(of.survey.responders) > 0
	mustRecheck := isNewer && mustKnow && m.HasOtherResponder
	if mustRecheck && hasCleanSurvey {
		if of.survey.checkedAt = m.CheckedAt; isContradicted(ctx, m) {
			of.survey = survey{}
		}
	}
	hasOneHealthyResponder := seesAll && !m.HasOtherResponder
	switch {
	case hasOneHealthyResponder && (earlier == nil || mayHaveHealed):
		if mayHaveHealed {
			of.survey = survey{}
		}
		return m, nil
	case slices.ContainsFunc(of.survey.responders, m.Responder.equal) && !mayHaveHealed:
	case mustKnow, m.NoQuorum != nil, earlier != nil:
		found, err := takeSurvey(ctx, host, m)
		if err != nil && m.NoQuorum != nil {
			return m, nil // The check's own result is all that is known.
		}
		if err != nil {
			return m, err
		}
		of.survey = found
	}
	switch doubt, hasMajority := of.survey.doubt(host); {
	case hasMajority:
		m.NoQuorum, m.Offline, m.doubt = nil, doubt.Offline, doubt
	case doubt != nil:
		m.NoQuorum = cmp.Or(m.NoQuorum, doubt)
	}
	return m, nil
}

// doubtAt returns the doubt about an endpoint, or nil if there is none or the check fails. Call it after a response that
// may have come from a node that is cut off. It takes no survey if the endpoint has lost node, which explains that response.
func (s *memberships) doubtAt(ctx context.Context, host, node string) *apierrors.NoQuorumError {
	m, err := s.since(ctx, host, s.clock.Now().Add(-membershipTTL))
	hasLostNode := err == nil && m.NoQuorum == nil && !m.sees(node)
	if err != nil || hasLostNode {
		return nil //nolint:nilerr // A failed check raises no doubt.
	}
	if m, err = s.withDoubt(ctx, host, m, true); err != nil || m.doubt == nil || !m.sees(node) {
		return nil //nolint:nilerr // A failed check raises no doubt.
	}
	s.setSuspect(host, true)
	return m.doubt
}

// FindDoubt returns the doubt about the endpoint in use, or nil.
func (c *Client) FindDoubt(ctx context.Context) *apierrors.NoQuorumError {
	return c.memberships.doubtAt(ctx, c.endpoints.hosts[c.endpoints.order()[0]], "")
}

// IsSuspect reports whether the node of the endpoint in use may be cut off, or have lost contact with others.
func (c *Client) IsSuspect() bool {
	return c.memberships.isSuspect(c.endpoints.hosts[c.endpoints.order()[0]])
}

// notForwarded matches the calls below a node that the receiving node serves itself, from its own copy of the cluster's files.
var notForwarded = lazyregexp.New(`^/nodes/[^/]+/((qemu|lxc)/\d+/firewall/(rules|aliases|ipset|refs)(/.*)?|storage/[^/]+/upload)$`)

// IsForwarded reports whether a call is served by the node in its path, whichever node receives it.
func IsForwarded(path string) bool {
	node := nodeOf(path)
	return node != "" && node != "localhost" && !notForwarded.MatchString(path)
}

// isContradicted reports whether a second node has lost one, although the responder of a check sees all. If another node
// has confirmed the quorum, nothing else shows that the responder's corosync has stopped since the survey.
func isContradicted(ctx context.Context, m Membership) bool {
	ctx, cancel := context.WithTimeout(ctx, shortPatience) // A hung node must not fail the proof.
	defer cancel()
	for range BalancerAttempts {
		if next, err := m.Identify(ctx); err != nil || next.Name != m.Name {
			return len(next.Offline) > 0
		}
	}
	return false
}

// takeSurvey asks an endpoint for its node. A balancer may still send some of the requests to a node that is down.
func takeSurvey(ctx context.Context, host string, m Membership) (survey, error) {
	found := survey{responders: []Responder{m.Responder}, checkedAt: m.CheckedAt}
	for failures := 0; len(found.responders) <= surveySize; {
		doubt, hasMajority := found.doubt(host)
		if hasMajority && doubt.HasOutsider {
			break
		}
		next, err := m.Identify(ctx)
		if err == nil {
			found.responders, failures = append(found.responders, next), 0
		} else if failures++; failures == surveyFailures || !apierrors.IsConnection(err) {
			if hasMajority {
				break
			}
			return survey{}, err
		}
	}
	return found, nil
}

// surveyFailures is how many requests of a survey must fail in a row for it to fail.
const surveyFailures = 3

type doubtKey struct{}

// GetWithDoubt is [Client.Get] for a response that can show by itself whether it comes from a node with quorum. So an
// endpoint in doubt serves it even for a proof, and that doubt is returned for the caller to resolve.
func (c *Client) GetWithDoubt(ctx context.Context, path Route, query url.Values, out any) (doubt *apierrors.NoQuorumError, err error) {
	if need := needOf(ctx); need.level == NeedsProof {
		ctx = context.WithValue(ctx, needKey{}, quorumNeed{NeedsQuorum, need.since})
	}
	err = c.Get(context.WithValue(ctx, doubtKey{}, &doubt), path, query, out)
	return doubt, err
}

// reportDoubt tells [Client.GetWithDoubt] about the endpoint that is about to get its request.
func reportDoubt(ctx context.Context, doubt *apierrors.NoQuorumError) {
	if to, isWanted := ctx.Value(doubtKey{}).(**apierrors.NoQuorumError); isWanted {
		*to = doubt
	}
}
