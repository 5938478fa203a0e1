package wire

import (
	"errors"
	"net/http"
	"sync"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// failoverTransport sends a request to the endpoint that responded last. It tries the others in order if
// that one is unreachable, has no quorum, or cannot connect to the target node, since it may be cut
// off without knowing it yet. A read also fails over if its connection is lost.
type failoverTransport struct {
	next        http.RoundTripper
	hosts       []string
	memberships *memberships

	mu      sync.Mutex
	current int
}

func (t *failoverTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	var failures []error
	order, isDirect := directOrder(req, t.order())
	for _, index := range order {
		resp, err := t.sendTo(req, t.hosts[index])
		if err == nil {
			if !isDirect {
				t.prefer(index)
			}
			return resp, nil
		}
		if apierrors.IsNoQuorum(err) || apierrors.HasStatus(err, apierrors.StatusNoConnection) {
			t.memberships.setSuspect(t.hosts[index], true)
		}
		if !canFailOver(req, err) {
			return nil, err
		}
		failures = append(failures, err)
	}
	if len(failures) == 1 {
		return nil, failures[0]
	}
	return nil, errors.Join(failures...)
}

// canFailOver reports whether another endpoint may be tried after an error.
func canFailOver(req *http.Request, err error) bool {
	if req.Context().Err() != nil {
		return false
	}
	if isRead(req) {
		return apierrors.IsUnavailable(err)
	}
	return unreached(err) || apierrors.IsNoQuorum(err) || apierrors.HasStatus(err, apierrors.StatusNoConnection)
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
	}
	req, err = cloneRequest(req)
	if err != nil {
		return nil, err
	}
	req.URL.Host = host
	req.Host = ""
	return t.next.RoundTrip(req)
}

// order lists the endpoints, the current one first.
func (t *failoverTransport) order() []int {
	t.mu.Lock()
	defer t.mu.Unlock()
	order := []int{t.current}
	for i := range t.hosts {
		if i != t.current {
			order = append(order, i)
		}
	}
	return order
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
