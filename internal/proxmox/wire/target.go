package wire

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

const (
	nodesPath = "/nodes/"
	// allEndpoints is the target of every call.
	allEndpoints = "/"
)

var blockingPattern = lazyregexp.New(`^/nodes/[^/]+/(storage(/[^/]+)?|(qemu|lxc)($|/\d+/(agent/.*|interfaces)))`)

// blockingTarget returns what a read waits for besides its node, or "": a storage, all guests, or the inside of one.
// Such a read still occupies one of pvedaemon's three workers after its timeout, so it is not repeated right away.
func blockingTarget(path string) string { return blockingPattern.FindString(path) }

// nodeOf returns the node in a path, or "".
func nodeOf(path string) string {
	below, isOnNode := strings.CutPrefix(path, nodesPath)
	if !isOnNode {
		return ""
	}
	node, _, _ := strings.Cut(below, "/")
	return node
}

// targetNode returns the node to which the endpoint forwards a request, or "" if it serves the request itself.
func targetNode(req *http.Request) string {
	if node := nodeOf(apiPath(req)); node != "localhost" {
		return node
	}
	return ""
}

// isUnanswered reports whether an endpoint has responded that the node or daemon behind it has not. One that
// cannot reach the node has responded, whatever happened to the other endpoints.
func isUnanswered(path string, err error) bool {
	e, ok := apierrors.AsResponse(err)
	if !ok || !apierrors.IsGateway(e.Status) {
		return false
	}
	cannotReachNode := isNoConnection(e) && e.Path == path
	return cannotReachNode || !apierrors.IsConnection(err)
}

// isOffline reports whether the cluster lists a node as offline, or no longer lists it.
func (c *Client) isOffline(ctx context.Context, node string) bool {
	type entry struct{ Node, Status string }
	var nodes []entry
	if err := c.GetOnce(ctx, At("nodes"), &nodes); err != nil || len(nodes) == 0 {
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

// IsNodeLost reports whether a call failed because its node cannot be reached, although an endpoint can.
func IsNodeLost(err error) bool {
	if skipped, ok := errors.AsType[*apierrors.ConnectionError](err); ok && errors.Is(err, apierrors.ErrUnresponsive) {
		return skipped.Endpoint == nodeOf(skipped.Path)
	}
	isWordedAsUnavailable := apierrors.HasStatus(err, http.StatusInternalServerError) && apierrors.IsUnavailable(err)
	return apierrors.HasStatus(err, apierrors.StatusNoConnection) || isWordedAsUnavailable
}
