package pvelab

import (
	"errors"
	"net/http"
	"strings"
	"testing"
)

func TestShortcutLeavesToTheNetworkWhatDependsOnIt(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*Lab, *http.Request) error{
		"ordinary": nil,
		"other host": func(_ *Lab, req *http.Request) error {
			req.URL.Host = "localhost:" + req.URL.Port()
			return nil
		},
		"upload": func(_ *Lab, req *http.Request) error {
			req.Header.Set("Content-Type", "multipart/form-data; boundary=x")
			return nil
		},
		"fault": func(l *Lab, _ *http.Request) error {
			_, err := l.Faults().Add(Fault{Path: "/version", Drop: DropAfter})
			return err
		},
		"offline": func(l *Lab, _ *http.Request) error { return l.Faults().NodeOffline("pve2") },
		"frozen":  func(l *Lab, _ *http.Request) error { return l.Faults().NodeFreeze("pve2") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := startLab(t, Options{})
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, l.NodeURL("pve2")+"/api2/json/pools", strings.NewReader("poolid=a"))
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Authorization", "PVEAPIToken=root@pam!tok=secret")
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			if prepare != nil {
				if err := prepare(l, req); err != nil {
					t.Fatal(err)
				}
			}

			resp, err := l.Shortcut().RoundTrip(req)
			count := l.Counters().Snapshot()
			switch {
			case prepare != nil:
				if !errors.Is(err, http.ErrSkipAltProtocol) || count.Total != 0 {
					t.Errorf("the error is %v after %d calls, want the request left to the network", err, count.Total)
				}
			case err != nil || resp.StatusCode != http.StatusOK:
				t.Errorf("the response is %v, %v", resp, err)
			case count.Total != 1 || count.Connections != 0 || count.BytesIn == 0 || count.BytesOut == 0:
				t.Errorf("the lab counts %+v, want one call with its bytes, and no connection", count)
			}
		})
	}
}

// A client's background requests may outlast its test. If one started a worker, Close could panic while it waits.
func TestClosedLabRejectsInProcessRequests(t *testing.T) {
	t.Parallel()
	l, err := New(Options{})
	if err != nil {
		t.Fatal(err)
	}
	transport := l.StartInProcess()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://pve1:8006/api2/json/version", nil)
	if err = errors.Join(err, l.Close()); err != nil {
		t.Fatal(err)
	}
	resp, err := transport.RoundTrip(req)
	if err == nil {
		_ = resp.Body.Close()
	}
	if calls := l.Counters().Snapshot().Total; err == nil || calls != 0 {
		t.Errorf("the error is %v after %d calls, want an error and no call", err, calls)
	}
}
