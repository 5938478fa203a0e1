package pvelab

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"terraform-provider-proxmox/pvelab/internal/apischema"
)

const (
	apiPrefix = "/api2/json"
	jsonType  = "application/json;charset=UTF-8"
	// statusNoRoute is pveproxy's status when another node is unreachable.
	statusNoRoute = 595
	// statusTimeout is pveproxy's status when a request to another node times out.
	statusTimeout = 596
	// maxPost is the largest body that pveproxy reads, except for uploads.
	maxPost = 512 * 1024
	// authDelay is how long a failed authentication takes.
	authDelay = 3 * time.Second
	// routeDelay is how long pveproxy tries to connect to an unreachable node.
	routeDelay = 3 * time.Second
)

var knownMethods = []string{"GET", "POST", "PUT", "DELETE", "HEAD", "OPTIONS"}

// countedList is a list whose response has "total" in addition to "data".
type countedList struct {
	data  any
	total int
	// changes is the diff of the network configuration that is pending a reload.
	changes string
}

// file is a response that is not JSON.
type file struct {
	contentType string
	body        []byte
}

// respond processes a request as pveproxy does and returns the response.
func (e *endpoint) respond(req *http.Request) *response {
	if !slices.Contains(knownMethods, req.Method) {
		return emptyResponse(http.StatusNotImplemented, "method '"+req.Method+"' not available")
	}
	if len(req.TransferEncoding) > 0 {
		if !e.server.lab.has(chunkedRefusal) {
			return &response{fate: fateDrop}
		}
		text := "chunked transfer encoding not supported"
		return responseWithReason(http.StatusNotImplemented, text)
	}
	if isPage(req) {
		return e.pageOf(req.URL.Query())
	}
	prefix, format := apiPrefix, inJSON
	if strings.HasPrefix(req.URL.Path, extJSPrefix) {
		prefix, format = extJSPrefix, inExtJS
	}
	path, found := strings.CutPrefix(req.URL.Path, prefix)
	if !found || path != "" && path[0] != '/' {
		return e.otherPath(req.URL.Path)
	}
	if path == "" {
		path = "/"
	}
	rt, values := e.server.lab.router.find(req.Method, path)
	e.server.lab.counter.request(req.Method, rt)
	plan := e.server.lab.faults.match(req.Method, path, req.UserAgent())
	if resp := plan.before(e.server.ctx, e.server.lab.clock); resp != nil {
		return format(e.logRequest(req, path, resp))
	}
	resp := e.serveCall(req, path, rt, values)
	return format(e.logRequest(req, path, plan.after(e.server.ctx, resp)))
}

// otherPath responds to paths outside the JSON API. The web interface is not simulated; the lab
// serves its own page instead.
func (e *endpoint) otherPath(path string) *response {
	text := "no such file '" + path + "'"
	if strings.HasPrefix(path, "/api2/") {
		text = "no such uri"
		return responseWithReason(http.StatusNotImplemented, text)
	}
	return readFailure(text)
}

// serveCall authenticates the request, reads its body and runs the call.
func (e *endpoint) serveCall(req *http.Request, path string, rt *route, values map[string]string) *response {
	l := e.clusterView()
	upload := uploadPath(req.Method, path)
	who, err := l.authenticate(req, path, upload != "")
	if err == nil && upload != "" {
		err = l.mayUpload(who, upload)
	}
	if err != nil {
		return authFailure(err)
	}
	raw, file, resp := e.parameters(req, upload != "")
	if resp != nil {
		return resp
	}
	c := &call{
		lab: l, ctx: e.server.ctx, auth: who, method: req.Method, userAgent: req.UserAgent(), path: path,
		via: e.node, node: e.node, upload: file,
	}
	return l.run(c, rt, values, raw)
}

// authFailure returns the response to a failed authentication, which is delayed and has no body.
func authFailure(err error) *response {
	resp := emptyResponse(http.StatusUnauthorized, err.Error())
	resp.delay = authDelay
	if ae, ok := errors.AsType[*apiError](err); ok {
		resp.status = ae.status
	}
	return resp
}

