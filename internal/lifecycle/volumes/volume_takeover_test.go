package volumes

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

// describeHolder replaces the holder's notes with a line about its volume, and a marker.
func (l volumeLab) describeHolder(line records.Volume, isUnfinished bool) {
	l.t.Helper()
	line.Slot = "scsi0"
	l.do("PUT", holderPath+"/config", "description", line.String()+"\n"+records.Marker{UID: l.v.Holder.UID, VMID: 20000, Creating: isUnfinished}.String())
}

var neverAttached = records.Volume{Name: "data", User: records.NeverAttached}

func isWriteToHolder(req *http.Request) bool {
	return req.Method != http.MethodGet && strings.HasSuffix(req.URL.Path, holderPath+"/config")
}

// TestInterruptedVolumeIsReusedOnlyIfNobodyHasUsedIt lets a run find the unfinished holder of a volume with its name.
func TestInterruptedVolumeIsReusedOnlyIfNobodyHasUsedIt(t *testing.T) {
	t.Parallel()
	const reused, deleted, untouched = "reused", "deleted", "untouched"
	for name, test := range map[string]struct {
		change  func(*VolumeSpec)
		prepare func(volumeLab)
		want    string
	}{
		"it fits":                {want: reused},
		"any format will do":     {change: func(s *VolumeSpec) { s.Format = "" }, want: reused},
		"it has lost its guards": {prepare: func(l volumeLab) { l.do("PUT", holderPath+"/config", "delete", "machine,usb0,protection") }, want: reused},
		"the response is lost": {prepare: func(l volumeLab) {
			labtest.Inject(l.t, l.Lab, pvelab.Fault{Method: http.MethodPut, Path: holderPath + "/config", Drop: pvelab.DropAfter})
		}, want: reused},
		"it cannot be read at first": {prepare: func(l volumeLab) {
			labtest.Inject(l.t, l.Lab, pvelab.Fault{Path: holderPath + "/pending", Status: http.StatusInternalServerError, Text: "not now"})
		}, want: reused},
		"another node":              {change: func(s *VolumeSpec) { s.Node = "pve2" }, want: deleted},
		"another storage":           {change: func(s *VolumeSpec) { s.Storage, s.Format = "local-lvm", "" }, want: deleted},
		"another format":            {change: func(s *VolumeSpec) { s.Format = "raw" }, want: deleted},
		"a VM has it attached":      {prepare: func(l volumeLab) { l.addGuest("pve1", "qemu", 100, "scsi1", l.v.ID()) }, want: untouched},
		"a VM had it attached":      {prepare: func(l volumeLab) { l.describeHolder(records.Volume{Name: "data", User: "20007"}, true) }, change: func(s *VolumeSpec) { s.Size *= 2 }, want: untouched},
		"its line has another name": {prepare: func(l volumeLab) { l.describeHolder(records.Volume{Name: "logs", User: records.NeverAttached}, true) }, want: untouched},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, spec := newVolumeLab(t, "shared-nfs"), VolumeSpec{Name: "data", Node: "pve1", Storage: "shared-nfs", Format: "qcow2", Size: 1 << 30}
			data := l.Contents(20000)["scsi0"]
			l.describeHolder(neverAttached, true)
			if test.prepare != nil {
				test.prepare(l)
			}
			if test.change != nil {
				test.change(&spec)
			}
			v, _, err := CreateVolume(t.Context(), l.run(), spec)
			got := deleted
			if l.Contents(20000)["scsi0"] == data {
				got = reused
				if marker, _ := l.config(20000).Marker(); marker.UID == l.v.Holder.UID {
					got = untouched
				}
			}
			if got != test.want || errors.As(err, new(*lifecycle.UnfinishedError)) != (got == untouched) {
				t.Fatalf("the volume is %s, want %s: %v", got, test.want, err)
			}
			if got != untouched {
				pvetest.NoError(t, err)
				held, err := LookUpVolume(t.Context(), l.run(), v.ID())
				pvetest.NoError(t, err)
				if state, err := ReadVolume(t.Context(), l.run(), held); err != nil || !state.Secured || !spec.fits(held) || held.Holder.UID != v.Holder.UID {
					t.Errorf("got the holder %v: %v", held.config.Current, err)
				}
			}
		})
	}
}

