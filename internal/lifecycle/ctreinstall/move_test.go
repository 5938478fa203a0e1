package ctreinstall

import (
	"errors"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// between runs a function once, between the reads of the two containers.
type between struct {
	next http.RoundTripper
	vmid int
	do   func()
}

func (b *between) RoundTrip(req *http.Request) (*http.Response, error) {
	if do := b.do; do != nil && strings.Contains(req.URL.Path, "/lxc/"+strconv.Itoa(b.vmid)+"/") {
		b.do = nil
		do()
	}
	return b.next.RoundTrip(req)
}

// pair creates two managed containers. The second has the given mount points.
func pair(t *testing.T, c *proxmox.Client, mounts map[string]string) (proxmox.Guest, proxmox.Guest) {
	t.Helper()
	from := database(t, c)
	_, err := lifecycle.Power(t.Context(), c, from, nil, lifecycle.PowerStopped, lifecycle.PowerOptions{})
	pvetest.NoError(t, err)
	settings := map[string]string{"rootfs": "local-lvm:8"}
	maps.Copy(settings, mounts)
	created, err := lifecycle.CreateContainer(t.Context(), c, lifecycle.ContainerSpec{Node: "pve1", Template: pvetest.OldTemplate, Name: "holder", UID: records.NewUID(), Settings: settings})
	pvetest.NoError(t, err)
	return from, created.Guest
}

// TestMoveVolume_acceptsConcurrentMove has another client move the volume between the two reads, so that both
// containers appear to have it.
func TestMoveVolume_acceptsConcurrentMove(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	from, to := pair(t, c, nil)
	content := lab.Contents(from.VMID)["mp0"]

	late := clienttest.OnLab(t, lab, func(next http.RoundTripper) http.RoundTripper {
		return &between{next: next, vmid: to.VMID, do: func() { pvetest.NoError(t, moveVolume(t.Context(), c, from, to, "mp0", false)) }}
	})
	pvetest.NoError(t, moveVolume(t.Context(), late, from, to, "mp0", false))
	if got := lab.Contents(to.VMID)["mp0"]; got != content || content == "" {
		t.Errorf("the target has %q, want %q", got, content)
	}
	if moves := movesOf(lab); moves != 1 {
		t.Errorf("got %d moves, want 1", moves)
	}
}

// TestMoveVolume_rejectsOccupiedSlot checks that a volume is not moved into an occupied slot.
func TestMoveVolume_rejectsOccupiedSlot(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	from, to := pair(t, c, map[string]string{"mp0": "local-lvm:1,mp=/other"})
	if err := moveVolume(t.Context(), c, from, to, "mp0", false); err == nil || !strings.Contains(err.Error(), "already has another volume in that slot") {
		t.Errorf("got %v", err)
	}
	if err := moveVolume(t.Context(), c, from, to, "mp7", false); err == nil || !strings.Contains(err.Error(), "is in neither") {
		t.Errorf("got %v", err)
	}
	if moves := movesOf(lab); moves != 0 {
		t.Errorf("got %d moves, want 0", moves)
	}
}

// TestMoveVolume_rejectsProtectedContainer checks that nothing is moved from or to a protected container. PVE would
// remove the volume from one and not add it to the other.
func TestMoveVolume_rejectsProtectedContainer(t *testing.T) {
	t.Parallel()
	lab := clienttest.StartLab(t, "9.2")
	c := clienttest.OnLab(t, lab)
	from, to := pair(t, c, nil)
	content := lab.Contents(from.VMID)["mp0"]
	protect := func(guest proxmox.Guest, value string) {
		_, err := lifecycle.Configure(t.Context(), c, guest, nil, func(*guestconfig.Config) (proxmox.ConfigUpdate, error) {
			return proxmox.ConfigUpdate{Set: map[string]string{"protection": value}}, nil
		})
		pvetest.NoError(t, err)
	}
	for _, guest := range []proxmox.Guest{from, to} {
		protect(guest, "1")
		if err := moveVolume(t.Context(), c, from, to, "mp0", false); !errors.Is(err, errProtectedMove) {
			t.Errorf("%s is protected: %v", guest, err)
		}
		protect(guest, "0")
	}
	if moves := movesOf(lab); moves != 0 || lab.Contents(from.VMID)["mp0"] != content || content == "" {
		t.Errorf("got %d moves and %v in the source, want no move and mp0 unchanged", moves, lab.Contents(from.VMID))
	}

	// The digest catches protection that is enabled after the read.
	late := clienttest.OnLab(t, lab, func(next http.RoundTripper) http.RoundTripper {
		return &beforeRequest{next: next, when: isMove, do: func() { protect(to, "1") }}
	})
	if err := moveVolume(t.Context(), late, from, to, "mp0", false); !errors.Is(err, errProtectedMove) || lab.Contents(from.VMID)["mp0"] != content {
		t.Errorf("protected meanwhile: got %v and %v in the source, want errProtectedMove and mp0 unchanged", err, lab.Contents(from.VMID))
	}
}

func isMove(req *http.Request) bool { return strings.HasSuffix(req.URL.Path, "/move_volume") }

func movesOf(lab *pvelab.Lab) int {
	return lab.Counters().Snapshot().Requests["POST /nodes/{node}/lxc/{vmid}/move_volume"]
}

func TestMoveVolume_acceptsFinishedMoveToProtectedContainer(t *testing.T) {
	t.Parallel()
	cluster := clienttest.NewCluster()
	addContainer(cluster, "pve1", 151, "holder", keys{"description": markerLine(151)})
	addContainer(cluster, "pve1", 150, "db", keys{"description": markerLine(150), "protection": "1", "mp0": "tank:subvol-150-disk-1,mp=/data"})
	holder := listedGuest
	holder.VMID = 151
	pvetest.NoError(t, moveVolume(t.Context(), cluster.Client(t), holder, listedGuest, "mp0", false))
}

// TestMoveVolume_awaitsRunningMove has a killed run's move, during which neither container has the volume. The
// first list of tasks does not have it yet.
func TestMoveVolume_awaitsRunningMove(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"150-mp0>151-mp0", "151-mp0>150-mp0"} {
		cluster, holder := clienttest.NewCluster(), listedGuest
		holder.VMID = 151
		addContainer(cluster, "pve1", 150, "db", keys{"description": markerLine(150)})
		target := addContainer(cluster, "pve1", 151, "holder", nil)
		var polls atomic.Int32
		cluster["/nodes/pve1/tasks"] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			var running []clienttest.Entry
			if polls.Add(1) > 1 {
				running = append(running, clienttest.Entry{"upid": pvetest.UPIDOf("move_volume", id), "type": "move_volume", "id": id})
			}
			pvetest.Respond(w, pvetest.On("").Data(running))
		})
		cluster[target] = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			settings := keys{"hostname": "holder", "digest": "d1", "description": markerLine(151)}
			if polls.Load() > 3 {
				settings["mp0"] = "tank:subvol-151-disk-1,mp=/data"
			}
			pvetest.Respond(w, pvetest.On("").Data(pvetest.PendingOf(settings)))
		})
		if err := moveVolume(t.Context(), cluster.Client(t), listedGuest, holder, "mp0", false); err != nil {
			t.Errorf("during the task %s: %v", id, err)
		}
	}
}
