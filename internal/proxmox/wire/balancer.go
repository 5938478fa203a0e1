package wire

import (
	"context"
	"slices"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// A response does not name its node. So behind a load balancer, one node may confirm its quorum, and another, which
// is cut off, may then report that a guest does not exist. That is harmless while all nodes are in contact.
// Otherwise an endpoint proves something only if it is one node.

// surveySize is how often an endpoint is asked for its node. A balancer that chooses between two nodes at random
// goes unnoticed once in 65,536 surveys.
const surveySize = 16

// Responder is the node that has responded to one request.
type Responder struct {
	// Name tells nodes apart, as far as the token can.
	Name string
	// Offline lists the nodes that it has lost contact with, sorted.
	Offline []string
}

func (r Responder) equal(other Responder) bool {
	return r.Name == other.Name && slices.Equal(r.Offline, other.Offline)
}

// survey has the responders of one endpoint. It is valid until a check meets another one.
type survey []Responder

// doubt returns why the endpoint proves nothing, or nil.
func (s survey) doubt(host string) *apierrors.NoQuorumError {
	isBalanced := slices.ContainsFunc(s, func(each Responder) bool { return each.Name != s[0].Name })
	i := slices.IndexFunc(s, func(each Responder) bool { return len(each.Offline) > 0 })
	if !isBalanced || i < 0 {
		return nil
	}
	return &apierrors.NoQuorumError{Endpoint: host, Offline: s[i].Offline, IsBalanced: true}
}

// forProof returns a membership without its quorum if that may belong to another node than the next response.
// It makes no call for a single node of a healthy cluster.
func (s *memberships) forProof(ctx context.Context, host string, m Membership) (Membership, error) {
	if m.NoQuorum != nil || m.Identify == nil {
		return m, nil
	}
	of := s.at(host)
	select {
	case of.surveying <- struct{}{}:
	case <-ctx.Done():
		return m, ctx.Err()
	}
	defer func() { <-of.surveying }()
	if !slices.ContainsFunc(of.survey, m.Responder.equal) {
		if len(m.Offline) == 0 && !m.HasOtherResponder {
			return m, nil
		}
		found, err := takeSurvey(ctx, host, m)
		if err != nil {
			return m, err
		}
		of.survey = found
	}
	m.NoQuorum = of.survey.doubt(host)
	return m, nil
}

func takeSurvey(ctx context.Context, host string, m Membership) (survey, error) {
	found := survey{m.Responder}
	for len(found) <= surveySize && found.doubt(host) == nil {
		next, err := m.Identify(ctx)
		if err != nil {
			return nil, err
		}
		found = append(found, next)
	}
	return found, nil
}
