package wire

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"
)

// A node passes an upload on to another one by SSH before it responds, and drops the upload if that takes more than
// five seconds. So an upload goes to the target node's own endpoint, if one of the endpoints is that.

// identifyTimeout limits the wait for an endpoint to name its node. Any other endpoint can serve in its place.
const identifyTimeout = 3 * time.Second

// endpointNodes finds out, once, which node responds at each endpoint.
type endpointNodes struct {
	once sync.Once
	// found is closed when names is complete. A name is "" if the endpoint did not respond, or the token may not read it.
	found chan struct{}
	names []string
}

// ownEndpoint returns the index of a node's endpoint, or -1.
func (c *Client) ownEndpoint(ctx context.Context, node string) int {
	hosts, nodes := c.endpoints.hosts, &c.endpointNodes
	if len(hosts) == 1 {
		return -1
	}
	nodes.once.Do(func() {
		nodes.found, nodes.names = make(chan struct{}), make([]string, len(hosts))
		go c.identifyEndpoints(context.WithoutCancel(ctx))
	})
	select {
	case <-nodes.found:
		return slices.Index(nodes.names, node)
	case <-ctx.Done():
		return -1
	}
}

func (c *Client) identifyEndpoints(ctx context.Context) {
	defer close(c.endpointNodes.found)
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	var all sync.WaitGroup
	for i, host := range c.endpoints.hosts {
		all.Go(func() {
			if m, err := c.memberships.since(ctx, host, time.Time{}); err == nil {
				c.endpointNodes.names[i] = m.Name
			}
		})
	}
	all.Wait()
}

type directKey struct{}

// direct returns a context in which a request goes to a node's own endpoint first.
func (c *Client) direct(ctx context.Context, node string) context.Context {
	if index := c.ownEndpoint(ctx, node); index >= 0 {
		return context.WithValue(ctx, directKey{}, index)
	}
	return ctx
}

// directOrder returns the order in which a request tries the endpoints, and whether [Client.direct] has chosen the first.
func directOrder(req *http.Request, order []int) (_ []int, isDirect bool) {
	first, isDirect := req.Context().Value(directKey{}).(int)
	if !isDirect {
		return order, false
	}
	return slices.Insert(slices.DeleteFunc(order, func(index int) bool { return index == first }), 0, first), true
}
