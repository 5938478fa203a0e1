// Package pvetest has helpers for tests of the client and its users: a scripted PVE, and shortcuts
// for the lab. It does not import the client.
package pvetest

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// Step is one exchange that a test expects: the call and its response.
type Step struct {
	Call string
	// form lists parameters that the call must include.
	form map[string]string
	data any
	// status and message describe an error response.
	status  int
	message string
	Params  map[string]string
	// lost aborts the connection instead of responding.
	lost bool
	// then runs before the response is sent.
	then func()
}

// Play returns a fake PVE that expects exactly these calls, in this order.
func Play(t *testing.T, steps ...Step) http.Handler {
	t.Helper()
	s := &scripted{t: t, steps: steps}
	t.Cleanup(func() {
		for _, missing := range s.steps {
			t.Errorf("missing call: %s", missing.Call)
		}
	})
	return s
}

// Serve starts a TLS server for handler and returns its URL and certificate.
func Serve(t testing.TB, handler http.Handler) (endpoint string, ca []byte) {
	t.Helper()
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	return server.URL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
}

// Quorate responds to quorum checks as a standalone node would, and passes all other requests to
// handler.
func Quorate(handler http.Handler) http.Handler {
	// The client confirms that once, through the HA status.
	var said, checked atomic.Bool
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch call := CallOf(r); {
		case call == "GET /cluster/status":
			said.Store(true)
			Respond(w, On("").Data([]any{map[string]any{"type": "node", "name": "pve1", "online": 1, "local": 1}}))
		case call == "GET /cluster/ha/status/current" && said.Load() && !checked.Swap(true):
			Respond(w, On("").Data([]any{map[string]any{"type": "quorum", "quorate": 1}}))
		default:
			handler.ServeHTTP(w, r)
		}
	})
}

// On expects a call such as "GET /nodes/pve1/tasks?source=active".
func On(call string) Step { return Step{Call: call} }

// With requires a parameter in the call.
func (s Step) With(key, value string) Step {
	s.form = maps.Clone(s.form)
	if s.form == nil {
		s.form = map[string]string{}
	}
	s.form[key] = value
	return s
}

// Data sets the response's data.
func (s Step) Data(data any) Step { s.data = data; return s }

// Fail responds with an error.
func (s Step) Fail(status int, message string) Step {
	s.status, s.message = status, message
	return s
}

// Cut drops the response.
func (s Step) Cut() Step { s.lost = true; return s }

// And runs then before the response is sent.
func (s Step) And(then func()) Step { s.then = then; return s }

type scripted struct {
	t     *testing.T
	mu    sync.Mutex
	steps []Step
}

func (s *scripted) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	call := CallOf(r)
	if len(s.steps) == 0 || s.steps[0].Call != call {
		want := "none"
		if len(s.steps) > 0 {
			want = s.steps[0].Call
		}
		s.t.Errorf("call %s, want %s", call, want)
		Respond(w, On(call).Fail(http.StatusNotImplemented, "Method not implemented"))
		return
	}
	next := s.steps[0]
	s.steps = s.steps[1:]
	for key, want := range next.form {
		if got := r.FormValue(key); got != want {
			s.t.Errorf("%s: %s = %q, want %q", call, key, got, want)
		}
	}
	if next.then != nil {
		next.then()
	}
	if next.lost {
		panic(http.ErrAbortHandler)
	}
	Respond(w, next)
}

// CallOf formats a request in the form that [On] takes.
func CallOf(r *http.Request) string {
	call := r.Method + " " + strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/api2/json"), "/api2/extjs")
	if r.URL.RawQuery != "" {
		call += "?" + r.URL.Query().Encode()
	}
	if ListGuests == call+"?type=vm" {
		return ListGuests // The view also lists storages, which do not matter here.
	}
	return call
}

// Respond writes a step's response.
func Respond(w http.ResponseWriter, s Step) {
	body := map[string]any{"data": s.data}
	if s.message != "" {
		body["message"] = s.message + "\n"
	}
	if s.Params != nil {
		body["errors"] = s.Params
	}
	w.Header().Set("Content-Type", "application/json;charset=UTF-8")
	if s.status != 0 {
		w.WriteHeader(s.status)
	}
	_ = json.NewEncoder(w).Encode(body)
}