// parameters reads the body and the query. A non-nil response ends the request.
func (e *endpoint) parameters(req *http.Request, multipart bool) (map[string]any, *upload, *response) {
	raw := map[string]any{}
	var file *upload
	if req.ContentLength > 0 {
		if req.Method != http.MethodPost && req.Method != http.MethodPut {
			text := "Unexpected content for method '" + req.Method + "'"
			return nil, nil, responseWithReason(http.StatusNotImplemented, text)
		}
		var resp *response
		if multipart {
			raw, file, resp = e.readUpload(req)
		} else {
			raw, resp = e.readBody(req)
		}
		if resp != nil {
			return nil, nil, resp
		}
	}
	maps.Copy(raw, decodeForm(req.URL.RawQuery))
	delete(raw, "_dc")
	return raw, file, nil
}

func (e *endpoint) readBody(req *http.Request) (map[string]any, *response) {
	if req.ContentLength > maxPost {
		return nil, responseWithReason(http.StatusNotImplemented, "for data too large")
	}
	body, err := io.ReadAll(req.Body)
	if err != nil {
		return nil, emptyResponse(http.StatusBadRequest, "bad request")
	}
	full := req.Header.Get("Content-Type")
	typ, _, _ := strings.Cut(full, ";")
	switch strings.TrimSpace(typ) {
	case "", "application/x-www-form-urlencoded":
		return decodeForm(string(body)), nil
	case "application/json":
		return e.decodeJSON(body)
	}
	text := "upload 'Content-Type '" + full + "' not implemented"
	return nil, responseWithReason(http.StatusVariantAlsoNegotiates, text)
}

// decodeForm parses a form as pveproxy does: both "&" and ";" are separators, a value ends at a
// second "=", and a repeated key becomes an array.
func decodeForm(form string) map[string]any {
	out := map[string]any{}
	for _, pair := range strings.FieldsFunc(form, func(r rune) bool { return r == '&' || r == ';' }) {
		fields := strings.SplitN(pair, "=", 3) //nolint:mnd // key, value, the rest.
		key := unescape(fields[0])
		if len(fields) == 1 {
			out[key] = nil
			continue
		}
		value := unescape(fields[1])
		switch old := out[key].(type) {
		case nil:
			out[key] = value
		case []any:
			out[key] = append(old, value)
		default:
			out[key] = []any{old, value}
		}
	}
	return out
}

func unescape(s string) string {
	if u, err := url.QueryUnescape(s); err == nil {
		return u
	}
	return s
}

func (e *endpoint) decodeJSON(body []byte) (map[string]any, *response) {
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	raw := map[string]any{}
	if err := dec.Decode(&raw); err != nil {
		return nil, readFailure(jsonSyntaxError(string(body)) + e.server.lab.perlLine(httpServer, lineDecodeJSON))
	}
	for k, v := range raw {
		raw[k] = numbersToText(v)
	}
	return raw, nil
}

// jsonSyntaxError returns the error of Perl's JSON parser for an object without a key, or for input that
// is not JSON at all.
func jsonSyntaxError(body string) string {
	if rest, ok := strings.CutPrefix(body, "{"); ok && !strings.HasPrefix(rest, `"`) {
		rest = strings.TrimSuffix(rest, "}")
		return fmt.Sprintf("'\"' expected, at character offset 1 (before %q)", rest)
	}
	return fmt.Sprintf("malformed JSON string, neither tag, array, object, number, string or atom,"+
		" at character offset 0 (before %q)", body)
}

func numbersToText(v any) any {
	switch t := v.(type) {
	case json.Number:
		return t.String()
	case []any:
		for i := range t {
			t[i] = numbersToText(t[i])
		}
	case map[string]any:
		for k := range t {
			t[k] = numbersToText(t[k])
		}
	}
	return v
}

// run applies PVE's checks to a call, in PVE's order, and then runs its handler.
func (l *Lab) run(c *call, rt *route, values map[string]string, raw map[string]any) *response {
	resp := l.runLocked(c, rt, values, raw)
	for _, f := range c.later {
		f()
	}
	return resp
}

func (l *Lab) runLocked(c *call, rt *route, values map[string]string, raw map[string]any) *response {
	l.mu.Lock()
	defer l.mu.Unlock()
	data, m, err := l.dispatch(c, rt, values, raw)
	resp := failure(err)
	if err == nil {
		resp = success(data)
		resp.protected = m.Protected == 1
	}
	resp.final = c.upload != nil
	return resp
}

