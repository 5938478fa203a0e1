// Package wire sends requests to the endpoints of one PVE cluster: it signs in, checks
// certificates, repeats what may be repeated, goes to another endpoint where one does not
// answer, and writes the log.
//
// It knows HTTP, and not what a call does. Only the package above may import it: who could
// make calls without that would get around the ownership gate.
package wire

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// apiPrefix is where PVE's API lives below the host.
const apiPrefix = "/api2/json"

const formType = "application/x-www-form-urlencoded"

// Client sends requests to one cluster. It is safe for concurrent use.
type Client struct {
	options Connection
	silent  *silences
	// http repeats what may be made again. endpoints makes a request a single time, at
	// an endpoint that it chooses by how their nodes stand.
	http        http.RoundTripper
	endpoints   *failingOver
	memberships *memberships
	// host stands in a request's URL until an endpoint is chosen.
	host string
}

// New builds a client that has at most so many requests in flight, and asks probe how
// the node behind an endpoint stands to its cluster. It makes no request. What is wrong
// with the connection is added to p, and then the client is good for nothing.
func New(o Connection, requests int, probe MembershipProbe, p *Problems) *Client {
	o.setDefaults()
	hosts := o.endpoints(p)
	c := &Client{options: o, host: hosts[0], silent: newSilences(o.Retry.Patience)}
	credentials := newCredentials(c, p)
	config := o.tlsConfig(p)
	o.presentCertificate(config, p)
	proxy := reverseProxy{prefixes: o.prefixes(p), headers: o.headers(p)}
	if p.Err() != nil {
		return c
	}

	// What a request passes, the innermost first: the log, the bound of requests in
	// flight, credentials, errors, the choice of the endpoint, repetition.
	innermost := newTransports(config, requests)
	innermost.proxy = proxy
	var chain http.RoundTripper = innermost
	chain = &logging{next: chain, log: o.Log, clock: o.Clock}
	chain = &limiting{next: chain, slots: make(chan struct{}, single(requests)), clock: o.Clock}
	chain = &authorizing{next: chain, credentials: credentials}
	chain = &explaining{next: chain}
	c.memberships = &memberships{clock: o.Clock, first: o.Cluster != "", ask: func(ctx context.Context, host string) (Membership, error) {
		return probe(ctx, Endpoint{Host: host, c: c, chain: chain})
	}}
	c.endpoints = &failingOver{next: chain, hosts: hosts, memberships: c.memberships}
	c.http = &retrying{next: c.endpoints, policy: o.Retry, clock: o.Clock, silent: c.silent, misses: c.misses}
	if o.Around != nil {
		c.http = o.Around(c.http)
	}
	return c
}

// Clock is the clock of the connection.
func (c *Client) Clock() Clock { return c.options.Clock }

// Host is the host and port of the first endpoint.
func (c *Client) Host() string { return c.host }

// Get reads path into out.
func (c *Client) Get(ctx context.Context, path Route, query url.Values, out any) error {
	return c.Call(ctx, http.MethodGet, path, query, out)
}

// Call makes a request and decodes the answer's data into out, unless that is
// nil. A mutation with an answer that cannot be read has begun: that answer is
// as good as lost.
func (c *Client) Call(ctx context.Context, method string, path Route, params url.Values, out any) error {
	req, err := c.request(ctx, c.host, method, path, params)
	if err != nil {
		return err
	}
	return read(c.http, req, out)
}

// StartTask makes a request that PVE answers with the id of a task.
func (c *Client) StartTask(ctx context.Context, method string, path Route, params url.Values) (codec.UPID, error) {
	var upid codec.UPID
	err := c.Call(ctx, method, path, params, &upid)
	if err == nil && upid.IsZero() {
		err = unreadable(method, path.String(), errors.New("it names no task"))
	}
	return upid, err
}

