package main

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
	"terraform-provider-proxmox/pvelab"
)

// taskStarts records the moments of the requests that create or destroy a guest.
type taskStarts struct {
	next    http.RoundTripper
	mu      sync.Mutex
	moments map[int64]bool
}

// RoundTrip implements [http.RoundTripper].
func (s *taskStarts) RoundTrip(req *http.Request) (*http.Response, error) {
	creates := strings.HasSuffix(req.URL.Path, "/clone") || strings.HasSuffix(req.URL.Path, "/lxc")
	if req.Method == http.MethodDelete || (req.Method == http.MethodPost && creates) {
		s.mu.Lock()
		s.moments[time.Now().UnixNano()] = true
		s.mu.Unlock()
	}
	return s.next.RoundTrip(req)
}

// A task that finds the lock of a shared storage taken sleeps for a second. The lock of any other storage has no such pause.
func TestTasksOnASharedStorageStartApart(t *testing.T) {
	t.Parallel()
	const guests = 4
	container := func(storage string) protocol.Object {
		return protocol.Object{"template": "local:vztmpl/debian-13-standard_13.1-2_amd64.tar.zst", "root_volume": protocol.Object{"storage": storage}}
	}
	for name, row := range map[string]struct {
		resource string
		source   protocol.Object
		moments  int
	}{
		"linked clones on a shared storage": {"proxmox_vm", protocol.Object{"template": 9000, "linked_clone": true}, guests},
		"full clones to a shared storage":   {"proxmox_vm", protocol.Object{"template": 9001, "storage": "shared-nfs"}, guests},
		"full clones to a local storage":    {"proxmox_vm", protocol.Object{"template": 9000, "storage": "local-lvm"}, 1},
		"containers on a shared storage":    {"proxmox_container", container("shared-nfs"), guests},
		"containers on a local storage":     {"proxmox_container", container("local-lvm"), 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				settings := protocol.Object{"vmid_range": protocol.Object{"first": 20000, "last": 20099}}
				lab := protocol.NewLabOf(t, pvelab.Options{Speed: 1}, provider.New("test")(), "full", settings)
				starts := &taskStarts{}
				lab.Intercept(func(nodes http.RoundTripper) http.RoundTripper { starts.next = nodes; return starts })
				var resources [guests]*protocol.Resource
				for i := range resources {
					resources[i] = lab.Manage(t, row.resource)
				}
				for _, verb := range []protocol.Verb{protocol.Create, protocol.Delete} {
					lab.NextRun(t)
					var plans [guests]*protocol.Saved
					for i, resource := range resources {
						var step protocol.Step
						if verb == protocol.Create {
							step.Config = protocol.Object{"vmid": 20000 + i, "node": "pve1", "power": "stopped"}
							maps.Copy(step.Config, row.source)
							if row.resource == "proxmox_vm" {
								step.Config["name"] = fmt.Sprint("guest-", i)
							}
						}
						plans[i] = resource.Save(t, step)
					}
					lab.NextRun(t)
					starts.moments = map[int64]bool{}
					var all sync.WaitGroup
					for _, plan := range plans {
						all.Go(func() {
							if plan.Verb != verb || len(plan.Apply(t).Errors()) != 0 {
								t.Errorf("the plan is %s: %s", plan.Verb, plan.Diagnostics())
							}
						})
					}
					all.Wait()
					if len(starts.moments) != row.moments {
						t.Errorf("%s: the tasks have started at %d moments, want %d", verb, len(starts.moments), row.moments)
					}
				}
			})
		})
	}
}
