package explain

import (
	"errors"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// QuorumRemedy explains what to do about a node without quorum.
const QuorumRemedy = "A node without quorum responds with stale data, so the provider neither trusts its responses nor makes changes through it. " +
	"Restore quorum (`pvecm status` on a node shows what is missing), or set endpoint or fallback_endpoints to a node that has quorum."

// withoutQuorum explains why a reachable node is neither trusted nor written to.
func withoutQuorum(err error) (explanation, bool) {
	if !apierrors.IsNoQuorum(err) {
		return explanation{}, false
	}
	if cut := new(apierrors.NoQuorumError); errors.As(err, &cut) && cut.IsBalanced {
		return explanation{cause: "the endpoint is a load balancer, and a node is offline", remedy: QuorumRemedy}, true
	}
	return explanation{cause: "the API node has no quorum", remedy: QuorumRemedy}, true
}
