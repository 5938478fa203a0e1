package proxmox

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/limiter"
)

const versionData = `{"version":"9.2.11","release":"9.2","repoid":"14a22df35955d97d"}`

// deadHost returns an address that nothing listens on.
func deadHost(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	return listener.Addr().String()
}

func TestPVEResponsesAreDecoded(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).
		on("GET /version", data(versionData)).
		on("GET /nodes/pve1/qemu/999/config", failure(500, "Configuration file 'nodes/pve1/qemu-server/999.conf' does not exist")).
		on("GET /cluster/nextid", reply{status: 400, text: "Parameter verification failed.", params: map[string]string{"vmid": "VM 9000 already exists"}}).
		on("GET /nodes/pve1/time", failure(403, "Permission check failed (/nodes/pve1, Sys.Audit)"))
	c := pve.client(t, func(o *Options) { o.UserAgent = "test/1" })
	ctx := t.Context()
	v, err := c.Cluster.Version(ctx)
	if err != nil || v.Release != "9.2" || v.Patch != 11 {
		t.Errorf("version %+v (%v)", v, err)
	}
	header := pve.last(t, "GET /version").header
	if got := header.Get("Authorization"); got != "PVEAPIToken="+testTokenID+"="+testSecret {
		t.Errorf("authorized as %q", got)
	}
	if got := header.Get("User-Agent"); got != "test/1" {
		t.Errorf("user agent %q", got)
	}
	_, err = c.VMs.Config(ctx, "pve1", 999)
	e, ok := errors.AsType[*apierrors.Error](err)
	if !ok || e.Status != 500 || e.Method != http.MethodGet || e.Path != "/nodes/pve1/qemu/999/config" || !apierrors.IsNotFound(err) {
		t.Errorf("an absent VM: %v", err)
	}
	if free, err := c.Cluster.VMIDFree(ctx, 9000); free || err != nil {
		t.Errorf("VMID in use: got free %v (%v), want false", free, err)
	}
	if _, err := c.Nodes.Time(ctx, "pve1"); !apierrors.IsPermission(err) {
		t.Errorf("status 403: got %v, want a permission error", err)
	}
	if n := len(pve.calls()); n != 4 {
		t.Errorf("got %d calls, want 4 without retries: %q", n, pve.calls())
	}
	if _, err := c.Cluster.Version(ctx); err != nil || pve.count("GET /version") != 1 {
		t.Errorf("the version was read %d times (%v)", pve.count("GET /version"), err)
	}
}

func TestNonAPIResponseIsAnError(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("<html>welcome</html>"))
	}))
	t.Cleanup(server.Close)
	c := (&recordedPVE{Server: server}).client(t)
	if err := c.Pools.Create(t.Context(), "x", ""); !apierrors.IsLostResponse(err) {
		t.Errorf("HTML response to a mutation: got %v, want a lost response", err)
	}
	if _, err := c.Nodes.List(t.Context()); err == nil || !strings.Contains(err.Error(), "a proxy responded in place of Proxmox VE, with the status 200") {
		t.Errorf("HTML response to a read: got %v, want an invalid response error", err)
	}
}

func TestReadsAreRetried(t *testing.T) {
	t.Parallel()
	const guests, volumes = "/nodes/pve1/qemu", "/nodes/pve1/storage/local/content"
	gone := failure(500, "Configuration file 'nodes/pve1/qemu-server/131.conf' does not exist")
	image := failure(500, "qemu-img: Could not open '/var/lib/vz/images/131/vm-131-disk-0.qcow2': No such file or directory")
	tests := map[string]struct {
		path  string
		first []reply
		// calls is 0 for a read that is retried until a time limit.
		calls int
		fails bool
	}{
		"connection lost":               {"/nodes", []reply{lost(), lost(), lost(), lost(), lost(), lost(), lost()}, 8, false},
		"node restarts":                 {guests, slices.Repeat([]reply{failure(595, "Connection refused")}, 7), 8, false},
		"proxy":                         {"/nodes", []reply{failure(502, "Bad Gateway")}, 2, false},
		"lock":                          {guests, []reply{failure(500, "can't lock file '/var/lock/x' - got timeout")}, 2, false},
		"interrupted":                   {guests, []reply{failure(500, "failed to read from command socket: Interrupted system call")}, 2, false},
		"a container stops":             {"/nodes/pve1/lxc", []reply{failure(500, "failed to read from command socket: Connection reset by peer")}, 2, false},
		"another guest is gone":         {guests, slices.Repeat([]reply{gone}, 6), 7, false},
		"another guest's image is gone": {volumes, slices.Repeat([]reply{image}, 6), 7, false},
		"a broken image":                {volumes, slices.Repeat([]reply{image}, 99), 0, true},
		"the guest itself is gone":      {guests + "/131/pending", []reply{gone}, 1, true},
		"not found is final":            {guests, []reply{failure(500, "pool 'x' does not exist")}, 1, true},
		"forbidden is final":            {guests, []reply{failure(403, "Permission check failed (/, Sys.Audit)")}, 1, true},
		"unauthorized is final":         {guests, []reply{failure(401, "Authentication failed!")}, 1, true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pve := newRecordedPVE(t).on("GET "+test.path, append(test.first, data("[]"))...).on("GET /nodes", data("[]"))
			clock := newFakeClock()
			err := pve.client(t, func(o *Options) { o.Clock = clock }).get(t.Context(), at(strings.Split(test.path[1:], "/")...), nil, nil)
			calls := pve.count("GET " + test.path)
			if (err != nil) != test.fails || test.calls != 0 && calls != test.calls {
				t.Errorf("%d calls, %v", calls, err)
			}
			// A call may be lost before it is counted here.
			if len(clock.pauses()) < calls-1 {
				t.Errorf("paused %v between %d calls", clock.pauses(), calls)
			}
		})
	}
}

