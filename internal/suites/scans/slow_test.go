package scans_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
)

// unrelatedRead matches the read of an unrelated guest's configuration or snapshots.
var unrelatedRead = regexp.MustCompile(`/(?:qemu|lxc)/30\d{3}/(pending|snapshot)$`)

// scanCounter delays each read of an unrelated guest, and counts them by their paths.
type scanCounter struct {
	next  http.RoundTripper
	delay time.Duration

	mu    sync.Mutex
	reads map[string]int
}

// slowScans makes each read of an unrelated guest take some time.
func (c cluster) slowScans(delay time.Duration) *scanCounter {
	counter := &scanCounter{delay: delay, reads: map[string]int{}}
	c.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
		counter.next = nodes
		return counter
	})
	return counter
}

// RoundTrip implements [http.RoundTripper].
func (s *scanCounter) RoundTrip(req *http.Request) (*http.Response, error) {
	if unrelatedRead.MatchString(req.URL.Path) {
		s.mu.Lock()
		s.reads[req.URL.Path]++
		s.mu.Unlock()
		time.Sleep(s.delay)
	}
	return s.next.RoundTrip(req)
}

// scans is how often the configuration, and the snapshots, of any one unrelated guest were read.
type scans struct{ configs, snapshots int }

// take returns the scans since the last call.
func (s *scanCounter) take() (most scans) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for path, reads := range s.reads {
		if strings.HasSuffix(path, "/pending") {
			most.configs = max(most.configs, reads)
		} else {
			most.snapshots = max(most.snapshots, reads)
		}
	}
	clear(s.reads)
	return most
}

func (c cluster) created(t *testing.T, resource string, config object) *protocol.Resource {
	t.Helper()
	r := c.Manage(t, resource)
	c.NextRun(t)
	if failed := r.Run(t, protocol.Step{Config: config}).Diagnostics().Errors(); len(failed) > 0 {
		t.Fatal(failed)
	}
	return r
}

var (
	sharedVolume = object{"name": "data", "node": "pve1", "storage": "shared-nfs", "size_gib": 1}
	stoppedVM    = object{"name": "db", "vmid": firstVMID + 1, "template": 9000, "storage": "shared-nfs", "power": "stopped"}
)

// TestSlowScanIsNotRepeated gives a scan 36 seconds, which is longer than any of its reads is cached.
func TestSlowScanIsNotRepeated(t *testing.T) {
	t.Parallel()
	const sharedID = "shared-nfs:20000/vm-20000-disk-0.qcow2"
	seed := object{"storage": "seeds", "user_data": "#!/bin/sh\n"}
	reinstalled := func(trigger string) object { return stoppedVM.With(t, "reinstall", object{"trigger": trigger}) }
	user := stoppedVM.With(t, "disks.scsi1", object{"volume": sharedID})
	for name, test := range map[string]struct {
		resource    string
		from        object
		step        protocol.Step
		plan, apply scans
	}{
		// The second scan of an apply is the one right before it deletes data.
		"move a volume":    {"proxmox_volume", sharedVolume, protocol.Step{Config: sharedVolume.With(t, "storage", "local-zfs")}, scans{1, 1}, scans{2, 1}},
		"grow a volume":    {"proxmox_volume", sharedVolume, protocol.Step{Config: sharedVolume.With(t, "size_gib", 2)}, scans{1, 0}, scans{1, 0}},
		"destroy a volume": {"proxmox_volume", sharedVolume, protocol.Step{}, scans{1, 1}, scans{1, 1}},
		"replace a volume": {"proxmox_volume", sharedVolume, protocol.Step{Config: sharedVolume, Replace: true}, scans{1, 1}, scans{1, 1}},
		"attach a volume":  {"proxmox_vm", stoppedVM, protocol.Step{Config: user}, scans{1, 1}, scans{1, 1}},
		"replace a VM":     {"proxmox_vm", stoppedVM, protocol.Step{Config: stoppedVM, Replace: true}, scans{1, 0}, scans{0, 0}},
		"reinstall a VM":   {"proxmox_vm", reinstalled("1"), protocol.Step{Config: reinstalled("2")}, scans{1, 0}, scans{2, 0}},
		"destroy a seed":   {"proxmox_seed_iso", seed, protocol.Step{}, scans{0, 0}, scans{1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			protocol.OnFakeClock(t, func(t *testing.T) {
				c := newCluster(t, 1, 90)
				if test.resource == "proxmox_vm" {
					c.created(t, "proxmox_volume", sharedVolume)
				}
				r := c.created(t, test.resource, test.from)
				counter := c.slowScans(3 * time.Second)
				var saved *protocol.Saved
				c.command(t, "plan", func(int) { saved = r.Save(t, test.step) })
				plan := counter.take()
				if saved.Verb == protocol.Refused {
					t.Fatal(saved.Planning)
				}
				c.command(t, "apply", func(int) {
					if failed := saved.Apply(t).Errors(); len(failed) > 0 {
						t.Error(failed)
					}
				})
				if apply := counter.take(); plan != test.plan || apply != test.apply {
					t.Errorf("the plan has the scans %+v and the apply %+v, want %+v and %+v", plan, apply, test.plan, test.apply)
				}
			})
		})
	}
}

