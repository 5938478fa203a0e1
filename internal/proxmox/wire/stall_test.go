package wire

import (
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestSlowStorageIsReadOnceAtAStalledEndpoint matters because each copy of the read would occupy one of pvedaemon's three workers.
func TestSlowStorageIsReadOnceAtAStalledEndpoint(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var (
			sent, lost atomic.Int32
			options    Connection
		)
		options.setDefaults()
		known := &health{c: &Client{options: options}, targets: map[string]*target{}}
		stalls := &stallTransport{health: known, next: answering(func(req *http.Request) (*http.Response, error) {
			sent.Add(1)
			if trace := httptrace.ContextClientTrace(req.Context()); trace != nil {
				trace.GotConn(httptrace.GotConnInfo{})
			}
			delay := 20 * time.Second
			if lost.Add(-1) >= 0 {
				delay = time.Hour
			}
			select {
			case <-time.After(delay):
				return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
			case <-req.Context().Done():
				return nil, req.Context().Err()
			}
		})}
		read := func(path string, losses int32) int32 {
			sent.Store(0)
			lost.Store(losses)
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://pve1"+apiPrefix+path, nil)
			if err == nil {
				_, err = send(stalls, req)
			}
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			return sent.Load()
		}
		known.recordStall("pve1", silent)
		const content = "/nodes/pve1/storage/nfs/content"
		if got := read(content, 0); got != 1 {
			t.Errorf("the storage was read %d times", got)
		}
		known.recordStall("pve1", balanced)
		if got := read(content, 1); got < 2 {
			t.Error("the storage was read only once, although the endpoint is known to lose requests")
		}
	})
}