func (l *Lab) dispatch(c *call, rt *route, values map[string]string, raw map[string]any) (any, *apischema.Method, error) {
	var m *apischema.Method
	if rt != nil {
		m = l.schema.Methods[rt.method+" "+rt.template]
	}
	if m == nil {
		return nil, nil, notImplemented(c)
	}
	if err := mergePath(values, raw); err != nil {
		return nil, nil, err
	}
	if c.auth.token != "" && m.AllowToken != nil && *m.AllowToken == 0 {
		return nil, nil, deniedText("URI '" + c.path + "' not available with API token, need proper ticket.\n")
	}
	if err := c.permitted(m.Permissions, raw); err != nil {
		return nil, nil, err
	}
	if err := l.proxy(c, m, raw); err != nil {
		return nil, nil, err
	}
	if err := l.resolveStorageType(rt, raw); err != nil {
		return nil, nil, err
	}
	var failed map[string]string
	if c.params, failed = m.Verify(raw); failed != nil {
		return nil, nil, badParams(failed)
	}
	if err := c.needQuorum(rt); err != nil {
		return nil, nil, err
	}
	data, err := rt.run(c)
	return data, m, err
}

func notImplemented(c *call) error {
	return &apiError{
		status:  http.StatusNotImplemented,
		text:    fmt.Sprintf("Method '%s %s' not implemented", c.method, c.path),
		oneLine: true,
	}
}

// mergePath adds the path parameters to raw. A conflicting value in raw is an error.
func mergePath(values map[string]string, raw map[string]any) error {
	for k, v := range values {
		if old, ok := raw[k]; ok && old != v {
			return badParams(map[string]string{
				k: "duplicate parameter (already defined in URI) with conflicting values!",
			})
		}
		raw[k] = v
	}
	return nil
}

// proxy decides which node runs the call.
func (l *Lab) proxy(c *call, m *apischema.Method, raw map[string]any) error {
	if m.ProxyTo == "" {
		return nil
	}
	name, _ := raw[m.ProxyTo].(string)
	if name == "localhost" {
		raw[m.ProxyTo] = c.via
		return nil
	}
	n := l.nodes[name]
	if n == nil {
		return fail("hostname lookup '%s' failed - failed to get address info for: %s: Temporary failure in name resolution", name, name)
	}
	c.node = name
	if all := l.server.lab; name != c.via && all.isConnected(c.via) && all.isConnected(name) {
		c.lab = all.at(name)
	} else if !l.reaches(n) {
		return &apiError{status: statusNoRoute, text: "No route to host", bare: true, delay: routeDelay}
	}
	if name != c.via {
		return l.server.endpoints[name].proxyError()
	}
	return nil
}

func success(data any) *response {
	if f, ok := data.(file); ok {
		return &response{status: http.StatusOK, reason: "OK", contentType: f.contentType, body: f.body}
	}
	body := map[string]any{"data": data}
	if list, ok := data.(countedList); ok {
		body["data"] = list.data
		if list.total > 0 {
			body["total"] = list.total
		}
		if list.changes != "" {
			body["changes"] = list.changes
		}
	}
	return &response{status: http.StatusOK, reason: "OK", contentType: jsonType, body: encode(body)}
}

func failure(err error) *response {
	if err == nil {
		return nil
	}
	ae, ok := errors.AsType[*apiError](err)
	if !ok {
		ae = &apiError{status: http.StatusInternalServerError, text: err.Error()}
	}
	if ae.bare {
		resp := emptyResponse(ae.status, ae.text)
		resp.delay = ae.delay
		return resp
	}
	message := strings.TrimSuffix(ae.text, "\n") + "\n"
	if ae.oneLine {
		message = ae.text
	}
	body := map[string]any{"data": nil, "message": message}
	if len(ae.params) > 0 {
		body["errors"] = ae.params
	}
	resp := &response{status: ae.status, reason: ae.text, contentType: jsonType, body: encode(body), delay: ae.delay}
	if ae.status == http.StatusUnauthorized {
		resp.delay = authDelay
	}
	return resp
}