func TestMutations(t *testing.T) {
	t.Parallel()
	const (
		clone  = "POST /nodes/pve1/qemu/9000/clone"
		update = "PUT /nodes/pve1/qemu/110/config"
		upid   = `"UPID:pve1:00002148:0003D6F1:6B0CC050:qmclone:9000:root@pam!lab:"`
	)
	cloning := func(ctx context.Context, c *Client) error {
		_, err := c.VMs.Clone(ctx, CloneRequest{TemplateNode: "pve1", Template: 9000, NewID: 110})
		return err
	}
	inTask := func(ctx context.Context, c *Client) error {
		return c.RunHeavy(ctx, limiter.Site{Node: "pve1"}, func(ctx context.Context) error { return cloning(ctx, c) })
	}
	updating := func(ctx context.Context, c *Client) error {
		return c.VMs.Update(ctx, owned(110), ConfigUpdate{Set: map[string]string{"memory": "128"}})
	}
	timeout := failure(500, "can't lock file '/var/lock/qemu-server/lock-9000.conf' - got timeout")
	tests := map[string]struct {
		call    string
		do      func(context.Context, *Client) error
		answers []reply
		calls   int
		is      func(error) bool
	}{
		"no task ID in the response": {clone, cloning, []reply{data("null")}, 1, apierrors.IsLostResponse},
		"malformed task ID":          {clone, cloning, []reply{data(`"UPID:pve1"`)}, 1, apierrors.IsLostResponse},
		"lost response":              {clone, cloning, []reply{lost(), data(upid)}, 1, apierrors.IsLostResponse},
		"proxy timeout":              {clone, cloning, []reply{failure(596, "Connection timed out"), data(upid)}, 1, apierrors.IsLostResponse},
		"gateway timeout":            {clone, cloning, []reply{failure(504, "Gateway Timeout"), data(upid)}, 1, apierrors.IsLostResponse},
		"node not reached":           {clone, cloning, []reply{failure(595, "No route to host"), data(upid)}, 2, nil},
		"lock before the task":       {clone, cloning, []reply{timeout, timeout, data(upid)}, 3, nil},
		"exists is never success":    {clone, cloning, []reply{timeout, failure(500, "unable to create VM 110: config file already exists")}, 2, apierrors.IsExists},
		"no worker":                  {clone, cloning, []reply{failure(500, "got no worker upid - start worker failed"), data(upid)}, 1, apierrors.IsNoWorker},
		"lock, in a heavy task":      {clone, inTask, []reply{timeout, data(upid)}, 1, apierrors.IsLockTimeout},
		"guarded, lost":              {update, updating, []reply{lost(), data("null")}, 1, apierrors.IsLostResponse},
		"guarded, lock":              {update, updating, []reply{timeout, data("null")}, 1, apierrors.CanResendChange},
		"guarded, node not reached":  {update, updating, []reply{failure(595, "No route to host"), data("null")}, 1, apierrors.CanResendChange},
		"guarded, changed meanwhile": {update, updating, []reply{failure(500, "checksum mismatch (file change by other user?)")}, 1, apierrors.IsDigestMismatch},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pve := newRecordedPVE(t).on(test.call, test.answers...)
			err := test.do(t.Context(), pve.client(t))
			if test.is == nil && err != nil || test.is != nil && !test.is(err) {
				t.Errorf("error %v", err)
			}
			if n := pve.count(test.call); n != test.calls {
				t.Errorf("%d calls", n)
			}
		})
	}
}

