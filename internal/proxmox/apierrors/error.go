package apierrors

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
)

// Error is an error response from PVE.
type Error struct {
	// Status is the HTTP status, and Reason its reason phrase. PVE responds with 500 to nearly all
	// errors other than those about parameters or privileges.
	Status int
	Reason string
	// Message is PVE's own text, without its trailing newline. PVE sends it in the reason phrase
	// and in the body. A 401 has no body.
	Message string
	// Params contains the validation errors by parameter.
	Params map[string]string
	Method string
	Path   string
}

func (e *Error) Error() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s %s: %s", e.Method, e.Path, e.explanation())
	for _, name := range slices.Sorted(maps.Keys(e.Params)) {
		fmt.Fprintf(&text, "; %s: %s", name, strings.TrimSpace(e.Params[name]))
	}
	return text.String()
}

// explanation returns PVE's message, or explains a 401, which has only a reason phrase.
func (e *Error) explanation() string {
	if e.Status != http.StatusUnauthorized {
		return e.Message
	}
	switch {
	case textNoTicket.MatchString(e.Reason):
		return "401 No ticket: PVE found no credentials in the request; a proxy in between may have removed them"
	case textCSRF.MatchString(e.Reason):
		return "401 " + e.Reason
	case strings.HasSuffix(e.Path, "/access/ticket"):
		return "401 " + e.Reason + " PVE does not accept the login: the user name or password is wrong, or the user is disabled, expired or deleted"
	default:
		return "401 " + e.Reason + " PVE does not accept the API token: its ID or secret is wrong, or the token or its user is disabled, expired or deleted"
	}
}

// TaskError reports that a task failed.
type TaskError struct {
	UPID       codec.UPID
	ExitStatus string
	// Log is the task's log without its reports of progress, and LogTail the last lines of that.
	// Both may be empty.
	Log, LogTail []string
}

func (e *TaskError) Error() string {
	task := e.UPID.Type
	if e.UPID.ID != "" {
		task += " of " + e.UPID.ID
	}
	return fmt.Sprintf("task %s on node %s failed: %s", task, e.UPID.Node, e.ExitStatus)
}

// LostResponseError reports that the response to a mutation was lost, so PVE may or may not have
// started it. Check the task list and the object before doing anything else.
type LostResponseError struct {
	Method, Path string
	Err          error
}

func (e *LostResponseError) Error() string {
	return fmt.Sprintf("%s %s: the response was lost, and Proxmox VE may or may not have started the operation: %v", e.Method, e.Path, e.Err)
}

func (e *LostResponseError) Unwrap() error { return e.Err }

// PermissionExpiredError reports that a mutation was not sent because its guest was read so long ago that it may
// have been replaced. Get a new permission from the gate.
type PermissionExpiredError struct{ Method, Path string }

func (e *PermissionExpiredError) Error() string {
	return fmt.Sprintf("%s %s was not sent: the guest's ownership check expired before the request could be sent", e.Method, e.Path)
}

// InterruptedError reports that the wait for a task ended early. The task may still be running.
type InterruptedError struct {
	// UPID is zero if the response that names the task never arrived.
	UPID codec.UPID
	// Err is the context's error.
	Err error
}

func (e *InterruptedError) Error() string {
	if e.UPID.IsZero() {
		return fmt.Sprintf("stopped waiting for a task that Proxmox VE may have started: %v", e.Err)
	}
	return fmt.Sprintf("stopped waiting for task %s, which may still be running: %v", e.UPID, e.Err)
}

func (e *InterruptedError) Unwrap() error { return e.Err }

// ConnectionError reports that a request got no response: the endpoint was unreachable, or the
// response to a read was cut off or is a proxy's own.
type ConnectionError struct {
	Method, Path string
	// Endpoint is the host and port that the request was for.
	Endpoint string
	// Sent is set if a connection was established. Otherwise nothing has started.
	Sent bool
	Err  error
}

func (e *ConnectionError) Error() string {
	if errors.As(e.Err, new(*ProxyError)) {
		return fmt.Sprintf("%s %s at %s: %v", e.Method, e.Path, e.Endpoint, e.Err)
	}
	what := "cannot reach"
	if e.Sent {
		what = "lost the connection to"
	}
	return fmt.Sprintf("%s %s: %s %s: %v", e.Method, e.Path, what, e.Endpoint, e.Err)
}

func (e *ConnectionError) Unwrap() error { return e.Err }

// TLSError reports that a connection failed because the server's identity could not be verified. It
// never triggers a failover.
type TLSError struct {
	Endpoint string
	// Cause summarizes what is wrong with the certificate, Problem has the details, and Remedy says
	// what to do.
	Cause, Problem, Remedy string
	Err                    error
}

