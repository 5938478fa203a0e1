package proxmox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// comparedReads is how many responses are compared. A balancer that chooses among three nodes at random leaves a given one out
// once in 17,000 times.
const comparedReads = 24

// ErrNodesDisagree reports that it is unknown which of several contents of a firewall is the current one.
var ErrNodesDisagree = errors.New("the nodes return different contents")

// get reads a part of a firewall. PVE serves most parts, even a guest's, from the files of the node that receives the request.
// Changes that rest on outdated rules would duplicate some and leave others behind. So while a node outside the cluster responds
// behind a load balancer, get uses another endpoint, or else compares responses. That node's files do not change: if all
// nodes agreed at first, a second content is the current one. If they never did, get returns [ErrNodesDisagree].
func (s *FirewallService) get(ctx context.Context, path wire.Route, out any) error {
	if wire.IsForwarded(path.String()) || !s.c.hasOutsider(ctx) {
		return s.c.get(ctx, path, nil, out)
	}
	doubt := s.c.get(s.c.wire.Require(ctx, wire.NeedsProof), path, nil, out)
	if !apierrors.IsBalanced(doubt) {
		return doubt
	}
	contents, err := s.contentsOf(ctx, path)
	if err != nil {
		return err
	}
	if first, isKnown := s.agreed.Load(path.String()); isKnown && len(contents) > 1 {
		outdated, _ := first.(string)
		delete(contents, outdated)
	} else if len(contents) == 1 {
		for content := range contents {
			s.agreed.LoadOrStore(path.String(), content)
		}
	}
	for content, missing := range contents {
		switch {
		case len(contents) > 1:
		case missing != nil:
			return missing
		default:
			return json.Unmarshal([]byte(content), out)
		}
	}
	return fmt.Errorf("GET %s: %w: %w", path, ErrNodesDisagree, doubt)
}

// hasOutsider reports whether a node outside the cluster responds at the endpoint. It makes no call without a sign of trouble.
func (c *Client) hasOutsider(ctx context.Context) bool {
	if !c.quorum.isIncomplete.Load() && !c.wire.IsSuspect() {
		return false
	}
	doubt := c.wire.FindDoubt(ctx)
	return doubt != nil && doubt.HasOutsider
}

// contentsOf returns the different responses to a read, as JSON with sorted keys. "" has the error for what does not exist.
func (s *FirewallService) contentsOf(ctx context.Context, path wire.Route) (map[string]error, error) {
	contents := map[string]error{}
	for range comparedReads {
		var data any
		err := s.c.get(ctx, path, nil, &data)
		if apierrors.IsNotFound(err) {
			contents[""] = err
			continue
		}
		if err != nil {
			return nil, err
		}
		content, err := json.Marshal(data)
		if err != nil {
			return nil, fmt.Errorf("GET %s: %w", path, err)
		}
		contents[string(content)] = nil
	}
	return contents, nil
}