// TestMutationIsNeverResentByNetHTTP uses a server that keeps connections open and closes one after
// reading a request, which is when net/http would resend the request by itself.
func TestMutationIsNeverResentByNetHTTP(t *testing.T) {
	t.Parallel()
	for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			var mutations, reads atomic.Int32
			var dropReads atomic.Bool
			server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				drop := r.Method != http.MethodGet
				if drop {
					mutations.Add(1)
				} else {
					reads.Add(1)
					drop = dropReads.Swap(false)
				}
				if drop {
					connection, _, err := http.NewResponseController(w).Hijack()
					if err == nil {
						_ = connection.Close()
					}
					return
				}
				_, _ = fmt.Fprintf(w, `{"data":%s}`, versionData)
			}))
			t.Cleanup(server.Close)
			c := (&recordedPVE{Server: server}).client(t)
			// Leaves a connection to be reused.
			if _, err := c.Cluster.Version(t.Context()); err != nil {
				t.Fatal(err)
			}
			err := c.call(t.Context(), method, at("pools"), url.Values{"poolid": {"x"}}, nil)
			if !apierrors.IsLostResponse(err) || mutations.Load() != 1 {
				t.Errorf("sent %d times, error %v", mutations.Load(), err)
			}
			dropReads.Store(true)
			if _, err := c.Nodes.Version(t.Context(), "pve1"); err != nil || reads.Load() != 3 {
				t.Errorf("a read was made %d times (%v)", reads.Load()-1, err)
			}
		})
	}
}

func TestTruncatedResponse(t *testing.T) {
	t.Parallel()
	listener := newRecordedPVE(t)
	listener.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		connection, buffer, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		writeTruncated(buffer.Writer)
		_ = connection.Close()
	})
	err := listener.client(t).Pools.Create(t.Context(), "x", "")
	if !apierrors.IsLostResponse(err) {
		t.Errorf("truncated response to a mutation: got %v, want a lost response", err)
	}
	_, err = listener.client(t).Pools.List(t.Context())
	if !apierrors.IsUnavailable(err) || apierrors.IsLostResponse(err) {
		t.Errorf("truncated response to a read: got %v, want an unavailable error", err)
	}
}

func writeTruncated(w *bufio.Writer) {
	_, _ = w.WriteString("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{\"data\":")
	_ = w.Flush()
}

func TestCancelledBeforeAndAfterSending(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	returned := make(chan struct{})
	pve := newRecordedPVE(t)
	pve.on("POST /pools", reply{status: 200, data: "null", before: func() {
		cancel()
		<-returned
	}})
	c := pve.client(t)
	err := c.Pools.Create(ctx, "x", "")
	close(returned)
	if !apierrors.IsLostResponse(err) || !errors.Is(err, context.Canceled) {
		t.Errorf("canceled after sending: got %v, want a lost response that wraps context.Canceled", err)
	}
	err = c.Pools.Create(ctx, "x", "")
	if apierrors.IsLostResponse(err) || apierrors.IsUnavailable(err) || !errors.Is(err, context.Canceled) {
		t.Errorf("canceled before sending: got %v, want only context.Canceled", err)
	}
	if n := len(pve.calls()); n != 1 {
		t.Errorf("%d calls", n)
	}
}

func TestFailover(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t).on("GET /version", data(versionData)).on("POST /pools", data("null"))
	dead, deadToo := deadHost(t), deadHost(t)
	var asked []string
	c := pve.client(t, func(o *Options) {
		o.Endpoint, o.FallbackEndpoints = "https://"+dead, []string{"https://" + deadToo, pve.URL}
		o.Log = func(_ context.Context, _ string, fields map[string]any) {
			asked = append(asked, fields["endpoint"].(string))
		}
	})
	if err := c.Pools.Create(t.Context(), "x", ""); err != nil {
		t.Fatal(err)
	}
	live := strings.TrimPrefix(pve.URL, "https://")
	if want := []string{dead, deadToo, live}; !slices.Equal(asked, want) {
		t.Errorf("tried endpoints %q, want %q", asked, want)
	}
	if _, err := c.Cluster.Version(t.Context()); err != nil || len(asked) != 4 || asked[3] != live {
		t.Errorf("the next call tried %q (%v), want only the endpoint that responded", asked[3:], err)
	}
}

