package pvelab

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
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
	if err := req.Context().Err(); err != nil {
		return nil, err
	}
	if trace := httptrace.ContextClientTrace(req.Context()); trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{}) // From here on, the client must assume that the call was made.
	}
	// As over a connection, the call goes on if its client gives up.
	responded := make(chan *response, 1)
	p.server.wg.Go(func() {
		resp := e.respond(received)
		if resp.delay > 0 && p.server.lab.clock.Sleep(p.server.ctx, resp.delay) != nil {
			resp = &response{fate: fateDrop}
		}
		responded <- resp
	})
	select {
	case resp := <-responded:
		return resp.to(req, p.server.lab.clock)
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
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
	header := http.Header{"Date": {clock.Now().UTC().Format(http.TimeFormat)}, "Server": {"pve-api-daemon/3.0"}}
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