// GetOnce is Get without repetition.
func (c *Client) GetOnce(ctx context.Context, path Route, out any) error {
	req, err := c.request(ctx, c.host, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	return read(c.endpoints, req, out)
}

// GetPage reads a part of a list into out, and returns how long the list is. PVE 8
// answers an object where there is no list: then nothing is read.
func (c *Client) GetPage(ctx context.Context, path Route, query url.Values, out any) (total int, err error) {
	notes, err := c.getNoted(ctx, path, query, out)
	return int(notes.Total), err
}

// GetChanges reads a list into out, and returns the changes of it that wait to be applied,
// as diff writes them.
func (c *Client) GetChanges(ctx context.Context, path Route, out any) (changes string, err error) {
	notes, err := c.getNoted(ctx, path, nil, out)
	return notes.Changes, err
}

// notes are what PVE says beside the data of an answer.
type notes struct {
	Total   codec.Int `json:"total"`
	Changes string    `json:"changes"`
}

func (c *Client) getNoted(ctx context.Context, path Route, query url.Values, out any) (notes, error) {
	req, err := c.request(ctx, c.host, http.MethodGet, path, query)
	if err != nil {
		return notes{}, err
	}
	content, err := send(c.http, req)
	if err != nil {
		return notes{}, err
	}
	var answer struct {
		Data json.RawMessage `json:"data"`
		notes
	}
	err = json.Unmarshal(content, &answer)
	if err == nil && bytes.HasPrefix(answer.Data, []byte("[")) {
		err = json.Unmarshal(answer.Data, out)
	}
	if err != nil {
		return notes{}, unreadable(http.MethodGet, path.String(), err)
	}
	return answer.notes, nil
}

// Body is what an upload sends. It is opened anew for each attempt.
type Body struct {
	// Type is the media type, Size the length in bytes.
	Type string
	Size int64
	Open func() io.Reader
}

// Upload posts a body, and decodes the answer's data into out.
func (c *Client) Upload(ctx context.Context, path Route, body Body, out any) error {
	req, err := c.request(ctx, c.host, http.MethodPost, path, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", body.Type)
	// PVE refuses chunked bodies with 501; 8.4 drops the connection.
	req.ContentLength = body.Size
	req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(body.Open()), nil }
	if req.Body, err = req.GetBody(); err != nil {
		return err
	}
	return read(c.http, req, out)
}

// read sends a request, and decodes the answer's data into out, unless that is nil.
func read(chain http.RoundTripper, req *http.Request, out any) error {
	content, err := send(chain, req)
	if err != nil {
		return err
	}
	if out == nil {
		out = new(json.RawMessage)
	}
	if err := readData(content, out); err != nil {
		return unreadable(req.Method, apiPath(req), err)
	}
	return nil
}

// readData decodes what an answer has under "data", without keeping it as text
// in between: that is most of what a refresh of many guests has to do.
func readData(content []byte, out any) error {
	answer, found := json.NewDecoder(bytes.NewReader(content)), false
	if start, err := answer.Token(); err != nil || start != json.Delim('{') {
		return cmp.Or(err, errNoData)
	}
	for answer.More() {
		name, err := answer.Token()
		if err != nil {
			return err
		}
		into := any(new(json.RawMessage))
		if name == "data" {
			into, found = out, true
		}
		if err := answer.Decode(into); err != nil {
			return err
		}
	}
	if _, err := answer.Token(); err != nil {
		return err
	}
	if !found {
		return errNoData
	}
	return nil
}

var errNoData = errors.New("it is no object with data")

func unreadable(method, path string, err error) error {
	if method != http.MethodGet {
		return &apierrors.LostAnswerError{Method: method, Path: path, Err: err}
	}
	return fmt.Errorf("%s %s: the answer is not one of PVE's API: %w", method, path, err)
}

// send sends a request down a chain of round trippers, the transports at its end, which
// have read the answer whole.
func send(chain http.RoundTripper, req *http.Request) ([]byte, error) {
	resp, err := chain.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	content, err := readWhole(resp.Body, resp.ContentLength)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", req.Method, apiPath(req), err)
	}
	return content, nil
}

// request builds a request. PVE reads the parameters of GET and DELETE from the
// query, of POST and PUT from a form.
func (c *Client) request(ctx context.Context, host, method string, path Route, params url.Values) (*http.Request, error) {
	if path.err != nil {
		return nil, path.err
	}
	target := "https://" + host + apiPrefix + path.String()
	var body io.Reader
	switch method {
	case http.MethodPost, http.MethodPut:
		body = strings.NewReader(params.Encode())
	default:
		if len(params) > 0 {
			target += "?" + params.Encode()
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, target, body) //nolint:gosec // The host is one of the configured endpoints.
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, path, err)
	}
	if body != nil {
		req.Header.Set("Content-Type", formType)
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("User-Agent", c.options.UserAgent)
	return req, nil
}