func TestAllEndpointsUnreachable(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t)
	first, second := deadHost(t), deadHost(t)
	c := pve.client(t, func(o *Options) {
		o.Endpoint, o.FallbackEndpoints = "https://"+first, []string{"https://" + second}
		o.Retry.MaxElapsed = time.Second
	})
	_, err := c.Cluster.Version(t.Context())
	if !apierrors.IsUnavailable(err) || !apierrors.CanResendChange(err) || !strings.Contains(err.Error(), first) || !strings.Contains(err.Error(), second) {
		t.Errorf("error %v", err)
	}
}

func TestLostMutationIsNotTriedElsewhere(t *testing.T) {
	t.Parallel()
	first, second := newRecordedPVE(t), newRecordedPVE(t)
	first.on("POST /pools", lost()).on("GET /version", lost())
	second.on("POST /pools", data("null")).on("GET /version", data(versionData))
	c := first.client(t, func(o *Options) {
		o.FallbackEndpoints = []string{second.URL}
		o.CAPEM = append(o.CAPEM, caPEM(second.Certificate())...)
	})
	if err := c.Pools.Create(t.Context(), "x", ""); !apierrors.IsLostResponse(err) || len(second.calls()) != 0 {
		t.Errorf("error %v, the other endpoint saw %q", err, second.calls())
	}
	if _, err := c.Cluster.Version(t.Context()); err != nil || first.count("GET /version") != 1 || second.count("GET /version") != 1 {
		t.Errorf("a lost read: %v, %q, %q", err, first.calls(), second.calls())
	}
}

func TestClusterIdentity(t *testing.T) {
	t.Parallel()
	const (
		alone   = `[{"online":1,"name":"pve1","level":"","local":1,"type":"node","ip":"10.99.0.1","nodeid":0,"id":"node/pve1"}]`
		cluster = `[{"type":"cluster","id":"cluster","name":"dc1","nodes":2,"quorate":"1","version":2},
			{"online":1,"name":"pve1","local":1,"type":"node","id":"node/pve1"},{"online":0,"name":"pve2","local":0,"type":"node","id":"node/pve2"}]`
	)
	tests := map[string]struct {
		status reply
		want   string
		fails  string
	}{
		"same cluster":                {data(cluster), "dc1", ""},
		"different cluster":           {data(cluster), "dc2", `belongs to cluster "dc1", not to "dc2"`},
		"standalone node":             {data(alone), "standalone:pve1", ""},
		"different standalone node":   {data(alone), "standalone:pve2", `"standalone:pve1"`},
		"node has joined the cluster": {data(cluster), "standalone:pve2", ""},
		"node is not in the cluster":  {data(cluster), "standalone:pve9", `"dc1"`},
		"status forbidden":            {failure(403, "Permission check failed (/, Sys.Audit)"), "dc1", "Sys.Audit on /"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pve := newRecordedPVE(t).on("GET /cluster/status", test.status).on("GET /version", data(versionData)).on("POST /pools", data("null"))
			c := pve.client(t, func(o *Options) { o.Cluster = test.want })
			err := c.Pools.Create(t.Context(), "x", "")
			if test.fails == "" {
				if err != nil || pve.count("POST /pools") != 1 {
					t.Errorf("%v, calls %q", err, pve.calls())
				}
				_, _ = c.Cluster.Version(t.Context())
				if n := pve.count("GET /cluster/status"); n != 1 {
					t.Errorf("checked %d times", n)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), test.fails) || pve.count("POST /pools") != 0 {
				t.Errorf("%v, calls %q", err, pve.calls())
			}
		})
	}
}

