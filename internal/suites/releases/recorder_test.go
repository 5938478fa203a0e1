package releases

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/acctest/samples"
)

var (
	// changesNothing matches the paths for which a POST is read-only.
	changesNothing = regexp.MustCompile(`/agent/|^/access/ticket`)
	// stampsTime matches the paths that create something identified by its timestamp.
	stampsTime = regexp.MustCompile(`/(upload|download-url|aplinfo|snapshot|vzdump)$`)
	// randomKeys matches the keys of a guest's configuration for which the lab generates random
	// values.
	randomKeys = regexp.MustCompile(`^(net\d+|smbios1|vmgenid)$`)
)

// recorder is a proxy that records the requests that changed something.
type recorder struct {
	target    *acctest.Target
	transport http.RoundTripper

	mu       sync.Mutex
	requests []samples.Request
	tasks    []string // one per request; empty if it started no task.
}

// startRecorder starts a recorder and makes it the target's endpoint.
func startRecorder(t *testing.T, target *acctest.Target) *recorder {
	t.Helper()

	lab, err := url.Parse(target.Direct)
	acctest.Must(t, err)
	r := &recorder{target: target, transport: samples.Transport(t, target)}
	server := httptest.NewTLSServer(&httputil.ReverseProxy{Rewrite: func(each *httputil.ProxyRequest) { each.SetURL(lab) }, Transport: r})
	t.Cleanup(server.Close)
	dir := t.TempDir()
	writeFile(t, dir, "ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	target.Endpoint, target.CAFile = server.URL, filepath.Join(dir, "ca.pem")
	return r
}

// RoundTrip forwards changes one at a time, so that they are recorded in the order the lab received
// them.
func (r *recorder) RoundTrip(sent *http.Request) (*http.Response, error) {
	path := strings.TrimPrefix(strings.TrimPrefix(sent.URL.EscapedPath(), samples.APIPrefix), "/api2/extjs")
	if sent.Method == http.MethodGet || changesNothing.MatchString(path) {
		return r.transport.RoundTrip(sent)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	body, err := peek(&sent.Body)
	if err != nil {
		return nil, err
	}
	var at time.Time
	if stampsTime.MatchString(path) {
		at = time.Now()
		r.target.Lab.Clock().Pin(at)
		defer r.target.Lab.Clock().Pin(time.Time{})
	}
	response, err := r.transport.RoundTrip(sent)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err
	}
	content, err := peek(&response.Body)
	task, secret := samples.Generated(content)
	if task != "" && !at.IsZero() {
		_ = r.target.Hand.Wait(sent.Context(), task) // The provider checks the result.
	}
	kept := samples.Request{Method: sent.Method, Path: strings.TrimSuffix(path+"?"+withoutDigest(sent.URL.RawQuery), "?"), Secret: secret, At: at}
	if kind := sent.Header.Get("Content-Type"); strings.HasPrefix(kind, "multipart/") {
		kept.Type, kept.Upload = kind, body
	} else {
		kept.Form = withoutDigest(string(body))
	}
	r.requests, r.tasks = append(r.requests, kept), append(r.tasks, task)
	return response, err
}

// peek reads a body and leaves it to be read again.
func peek(body *io.ReadCloser) ([]byte, error) {
	if *body == nil {
		return nil, nil
	}
	defer (*body).Close()
	content, err := io.ReadAll(*body)
	*body = io.NopCloser(bytes.NewReader(content))
	return content, err
}

// withoutDigest drops the digest parameters, which cover values that differ in each lab.
func withoutDigest(form string) string {
	isDigest := func(pair string) bool { return strings.HasPrefix(strings.TrimPrefix(pair, "target-"), "digest=") }
	return strings.Join(slices.DeleteFunc(strings.Split(form, "&"), isDigest), "&")
}

// recorded returns the requests whose tasks succeeded.
func (r *recorder) recorded(t *testing.T) []samples.Request {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()

	var succeeded []samples.Request
	for i, each := range r.requests {
		if r.tasks[i] == "" || r.target.Hand.Wait(t.Context(), r.tasks[i]) == nil {
			succeeded = append(succeeded, each)
		}
	}
	return succeeded
}

// pinRandomValues adds a request for each guest that sets the MAC addresses and UUIDs it has in
// this lab. The request precedes the guest's first start, so that nothing is left pending.
func pinRandomValues(t *testing.T, target *acctest.Target, requests []samples.Request) []samples.Request {
	t.Helper()

	guests, err := target.Hand.LiveGuests(t.Context())
	acctest.Must(t, err)
	for _, guest := range guests {
		id := strconv.Itoa(guest.VMID)
		if !slices.ContainsFunc(requests, func(each samples.Request) bool { return strings.Contains(each.Form, "id="+id) }) {
			continue // One of the lab's own templates.
		}
		var config map[string]json.RawMessage
		acctest.Must(t, target.Hand.Call(t.Context(), http.MethodGet, guest.Path()+"/config", nil, &config))
		form := url.Values{}
		for key, value := range config {
			var text string
			if randomKeys.MatchString(key) && json.Unmarshal(value, &text) == nil {
				form.Set(key, text)
			}
		}
		if len(form) == 0 {
			continue
		}
		at := slices.IndexFunc(requests, func(each samples.Request) bool {
			return each.Path == guest.Path()+"/status/start" || each.Path == guest.Path()+"/template" ||
				each.Path == "/cluster/ha/resources" && strings.Contains(each.Form, id)
		})
		if at < 0 {
			at = len(requests)
		}
		requests = slices.Insert(requests, at, samples.Request{Method: http.MethodPut, Path: guest.Path() + "/config", Form: form.Encode()})
	}
	return requests
}
