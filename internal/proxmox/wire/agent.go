package wire

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// extJSPrefix is the base path of the API as the web interface uses it. There an error has the HTTP
// status 200, and its own status and text are in the body.
const extJSPrefix = "/api2/extjs"

// maxAgentResponseSize is the maximum size in bytes of a response with data from a guest: a command's
// two streams of 16 MiB, in which JSON takes six bytes for a control character.
const maxAgentResponseSize = (2*16*6 + 1) << 20

var (
	agentData = lazyregexp.New(`^/nodes/[^/]+/qemu/\d+/agent/(file-read|exec-status)$`)
	agentExec = lazyregexp.New(`^/nodes/[^/]+/qemu/\d+/agent/exec$`)
	// quotedProgram matches a command's first element in an error of the agent. It may be a whole
	// command line with a password.
	quotedProgram = lazyregexp.New(`(?s)[“"].*[”"]`)
)

// responseLimit returns the maximum uncompressed size of a request's response in bytes.
func responseLimit(req *http.Request) int {
	if agentData.MatchString(apiPath(req)) {
		return maxAgentResponseSize
	}
	return maxResponseSize
}

// execTransport starts a guest's commands through [extJSPrefix], and returns the usual response. The
// agent reports a program that it cannot start with typographic quotes, which PVE fails to write into
// an HTTP status line. The response would be lost, and with it the proof that nothing was started.
type execTransport struct{ next http.RoundTripper }

func (t execTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if isRead(req) || !agentExec.MatchString(apiPath(req)) {
		return t.next.RoundTrip(req)
	}
	sent, err := cloneRequest(req)
	if err != nil {
		return nil, err
	}
	sent.URL.Path, sent.URL.RawPath = extJSPrefix+apiPath(req), ""
	resp, err := t.next.RoundTrip(sent)
	switch {
	case err != nil:
		return nil, err
	case isUnrouted(resp) && t.lacksRoute(req):
		_ = resp.Body.Close()
		return t.next.RoundTrip(req)
	case resp.StatusCode != http.StatusOK, !isFromPVE(resp):
		return resp, nil
	}
	return fromExtJS(resp)
}

// isUnrouted reports whether a response may be that of a reverse proxy which forwards only [apiPrefix].
func isUnrouted(resp *http.Response) bool {
	status := resp.StatusCode
	isRedirect := status >= http.StatusMultipleChoices && status < http.StatusBadRequest
	isRefusal := status == http.StatusForbidden || status == http.StatusNotFound || status == http.StatusMethodNotAllowed
	return (isRedirect || isRefusal) && !isFromPVE(resp)
}

// lacksRoute confirms with a read that the proxy does not forward [extJSPrefix]. If it does, its page may stand for
// the response to a command that has started.
func (t execTransport) lacksRoute(req *http.Request) bool {
	probe := req.Clone(req.Context())
	probe.Method, probe.Body, probe.GetBody, probe.ContentLength = http.MethodGet, nil, nil, 0
	probe.URL.Path, probe.URL.RawPath = extJSPrefix+"/version", ""
	probe.Header.Del("Content-Type")
	resp, err := t.next.RoundTrip(probe)
	if err != nil {
		return false
	}
	defer func() { _ = resp.Body.Close() }()
	return isUnrouted(resp)
}

// fromExtJS moves an error from a response's body into its status.
func fromExtJS(resp *http.Response) (*http.Response, error) {
	var failure struct {
		Data    json.RawMessage `json:"data"`
		Status  codec.Int       `json:"status"`
		Message string          `json:"message"`
		Errors  json.RawMessage `json:"errors,omitempty"`
	}
	if json.Unmarshal(contentOf(resp), &failure) == nil && failure.Status >= http.StatusBadRequest {
		failure.Message = quotedProgram.ReplaceAllString(failure.Message, redacted)
		reason, _, _ := strings.Cut(failure.Message, "\n")
		resp.StatusCode, resp.Status = int(failure.Status), fmt.Sprintf("%d %s", failure.Status, reason)
		content, err := json.Marshal(failure)
		if err != nil {
			return nil, err
		}
		setContent(resp, content)
	}
	return resp, nil
}
