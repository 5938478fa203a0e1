package overload

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestOnlyWhatAGuestNeedsKeepsItDown lets everything else time out for as long as the guest is down.
func TestOnlyWhatAGuestNeedsKeepsItDown(t *testing.T) {
	t.Parallel()
	for name, prefix := range map[string]string{"vm with HA/replacement": "GET /nodes/pve3/", "vm/reinstall": "GET /nodes/" + home + "/storage/shared-nfs/content"} {
		named(name).inWorld(t, func(w *world) {
			timeouts := 0
			_, said := w.run(func(c call) handler {
				if !strings.HasPrefix(c.route, prefix) || w.running() > 0 {
					return nil
				}
				timeouts++
				return timeOut
			})
			if w.wantDone(said); timeouts == 0 || timeouts > 4 {
				w.t.Errorf("%s: got %d timeouts, want one to four", name, timeouts)
			}
		})
	}
}

// Each guest that waits for a shared read would otherwise send it again, and stay down meanwhile.
func TestSharedReadOfACheckIsNotRepeated(t *testing.T) {
	t.Parallel()
	named("container/replacement").inWorld(t, func(w *world) {
		reads, timeouts := 0, 0
		_, said := w.run(func(c call) handler {
			if c.route != "GET /nodes/"+home+"/network" {
				return nil
			}
			if reads++; reads == 1 { // The plan's.
				return nil
			}
			if w.running() == 0 {
				timeouts++
			}
			return timeOut
		})
		if w.wantDone(said); timeouts != 2 {
			w.t.Errorf("got %d timeouts, want the two attempts of one read", timeouts)
		}
	})
}

func TestApplyStopsWaitingWhenTheHungNodeGoesOffline(t *testing.T) {
	t.Parallel()
	named("container/volume move").inWorld(t, func(w *world) {
		hang := sync.OnceFunc(func() {
			protocol.Must(w.t, w.Faults().NodeFreeze(home))
			time.AfterFunc(hangTime, func() { protocol.Must(w.t, w.Faults().NodeOffline(home)) })
		})
		calls, said := w.run(func(c call) handler {
			if strings.HasSuffix(c.route, "/pending") && w.running() == 0 {
				hang()
			}
			return nil
		})
		said.Errors().WantContains(w.t, "cannot be reached")
		said.WantContains(w.t, "left stopped")
		if probes := countRoutes(calls)[http.MethodGet+" /nodes/"+home+"/version"]; probes < 2 || probes > int(hangTime/proxyWait) {
			w.t.Errorf("the node was probed %d times", probes)
		}
	})
}

// timingOut lets each read of the guest's node time out whose path matches.
func timingOut(pattern string) func(call) handler {
	route := regexp.MustCompile("^GET /nodes/" + home + "/(" + pattern + ")$")
	return func(c call) handler {
		if route.MatchString(c.route) {
			return timeOut
		}
		return nil
	}
}

func TestRefreshKeepsTheStateIfOnlyTheDaemonHangs(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"vm/reinstall", "container/reinstall"} {
		named(name).inWorld(t, func(w *world) {
			w.step = protocol.Step{Config: w.before}
			_, said := w.run(timingOut("qemu|lxc|replication|storage.*|.*/status/current"))
			said.Warnings().WantContains(w.t, "its resources are not refreshed")
			w.wantDone(said)
		})
	}
}

func TestRollingUpdateNeedsNoListOfGuests(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"vm/reinstall", "container/reinstall"} {
		op := named(name)
		op.before, op.step.Config = op.before.With(t, "rolling_update.group", "web"), op.step.Config.With(t, "rolling_update.group", "web")
		op.inWorld(t, func(w *world) {
			other := named("container/reinstall").before.With(w.t, "rolling_update.group", "web").With(w.t, "hostname", "other").With(w.t, "vmid", 20050)
			member := w.Manage(w.t, "proxmox_container")
			created := member.Apply(w.t, other)
			time.Sleep(time.Minute)
			_, said := w.run(timingOut("lxc"))
			w.wantDone(slices.Concat(created, said, member.Run(w.t, protocol.Step{}).Diagnostics()))
		})
	}
}
