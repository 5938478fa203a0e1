// Package wire sends requests to the endpoints of one PVE cluster. It logs in, verifies
// certificates, retries where that is safe, fails over to other endpoints, and logs requests.
//
// It deals only with HTTP, not with the meaning of calls. Only the API client may import it,
// because direct calls would bypass the ownership gate.
//
// # Proxies and load balancers
//
// A response counts as PVE's only if it has PVE's form (form.go). A proxy's own page is a lost response
// to a change, and no response to a read. While a node is offline, an endpoint at which several nodes
// respond serves every call except a proof of absence (balancer.go).
//
// # What does not respond
//
// A timeout is charged to its request. Its node counts as hung only if a cheap probe times out too, and requests
// for it then fail at once until a probe gets a response (health.go). A call for a guest that the apply has taken
// down waits for the node instead: see [Persisting].
package wire
