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
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/runfacts/notes"
)

// apiPrefix is the base path of PVE's API.
const apiPrefix = "/api2/json"

const formType = "application/x-www-form-urlencoded"

// Client sends requests to one cluster. It is safe for concurrent use.
type Client struct {
	options Connection
	health  *health
	// http sends a request with retries. endpoints sends it once, to an endpoint chosen by its
	// node's cluster membership.
	http        http.RoundTripper
	endpoints   *failoverTransport
	memberships *memberships
	credentials credentials
	// host is the placeholder in a request's URL until an endpoint is chosen.
	host string

	endpointNodes endpointNodes
}

// New builds a client that has at most the given number of requests in flight, and uses probe to
// check the cluster membership of an endpoint's node. It sends no request. shared is where the command's
// processes tell each other what does not respond. Problems with the options are added to p, in
// which case the client must not be used.
func New(o Connection, requests int, probe MembershipProbe, shared notes.Store, p *Problems) *Client {
	o.setDefaults()
	hosts := o.endpoints(p)
	c := &Client{options: o, host: hosts[0]}
	c.health = &health{c: c, notes: shared, targets: map[string]*target{}}
	c.credentials = newCredentials(c, p)
	config := o.tlsConfig(p)
	o.presentCertificate(config, p)
	proxy := reverseProxy{prefixes: o.prefixes(p), headers: o.headers(p)}
	if p.Err() != nil {
		return c
	}

	// The layers of a request, innermost first: the path of commands, logging, the limit on requests in flight,
	// credentials, error conversion, stalled endpoints, failover, retries.
	innermost := newTransports(config, requests)
	innermost.proxy = proxy
	if len(o.LabEndpoints) > 0 {
		innermost.connectDirectly()
	}
	if o.Transport != nil {
		innermost.divert(o.Transport)
	}
	var chain http.RoundTripper = execTransport{innermost}
	chain = &logTransport{next: chain, log: o.Log, clock: o.Clock}
	chain = &limitTransport{next: chain, slots: make(chan struct{}, single(requests)), clock: o.Clock}
	chain = &authTransport{next: chain, credentials: c.credentials}
	chain = &stallTransport{next: &errorTransport{next: chain}, health: c.health}
	c.memberships = &memberships{clock: o.Clock, first: o.Cluster != "", probe: func(ctx context.Context, host string) (Membership, error) {
		return probe(ctx, Endpoint{Host: host, c: c, chain: chain})
	}}
	c.endpoints = &failoverTransport{next: chain, hosts: hosts, memberships: c.memberships, health: c.health}
	c.http = &retryTransport{next: c.endpoints, policy: o.Retry, clock: o.Clock, health: c.health}
	if o.WrapTransport != nil {
		c.http = o.WrapTransport(c.http)
	}
	return c
}

// Clock returns the connection's clock.
func (c *Client) Clock() Clock { return c.options.Clock }

// RetryLimit returns how long a call is retried while its endpoint does not respond.
func (c *Client) RetryLimit() time.Duration { return c.options.Retry.MaxElapsed }

// Host returns the host and port of the first endpoint.
func (c *Client) Host() string { return c.host }

// RouteHost is [Client.Host] for the lookup of a route. Only a test's transport knows its names, and it is on this machine.
func (c *Client) RouteHost() string {
	if c.options.Transport != nil {
		return "127.0.0.1:8006"
	}
	return c.host
}

// Get reads path into out.
func (c *Client) Get(ctx context.Context, path Route, query url.Values, out any) error {
	return c.Call(ctx, http.MethodGet, path, query, out)
}

// Call sends a request and decodes the response's data into out, unless out is nil. If a mutation's
// response cannot be decoded, the mutation has started, so the response is treated as lost.
func (c *Client) Call(ctx context.Context, method string, path Route, params url.Values, out any) error {
	req, err := c.request(ctx, c.host, method, path, params)
	if err != nil {
		return err
	}
	return read(c.http, req, out)
}