func TestRollbackWithAVolumeScansOnce(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 1, 90)
		volume := c.created(t, "proxmox_volume", sharedVolume)
		c.created(t, "proxmox_vm", stoppedVM.With(t, "storage", "local-zfs").With(t, "disks.scsi1", object{"volume": volume.State["volume_id"]}))
		c.created(t, "proxmox_snapshot", object{"vmid": firstVMID + 1, "name": "before"})
		counter := c.slowScans(3 * time.Second)
		c.command(t, "rollback", func(int) {
			if _, said := c.InvokeAction(t, "proxmox_rollback", object{"vmid": firstVMID + 1, "snapshot": "before"}); len(said.Errors()) > 0 {
				t.Error(said)
			}
		})
		if got := counter.take(); got != (scans{configs: 1}) {
			t.Errorf("got the scans %+v, want one of the configurations", got)
		}
	})
}

// TestLongScanReachesTheLastGuest gives a scan more than the two minutes of a single shared read.
func TestLongScanReachesTheLastGuest(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		c := newCluster(t, 1, 360)
		vm := c.created(t, "proxmox_vm", stoppedVM)
		disk, _, _ := strings.Cut(fmt.Sprint(vm.State.At(t, "devices")["scsi0"]), ",")
		for vmid := 30357; vmid < 30360; vmid++ {
			protocol.Must(t, c.Hand.Call(t.Context(), http.MethodPut, fmt.Sprintf("/nodes/pve%d/qemu/%d/config", vmid%3+1, vmid), byhand.Params{"scsi0": disk}, nil))
		}
		c.slowScans(3 * time.Second)
		c.command(t, "plan", func(int) {
			vm.Save(t, protocol.Step{}).Planning.Errors().WantContains(t, "another guest uses its volumes", "30357", "30358", "30359")
		})
	})
}

// intercepted calls a function before each request.
type intercepted struct {
	next   http.RoundTripper
	before func(*http.Request)
}

// RoundTrip implements [http.RoundTripper].
func (i intercepted) RoundTrip(req *http.Request) (*http.Response, error) {
	i.before(req)
	return i.next.RoundTrip(req)
}

// TestGuestThatTakesAVolumeDuringItsMoveIsNoticed changes a guest after the checks, when the copy begins. The copy is
// done before the checks' scan would have expired.
func TestGuestThatTakesAVolumeDuringItsMoveIsNoticed(t *testing.T) {
	t.Parallel()
	type call struct {
		method, path string
		with         map[string]string
	}
	const source = "local-lvm:vm-20000-disk-0"
	attach := call{http.MethodPut, "/qemu/30000/config", map[string]string{"scsi1": source}}
	for name, calls := range map[string][]call{
		"a VM":        {attach},
		"a container": {{http.MethodPut, "/lxc/30100/config", map[string]string{"mp0": source + ",mp=/data"}}},
		"a new VM":    {{http.MethodPost, "/qemu", map[string]string{"vmid": "30101", "scsi1": source}}},
		"a snapshot": {
			attach,
			{http.MethodPost, "/qemu/30000/snapshot", map[string]string{"snapname": "old"}},
			{http.MethodPut, "/qemu/30000/config", map[string]string{"delete": "scsi1"}},
		},
	} {
		for _, delay := range []time.Duration{0, 3 * time.Second} {
			t.Run(fmt.Sprint(name, " after reads of ", delay), func(t *testing.T) {
				t.Parallel()
				protocol.OnFakeClock(t, func(t *testing.T) {
					c, config := newCluster(t, 1, 3), sharedVolume.With(t, "storage", "local-lvm")
					protocol.Must(t, c.Hand.Task(t.Context(), http.MethodPost, "/nodes/pve1/lxc", byhand.Params{"vmid": 30100, "ostemplate": containerTemplate, "rootfs": "local-lvm:1"}))
					volume := c.created(t, "proxmox_volume", config)
					c.slowScans(delay)
					c.Intercept(func(nodes http.RoundTripper) http.RoundTripper {
						return intercepted{nodes, func(req *http.Request) {
							if !strings.HasSuffix(req.URL.Path, "/move_disk") {
								return
							}
							for _, each := range calls {
								if _, err := c.Do(each.method, "/nodes/pve1"+each.path, each.with); err != nil {
									t.Error(err)
								}
							}
						}}
					})
					before := c.Volumes()
					c.NextRun(t)
					said := volume.Run(t, protocol.Step{Config: config.With(t, "storage", "local-zfs")}).Diagnostics()
					said.Errors().WantContains(t, "is in use by", "The volume is still "+source)
					if lost := c.LostSince(before); len(lost) > 0 {
						t.Errorf("%v is lost", lost)
					}
				})
			})
		}
	}
}
