package protocol

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
)

// Balancer is a load balancer in front of the nodes of a lab on the fake clock: see [Lab.Intercept]. It passes each
// connection on, and has one for each request. Like a health check by TCP, it skips a node that accepts none, but not one that hangs.
type Balancer struct {
	// Host is the balancer's own name. Requests for other hosts pass it by.
	Host string
	// Nodes get the requests in turn, unless Random is set.
	Nodes  []string
	Random *rand.Rand

	mu      sync.Mutex
	next    int
	network http.RoundTripper
}

// Before puts the balancer in front of a network.
func (b *Balancer) Before(network http.RoundTripper) http.RoundTripper {
	b.network = network
	return b
}

// Skip gives the next request to the node after the one whose turn it is.
func (b *Balancer) Skip() { b.choose() }

func (b *Balancer) choose() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next++; b.Random != nil {
		b.next = b.Random.IntN(len(b.Nodes))
	}
	return b.next % len(b.Nodes)
}

// RoundTrip implements [http.RoundTripper].
func (b *Balancer) RoundTrip(req *http.Request) (resp *http.Response, err error) {
	if req.URL.Hostname() != b.Host {
		return b.network.RoundTrip(req)
	}
	first := b.choose()
	for _, node := range slices.Concat(b.Nodes[first:], b.Nodes[:first]) {
		passed := req.Clone(req.Context())
		passed.URL.Host = node + ":8006"
		if req.GetBody != nil {
			if passed.Body, err = req.GetBody(); err != nil {
				return nil, err
			}
		}
		if resp, err = b.network.RoundTrip(passed); !errors.As(err, new(refusedError)) {
			break
		}
	}
	return resp, err
}
