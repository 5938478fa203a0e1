// Package pvetest has what tests of the client, and of what is done with it, share: a PVE
// that answers by a script, and ways with the lab. It knows no client.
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
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/pvelab"
)

// Step is one exchange that a test expects: the call, and what is answered.
type Step struct {
	Call string
	// form is what the call has to carry, among others.
	form map[string]string
	data any
	// status and message are an answer other than success.
	status  int
	message string
	Params  map[string]string
	// lost cuts the connection instead of answering.
	lost bool
	// then runs before the answer.
	then func()
}

// Play is a PVE that expects exactly these calls in this order.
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

// Serve has a PVE listen, and returns its address and its certificate.
func Serve(t testing.TB, handler http.Handler) (endpoint string, ca []byte) {
	t.Helper()
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	return server.URL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
}

// Quorate answers for a node that is in no cluster when it is asked for its quorum, and
// leaves the rest to the handler.
func Quorate(handler http.Handler) http.Handler {
	// The client checks that once, by HA's status.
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

// With wants a parameter to be in the call.
func (s Step) With(key, value string) Step {
	s.form = maps.Clone(s.form)
	if s.form == nil {
		s.form = map[string]string{}
	}
	s.form[key] = value
	return s
}

// Data answers with it.
func (s Step) Data(data any) Step { s.data = data; return s }

// Fail answers with an error.
func (s Step) Fail(status int, message string) Step {
	s.status, s.message = status, message
	return s
}

// Cut loses the answer.
func (s Step) Cut() Step { s.lost = true; return s }

// And does something before the answer.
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

// CallOf names a request as [On] does.
func CallOf(r *http.Request) string {
	call := r.Method + " " + strings.TrimPrefix(r.URL.Path, "/api2/json")
	if r.URL.RawQuery != "" {
		call += "?" + r.URL.Query().Encode()
	}
	if ListGuests == call+"?type=vm" {
		return ListGuests // The view lists storages too, which are no matter here.
	}
	return call
}

// Respond writes a step's answer.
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

// IdleClock passes the time instead of waiting.
type IdleClock struct {
	mu  sync.Mutex
	now time.Time
	// tired ends the context of [IdleClock.Tire].
	tired context.CancelFunc
}

// NewIdleClock starts in the year of the recordings.
func NewIdleClock() *IdleClock { return &IdleClock{now: time.Unix(1796000000, 0)} }

// Now is the time.
func (c *IdleClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Sleep passes the time.
func (c *IdleClock) Sleep(ctx context.Context, d time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
	if c.tired != nil {
		c.tired()
	}
	return ctx.Err()
}

// Tire returns a context that ends as soon as somebody sleeps.
func (c *IdleClock) Tire(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tired = cancel
	return ctx
}

// What tells guests apart in these tests.
const (
	UIDA = "7d9c1f6e-0000-4000-8000-000000000001"
	UIDB = "7d9c1f6e-0000-4000-8000-000000000002"

	UUID  = "9c89f84e-b9c7-426a-b1ea-d6081f87ddb1"
	CTime = 1795997230
)

// PendingOf is an answer of GET …/pending.
func PendingOf(values map[string]string) []map[string]any {
	var entries []map[string]any
	for _, key := range slices.Sorted(maps.Keys(values)) {
		entries = append(entries, map[string]any{"key": key, "value": values[key]})
	}
	return entries
}

// ConfigOf is the configuration of a VM that carries a marker, changed by
// key, value, key, value; an empty value removes the key.
func ConfigOf(marker codec.Marker, changes ...string) []map[string]any {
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

// StubConfig is what PVE shows of a guest of which no disk is done.
func StubConfig() []map[string]any {
	return PendingOf(map[string]string{"description": " qmclone temporary file", "lock": "clone", "digest": "d0"})
}

// UPIDOf is the id of a task on pve1.
func UPIDOf(kind, id string) string {
	return "UPID:pve1:0000A2C5:000C7B33:6B0CD66F:" + kind + ":" + id + ":terraform@pve!test:"
}

// TaskSteps is a task that ends at the first look. A failed one's log is read.
func TaskSteps(upid, exit string) []Step {
	path := "GET /nodes/pve1/tasks/" + upid
	steps := []Step{On(path + "/status").Data(map[string]any{"status": "stopped", "exitstatus": exit})}
	if exit != "OK" {
		steps = append(steps, On(path+"/log?limit=20&start=0").Data([]map[string]any{{"n": 1, "t": "TASK ERROR: " + exit}}))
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

// VMResource is a VM in the cluster's list.
func VMResource(vmid int, node, name string) map[string]any {
	return map[string]any{"type": "qemu", "id": "qemu/x", "vmid": vmid, "node": node, "name": name, "status": "running"}
}

// What PVE says of a guest that is not there or not to be seen, and the calls that tests
// answer most.
const (
	NotHere      = "Configuration file 'nodes/pve1/qemu-server/10000.conf' does not exist"
	NoAudit      = "Permission check failed (/vms/10000, VM.Audit)"
	ReadGuest    = "GET /nodes/pve1/qemu/10000/pending"
	WriteGuest   = "PUT /nodes/pve1/qemu/10000/config"
	ListGuests   = "GET /cluster/resources?type=vm"
	ProveAbsence = "GET /cluster/nextid?vmid=10000"
)

// TakenStep is PVE saying that id 10000 is taken.
func TakenStep() Step {
	s := On(ProveAbsence).Fail(400, "Parameter verification failed.")
	s.Params = map[string]string{"vmid": "VM 10000 already exists"}
	return s
}

// What VM 10000 is when it is read.
var (
	// Creating is our marker until the creation has come to its end.
	Creating     = codec.Marker{UID: UIDA, VMID: 10000, Creating: true}
	OursHere     = On(ReadGuest).Data(ConfigOf(codec.Marker{UID: UIDA, VMID: 10000}))
	StrangerHere = On(ReadGuest).Data(ConfigOf(codec.Marker{UID: UIDB, VMID: 10000}))
	// ForeignHere is a VM that nobody here made.
	ForeignHere = On(ReadGuest).Data(ConfigOf(codec.Marker{}, "description", ""))
	GoneNow     = Steps(On(ReadGuest).Fail(500, NotHere), On(ListGuests).Data(nil), On(ProveAbsence).Data("10000"))
)

// Found is VM 10000 as it is found by a command, which does not know its node.
func Found(config Step) []Step {
	return Steps(On(ListGuests).Data([]any{VMResource(10000, "pve1", "web")}), config)
}

// NoError ends a test that has an error.
func NoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Mutations counts the requests that changed something.
func Mutations(before, after pvelab.Count) (calls []string) {
	for call := range after.Sub(before).Requests {
		if !strings.HasPrefix(call, "GET ") {
			calls = append(calls, call)
		}
	}
	return calls
}

// VMPath is a path of a VM.
func VMPath(node string, vmid int, rest ...string) string {
	return "/" + strings.Join(append([]string{"nodes", node, "qemu", strconv.Itoa(vmid)}, rest...), "/")
}

// User makes a user with privileges by path, and a token of his.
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
	var answer struct {
		ID    string `json:"full-tokenid"`
		Value string `json:"value"`
	}
	NoError(t, admin.Call(t.Context(), http.MethodPost, "/access/users/"+user+"/token/test", byhand.Params{"privsep": 0}, &answer))
	return answer.ID, answer.Value
}

// The templates of containers that a lab has.
const (
	OldTemplate = "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst"
	NewTemplate = "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst"
)

// Hurry is a clock that waits a thousandth of what it is asked to.
type Hurry struct{}

// Now is the time.
func (Hurry) Now() time.Time { return time.Now() }

// Sleep waits a thousandth.
func (Hurry) Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d / 1000):
		return nil
	}
}

// SwiftClock waits a hundredth of what it is asked to, and skips the rest. Between waits
// it goes as the machine's does, so that a slow call does not count a hundredfold.
type SwiftClock struct {
	mu      sync.Mutex
	skipped time.Duration
}

// NewSwiftClock begins at the machine's time.
func NewSwiftClock() *SwiftClock { return &SwiftClock{} }

// Now is the machine's time and what was skipped.
func (s *SwiftClock) Now() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Add(s.skipped)
}

// Sleep lets d pass, or returns the error of ctx. Waits at the same time do not add up.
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