// TestEndpointIsLostWhileChecked checks that a mutation is sent elsewhere or later if the preceding
// cluster check fails, because none of it was sent.
func TestEndpointIsLostWhileChecked(t *testing.T) {
	t.Parallel()
	const check, cluster = "GET /cluster/status", `[{"type":"cluster","name":"dc1","quorate":1}]`
	for name, trouble := range map[string]reply{"lost response": lost(), "gateway error": failure(http.StatusServiceUnavailable, "Service Unavailable")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, second := newRecordedPVE(t), newRecordedPVE(t)
			first.on(check, trouble, trouble, data(cluster)).on("POST /pools", data("null"))
			second.on(check, data(cluster)).on("POST /pools", data("null"))
			elsewhere := first.client(t, func(o *Options) {
				o.Cluster, o.FallbackEndpoints = "dc1", []string{second.URL}
				o.CAPEM = append(o.CAPEM, caPEM(second.Certificate())...)
			})
			if err := elsewhere.Pools.Create(t.Context(), "x", ""); err != nil || second.count("POST /pools") != 1 || first.count("POST /pools") != 0 {
				t.Errorf("with a fallback: got %v, calls %q and %q; want one POST, to the fallback", err, first.calls(), second.calls())
			}
			alone := first.client(t, func(o *Options) { o.Cluster, o.Retry.MaxElapsed = "dc1", 1 })
			if err := alone.Pools.Create(t.Context(), "x", ""); !apierrors.CanResendChange(err) || !apierrors.IsUnavailable(err) || first.count("POST /pools") != 0 {
				t.Errorf("without a fallback: got %v, calls %q; want a retryable error and no POST", err, first.calls())
			}
			if err := alone.Pools.Create(t.Context(), "x", ""); err != nil || first.count("POST /pools") != 1 {
				t.Errorf("second attempt: got %v, calls %q; want one POST", err, first.calls())
			}
		})
	}
}

func TestRotatedSecret(t *testing.T) {
	t.Parallel()
	const renewed = "99999999-2222-3333-4444-555555555555"
	file := filepath.Join(t.TempDir(), "secret")
	write := func(secret string) {
		if err := os.WriteFile(file, []byte(secret+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(testSecret)
	pve := newRecordedPVE(t)
	pve.on("POST /pools", reply{status: 401, text: "Authentication failed!", before: func() { write(renewed) }}, data("null"), failure(401, "Authentication failed!"))
	c := pve.client(t, func(o *Options) { o.TokenSecret, o.TokenSecretFile = "", file })
	if err := c.Pools.Create(t.Context(), "x", "a comment"); err != nil {
		t.Fatal(err)
	}
	last := pve.last(t, "POST /pools")
	if !strings.HasSuffix(last.header.Get("Authorization"), renewed) || last.params.Get("comment") != "a comment" {
		t.Errorf("the second request had %v and %v", last.header.Get("Authorization"), last.params)
	}
	if err := c.Pools.Create(t.Context(), "y", ""); !apierrors.IsUnauthorized(err) || pve.count("POST /pools") != 3 {
		t.Errorf("an unchanged secret: %v after %d calls", err, pve.count("POST /pools"))
	}
	write(testSecret + "\nand a line more")
	if err := c.Pools.Create(t.Context(), "z", ""); !apierrors.IsUnauthorized(err) || pve.count("POST /pools") != 4 {
		t.Errorf("malformed secret file: got %v after %d calls, want status 401 after 4", err, pve.count("POST /pools"))
	}
}

func TestLogHidesSecrets(t *testing.T) {
	t.Parallel()
	const password = "correct horse battery"
	pve := newRecordedPVE(t).on("PUT /nodes/pve1/qemu/110/config", failure(500, "cannot set '"+password+"'"))
	var lines []string
	c := pve.client(t, func(o *Options) {
		o.Log = func(_ context.Context, msg string, fields map[string]any) {
			lines = append(lines, fmt.Sprint(msg, fields))
		}
	})
	err := c.VMs.Update(t.Context(), owned(110), ConfigUpdate{Set: map[string]string{"cipassword": password, "ciuser": "ops"}})
	all := strings.Join(append(lines, err.Error()), "\n")
	if strings.Contains(all, password) || strings.Contains(all, testSecret) {
		t.Errorf("the log or the error contains a secret: %s", all)
	}
	if len(lines) != 1 || !strings.Contains(lines[0], "ciuser:ops") || !strings.Contains(lines[0], "/nodes/pve1/qemu/110/config") {
		t.Errorf("got log %q, want one line with the path and ciuser", lines)
	}
}

// TestInvalidPathIsNotSent also checks that the call does not count as started.
func TestInvalidPathIsNotSent(t *testing.T) {
	t.Parallel()
	pve := newRecordedPVE(t)
	c := pve.client(t)
	_, err := c.Firewall.Options(t.Context(), FirewallScope{Kind: FirewallNode, Node: "pve1/qemu/101"})
	if want := `"pve1/qemu/101" is not a valid node name; no request was sent to Proxmox VE`; err == nil || err.Error() != want {
		t.Errorf("error %v, want %s", err, want)
	}
	err = c.Storage.Delete(t.Context(), "pve1", "seeds:iso/../x")
	if err == nil || apierrors.IsLostResponse(err) || apierrors.IsNotFound(err) {
		t.Errorf("error %v", err)
	}
	if calls := pve.calls(); len(calls) != 0 {
		t.Errorf("calls %q", calls)
	}
}
