package ctreinstall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// errKilled is the error of every request after a run was killed.
var errKilled = errors.New("killed")

// killPoint selects the request at which a run is killed.
type killPoint struct {
	at int
	// after lets PVE process the request, and drops the response.
	after bool
	// changes counts only the requests that change something.
	changes bool
}

// killer kills a run at its nth request, either before PVE receives it or after PVE responds.
type killer struct {
	killPoint

	next http.RoundTripper
	stop context.CancelFunc

	mu    sync.Mutex
	count int
	// call is the request that was hit, or "" if the run needed fewer.
	call string
}

func (k *killer) RoundTrip(req *http.Request) (*http.Response, error) {
	hit, over := k.counted(req)
	if !hit && !over {
		return k.next.RoundTrip(req)
	}
	if hit && k.after {
		if resp, err := k.next.RoundTrip(req); err == nil {
			_ = resp.Body.Close()
		}
	}
	k.stop()
	return nil, errKilled
}

// counted counts a request, and reports whether it is the one to hit and whether the run is already
// dead.
func (k *killer) counted(req *http.Request) (hit, over bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.call != "" {
		return false, true
	}
	if k.changes && req.Method == http.MethodGet {
		return false, false
	}
	if k.count++; k.count < k.at {
		return false, false
	}
	k.call = req.Method + " " + strings.TrimPrefix(req.URL.Path, "/api2/json")
	return true, false
}

// database creates a running container with two mount points, one of which is kept.
func database(t *testing.T, c *proxmox.Client) proxmox.Guest {
	t.Helper()
	created, err := lifecycle.CreateContainer(t.Context(), c, lifecycle.ContainerSpec{
		Node: "pve1", Template: pvetest.OldTemplate, Name: "db", UID: pvetest.UIDA, Source: "old",
		Settings: map[string]string{
			"rootfs": "local-lvm:8", "mp0": "local-lvm:100,mp=/data,backup=1", "mp1": "local-lvm:4,mp=/cache",
			"net0": "name=eth0,bridge=vmbr0,ip=dhcp",
		},
	})
	pvetest.NoError(t, err)
	_, err = c.Complete(t.Context(), created.Guest, nil)
	pvetest.NoError(t, err)
	_, err = lifecycle.Power(t.Context(), c, created.Guest, nil, lifecycle.PowerRunning, lifecycle.PowerOptions{})
	pvetest.NoError(t, err)
	return created.Guest
}

func rebuilt(guest proxmox.Guest) ReinstallSpec {
	return ReinstallSpec{
		Guest: guest, Keep: []string{"mp0"}, Power: lifecycle.PowerOptions{ShutdownTimeout: time.Minute, ForceStop: true},
		New: lifecycle.ContainerSpec{
			Template: pvetest.NewTemplate, Name: "db", Source: "new",
			Settings: map[string]string{"rootfs": "local-lvm:8", "mp1": "local-lvm:4,mp=/cache", "net0": "name=eth0,bridge=vmbr0,ip=dhcp"},
		},
	}
}

func TestReinstall(t *testing.T) {
	t.Parallel()

	labtest.EachVersion(t, func(t *testing.T, version string) {
		lab := clienttest.StartLab(t, version)
		c := clienttest.OnLab(t, lab)
		guest := database(t, c)
		before := lab.Contents(guest.VMID)
		spec := rebuilt(guest)
		spec.New.Settings["protection"] = "1" // The caller writes this once mp0 is back.
		done, err := reinstall(t.Context(), c, spec)
		pvetest.NoError(t, err)
		if done.Guest.VMID != guest.VMID || done.Guest.UID != pvetest.UIDA {
			t.Errorf("got %+v", done)
		}
		checkRebuilt(t, lab, c, guest, before, false)
	})
}

