package protocol

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// onFakeClock has the tests that [OnFakeClock] is running.
var onFakeClock sync.Map

// OnFakeClock runs a test on the clock of testing/synctest, which advances only while the test, the
// provider and the lab all wait. Waiting then takes no real time, and a timeout expires at the same
// point on every machine.
//
// The labs that the test starts with this package have no sockets, and the provider's notes do not
// expire. The test must not call t.Run or t.Parallel, start a CLI or open a socket: see [Lab.Serve].
func OnFakeClock(t *testing.T, test func(t *testing.T)) {
	t.Helper()

	synctest.Test(t, func(t *testing.T) {
		onFakeClock.Store(t, true)
		t.Cleanup(func() {
			onFakeClock.Delete(t)
			time.Sleep(time.Hour) // The labs are closed by now. Reads that outlive their callers end.
		})
		test(t)
	})
}

// ShortTimeout is a timeout that a test lets expire on the fake clock. A round value would expire at
// the instant of a poll, and either could come first.
const ShortTimeout = "10007ms"

// ProxyTimeout is the Delay of a fault after which a lab of [NewLab] responds as late as PVE's proxy
// does with status 596. If that status came at once, the jitter of the retries would decide whether
// an error blames the node or the guest.
const ProxyTimeout = 30 * time.Second * labSpeed

// serviceHost is where [Lab.Serve] serves.
const serviceHost = "service.test"

// fakeNetwork hands requests to a lab's nodes, or to the test's service.
type fakeNetwork struct {
	nodes   http.RoundTripper
	service http.Handler
}

// RoundTrip implements [http.RoundTripper].
func (n *fakeNetwork) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host != serviceHost {
		return n.nodes.RoundTrip(req)
	}
	recorder := httptest.NewRecorder()
	n.service.ServeHTTP(recorder, req)
	if err := req.Context().Err(); err != nil {
		return nil, err
	}
	return recorder.Result(), nil
}

// handshakeTimeout is how long the provider's connections wait for a node that accepts them and does not respond.
const handshakeTimeout = 10 * time.Second

// connections does for a lab without sockets what net/http does before it sends a request.
type connections struct{ nodes http.RoundTripper }

// refusedError reports that nothing has accepted a connection.
type refusedError struct{ error }

// RoundTrip implements [http.RoundTripper].
func (c connections) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(req.Context())
	defer cancel()
	timer, isConnected := time.AfterFunc(handshakeTimeout, cancel), false
	defer timer.Stop()
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { isConnected = timer.Stop() }}
	resp, err := c.nodes.RoundTrip(req.WithContext(httptrace.WithClientTrace(ctx, trace)))
	switch {
	case err == nil, isConnected, req.Context().Err() != nil:
		return resp, err
	case ctx.Err() != nil:
		return nil, errors.New("TLS handshake timeout")
	}
	return nil, refusedError{err}
}

// Serve returns a URL at which the provider reaches a handler, such as a guest's health check. It
// works on either clock. Call it once for a lab.
func (l *Lab) Serve(t testing.TB, handler http.HandlerFunc) string {
	if l.network != nil {
		l.network.service = handler
		return "http://" + serviceHost
	}
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// NodeURL returns the API endpoint of a node, on either clock.
func (l *Lab) NodeURL(node string) string {
	if l.network != nil {
		return "https://" + node + ":8006"
	}
	return l.Lab.NodeURL(node)
}

// Intercept puts a transport in front of the nodes of a lab on the fake clock, for the provider and for
// Hand. Call it before the first request.
func (l *Lab) Intercept(wrap func(nodes http.RoundTripper) http.RoundTripper) {
	l.network.nodes = wrap(l.network.nodes)
}
