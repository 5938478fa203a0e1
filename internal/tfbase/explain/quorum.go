package explain

import (
	"errors"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// QuorumRemedy explains what to do about a node without quorum.
const QuorumRemedy = "A node without quorum responds with stale data, so the provider neither trusts its responses nor makes changes through it. " +
	"Restore quorum (`pvecm status` on a node shows what is missing), or set endpoint or fallback_endpoints to a node that has quorum."

// BalancerRemedy explains what to do if a load balancer cannot prove an absence.
const BalancerRemedy = "Add the address of one online node to fallback_endpoints, or run Terraform again when the offline node is back. " +
	"The load balancer may pass a request to that node, whose data is outdated, and a response does not name its node."

// IsDueToBalancer reports whether something is unknown only because a load balancer cannot prove its absence.
func IsDueToBalancer(err error) bool { return apierrors.IsBalanced(endpointProblem(err)) }

// endpointProblem returns what keeps the gate from trusting the endpoint, or else err itself.
func endpointProblem(err error) error {
	if refusal, ok := errors.AsType[*proxmox.OwnershipError](err); ok && refusal.NoQuorum != nil {
		return refusal.NoQuorum
	}
	return err
}

// withoutQuorum explains why a reachable endpoint is not trusted.
func withoutQuorum(err error) (explanation, bool) {
	switch {
	case IsDueToBalancer(err):
		return explanation{cause: "the endpoint is a load balancer, and a node is offline", remedy: BalancerRemedy}, true
	case apierrors.IsNoQuorum(endpointProblem(err)):
		return explanation{cause: "the API node has no quorum", remedy: QuorumRemedy}, true
	}
	return explanation{}, false
}
