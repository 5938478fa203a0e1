package wire

import (
	"bytes"
	"encoding/json"
	"html"
	"io"
	"net/http"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
)

// bufferedBody is the body of a response that has been read in full.
type bufferedBody struct {
	io.ReadCloser
	content []byte
}

func setContent(resp *http.Response, content []byte) {
	resp.Body, resp.ContentLength = bufferedBody{io.NopCloser(bytes.NewReader(content)), content}, int64(len(content))
}

// contentOf returns a response's body without consuming it. The transports have read it already.
func contentOf(resp *http.Response) []byte {
	if body, isBuffered := resp.Body.(bufferedBody); isBuffered {
		return body.content
	}
	content, _ := readWhole(resp.Body, resp.ContentLength) // It is in memory.
	_ = resp.Body.Close()
	setContent(resp, content)
	return content
}

// isFromPVE reports whether a response has a form that PVE writes. A proxy may drop the reason phrase, rewrite the
// headers or replace an error's body, so any one of them that only PVE writes is enough.
func isFromPVE(resp *http.Response) bool {
	switch content, status := contentOf(resp), resp.StatusCode; {
	case status < http.StatusBadRequest:
		return status == http.StatusOK && hasData(content)
	case apierrors.IsGateway(status):
		return status < firstSharedStatus || len(content) == 0 || isAPIError(content)
	case status > http.StatusNotImplemented && status != http.StatusVariantAlsoNegotiates:
		return false
	case isAPIError(content):
		return true
	case status == http.StatusUnauthorized:
		isBare := len(content) == 0 && resp.Header.Get("WWW-Authenticate") == ""
		return isBare || apierrors.IsWordedByPVE(reasonOf(resp))
	default:
		return slices.Contains(serverStatuses, status) && (apierrors.IsWordedByPVE(reasonOf(resp)) || isServerRefusal(resp))
	}
}

// firstSharedStatus is the first of PVE's statuses for a failed connection that other proxies use too.
const firstSharedStatus = 598

func reasonOf(resp *http.Response) string {
	_, reason, _ := strings.Cut(resp.Status, " ")
	return reason
}

// errorFields are all that the error of an API call can have, in the formats json and extjs.
var errorFields = []string{"data", "errors", "message", "status", "success"}

// isAPIError reports whether a body is the error of an API call. An API gateway's own may have "data" too.
func isAPIError(content []byte) bool {
	var fields map[string]json.RawMessage
	if json.Unmarshal(content, &fields) != nil || fields["data"] == nil {
		return false
	}
	for _, name := range errorFields {
		delete(fields, name)
	}
	return len(fields) == 0
}

// hasData reports whether a body is a JSON object with the field "data", as every result and error of an API call is.
func hasData(content []byte) bool {
	if bytes.HasPrefix(content, []byte(`{"data":`)) {
		return true
	}
	return readData(content, new(json.RawMessage)) == nil
}

// serverStatuses are those with which PVE's HTTP server rejects a request before it becomes an API call.
var serverStatuses = []int{
	http.StatusBadRequest, http.StatusForbidden, http.StatusInternalServerError, http.StatusNotImplemented, http.StatusVariantAlsoNegotiates,
}

// isServerRefusal recognizes the errors of PVE's HTTP server itself, such as those of an upload. Their body is plain
// text or empty, as a proxy's may be, so it takes the server's words, or headers that it adds to every error.
func isServerRefusal(resp *http.Response) bool {
	header := resp.Header
	hasCacheHeaders := slices.Contains(header.Values("Cache-Control"), "max-age=0") && slices.Contains(header.Values("Pragma"), "no-cache")
	hasServerHeaders := hasCacheHeaders || strings.HasPrefix(header.Get("Server"), "pve-api-daemon/")
	return (isPlain(resp) && hasServerHeaders) || apierrors.IsWordedByServer(string(contentOf(resp)))
}

// isPlain reports whether a body is empty or plain text. PVE gives such a body no type, and a proxy may add one.
func isPlain(resp *http.Response) bool {
	content := bytes.TrimSpace(contentOf(resp))
	return len(content) == 0 || !bytes.ContainsAny(content[:1], "<{[")
}

var pageTitle = lazyregexp.New(`(?i)<title>([^<]{1,120})</title>`)

// proxyError describes a response that is not PVE's. It omits the page's text, which may repeat the request's headers.
func proxyError(req *http.Request, resp *http.Response) *apierrors.ProxyError {
	title := reasonOf(resp)
	if found := pageTitle.FindSubmatch(contentOf(resp)); found != nil {
		title = html.UnescapeString(string(found[1]))
	}
	return &apierrors.ProxyError{Status: resp.StatusCode, Title: strings.TrimSpace(hideHeaders(scrub(title, paramsOf(req)), resp))}
}