func (e *TLSError) Error() string {
	return fmt.Sprintf("TLS connection to %s failed: %s; %s", e.Endpoint, e.Problem, e.Remedy)
}

func (e *TLSError) Unwrap() error { return e.Err }

// ClusterMismatchError reports that an endpoint belongs to a different cluster than expected.
type ClusterMismatchError struct{ Endpoint, Want, Got string }

func (e *ClusterMismatchError) Error() string {
	return fmt.Sprintf("endpoint %s belongs to cluster %q, not to %q", e.Endpoint, e.Got, e.Want)
}

// AsResponse returns PVE's error response in err's chain, if there is one.
func AsResponse(err error) (*Error, bool) { return errors.AsType[*Error](err) }

// HasStatus reports whether PVE responded with the given HTTP status.
func HasStatus(err error, status int) bool {
	e, ok := AsResponse(err)
	return ok && e.Status == status
}

// NoQuorumError reports that a node has lost contact with the majority of its cluster. Its data may
// be stale, and nothing can be changed through it.
type NoQuorumError struct {
	// Endpoint is the host that responded.
	Endpoint string
	// Online is the number of nodes that it can reach, including itself, out of All.
	Online, All int
	// Offline are the nodes that it has lost.
	Offline []string
	// Counted is set if the nodes were counted because the token cannot read the quorum status.
	Counted bool
	// NoCorosync is set if the node does not know which nodes it can reach.
	NoCorosync bool
	// IsBalanced is set if several nodes respond at the endpoint while some are offline. The node that
	// responds to the next request may then be one without quorum.
	IsBalanced bool
	// HasOutsider is set if a node outside the majority was seen to respond behind that load balancer.
	HasOutsider bool
}

func (e *NoQuorumError) Error() string {
	if e.IsBalanced {
		return fmt.Sprintf("several nodes respond at %s, as behind a load balancer, and the cluster has lost contact with %s, "+
			"so the endpoint cannot prove that anything is gone or stopped; add a single node to fallback_endpoints", e.Endpoint, strings.Join(e.Offline, ", "))
	}
	if e.NoCorosync {
		return fmt.Sprintf("the node at %s has no quorum: it belongs to a cluster, but corosync does not appear to be running on it", e.Endpoint)
	}
	text := fmt.Sprintf("the node at %s has no quorum: it can reach %d of %d nodes, including itself", e.Endpoint, e.Online, e.All)
	if e.Counted {
		text += " (based on the node count; reading the actual quorum status requires Sys.Audit on /)"
	}
	return text
}

// LoginError reports that a password login failed.
type LoginError struct {
	User string
	// SecondFactor is set if PVE requires a second factor, which the provider cannot supply.
	SecondFactor bool
	// ByTicket is set if the rejected password is a ticket.
	ByTicket bool
	// Hint is a sentence about what is suspect in a rejected password, or "".
	Hint string
	// Err is PVE's error response or the connection error. It is nil if SecondFactor is set.
	Err error
}

func (e *LoginError) Error() string {
	if e.SecondFactor {
		return fmt.Sprintf("%s needs a second factor to log in, which the provider cannot supply: use an API token, or a ticket as the password", e.User)
	}
	return fmt.Sprintf("log in as %s: %v", e.User, e.Err)
}

func (e *LoginError) Unwrap() error { return e.Err }

// NodeOfflineError reports that a call failed because the cluster lists its node as offline, or no longer
// lists it. Such a node may stay away for days, so a change is not retried.
type NodeOfflineError struct {
	Node string
	Err  error
}

func (e *NodeOfflineError) Error() string { return e.Err.Error() }

func (e *NodeOfflineError) Unwrap() error { return e.Err }

// OfflineNode returns the node of a [*NodeOfflineError], or "" for any other error.
func OfflineNode(err error) string {
	if offline, ok := errors.AsType[*NodeOfflineError](err); ok {
		return offline.Node
	}
	return ""
}

// NodeRemovedError reports that a call failed because its node is not a member of the cluster, as a
// node with quorum has confirmed.
type NodeRemovedError struct {
	Node string
	Err  error
}

func (e *NodeRemovedError) Error() string {
	return fmt.Sprintf("node %s is not a member of the cluster: %v", e.Node, e.Err)
}

func (e *NodeRemovedError) Unwrap() error { return e.Err }

// IsNodeRemoved reports whether the error is a [*NodeRemovedError].
func IsNodeRemoved(err error) bool { return errors.As(err, new(*NodeRemovedError)) }