// IdleClock is a fake clock that advances instead of sleeping.
type IdleClock struct {
	mu  sync.Mutex
	now time.Time
	// cancel cancels the context of [IdleClock.CancelOnSleep].
	cancel context.CancelFunc
}

// NewIdleClock returns a clock set to the year of the recordings.
func NewIdleClock() *IdleClock { return &IdleClock{now: time.Unix(1796000000, 0)} }

// Now returns the fake time.
func (c *IdleClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Sleep advances the clock by d.
func (c *IdleClock) Sleep(ctx context.Context, d time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
	if c.cancel != nil {
		c.cancel()
	}
	return ctx.Err()
}

// CancelOnSleep returns a context that is canceled at the next Sleep.
func (c *IdleClock) CancelOnSleep(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cancel = cancel
	return ctx
}

// The values that identify guests in these tests.
const (
	UIDA = "7d9c1f6e-0000-4000-8000-000000000001"
	UIDB = "7d9c1f6e-0000-4000-8000-000000000002"

	UUID  = "9c89f84e-b9c7-426a-b1ea-d6081f87ddb1"
	CTime = 1795997230
)

// PendingOf returns a response to GET …/pending.
func PendingOf(values map[string]string) []map[string]any {
	var entries []map[string]any
	for _, key := range slices.Sorted(maps.Keys(values)) {
		entries = append(entries, map[string]any{"key": key, "value": values[key]})
	}
	return entries
}

// ConfigOf returns the configuration of a VM with a marker. changes are key-value pairs, and an
// empty value removes the key.
func ConfigOf(marker records.Marker, changes ...string) []map[string]any {
	values := map[string]string{
		"name": "web", "description": "hello\n\n" + marker.String(), "digest": "d1", "memory": "512",
		"smbios1": "uuid=" + UUID, "meta": "creation-qemu=10.0.13,ctime=1795997230",
		"boot": "order=scsi0;net0", "scsi0": "local:10000/vm-10000-disk-0.qcow2,size=2G",
	}
	for i := 0; i < len(changes); i += 2 {
		values[changes[i]] = changes[i+1]
		if changes[i+1] == "" {
			delete(values, changes[i])
		}
	}
	return PendingOf(values)
}

// StubConfig returns what PVE shows for a clone before its first disk is copied.
func StubConfig() []map[string]any {
	return PendingOf(map[string]string{"description": " qmclone temporary file", "lock": "clone", "digest": "d0"})
}

// UPIDOf returns the ID of a task on pve1.
func UPIDOf(kind, id string) string {
	return "UPID:pve1:0000A2C5:000C7B33:6B0CD66F:" + kind + ":" + id + ":terraform@pve!test:"
}

// TaskSteps returns the steps of a task that has ended by the first poll. If it failed, its log is
// read.
func TaskSteps(upid, exit string) []Step {
	path := "GET /nodes/pve1/tasks/" + upid
	steps := []Step{On(path + "/status").Data(map[string]any{"status": "stopped", "exitstatus": exit})}
	if exit != "OK" {
		steps = append(steps, On(path+"/log?limit=10000&start=0").Data([]map[string]any{{"n": 1, "t": "TASK ERROR: " + exit}}))
	}
	return steps
}

// Steps joins single steps and lists of them.
func Steps(parts ...any) []Step {
	var all []Step
	for _, part := range parts {
		switch part := part.(type) {
		case Step:
			all = append(all, part)
		case []Step:
			all = append(all, part...)
		}
	}
	return all
}

// VMResource returns a VM's entry in the cluster's list.
func VMResource(vmid int, node, name string) map[string]any {
	return map[string]any{"type": "qemu", "id": "qemu/x", "vmid": vmid, "node": node, "name": name, "status": "running"}
}

// PVE's errors for a missing or invisible guest, and the calls that tests script most often.
const (
	NotHere      = "Configuration file 'nodes/pve1/qemu-server/10000.conf' does not exist"
	NoAudit      = "Permission check failed (/vms/10000, VM.Audit)"
	ReadGuest    = "GET /nodes/pve1/qemu/10000/pending"
	WriteGuest   = "PUT /nodes/pve1/qemu/10000/config"
	ListGuests   = "GET /cluster/resources?type=vm"
	ProveAbsence = "GET /cluster/nextid?vmid=10000"
)

// TakenStep returns PVE's response that VMID 10000 is taken.
func TakenStep() Step {
	s := On(ProveAbsence).Fail(400, "Parameter verification failed.")
	s.Params = map[string]string{"vmid": "VM 10000 already exists"}
	return s
}

// The results of reading VM 10000.
var (
	// Creating is the marker of a managed guest until its creation completes.
	Creating     = records.Marker{UID: UIDA, VMID: 10000, Creating: true}
	OursHere     = On(ReadGuest).Data(ConfigOf(records.Marker{UID: UIDA, VMID: 10000}))
	OtherUIDHere = On(ReadGuest).Data(ConfigOf(records.Marker{UID: UIDB, VMID: 10000}))
	// UnmarkedHere is a VM without a marker.
	UnmarkedHere = On(ReadGuest).Data(ConfigOf(records.Marker{}, "description", ""))
	GoneNow      = Steps(On(ReadGuest).Fail(500, NotHere), On(ListGuests).Data(nil), On(ProveAbsence).Data("10000"))
)

// Found returns the steps by which a command finds VM 10000 without knowing its node.
func Found(config Step) []Step {
	return Steps(On(ListGuests).Data([]any{VMResource(10000, "pve1", "web")}), config)
}

// NoError fails the test on an error.
func NoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Mutations lists the non-GET calls between two counts.
func Mutations(before, after pvelab.Count) (calls []string) {
	for call := range after.Sub(before).Requests {
		if !strings.HasPrefix(call, "GET ") {
			calls = append(calls, call)
		}
	}
	return calls
}

// VMPath returns an API path below a VM.
func VMPath(node string, vmid int, rest ...string) string {
	return "/" + strings.Join(append([]string{"nodes", node, "qemu", strconv.Itoa(vmid)}, rest...), "/")
}

// User creates a user with privileges by path, and returns a token for that user.
func User(t *testing.T, admin *byhand.Hand, number int, granted map[string][]string) (id, secret string) {
	t.Helper()

	user := fmt.Sprintf("subject%d@pve", number)
	NoError(t, admin.Call(t.Context(), http.MethodPost, "/access/users", byhand.Params{"userid": user}, nil))
	for i, path := range slices.Sorted(maps.Keys(granted)) {
		role := fmt.Sprintf("Subject%d-%d", number, i)
		NoError(t, admin.Call(t.Context(), http.MethodPost, "/access/roles",
			byhand.Params{"roleid": role, "privs": strings.Join(granted[path], ",")}, nil))
		NoError(t, admin.Call(t.Context(), http.MethodPut, "/access/acl", byhand.Params{"path": path, "roles": role, "users": user}, nil))
	}
	var response struct {
		ID    string `json:"full-tokenid"`
		Value string `json:"value"`
	}
	NoError(t, admin.Call(t.Context(), http.MethodPost, "/access/users/"+user+"/token/test", byhand.Params{"privsep": 0}, &response))
	return response.ID, response.Value
}

// The lab's container templates.
const (
	OldTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
	NewTemplate = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
)

// FastClock is a clock that sleeps for a thousandth of the requested time.
type FastClock struct{}

// Now returns the real time.
func (FastClock) Now() time.Time { return time.Now() }

// Sleep sleeps for a thousandth of d.
func (FastClock) Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d / 1000):
		return nil
	}
}

// SwiftClock sleeps for a hundredth of the requested time and skips the rest. Between sleeps it
// runs at real speed, so that a slow call does not count a hundredfold.
type SwiftClock struct {
	mu      sync.Mutex
	skipped time.Duration
}

// NewSwiftClock returns a clock that starts at the real time.
func NewSwiftClock() *SwiftClock { return &SwiftClock{} }

// Now returns the real time plus the skipped time.
func (s *SwiftClock) Now() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Add(s.skipped)
}

// Sleep advances the clock by d, or returns the error of ctx. Concurrent sleeps do not add up.
func (s *SwiftClock) Sleep(ctx context.Context, d time.Duration) error {
	end := s.Now().Add(d)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d / 100):
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.skipped = max(s.skipped, time.Until(end))
	return nil
}
