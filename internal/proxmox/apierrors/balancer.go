package apierrors

import "errors"

// IsBalanced reports whether the error is a [*NoQuorumError] that is due to a load balancer. The cluster may well have quorum.
func IsBalanced(err error) bool {
	e, ok := errors.AsType[*NoQuorumError](err)
	return ok && e.IsBalanced
}