// TestTakeoverYieldsToAnotherRun changes the holder of an interrupted volume just before a run takes it over.
func TestTakeoverYieldsToAnotherRun(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		meanwhile func(volumeLab)
		says      string
	}{
		"it is finished": {func(l volumeLab) { l.describeHolder(neverAttached, false) }, "another run finished or attached"},
		"it is attached": {func(l volumeLab) { l.describeHolder(records.Volume{Name: "data", User: "20007"}, true) }, "another run finished or attached"},
		"it is taken over": {func(l volumeLab) {
			l.v.Holder.UID = records.NewUID()
			l.describeHolder(neverAttached, false)
		}, "20000"},
		"it is destroyed": {func(l volumeLab) {
			l.do("PUT", holderPath+"/config", "protection", "0")
			l.do("DELETE", holderPath)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newVolumeLab(t, "local-lvm")
			l.describeHolder(neverAttached, true)
			// The search for the volume's users ends with this VM's snapshots.
			last := l.addGuest("pve1", "qemu", 100) + "/snapshot"
			c := l.runUntil(func(req *http.Request) bool { return strings.HasSuffix(req.URL.Path, last) }, func() { test.meanwhile(l) })
			_, _, err := CreateVolume(t.Context(), c, dataVolume)
			wantOutcome(t, err, test.says)
			if guests := clienttest.Remaining(t, l.run()); len(guests) != 2 {
				t.Errorf("got the guests %v, want VM 100 and one holder", guests)
			}
		})
	}
}

// TestHolderThatIsBeingDestroyedIsNotTakenOver lets the takeover read the last moment of a destroy, in which the
// configuration has only its lock.
func TestHolderThatIsBeingDestroyedIsNotTakenOver(t *testing.T) {
	t.Parallel()
	l := newVolumeLab(t, "local-lvm")
	l.describeHolder(neverAttached, true)
	l.do("PUT", holderPath+"/config", "protection", "0")
	last, data := l.addGuest("pve1", "qemu", 100)+"/snapshot", l.Contents(20000)["scsi0"]
	var hasSearched, isDestroyed atomic.Bool
	c := clienttest.OnLab(t, l.Lab, func(next http.RoundTripper) http.RoundTripper {
		return transportFunc(func(req *http.Request) (*http.Response, error) {
			hasSearched.CompareAndSwap(false, strings.HasSuffix(req.URL.Path, last))
			if !hasSearched.Load() || !strings.HasSuffix(req.URL.Path, holderPath+"/pending") || isDestroyed.Swap(true) {
				return next.RoundTrip(req)
			}
			l.do("DELETE", holderPath)
			stub := httptest.NewRecorder()
			pvetest.Respond(stub, pvetest.On("").Data(pvetest.PendingOf(settings{"lock": "destroyed"})))
			return stub.Result(), nil
		})
	})
	if v := volumeIn(t, c, dataVolume); !v.Secured || l.Contents(v.Holder.VMID)["scsi0"] == data {
		t.Errorf("got %+v, want a new volume", v)
	}
}

// TestVolumesOfOneRunDoNotTakeEachOtherOver creates a second volume with the same name while the first is unfinished.
func TestVolumesOfOneRunDoNotTakeEachOtherOver(t *testing.T) {
	t.Parallel()
	l := volumeLab{Lab: clienttest.StartLab(t, "9.2"), t: t}
	var c *proxmox.Client
	var second HeldVolume
	c = l.runUntil(isWriteToHolder, func() { second = volumeIn(t, c, dataVolume) })
	if first := volumeIn(t, c, dataVolume); first.ID() == second.ID() {
		t.Errorf("both got %s", first.ID())
	}
}

func TestVolumeIsFinishedWithoutATemporaryDirectory(t *testing.T) {
	t.Parallel()
	c := clienttest.Fake(t, pvetest.Play(t), func(o *proxmox.Options) { o.Notes.TempDir, o.Notes.DataDir = os.DevNull, os.DevNull })
	pvetest.NoError(t, withReceipt(c, pvetest.UIDA, func() error { return nil }))
}