// StartTask sends a request to which PVE responds with a task ID.
func (c *Client) StartTask(ctx context.Context, method string, path Route, params url.Values) (codec.UPID, error) {
	var upid codec.UPID
	err := c.Call(ctx, method, path, params, &upid)
	if err == nil && upid.IsZero() {
		err = unreadable(method, path.String(), errors.New("the response contains no task ID"))
	}
	return upid, err
}

// GetOnce is Get without retries.
func (c *Client) GetOnce(ctx context.Context, path Route, out any) error {
	req, err := c.request(ctx, c.host, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	return read(c.endpoints, req, out)
}

// GetPage reads one page of a list into out and returns the list's total length. PVE 8 returns an
// object if there is no list, in which case out is left unchanged.
func (c *Client) GetPage(ctx context.Context, path Route, query url.Values, out any) (total int, err error) {
	notes, err := c.getWithMeta(ctx, path, query, out)
	return int(notes.Total), err
}

// GetChanges reads a list into out and returns the diff of its pending changes.
func (c *Client) GetChanges(ctx context.Context, path Route, out any) (changes string, err error) {
	notes, err := c.getWithMeta(ctx, path, nil, out)
	return notes.Changes, err
}

// responseMeta are the fields that PVE returns next to a response's data.
type responseMeta struct {
	Total   codec.Int `json:"total"`
	Changes string    `json:"changes"`
}

func (c *Client) getWithMeta(ctx context.Context, path Route, query url.Values, out any) (responseMeta, error) {
	req, err := c.request(ctx, c.host, http.MethodGet, path, query)
	if err != nil {
		return responseMeta{}, err
	}
	content, err := send(c.http, req)
	if err != nil {
		return responseMeta{}, err
	}
	var response struct {
		Data json.RawMessage `json:"data"`
		responseMeta
	}
	err = json.Unmarshal(content, &response)
	if err == nil && bytes.HasPrefix(response.Data, []byte("[")) {
		err = json.Unmarshal(response.Data, out)
	}
	if err != nil {
		return responseMeta{}, unreadable(http.MethodGet, path.String(), err)
	}
	return response.responseMeta, nil
}

// Body is the content of an upload. It is reopened for each attempt.
type Body struct {
	// Type is the media type, Size the length in bytes.
	Type string
	Size int64
	Open func() io.Reader
}

// Upload posts a body, through the target node's own endpoint if there is one, and decodes the response's data into out.
func (c *Client) Upload(ctx context.Context, path Route, body Body, out any) error {
	req, err := c.request(c.direct(ctx, nodeOf(path.String())), c.host, http.MethodPost, path, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", body.Type)
	// PVE rejects chunked bodies with 501; 8.4 drops the connection.
	req.ContentLength = body.Size
	req.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(body.Open()), nil }
	if req.Body, err = req.GetBody(); err != nil {
		return err
	}
	return read(c.http, req, out)
}

// read sends a request and decodes the response's data into out, unless out is nil.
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

// readData decodes a response's "data" field without an intermediate copy, because decoding is most
// of the work in a refresh of many guests.
func readData(content []byte, out any) error {
	response, found := json.NewDecoder(bytes.NewReader(content)), false
	if start, err := response.Token(); err != nil || start != json.Delim('{') {
		return cmp.Or(err, errNoData)
	}
	for response.More() {
		name, err := response.Token()
		if err != nil {
			return err
		}
		into := any(new(json.RawMessage))
		if name == "data" {
			into, found = out, true
		}
		if err := response.Decode(into); err != nil {
			return err
		}
	}
	if _, err := response.Token(); err != nil {
		return err
	}
	if !found {
		return errNoData
	}
	return nil
}

var errNoData = errors.New("the body is not a JSON object with a \"data\" field")

func unreadable(method, path string, err error) error {
	if method != http.MethodGet {
		return &apierrors.LostResponseError{Method: method, Path: path, Err: err}
	}
	return fmt.Errorf("%s %s: not a valid PVE API response: %w", method, path, err)
}

// send sends a request through a chain of round trippers and returns the body, which the transports
// at the end of the chain have already read in full.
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

// request builds a request. PVE takes the parameters of GET and DELETE from the query, and those of
// POST and PUT from a form.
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
