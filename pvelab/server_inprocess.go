package pvelab

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"time"
)

// StartInProcess is [Lab.Start] without listeners. It returns a transport that hands requests to
// the node that their URL names as its host, such as https://pve1:8006. Such a lab uses no socket,
// so it can run on the fake clock of testing/synctest. [Lab.URL] and [Lab.AdminURL] do not apply.
func (l *Lab) StartInProcess() http.RoundTripper {
	l.server.startDaemons()
	return inProcess{l.server}
}

type inProcess struct{ server *server }

// RoundTrip implements [http.RoundTripper].
func (p inProcess) RoundTrip(req *http.Request) (*http.Response, error) {
	received := req.Clone(req.Context())
	if received.Body == nil {
		received.Body = http.NoBody
	}
	defer func() { _ = received.Body.Close() }()
	e := p.server.endpoints[req.URL.Hostname()]
	if e == nil || !p.server.lab.responds(e.node) {
		return nil, fmt.Errorf("no node responds at %s", req.URL.Host)
	}
	if _, frozen := e.daemons(); frozen != nil {
		if err := frozen.waitForRelease(req.Context()); err != nil {
			return nil, err
		}
	}
	return p.deliver(e, req, received)
}

// Shortcut returns a transport for a started lab, which hands ordinary requests for [Lab.NodeURL] to
// the node without a connection and its TLS handshake. It returns [http.ErrSkipAltProtocol] where the
// connection matters: for other hosts, for uploads, for a node that does not respond, and while a
// [Fault] is injected. Pass it to [http.Transport.RegisterProtocol]. Its requests count as no
// connection, and with their uncompressed bytes.
func (l *Lab) Shortcut() http.RoundTripper { return shortcut{inProcess{l.server}} }

type shortcut struct{ inProcess }

// connectTime is about the real time that a connection takes. Without it, a client that polls a fast lab
// would spend the saved CPU time on more polls.
const connectTime = time.Millisecond

// RoundTrip implements [http.RoundTripper].
func (s shortcut) RoundTrip(req *http.Request) (*http.Response, error) {
	e := s.server.endpointAt(req.URL.Scheme + "://" + req.URL.Host)
	if e == nil || !e.isUndisturbed() || strings.HasPrefix(req.Header.Get("Content-Type"), "multipart/") {
		return nil, http.ErrSkipAltProtocol
	}
	time.Sleep(connectTime)
	// The node gets what it would read from a connection.
	var sent bytes.Buffer
	if err := req.Write(&sent); err != nil {
		return nil, err
	}
	s.server.lab.counter.bytes(sent.Len(), 0)
	received, err := http.ReadRequest(bufio.NewReaderSize(&sent, sent.Len()))
	if err != nil {
		return nil, err
	}
	resp, err := s.deliver(e, req, received)
	if err == nil {
		s.server.lab.counter.bytes(0, int(resp.ContentLength))
	}
	return resp, err
}

// endpointAt returns the endpoint that listens at a URL, or nil.
func (s *server) endpointAt(url string) *endpoint {
	for node, e := range s.endpoints {
		if s.url(node) == url {
			return e
		}
	}
	return nil
}

// isUndisturbed reports whether a connection would be accepted, and would carry its response.
func (e *endpoint) isUndisturbed() bool {
	lab := e.server.lab
	if restarting, frozen := e.daemons(); restarting || frozen != nil || e.server.ctx.Err() != nil || !lab.responds(e.node) {
		return false
	}
	lab.faults.mu.Lock()
	defer lab.faults.mu.Unlock()
	return len(lab.faults.calls) == 0
}

// deliver hands a node the request that it has received, and returns the response to the client's req.
func (p inProcess) deliver(e *endpoint, req, received *http.Request) (*http.Response, error) {
	if err := req.Context().Err(); err != nil {
		return nil, err
	}
	if trace := httptrace.ContextClientTrace(req.Context()); trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{}) // From here on, the client must assume that the call was made.
	}
	// As over a connection, the call goes on if its client gives up.
	responded := make(chan *response, 1)
	err := p.server.work(func() {
		resp := e.respond(received)
		if resp.delay > 0 && p.server.lab.clock.Sleep(p.server.ctx, resp.delay) != nil {
			resp = &response{fate: fateDrop}
		}
		responded <- resp
	})
	if err != nil {
		return nil, err
	}
	select {
	case resp := <-responded:
		return resp.to(req, p.server.lab.clock)
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
}

// work runs a job in the background. It reuses goroutines, because growing a new one's stack costs as much as a simple call.
func (s *server) work(job func()) error {
	s.closing.Lock()
	defer s.closing.Unlock()
	if s.ctx.Err() != nil {
		return errors.New("the lab is closed")
	}
	select {
	case s.idle <- job:
	default:
		s.wg.Go(func() {
			for {
				job()
				select {
				case job = <-s.idle:
				case <-s.ctx.Done():
					return
				}
			}
		})
	}
	return nil
}

// to returns the response as the client of a request would read it.
func (r *response) to(req *http.Request, clock *Clock) (*http.Response, error) {
	var body io.Reader = bytes.NewReader(r.body)
	switch r.fate {
	case fateDrop:
		return nil, io.ErrUnexpectedEOF
	case fateCut:
		body = io.MultiReader(bytes.NewReader(r.body[:len(r.body)/2]), abortedBody{})
	case fateSend:
	}
	reason, _, _ := strings.Cut(r.reason, "\n")
	header := http.Header{
		"Date": {clock.Now().UTC().Format(http.TimeFormat)}, "Server": {"pve-api-daemon/3.0"}, "Cache-Control": {"max-age=0"}, "Pragma": {"no-cache"},
	}
	if r.contentType != "" {
		header.Set("Content-Type", r.contentType)
	}
	return &http.Response{
		StatusCode: r.status, Status: strconv.Itoa(r.status) + " " + orDefault(reason, http.StatusText(r.status)),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: header, Body: io.NopCloser(body), ContentLength: int64(len(r.body)), Request: req,
	}, nil
}

// abortedBody is the rest of a body whose connection was aborted.
type abortedBody struct{}

func (abortedBody) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }
