package overload

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"regexp"
	"strings"
	"sync"
	"time"
)

// proxyWait is how long PVE's proxy waits for a node or its daemon.
const proxyWait = 30 * time.Second

// call identifies a request in every run of an operation, whatever the order of concurrent reads.
type call struct {
	// route is the method and the path, without what differs between runs.
	route string
	// writes counts the earlier changes, and repeats the requests with this route since the last of them.
	writes, repeats int
}

func (c call) String() string {
	return fmt.Sprintf("%d %s %d", c.writes, strings.ReplaceAll(c.route, "/", " "), c.repeats)
}

func (c call) isRead() bool {
	return strings.HasPrefix(c.route, http.MethodGet) || strings.HasSuffix(c.route, "/agent/ping")
}

var variable = regexp.MustCompile(`^/api2/json|UPID:[^:]+(:[0-9A-F]+){3}:|:\d*:[^:/]+@[^/]+|[^/]+\.iso$`)

// handler serves a request in place of the nodes.
type handler func(nodes http.RoundTripper, req *http.Request) (*http.Response, error)

// network records the calls to a lab, and disturbs them.
type network struct {
	nodes http.RoundTripper

	mu sync.Mutex
	// disturb returns the handler of a call, or nil. Nothing is recorded without it.
	disturb func(call) handler
	calls   []call
	writes  int
	repeats map[string]int
}

// during returns the calls of some work.
func (n *network) during(disturb func(call) handler, work func()) []call {
	n.mu.Lock()
	n.disturb, n.calls, n.writes, n.repeats = disturb, nil, 0, map[string]int{}
	n.mu.Unlock()
	work()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.disturb = nil
	return n.calls
}

func undisturbed(call) handler { return nil }

func (n *network) RoundTrip(req *http.Request) (*http.Response, error) {
	serve := n.record(req)
	if serve == nil {
		return n.nodes.RoundTrip(req)
	}
	httptrace.ContextClientTrace(req.Context()).GotConn(httptrace.GotConnInfo{})
	return serve(n.nodes, req)
}

func (n *network) record(req *http.Request) handler {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.disturb == nil {
		return nil
	}
	route := req.Method + " " + variable.ReplaceAllString(req.URL.Path, "")
	c := call{route, n.writes, n.repeats[route]}
	n.calls = append(n.calls, c)
	if n.repeats[route]++; !c.isRead() {
		n.writes++
		clear(n.repeats)
	}
	return n.disturb(c)
}

// after delays a handler.
func after(delay time.Duration, serve handler) handler {
	return func(nodes http.RoundTripper, req *http.Request) (*http.Response, error) {
		select {
		case <-time.After(delay):
			return serve(nodes, req)
		case <-req.Context().Done():
			return nil, req.Context().Err()
		}
	}
}

// withEffect lets the request take effect before a handler responds to it.
func withEffect(serve handler) handler {
	return func(nodes http.RoundTripper, req *http.Request) (*http.Response, error) {
		if resp, err := nodes.RoundTrip(req); err == nil {
			_ = resp.Body.Close()
		}
		return serve(nodes, req)
	}
}

func proxyTimeout(_ http.RoundTripper, req *http.Request) (*http.Response, error) {
	header := http.Header{"Server": {"pve-api-daemon/3.0"}, "Cache-Control": {"max-age=0"}, "Pragma": {"no-cache"}}
	return &http.Response{StatusCode: 596, Status: "596 Connection timed out", Header: header, Body: http.NoBody, Request: req}, nil
}

func disconnect(http.RoundTripper, *http.Request) (*http.Response, error) {
	return nil, io.ErrUnexpectedEOF
}

var timeOut = after(proxyWait, proxyTimeout)
