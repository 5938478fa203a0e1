package pvelab

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

// outcome classifies the replay of one recorded exchange.
type outcome int

const (
	// alike: the lab responds as PVE did.
	alike outcome = iota
	// differs: the lab responds differently.
	differs
	// unserved: the lab has no such endpoint.
	unserved
	// orphaned: the request polls a task that an unserved endpoint would have started.
	orphaned
)

// result is the outcome of an exchange, with the differences.
type result struct {
	*exchange
	outcome outcome
	// endpoint is "METHOD /path" as the schema writes it.
	endpoint string
	diffs    []string
}

// replay sends one topic's recorded requests to a dedicated lab.
type replay struct {
	t        *testing.T
	lab      *Lab
	topic    *topic
	client   *http.Client
	bindings *bindings
	schema   *router
	// secrets maps token IDs to their secrets. ticket and csrf come from the last login.
	secrets      map[string]string
	ticket, csrf string
	begun        time.Time
}

func newReplay(t *testing.T, version string, tp *topic, schema *router) *replay {
	t.Helper()
	l := startRecordedNode(t, version, tp.id)
	l.locked(func() { l.nodes["pve1"].hasVirtualCards = true })
	if strings.HasPrefix(tp.id, "v") || strings.HasPrefix(tp.id, "w") {
		l.locked(func() { withoutTemplates(l) })
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(l.CAPEM()) {
		t.Fatal("the lab's CA is no certificate")
	}
	// Most responses close the connection, and TLS 1.2 resumes a session without a key exchange.
	transport := &http.Transport{TLSClientConfig: &tls.Config{
		RootCAs: pool, MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS12,
		CurvePreferences: []tls.CurveID{tls.CurveP256}, ClientSessionCache: tls.NewLRUClientSessionCache(0),
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return &replay{
		t: t, lab: l, topic: tp, schema: schema, bindings: newBindings(tp.id),
		client:  &http.Client{Transport: transport, Timeout: time.Minute},
		secrets: map[string]string{"root@pam!lab": labSecret, "labuser@pve!restricted": labSecret},
		begun:   l.clock.Now(),
	}
}

// run replays the topic in order, running the unrecorded steps before each exchange.
func (r *replay) run() []result {
	steps := unrecorded[r.topic.id]
	results := make([]result, 0, len(r.topic.exchanges))
	for i, e := range r.topic.exchanges {
		for _, s := range steps[e.N] {
			s(r)
		}
		if vmid := newGuestOf(e); vmid != 0 && !overlapping[r.topic.id][e.N] {
			freeGuest(vmid)(r)
		}
		if r.overlaps(i) {
			// The clock stays frozen until there is something to wait for.
			r.lab.clock.Freeze()
		}
		results = append(results, r.exchange(e))
		if !r.overlaps(i) {
			r.settle(e)
		}
	}
	for _, s := range steps[afterwards] {
		s(r)
	}
	return results
}

// newGuestOf returns the VMID that a successful call creates, or 0. One with force may overwrite a guest.
func newGuestOf(e *exchange) int {
	if e.Method != http.MethodPost || e.Status != http.StatusOK || e.Params["force"] != nil {
		return 0
	}
	key := ""
	switch {
	case strings.HasSuffix(e.Path, "/qemu") || strings.HasSuffix(e.Path, "/lxc"):
		key = "vmid"
	case strings.HasSuffix(e.Path, "/clone"):
		key = "newid"
	}
	return number(fmt.Sprint(e.Params[key]))
}

// exchange sends one request and compares the responses.
func (r *replay) exchange(e *exchange) result {
	res := result{exchange: e, endpoint: e.Method + " " + e.apiPath()}
	if rt, _ := r.schema.find(e.Method, decodePath(e.apiPath())); rt != nil {
		res.endpoint = rt.method + " " + rt.template
		if served, _ := r.lab.router.find(e.Method, decodePath(e.apiPath())); served == nil {
			res.outcome = unserved
			return res
		}
	}
	if upid := upidIn(e.Path); upid != "" && !r.bindings.known(upid) && e.Status == http.StatusOK && strings.HasPrefix(res.endpoint, "GET /nodes/{node}/tasks/{upid}") && r.startedInTopic(upid) {
		res.outcome = orphaned
		return res
	}
	if ended(e) {
		r.wait(r.bindings.translate(upidIn(e.Path)))
	}
	got := r.send(e)
	c := &comparison{bindings: r.bindings, endpoint: e.Method + " " + e.apiPath()}
	// If PVE closed the connection, there is no status or reason phrase to compare.
	if got.status != e.Status || e.Status != 0 && !r.bindings.same(e.Reason, got.reason) {
		c.differ("status", "%d %s, not %d %s", got.status, got.reason, e.Status, e.Reason)
	}
	if e.Status != 0 && e.Headers != nil {
		r.compareHeaders(c, e, got, res.endpoint)
	}
	if e.Body != nil {
		c.value("", e.Body, got.decoded())
	}
	if e.BodyRaw != nil && e.Status != 0 && *e.BodyRaw != got.body {
		c.differ("body", "%s, not %s", describe(got.body), describe(*e.BodyRaw))
	}
	if res.diffs = c.diffs; len(res.diffs) > 0 {
		res.outcome = differs
	}
	r.remember(got)
	return res
}

// compareHeaders compares the content type and whether the connection closes. When a protected
// method succeeds, PVE sends two Connection headers, close and Keep-Alive. The recordings kept only
// one.
func (r *replay) compareHeaders(c *comparison, e *exchange, got labResponse, endpoint string) {
	if want := e.Headers["Content-Type"]; got.contentType != want {
		c.differ("Content-Type", "%q, not %q", got.contentType, want)
	}
	m := r.lab.schema.Methods[endpoint]
	closes := e.Headers["Connection"] == "close" || m != nil && m.Protected == 1
	if got.closes != closes && !slices.Contains(clusterTopics, r.topic.id) { // Their headers were not recorded.
		c.differ("Connection", "closes: %v, not %v", got.closes, closes)
	}
}

// startedInTopic reports whether a call in this topic started the task.
func (r *replay) startedInTopic(upid string) bool {
	for _, e := range r.topic.exchanges {
		if m, ok := e.Body.(map[string]any); ok && m["data"] == upid {
			return true
		}
	}
	return false
}

// ended reports whether the exchange shows a task that has ended.
func ended(e *exchange) bool {
	upid := upidIn(e.Path)
	if upid == "" || e.Method != http.MethodGet {
		return false
	}
	return !strings.Contains(fmt.Sprint(e.Body), "status:running") && !strings.Contains(fmt.Sprint(e.Body), "t:no content")
}

// settle waits for the task that a response started, if the recorder did so too, that is, if its
// next request shows no sign of a running task.
func (r *replay) settle(e *exchange) {
	m, ok := e.Body.(map[string]any)
	if !ok {
		return
	}
	if upid, ok := m["data"].(string); ok && strings.HasPrefix(upid, "UPID:") && r.bindings.known(upid) {
		r.wait(r.bindings.translate(upid))
	}
}

// overlaps reports whether the recorder continued before the task of exchange i had ended.
func (r *replay) overlaps(i int) bool {
	if overlapping[r.topic.id][r.topic.exchanges[i].N] {
		return true
	}
	if i+1 == len(r.topic.exchanges) {
		return false
	}
	next := r.topic.exchanges[i+1]
	return upidIn(next.Path) != "" && !ended(next)
}

// wait runs the lab's clock until a task has stopped.
func (r *replay) wait(upid string) {
	t, _ := r.lab.tasks.find("pve1", upid)
	if t == nil {
		return
	}
	if running, _ := t.running(); running {
		r.lab.clock.Thaw()
		<-t.done
	}
}

// labResponse is a response from the lab.
type labResponse struct {
	status       int
	reason, body string
	contentType  string
	// closes is set if the connection closes after the response.
	closes bool
}

func (a labResponse) decoded() any {
	var v any
	dec := json.NewDecoder(strings.NewReader(a.body))
	dec.UseNumber()
	if dec.Decode(&v) != nil {
		return nil
	}
	return v
}

// do makes an unrecorded request as root@pam!lab.
func (r *replay) do(method, path string, values url.Values) labResponse {
	got := r.send(&exchange{Auth: "root@pam!lab", Method: method, Path: "/api2/json" + path, Params: asParams(values)})
	r.remember(got)
	return got
}

func asParams(values url.Values) map[string]any {
	p := map[string]any{}
	for k := range values {
		p[k] = values.Get(k)
	}
	return p
}

func (r *replay) send(e *exchange) labResponse {
	req, err := r.request(e)
	if err != nil {
		r.t.Fatalf("%s %s: %v", e.Method, e.Path, err)
	}
	resp, err := r.client.Do(req)
	if err != nil {
		return labResponse{reason: err.Error()}
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return labResponse{reason: err.Error()}
	}
	reason := strings.TrimSpace(strings.TrimPrefix(resp.Status, fmt.Sprint(resp.StatusCode)))
	return labResponse{
		status: resp.StatusCode, reason: reason, body: string(body),
		contentType: resp.Header.Get("Content-Type"), closes: resp.Close,
	}
}

func (r *replay) request(e *exchange) (*http.Request, error) {
	target := r.lab.URL() + r.bindings.translatePath(e.Path)
	form := url.Values{}
	for k, v := range e.Params {
		values, several := v.([]any)
		if !several {
			values = []any{v}
		}
		for _, value := range values {
			form.Add(k, r.parameter(k, fmt.Sprint(value)))
		}
	}
	var body io.Reader = http.NoBody
	contentType := ""
	switch {
	case e.RequestBody != nil:
		body = strings.NewReader(*e.RequestBody)
	case e.Multipart != nil:
		var err error
		if body, contentType, err = r.multipart(e); err != nil {
			return nil, err
		}
	case e.Method == http.MethodGet || e.Method == http.MethodDelete:
		if len(form) > 0 {
			target += "?" + form.Encode()
		}
	default:
		body, contentType = strings.NewReader(form.Encode()), "application/x-www-form-urlencoded"
	}
	req, err := http.NewRequestWithContext(context.Background(), e.Method, target, body)
	if err != nil {
		return nil, err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	r.authenticate(req, e)
	return req, nil
}

// multipart builds an upload of the same size as the recorded one. Its checksum replaces that of
// the recorded file.
func (r *replay) multipart(e *exchange) (io.Reader, string, error) {
	var buf bytes.Buffer
	w := multipart.NewWriter(&buf)
	chunked := slices.Contains(e.RequestHeaders, "Transfer-Encoding: chunked")
	for _, f := range e.Multipart {
		if f.size == 0 {
			if err := w.WriteField(f.name, r.bindings.translate(f.value)); err != nil {
				return nil, "", err
			}
			continue
		}
		name := f.value
		if r.topic.id == "04" {
			name = uploadNames[e.N]
		}
		file, err := w.CreateFormFile(f.name, name)
		if err != nil {
			return nil, "", err
		}
		size := f.size
		if chunked {
			size = 1 // PVE reads only the headers.
		}
		data := make([]byte, size)
		if r.topic.id == "v6" {
			data = recordedImage(e.Note, size)
		}
		if _, err := file.Write(data); err != nil {
			return nil, "", err
		}
	}
	if chunked {
		// The client sends a body of unknown length in chunks.
		return io.MultiReader(&buf), w.FormDataContentType(), w.Close()
	}
	return &buf, w.FormDataContentType(), w.Close()
}

// parameter replaces recorded values with the lab's: tokens, the password and timestamps.
func (r *replay) parameter(name, value string) string {
	switch {
	case name == "password" && value == "REDACTED":
		return labPassword
	case name == "since":
		return fmt.Sprint(r.begun.Unix())
	}
	return r.bindings.translate(value)
}

// authenticate authenticates the request as the recorder did, according to the recording's "auth"
// field.
func (r *replay) authenticate(req *http.Request, e *exchange) {
	for _, h := range e.RequestHeaders {
		k, v, _ := strings.Cut(h, ": ")
		req.Header.Set(k, strings.ReplaceAll(v, "<secret>", "00000000-0000-0000-0000-000000000000"))
	}
	if user, ok := strings.CutPrefix(e.Auth, "ticket "); ok {
		req.Header.Set("Cookie", "PVEAuthCookie="+url.QueryEscape(r.ticket))
		if strings.HasSuffix(user, "+ CSRF") {
			req.Header.Set("CSRFPreventionToken", r.csrf)
		}
		return
	}
	if secret, ok := r.secrets[e.Auth]; ok {
		req.Header.Set("Authorization", "PVEAPIToken="+e.Auth+"="+secret)
	}
}

// remember stores the credentials in a response.
func (r *replay) remember(got labResponse) {
	m, _ := got.decoded().(map[string]any)
	data, _ := m["data"].(map[string]any)
	if t, ok := data["ticket"].(string); ok {
		r.ticket = t
		r.csrf, _ = data["CSRFPreventionToken"].(string)
	}
	if id, ok := data["full-tokenid"].(string); ok {
		r.secrets[id], _ = data["value"].(string)
	}
}

func decodePath(path string) string {
	plain, err := url.PathUnescape(path)
	if err != nil {
		return path
	}
	return plain
}
