package wire

import (
	"bytes"
	"encoding/json"
	"html"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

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

// isFromPVE reports whether a response has a form that PVE writes. It relies neither on the reason phrase, which
// HTTP/2 lacks, nor on the Server header, which proxies replace.
func isFromPVE(resp *http.Response) bool {
	switch content, status := contentOf(resp), resp.StatusCode; {
	case hasData(content):
		return status == http.StatusOK || status >= http.StatusBadRequest
	case status == http.StatusUnauthorized:
		return len(content) == 0 && resp.Header.Get("WWW-Authenticate") == ""
	case apierrors.IsGateway(status):
		return len(content) == 0
	default:
		return isServerRefusal(resp)
	}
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
// text or empty, as a proxy's may be, so the headers decide that the server adds to every response.
func isServerRefusal(resp *http.Response) bool {
	mediaType := resp.Header.Get("Content-Type")
	isPlain := mediaType == "" || strings.HasPrefix(mediaType, "text/plain")
	hasServerHeaders := resp.Header.Get("Cache-Control") == "max-age=0" && resp.Header.Get("Pragma") == "no-cache"
	return isPlain && hasServerHeaders && slices.Contains(serverStatuses, resp.StatusCode)
}

var pageTitle = regexp.MustCompile(`(?i)<title>([^<]{1,120})</title>`)

// proxyError describes a response that is not PVE's. It omits the page's text, which may repeat the request's headers.
func proxyError(req *http.Request, resp *http.Response) *apierrors.ProxyError {
	_, title, _ := strings.Cut(resp.Status, " ")
	if found := pageTitle.FindSubmatch(contentOf(resp)); found != nil {
		title = html.UnescapeString(string(found[1]))
	}
	return &apierrors.ProxyError{Status: resp.StatusCode, Title: strings.TrimSpace(scrub(title, paramsOf(req)))}
}