// checkRebuilt checks that the lab is in the state that a reinstall must leave.
func checkRebuilt(t *testing.T, lab *pvelab.Lab, c *proxmox.Client, guest proxmox.Guest, before map[string]string, stopped bool) {
	t.Helper()
	after := lab.Contents(guest.VMID)
	if after["mp0"] != before["mp0"] || after["mp0"] == "" {
		t.Errorf("mp0 contains %q, want %q as before", after["mp0"], before["mp0"])
	}
	for _, slot := range []string{"rootfs", "mp1"} {
		if after[slot] == before[slot] || after[slot] == "" {
			t.Errorf("%s was not rebuilt: %q", slot, after[slot])
		}
	}
	config, err := c.Containers.Pending(t.Context(), "pve1", guest.VMID)
	pvetest.NoError(t, err)
	if want := fmt.Sprintf("local-lvm:vm-%d-disk-", guest.VMID); !strings.HasPrefix(config.Get("mp0"), want) ||
		!strings.Contains(config.Get("mp0"), "mp=/data,backup=1,size=100G") {
		t.Errorf("mp0 is %s", config.Get("mp0"))
	}
	if marker, ok := config.Marker(); !ok || marker != (records.Marker{UID: pvetest.UIDA, VMID: guest.VMID, Creating: true, Progress: "new", Stopped: stopped}) {
		t.Errorf("its description is %q", config.Description())
	}
	if guests := clienttest.Remaining(t, c); len(guests) != 1 {
		t.Errorf("there are other guests left: %+v", guests)
	}
}

// TestReinstallKilled kills a reinstall before each request, and both before and after each request
// that changes something. The kept volume must always be in a container's configuration, and the
// next run must finish the job. The new container's marker records whether the old one was running.
func TestReinstallKilled(t *testing.T) {
	tier.Long(t)
	t.Parallel()

	for name, run := range map[string]struct {
		to      killPoint
		stopped bool
	}{
		"at each request":         {},
		"before a change":         {to: killPoint{changes: true}},
		"after a change":          {to: killPoint{changes: true, after: true}},
		"after a change, stopped": {to: killPoint{changes: true, after: true}, stopped: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var hit []string
			to := run.to
			for to.at = 1; ; to.at++ {
				call := killReinstall(t, to, run.stopped)
				if call == "" {
					break
				}
				hit = append(hit, call)
			}
			if to.changes && !slices.Equal(hit, reinstallCalls) {
				t.Errorf("killed at %q, want %q", hit, reinstallCalls)
			}
		})
	}
}

// reinstallCalls are the mutating requests of a reinstall.
var reinstallCalls = []string{
	"POST /nodes/pve1/lxc",
	"POST /nodes/pve1/lxc/20000/status/shutdown",
	"POST /nodes/pve1/lxc/20000/move_volume",
	"DELETE /nodes/pve1/lxc/20000",
	"POST /nodes/pve1/lxc",
	"POST /nodes/pve1/lxc/20001/move_volume",
	"DELETE /nodes/pve1/lxc/20001",
}

// killReinstall returns the request that was hit, or "" if the run needed fewer.
func killReinstall(t *testing.T, to killPoint, stopped bool) string {
	t.Helper()
	lab := clienttest.StartLab(t, "9.2")
	first := clienttest.OnLab(t, lab)
	guest := database(t, first)
	if stopped {
		_, err := lifecycle.Power(t.Context(), first, guest, nil, lifecycle.PowerStopped, lifecycle.PowerOptions{})
		pvetest.NoError(t, err)
	}
	before := lab.Contents(guest.VMID)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	k := &killer{killPoint: to, stop: cancel}
	killed := clienttest.OnLab(t, lab, func(next http.RoundTripper) http.RoundTripper {
		k.next = next
		return k
	})
	_, err := reinstall(ctx, killed, rebuilt(guest))
	if k.call == "" {
		pvetest.NoError(t, err)
		return ""
	}
	if !isInAContainer(lab, before["mp0"]) {
		t.Errorf("killed at %s: no container has the kept volume", k.call)
	}
	c := clienttest.OnLab(t, lab)
	if _, err := reinstall(t.Context(), c, rebuilt(guest)); err != nil {
		t.Errorf("killed at %s: the next run fails: %v", k.call, err)
	}
	checkRebuilt(t, lab, c, guest, before, stopped)
	if t.Failed() {
		t.Fatalf("killed at request %d, %s", k.at, k.call)
	}
	return k.call
}

// isInAContainer reports whether a managed container has a volume with these contents. The last task of a killed run
// may still move the volume to a container that was read before, so each container is read twice.
func isInAContainer(lab *pvelab.Lab, content string) bool {
	for range 2 {
		for vmid := 20000; vmid < 20010; vmid++ {
			if slices.Contains(slices.Collect(maps.Values(lab.Contents(vmid))), content) {
				return true
			}
		}
	}
	return false
}
