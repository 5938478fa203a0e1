package wire

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// errorTransport converts failures to the types of package apierrors. A status of 400 or higher becomes
// an [*apierrors.Error], a failed or lost connection an [*apierrors.ConnectionError] or
// [*apierrors.TLSError], and a mutation with an unknown outcome an [*apierrors.LostResponseError].
// A response that is not PVE's counts as a lost connection.
type errorTransport struct{ next http.RoundTripper }

func (t *errorTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	traced := req.WithContext(httptrace.WithClientTrace(req.Context(), trace))
	resp, err := t.next.RoundTrip(traced)
	if unsent, ok := errors.AsType[*unsentError](err); ok {
		return nil, unsent.error
	}
	if err != nil {
		return nil, explain(req, err, connected.Load())
	}
	if !isFromPVE(resp) {
		return nil, unanswered(req, proxyError(req, resp))
	}
	if resp.StatusCode < http.StatusBadRequest {
		return resp, nil
	}
	refusal := readError(req, resp)
	if !isRead(req) && mayHaveStarted(refusal) {
		return nil, &apierrors.LostResponseError{Method: req.Method, Path: refusal.Path, Err: refusal}
	}
	return nil, refusal
}

// unanswered returns the error of a request that was sent, and to which PVE's response did not arrive.
func unanswered(req *http.Request, cause error) error {
	if isRead(req) {
		return &apierrors.ConnectionError{Method: req.Method, Path: apiPath(req), Endpoint: req.URL.Host, Sent: true, Err: cause}
	}
	return &apierrors.LostResponseError{Method: req.Method, Path: apiPath(req), Err: cause}
}

func explain(req *http.Request, err error, sent bool) error {
	path := apiPath(req)
	if !sent && req.Context().Err() != nil {
		return fmt.Errorf("%s %s was not sent: %w", req.Method, path, req.Context().Err())
	}
	if refused := asTLSError(req.URL.Host, err); refused != nil && (!sent || refusesClient(err)) {
		return refused
	}
	if sent && !isRead(req) {
		return unanswered(req, err)
	}
	if req.Context().Err() != nil {
		return fmt.Errorf("%s %s: %w", req.Method, path, req.Context().Err())
	}
	if errors.Is(err, errTooLarge) {
		return fmt.Errorf("%s %s: %w", req.Method, path, err) // A retry would be just as large.
	}
	return &apierrors.ConnectionError{Method: req.Method, Path: path, Endpoint: req.URL.Host, Sent: sent, Err: err}
}

// mayHaveStarted reports whether PVE's proxy gave up waiting for a response, so that the daemon behind it
// may still be processing the request.
func mayHaveStarted(e *apierrors.Error) bool {
	return apierrors.IsGateway(e.Status) && e.Status != apierrors.StatusNoConnection
}

func apiPath(req *http.Request) string { return strings.TrimPrefix(req.URL.Path, apiPrefix) }

func readError(req *http.Request, resp *http.Response) *apierrors.Error {
	e := &apierrors.Error{Status: resp.StatusCode, Reason: reasonOf(resp), Method: req.Method, Path: apiPath(req)}
	var body struct {
		Message string                `json:"message"`
		Errors  map[string]codec.Text `json:"errors"`
	}
	sent := paramsOf(req)
	quote := func(text string) string { return hideHeaders(scrub(text, sent), resp) }
	if content := contentOf(resp); isServerRefusal(resp) {
		e.Message = quote(strings.TrimSpace(string(content)))
	} else if isAPIError(content) && json.Unmarshal(content, &body) == nil {
		e.Message = quote(strings.TrimSpace(body.Message))
		for name, text := range body.Errors {
			if e.Params == nil {
				e.Params = map[string]string{}
			}
			e.Params[name] = quote(string(text))
		}
	}
	e.Reason = quote(e.Reason)
	e.Message = cmp.Or(e.Message, strings.TrimSpace(e.Reason), http.StatusText(e.Status), fmt.Sprintf("status %d", e.Status))
	return e
}

// unreached reports whether a request was not sent because the server was unreachable, so that
// another endpoint may be tried.
func unreached(err error) bool {
	connection, ok := errors.AsType[*apierrors.ConnectionError](err)
	return ok && !connection.Sent
}
