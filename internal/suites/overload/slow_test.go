package overload

import (
	"net/http"
	"regexp"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

var listing = regexp.MustCompile(`^GET (/cluster/resources|/nodes/\w+/(qemu|lxc|tasks|storage|storage/[^/]+/content))$`)

func delayOf(c call) time.Duration {
	if listing.MatchString(c.route) {
		return 20 * time.Second
	}
	return 5 * time.Second
}

// renewed matches the reads that a cache or a permission of the gate repeats when it has expired.
var renewed = regexp.MustCompile(`^GET (/access/permissions|/storage|/nodes|/cluster/(resources|status|backup|replication|ha/.*)` +
	`|/nodes/\w+/(qemu|lxc|network|storage|storage/[^/]+/content|\w+/\d+/pending))$`)

// cacheTime is how long the provider keeps a list.
const cacheTime = 30 * time.Second

// slowly delays each call, and fails the test if a process has one in flight twice.
func (w *world) slowly() func(call) handler {
	var inFlight sync.Map
	return func(c call) handler {
		return func(nodes http.RoundTripper, req *http.Request) (*http.Response, error) {
			key := req.Method + " " + req.URL.RequestURI()
			if _, isCopy := inFlight.LoadOrStore(key, req); isCopy {
				w.t.Errorf("%s is in flight twice", key)
			}
			defer inFlight.CompareAndDelete(key, req)
			if c.route == "GET /version" {
				// A new process logs in. Only in a test do the reads of a plan that timed out outlive their process.
				defer inFlight.Clear()
			}
			return after(delayOf(c), http.RoundTripper.RoundTrip)(nodes, req)
		}
	}
}

func countRoutes(calls []call) map[string]int {
	counts := map[string]int{}
	for _, c := range calls {
		counts[c.route]++
	}
	return counts
}

func TestEveryCallIsSlow(t *testing.T) {
	t.Parallel()
	eachOperation(t, func(t *testing.T, op operation) {
		var usual map[string]int
		op.inWorld(t, func(w *world) {
			calls, _ := w.run(undisturbed)
			usual = countRoutes(calls)
		})
		op.inWorld(t, func(w *world) {
			began := time.Now()
			calls, said := w.run(w.slowly())
			renewals := int(time.Since(began) / cacheTime)
			w.wantDone(said)
			for route, count := range countRoutes(calls) {
				if more := count - usual[route]; more > renewals || more > 0 && !renewed.MatchString(route) {
					w.t.Errorf("%s was sent %d times, and usually %d times", route, count, usual[route])
				}
			}
		})
	})
}

func TestFailureOfASlowEndpointCausesNoCopies(t *testing.T) {
	t.Parallel()
	for route, fail := range map[string]handler{"GET /cluster/status": timeOut, "GET /cluster/resources": after(time.Minute, disconnect)} {
		named("vm/reboot").inWorld(t, func(w *world) {
			slowly := w.slowly()
			_, said := w.run(func(c call) handler {
				if c == (call{route: route}) {
					return fail
				}
				return slowly(c)
			})
			w.wantDone(said)
		})
	}
}

// While a node is offline, a check of the endpoint's quorum comes before each call.
func TestEveryCallIsSlowWhileAnotherNodeIsOffline(t *testing.T) {
	t.Parallel()
	named("vm/reboot").inWorld(t, func(w *world) {
		protocol.Must(w.t, w.Faults().NodeOffline("pve3"))
		_, said := w.run(w.slowly())
		w.wantDone(said)
	})
}