// TestOnlyOneRunGetsANewVolume lets another run take the receipt, as it does to take the volume over.
func TestOnlyOneRunGetsANewVolume(t *testing.T) {
	t.Parallel()
	l := volumeLab{Lab: clienttest.StartLab(t, "9.2"), t: t}
	c := l.runUntil(isWriteToHolder, func() {
		marker, _ := l.config(20000).Marker()
		takeReceipt(l.run(), marker.UID)
	})
	_, _, err := CreateVolume(t.Context(), c, dataVolume)
	wantOutcome(t, err, "another run took over the new volume")
}

func TestHoldersOutsideTheRangeOrWithoutAMarkerAreLeftAlone(t *testing.T) {
	t.Parallel()
	l := volumeLab{Lab: clienttest.StartLab(t, "9.2"), t: t}
	line, name := records.Volume{Slot: "scsi0", Name: "data", User: records.NeverAttached}.String()+"\n", records.VolumeHolderName("data")
	unfinished := records.Marker{UID: pvetest.UIDA, VMID: 100, Creating: true}.String()
	for _, vmid := range []int{100, 20000} {
		l.addGuest("pve1", "qemu", vmid, "name", name, "scsi0", "local-lvm:1", "description", line+unfinished)
	}
	if v, warnings, err := CreateVolume(t.Context(), l.run(), dataVolume); err != nil || len(warnings) > 0 || v.Holder.VMID != 20001 {
		t.Errorf("got %s with the warnings %q: %v", v.ID(), warnings, err)
	}
}

func TestDeleteVolumeKeepsTheRestOfItsHolder(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		prepare func(volumeLab)
		says    string
	}{
		"an operator's disk": {prepare: func(l volumeLab) { l.do("PUT", holderPath+"/config", "scsi1", "local-lvm:1") }},
		"the destroy fails": {func(l volumeLab) {
			labtest.InjectTask(l.t, l.Lab, pvelab.TaskFault{Type: "qmdestroy", Exit: "not now"})
		}, "not now"},
		"the deletion fails beside another volume": {func(l volumeLab) {
			l.do("PUT", holderPath+"/config", "scsi1", "local-lvm:1")
			pvetest.NoError(l.t, SecureVolume(l.t.Context(), l.run(), OwnDisks(l.config(20000))[1], "logs"))
			labtest.Inject(l.t, l.Lab, pvelab.Fault{Method: http.MethodPost, Path: holderPath + "/config", Status: http.StatusInternalServerError, Text: "not now"})
		}, "not now"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newVolumeLab(t, "local-lvm")
			test.prepare(l)
			wantOutcome(t, DeleteVolume(t.Context(), l.run(), l.v), test.says)
			config := l.config(20000)
			v, _ := FindVolume(config, l.v.ID(), "")
			if isKept := test.says != ""; !HoldsVolumes(config) || !lifecycle.IsProtected(config) || l.has(l.v.ID()) != isKept || v.Secured != isKept {
				t.Errorf("the holder has %v, and the volume exists: %t", config.Current, l.has(l.v.ID()))
			}
		})
	}
}

// TestVolumeThatOutlivesItsHolderIsReported checks that the error does not say that the holder is gone, which would
// count as a deleted volume.
func TestVolumeThatOutlivesItsHolderIsReported(t *testing.T) {
	t.Parallel()
	l := newVolumeLab(t, "shared-nfs")
	labtest.InjectStorageLock(t, l.Lab, pvelab.StorageLockFault{Task: "qmdestroy"})
	labtest.Inject(t, l.Lab, pvelab.Fault{Method: http.MethodPost, Path: "/nodes/pve1/qemu", Status: http.StatusInternalServerError, Text: "not now", Times: -1})
	err := DeleteVolume(t.Context(), l.run(), l.v)
	if !errors.As(err, new(*lifecycle.LeftoverError)) || errors.As(err, new(*proxmox.OwnershipError)) {
		t.Errorf("got %v, want only a leftover volume", err)
	}
}
