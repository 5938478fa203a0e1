package wire

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// failoverTransport sends a request to the endpoint that responded last. It tries the others in order if
// that one is unreachable, has no quorum, or cannot connect to the target node, since it may be cut
// off without knowing it yet. A read also fails over if its connection is lost, but not if its node is hung.
type failoverTransport struct {
	next        http.RoundTripper
	hosts       []string
	memberships *memberships
	health      *health

	mu      sync.Mutex
	current int
}

func (t *failoverTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	var failures []error
	order, isDirect := directOrder(req, t.order())
	for _, index := range order {
		host := t.hosts[index]
		if t.health.stallOf(host) != healthy && slices.ContainsFunc(failures, isNoConnection) {
			break // Another endpoint has reported on the target.
		}
		resp, err := t.sendToMajority(req, host)
		if err == nil {
			if !isDirect {
				t.prefer(index)
			}
			return resp, nil
		}
		if !canFailOver(req, err) || t.isTargetHung(req, host, err) {
			return nil, err
		}
		failures = append(failures, err)
	}
	if len(failures) == 1 {
		return nil, failures[0]
	}
	return nil, errors.Join(failures...)
}

func isNoConnection(err error) bool { return apierrors.HasStatus(err, apierrors.StatusNoConnection) }

// sendToMajority is [failoverTransport.sendTo], and repeats a request that a load balancer may have passed to a node
// that is cut off. Such a node has no quorum, reaches no other node, and rejects changes to what it does not know.
func (t *failoverTransport) sendToMajority(req *http.Request, host string) (*http.Response, error) {
	for attempt := 1; ; attempt++ {
		resp, err := t.sendTo(req, host)
		switch {
		case err == nil:
			return resp, nil
		case apierrors.IsNoQuorum(err), isNoConnection(err):
			t.memberships.setSuspect(host, true)
		case !t.mayNotKnow(req, host, err):
			return nil, err
		}
		if _, isResponse := apierrors.AsResponse(err); !isResponse || attempt == BalancerAttempts {
			return nil, err
		}
		doubt := t.memberships.doubtAt(req.Context(), host, nodeOf(apiPath(req)))
		if doubt == nil {
			return nil, err
		}
		if doubt.HasOutsider && isNoConnection(err) {
			t.health.recordStall(host, balanced) // That node takes longer to give up than a permission of the gate lasts, so reads must not wait for it.
		}
	}
}

// mayNotKnow reports whether a request may have been rejected only because the responding node does not know its object.
// Reads are denied to most tokens at times, so only that of a user's data is worth a check of a healthy endpoint.
func (t *failoverTransport) mayNotKnow(req *http.Request, host string, err error) bool {
	if apierrors.HasStatus(err, http.StatusForbidden) {
		return !isRead(req) || strings.HasPrefix(apiPath(req), "/access/users/") || t.memberships.isSuspect(host)
	}
	isLocalChange := !isRead(req) && !IsForwarded(apiPath(req))
	return isLocalChange && apierrors.IsNotFound(err) && t.memberships.isSuspect(host)
}

// isTargetHung reports whether an endpoint has timed out waiting for the node of a request, and is not cut off from it.
// Each other endpoint would wait as long.
func (t *failoverTransport) isTargetHung(req *http.Request, host string, err error) bool {
	node := targetNode(req)
	endpointTimedOut := apierrors.IsProxyTimeout(err) && !apierrors.IsConnection(err)
	if node == "" || len(t.hosts) == 1 || !endpointTimedOut {
		return false
	}
	ctx, cancel := context.WithTimeout(Nested(req.Context()), shortPatience)
	defer cancel()
	m, failed := t.memberships.since(ctx, host, t.memberships.clock.Now().Add(-membershipTTL))
	if failed != nil && ctx.Err() != nil && req.Context().Err() == nil {
		t.health.recordStall(host, slow) // It is probably the hung node's own endpoint.
		return true
	}
	return failed == nil && m.sees(node)
}

// canFailOver reports whether another endpoint may be tried after an error.
func canFailOver(req *http.Request, err error) bool {
	if req.Context().Err() != nil {
		return false
	}
	if isRead(req) {
		return apierrors.IsUnavailable(err)
	}
	return unreached(err) || apierrors.IsNoQuorum(err) || isNoConnection(err)
}

// sendTo sends a request to an endpoint, unless its node is known to have no quorum or to have lost
// contact with the target node. PVE's proxy would try to reach the target for half a minute, or
// reach one whose data is as stale as that of a node without quorum.
func (t *failoverTransport) sendTo(req *http.Request, host string) (*http.Response, error) {
	node := nodeOf(apiPath(req))
	membership, err := t.memberships.of(req.Context(), host, node)
	switch {
	case err != nil:
		return nil, membershipCheckError(req, host, err)
	case membership.NoQuorum != nil:
		return nil, membership.NoQuorum
	case !membership.sees(node):
		text := "node " + node + " is offline"
		return nil, &apierrors.Error{Status: apierrors.StatusNoConnection, Reason: text, Message: text, Method: req.Method, Path: apiPath(req)}
	case membership.unmet(req.Context()) != nil:
		return nil, membership.doubt
	}
	reportDoubt(req.Context(), membership.doubt)
	if membership.doubt != nil && membership.doubt.HasOutsider && isPooled(req) {
		// A balancer that passes TLS through would keep a shared connection, and so each repetition, at the same node.
		req = req.WithContext(Nested(req.Context()))
	}
	req, err = cloneRequest(req)
	if err != nil {
		return nil, err
	}
	req.URL.Host = host
	req.Host = ""
	return t.next.RoundTrip(req)
}

// order lists the endpoints, the current one first, and the stalled ones last.
func (t *failoverTransport) order() []int {
	t.mu.Lock()
	defer t.mu.Unlock()
	order := []int{t.current}
	for i := range t.hosts {
		if i != t.current {
			order = append(order, i)
		}
	}
	stalled := slices.DeleteFunc(slices.Clone(order), func(index int) bool { return t.health.stallOf(t.hosts[index]) == healthy })
	return append(slices.DeleteFunc(order, func(index int) bool { return slices.Contains(stalled, index) }), stalled...)
}

func (t *failoverTransport) prefer(index int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current = index
}

// membershipCheckError returns the error for a request that was not sent because the endpoint's membership
// check failed. A lost connection or gateway error belongs to that check; for the request itself it
// means that the endpoint was not reached.
func membershipCheckError(req *http.Request, host string, err error) error {
	if !apierrors.CanRetryRead(err) {
		return err
	}
	return &apierrors.ConnectionError{Method: req.Method, Path: apiPath(req), Endpoint: host, Err: err}
}
