package vm_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// disturbedVM is a VM or template on the fake clock, in whose calls a test can step.
type disturbedVM struct {
	*device
	nodes http.RoundTripper
	// intercept sees each call first. If it returns a response, the call does not reach the lab.
	intercept atomic.Pointer[func(*http.Request) *http.Response]
}

// withDisturbedVM runs a test with a VM that does not exist yet.
func withDisturbedVM(t *testing.T, test func(*testing.T, *disturbedVM)) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) { test(t, newDisturbedVM(newDevice(t, "9.2"))) })
}

// withDisturbedTemplate runs a test with a template that does not exist yet.
func withDisturbedTemplate(t *testing.T, test func(*testing.T, *disturbedVM)) {
	t.Helper()
	protocol.OnFakeClock(t, func(t *testing.T) { test(t, newDisturbedVM(newTemplate(t, "9.2"))) })
}

func newDisturbedVM(guest *device) *disturbedVM {
	d := &disturbedVM{device: guest}
	d.lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
		d.nodes = nodes
		return d
	})
	return d
}

// RoundTrip implements [http.RoundTripper].
func (d *disturbedVM) RoundTrip(req *http.Request) (*http.Response, error) {
	if intercept := d.intercept.Load(); intercept != nil {
		if resp := (*intercept)(req); resp != nil {
			return resp, nil
		}
	}
	return d.nodes.RoundTrip(req)
}

// onCalls hands respond the calls that match a pattern of "METHOD path body". It replaces an earlier
// pattern, and fails the test if no call matches.
func (d *disturbedVM) onCalls(t *testing.T, pattern string, respond func() *http.Response) {
	t.Helper()
	var hasMatched atomic.Bool
	calls := regexp.MustCompile(pattern)
	intercept := func(req *http.Request) *http.Response {
		var body []byte
		if req.Body != nil {
			body, _ = io.ReadAll(req.Body)
			req.Body = io.NopCloser(bytes.NewReader(body))
		}
		if !calls.MatchString(req.Method + " " + req.URL.Path + " " + string(body)) {
			return nil
		}
		hasMatched.Store(true)
		return respond()
	}
	d.intercept.Store(&intercept)
	t.Cleanup(func() {
		if !hasMatched.Load() {
			t.Errorf("no call matched %s", pattern)
		}
	})
}

// beforeCall acts once, right before the first call that matches.
func (d *disturbedVM) beforeCall(t *testing.T, pattern string, act func()) {
	t.Helper()
	d.onCalls(t, pattern, func() *http.Response {
		d.heal()
		act()
		return nil
	})
}

// reject fails the calls that match with the text "injected", until [disturbedVM.heal].
func (d *disturbedVM) reject(t *testing.T, pattern string) {
	t.Helper()
	d.onCalls(t, pattern, disturbedRejection)
}

func (d *disturbedVM) heal() { d.intercept.Store(nil) }

func disturbedRejection() *http.Response {
	return disturbedResponse(http.StatusBadRequest, `{"data":null,"message":"injected"}`)
}

func disturbedResponse(status int, body string) *http.Response {
	recorder := httptest.NewRecorder()
	recorder.Header().Set("Content-Type", "application/json")
	recorder.WriteHeader(status)
	recorder.Body.WriteString(body)
	return recorder.Result()
}

// operate makes an operator's call, such as "PUT /path", with parameters in the form "name=value".
func (d *disturbedVM) operate(t *testing.T, call string, params ...string) {
	t.Helper()
	values := map[string]string{}
	for _, param := range params {
		name, value, _ := strings.Cut(param, "=")
		values[name] = value
	}
	method, path, _ := strings.Cut(call, " ")
	if _, err := d.lab.Do(method, path, values); err != nil {
		t.Error(err)
	}
}

// settle applies a configuration without errors, and expects an empty plan afterwards.
func (d *disturbedVM) settle(t *testing.T, config block) protocol.Diagnostics {
	t.Helper()
	return d.run(t, protocol.Step{Config: config}).Diagnostics()
}

// wantFailure applies a configuration, expects an error with the words, and ends the disturbance.
func (d *disturbedVM) wantFailure(t *testing.T, config block, words ...string) {
	t.Helper()
	d.wantFailureOf(t, d.savePlan(t, config), words...)
}

func (d *disturbedVM) wantFailureOf(t *testing.T, saved *protocol.Saved, words ...string) {
	t.Helper()
	saved.Apply(t).Errors().WantContains(t, words...)
	d.heal()
}

// savePlan plans in a run of its own, and starts the run that applies.
func (d *disturbedVM) savePlan(t *testing.T, config block) *protocol.Saved {
	t.Helper()
	d.lab.Restart(t)
	saved := d.Save(t, protocol.Step{Config: config})
	if saved.Verb == protocol.Refused {
		t.Fatal(saved.Planning)
	}
	d.lab.Restart(t)
	return saved
}

// refreshAnew refreshes in a run of its own.
func (d *disturbedVM) refreshAnew(t *testing.T) protocol.Diagnostics {
	t.Helper()
	d.lab.Restart(t)
	return d.Refresh(t)
}

func (d *disturbedVM) wantStatus(t *testing.T, want string) {
	t.Helper()
	if status, err := d.lab.Hand.Status(t.Context(), 20000); status != want {
		t.Errorf("the VM is %s (%v), want %s", status, err, want)
	}
}

// wantNodeOf checks where a guest is. "" means that it does not exist.
func (d *disturbedVM) wantNodeOf(t *testing.T, vmid int, want string) {
	t.Helper()
	if node, err := d.lab.Hand.Node(t.Context(), vmid); err != nil || node != want {
		t.Errorf("guest %d is on %q (%v), want %q", vmid, node, err, want)
	}
}

// wantSeedsOn checks the nodes of all seeds in the cluster, one for each image. That of a shared image is "".
func (d *disturbedVM) wantSeedsOn(t *testing.T, want ...string) {
	t.Helper()
	var nodes []string
	for _, volume := range d.lab.Volumes() {
		if _, isSeed := records.ParseSeed(volume.ID); isSeed {
			nodes = append(nodes, volume.Node)
		}
	}
	if !sameSet(nodes, want) {
		t.Errorf("the seeds are on %q, want %q", nodes, want)
	}
}

func wantUndisturbed(t *testing.T, diagnostics protocol.Diagnostics) {
	t.Helper()
	if len(diagnostics) > 0 {
		t.Errorf("got %s, want no diagnostics", diagnostics)
	}
}
