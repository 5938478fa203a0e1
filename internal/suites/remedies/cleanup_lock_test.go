package remedies

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// lockTimeouts counts the responses which report that a call or a task has timed out on a guest's lock.
type lockTimeouts struct {
	nodes http.RoundTripper
	count atomic.Int32
}

func (l *lockTimeouts) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := l.nodes.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(resp.Body)
	resp.Body = io.NopCloser(strings.NewReader(string(body)))
	if strings.Contains(resp.Status+string(body), "t lock file") {
		l.count.Add(1)
	}
	return resp, err
}

func TestAStartAfterAStopAvoidsTheLockOfTheCleanup(t *testing.T) {
	t.Parallel()
	const usual, busy = 1500 * time.Millisecond, 2900 * time.Millisecond
	server := protocol.New(t, provider.New("test")())
	reinstall, restart, atOnce := set("reinstall.trigger", "2"), set("cpu.cores", 3), set("stop.shutdown_timeout", "0s")
	for _, test := range []struct {
		name, version string
		edit          action
		cleanup       time.Duration
		timesOut      bool
	}{
		{"reinstall", "9.2", reinstall, usual, false},
		{"reinstall after a hard stop", "9.2", do(reinstall, atOnce), usual, false},
		{"restart by a hard stop", "9.2", do(restart, atOnce), usual, false},
		{"reboot", "9.2", restart, busy, false},
		{"reinstall", "9.2", reinstall, busy, true},
		{"reinstall", "8.4", reinstall, usual, false},
	} {
		t.Run(fmt.Sprintf("%s on %s with a cleanup after %s", test.name, test.version, test.cleanup), func(t *testing.T) {
			protocol.OnFakeClock(t, func(t *testing.T) {
				lab := server.StartLab(t, pvelab.Options{Version: test.version}, "full", object{
					"vmid_range": object{"first": 20000, "last": 20099}, "defaults": object{"node": "pve1"},
				})
				var timeouts lockTimeouts
				lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { timeouts.nodes = nodes; return &timeouts })
				lab.Faults().DelayCleanup(test.cleanup)
				do(applied("reinstall.trigger", "1", "reboot", "auto", "wait_for", "agent"), test.edit, apply, applied("tags", list{"next"}), isSettled)(
					&user{t: t, subject: vm, lab: lab, managed: lab.Manage(t, vm.resource)})
				if changes := lab.PowerChanges(); len(changes) != 3 {
					t.Errorf("the power changes are %v, want a start, a stop and a start", changes)
				}
				if got := timeouts.count.Load(); got > 0 != test.timesOut {
					t.Errorf("%d responses report a timeout on the lock; want any: %t", got, test.timesOut)
				}
			})
		})
	}
}
