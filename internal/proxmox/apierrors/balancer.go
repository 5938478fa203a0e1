package apierrors

import "errors"

// IsBalanced reports whether the error is a [*NoQuorumError] that is due to a load balancer. The cluster may well have quorum.
func IsBalanced(err error) bool {
	var e *NoQuorumError
	return errors.As(err, &e) && e.IsBalanced
}
