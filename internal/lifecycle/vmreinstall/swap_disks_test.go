package vmreinstall

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/clienttest"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/pvelab"
)

const vmPath = "/nodes/pve1/qemu/20000"

// swapLab is a lab with [reinstalledVM], which is stopped and has the disks oldRoot and oldData.
type swapLab struct {
	*pvelab.Lab

	t *testing.T
	c *proxmox.Client
}

func newSwapLab(t *testing.T) swapLab {
	t.Helper()
	lab := clienttest.StartLab(t, "9.2")
	clienttest.AsRoot(t, lab, "POST", "/nodes/pve1/qemu", "vmid", "20000", "scsi0", "local-lvm:1,discard=on", "scsi1", "local-lvm:1", "description", vmWith("", nil).Description())
	return swapLab{lab, t, clienttest.OnLab(t, lab)}
}

func (l swapLab) config() *guestconfig.Config {
	l.t.Helper()
	config, err := l.c.VMs.Pending(l.t.Context(), "pve1", reinstalledVM.VMID)
	pvetest.NoError(l.t, err)
	return config
}

func (l swapLab) record() Swap {
	l.t.Helper()
	swap, _ := SwapOf(l.config())
	return swap
}

func (l swapLab) edit(pairs ...string) {
	l.t.Helper()
	clienttest.AsRoot(l.t, l.Lab, "PUT", vmPath+"/config", pairs...)
}

// stage stages new disks of 2 GiB from a source, for a VM that was created from the source "a".
func (l swapLab) stage(source string, slots ...string) error {
	disks := bySlot{}
	for _, slot := range slots {
		disks[slot] = "local-lvm:2"
	}
	return StageDisks(l.t.Context(), l.c, reinstalledVM, nil, Swap{Source: source, From: "a"}, disks, nil)
}

// outgoing returns the fingerprints of the disks that a swap or its undo detaches.
func (l swapLab) outgoing(back bool) map[string]string {
	config := l.config()
	return ReadOutgoing(l.t.Context(), l.c, config, OutgoingSlots(config, back)).AfterStop(l.t.Context())
}

// swap stages new disks and swaps them in. The disk for scsi2 is an addition.
func (l swapLab) swap(source string, slots ...string) {
	l.t.Helper()
	pvetest.NoError(l.t, l.stage(source, slots...))
	added, err := codec.ParseDisk("local-lvm:base-9000-disk-1,size=2G")
	pvetest.NoError(l.t, err)
	pvetest.NoError(l.t, SwapDisks(l.t.Context(), l.c, reinstalledVM, l.outgoing(false), Additions{"scsi2": AsAddition(added)}, true))
}

// finish ends the reinstall as a later run does, which deletes only the proven disks.
func (l swapLab) finish(spared ...string) {
	l.t.Helper()
	unproven, err := Unproven(l.t.Context(), l.c, l.config())
	pvetest.NoError(l.t, err)
	returned, err := FinishSwap(l.t.Context(), l.c, reinstalledVM, nil, proxmox.AsUnused(l.record().Old...), append(unproven, spared...), records.Ending{})
	pvetest.NoError(l.t, err)
	if _, inProgress := SwapOf(returned); inProgress || !maps.Equal(returned.Volumes(), l.config().Volumes()) {
		l.t.Errorf("FinishSwap returns %v, but the VM has %v", returned.Current, l.config().Current)
	}
}

// wantVolumes checks the VM's volumes, and that no other disk is left on any storage.
func (l swapLab) wantVolumes(want bySlot) {
	l.t.Helper()
	if got := l.config().Volumes(); !maps.Equal(got, want) {
		l.t.Errorf("the VM has %v, want %v", got, want)
	}
	for _, volume := range l.Volumes() {
		if volume.Content == "images" && !slices.Contains(slices.Collect(maps.Values(want)), volume.ID) {
			l.t.Errorf("%s is left on its storage", volume.ID)
		}
	}
}

// wantNoWrite checks that a function changes nothing in PVE.
func (l swapLab) wantNoWrite(do func()) {
	l.t.Helper()
	before := l.Counters().Snapshot()
	do()
	if made := pvetest.Mutations(before, l.Counters().Snapshot()); len(made) > 0 {
		l.t.Errorf("got the changes %q, want none", made)
	}
}

func TestSwapDeletesTheOldDisksUnlessTheyAreSpared(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	l.swap("b", "scsi0", "scsi1")
	if got := l.config().Get("scsi0"); !strings.Contains(got, "discard=on") || !strings.Contains(got, "size=2G") {
		t.Errorf("scsi0 is %s, want the old options with the new size", got)
	}
	l.wantNoWrite(func() { l.swap("b", "scsi0", "scsi1") })
	l.finish(oldData)
	if config := l.config(); len(config.Unused()) != 1 || !config.RefersTo(oldData) || config.RefersTo(oldRoot) || Count(config) != 1 {
		t.Errorf("got the volumes %v after %d reinstalls, want only %s unused, after one", config.Volumes(), Count(config), oldData)
	}
	l.wantNoWrite(func() { l.finish() })
}

func TestSwapWithoutOriginalsCountsAsAReinstall(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	l.swap("b", "scsi2")
	l.finish()
	if got := Count(l.config()); got != 1 {
		t.Errorf("got %d reinstalls, want 1", got)
	}
}

func TestSwapBackLeavesTheVMAsItWas(t *testing.T) {
	t.Parallel()
	lose := func(l swapLab, drop pvelab.Drop) {
		labtest.Inject(l.t, l.Lab, pvelab.Fault{Method: http.MethodPut, Path: vmPath + "/config", Drop: drop})
	}
	for name, run := range map[string]func(swapLab){
		"after a swap": func(l swapLab) { l.swap("b", "scsi0", "scsi2") },
		"after two swaps": func(l swapLab) {
			l.swap("b", "scsi0", "scsi2")
			l.swap("c", "scsi0", "scsi2")
		},
		"an operator has attached one original again": func(l swapLab) {
			l.swap("b", "scsi0", "scsi1")
			replaced := l.config().Volumes()["scsi1"]
			l.edit("scsi1", oldData)
			l.edit("delete", lifecycle.UnusedSlotsOf(replaced)(l.config())[0])
		},
		"the response is lost": func(l swapLab) {
			l.swap("b", "scsi0")
			lose(l, pvelab.DropAfter)
		},
		"the request is lost": func(l swapLab) {
			l.swap("b", "scsi0")
			lose(l, pvelab.DropBefore)
		},
		"it is lost after a reinstall from the first source has begun": func(l swapLab) {
			l.swap("b", "scsi0")
			pvetest.NoError(l.t, l.stage("a", "scsi0"))
			_, err := DiscardStaged(l.t.Context(), l.c, reinstalledVM, nil, "")
			pvetest.NoError(l.t, err)
			lose(l, pvelab.DropBefore)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newSwapLab(t)
			before := l.Contents(reinstalledVM.VMID)
			run(l)
			pvetest.NoError(t, SwapBack(t.Context(), l.c, reinstalledVM, l.outgoing(true), nil, true))
			l.finish()
			l.wantVolumes(bySlot{"scsi0": oldRoot, "scsi1": oldData})
			if after := l.Contents(reinstalledVM.VMID); !maps.Equal(after, before) || Count(l.config()) != 0 {
				t.Errorf("the VM contains %v after %d reinstalls, want %v after none", after, Count(l.config()), before)
			}
		})
	}
}

func TestSwapBackKeepsAnOperatorsDisk(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	l.swap("b", "scsi0")
	l.edit("scsi0", "local-lvm:3")
	operators := l.config().Volumes()["scsi0"]
	pvetest.NoError(t, SwapBack(t.Context(), l.c, reinstalledVM, l.outgoing(true), nil, true))
	l.finish()
	if config := l.config(); config.Volumes()["scsi0"] != oldRoot || len(lifecycle.UnusedSlotsOf(operators)(config)) != 1 {
		t.Errorf("the VM has %v, want the original disk, and %s as an unused disk", config.Volumes(), operators)
	}
}

func TestSwapBackNeedsTheOriginals(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	l.swap("b", "scsi0", "scsi1")
	l.edit("delete", lifecycle.UnusedSlotsOf(oldData)(l.config())[0])
	l.wantNoWrite(func() {
		if err := SwapBack(t.Context(), l.c, reinstalledVM, nil, nil, true); !errors.Is(err, ErrCannotUndo) {
			t.Errorf("got %v, want ErrCannotUndo", err)
		}
	})
}

func TestStagingNeedsOldDisksThatCanBeDeleted(t *testing.T) {
	t.Parallel()
	snapshot := func(l swapLab) { clienttest.AsRoot(l.t, l.Lab, "POST", vmPath+"/snapshot", "snapname", "monday") }
	for name, test := range map[string]struct {
		prepare func(swapLab)
		says    string
	}{
		"protection": {func(l swapLab) { l.edit("protection", "1") }, lifecycle.ErrProtected.Error()},
		"a snapshot": {snapshot, "delete the snapshots monday first"},
		"a snapshot that is not the VM's parent": {func(l swapLab) {
			snapshot(l)
			clienttest.AsRoot(l.t, l.Lab, "POST", vmPath+"/snapshot", "snapname", "tuesday")
			clienttest.AsRoot(l.t, l.Lab, "POST", vmPath+"/snapshot/monday/rollback")
			clienttest.AsRoot(l.t, l.Lab, "DELETE", vmPath+"/snapshot/monday")
		}, "delete the snapshots tuesday first"},
		"snapshots that cannot be listed": {func(l swapLab) {
			snapshot(l)
			labtest.Inject(l.t, l.Lab, pvelab.Fault{Path: vmPath + "/snapshot", Status: http.StatusInternalServerError, Text: "not now"})
		}, "not now"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newSwapLab(t)
			test.prepare(l)
			l.wantNoWrite(func() {
				if err := l.stage("b", "scsi0"); err == nil || !strings.Contains(err.Error(), test.says) {
					t.Errorf("got %v, want %q", err, test.says)
				}
			})
		})
	}
}

// TestStagedDisksNeedAProof checks that no run accepts a new disk whose thin pool may have run full during the copy.
func TestStagedDisksNeedAProof(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	remove := labtest.Inject(t, l.Lab, pvelab.Fault{Path: "/nodes/pve1/storage", Status: http.StatusInternalServerError, Text: "not now", Times: -1})
	for _, run := range []string{"creates", "finds"} {
		if err := l.stage("b", "scsi0"); !errors.As(err, new(*proxmox.DamagedCopyError)) {
			t.Errorf("the run that %s the disk ends with %v", run, err)
		}
	}
	remove()
	l.wantNoWrite(func() { pvetest.NoError(t, l.stage("b", "scsi0")) })
}

func TestPoolThatWasFullEarlierDoesNotBlockStaging(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	l.Faults().FillStorage("local-lvm", true)
	if err := l.c.ProveCopy(t.Context(), proxmox.Copy{Node: "pve1", Storages: []string{"local-lvm"}}); err == nil {
		t.Fatal("the pool is not full")
	}
	l.Faults().FillStorage("local-lvm", false)
	pvetest.NoError(t, l.stage("b", "scsi0"))
}

func TestDiscardStagedDeletesOnlyUnwantedNewDisks(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		isRunning bool
		source    string
		replaced  []string
		left      []string
	}{
		"both are wanted":            {source: "b", replaced: []string{"scsi0", "scsi1"}, left: []string{"scsi0", "scsi1"}},
		"one is wanted":              {source: "b", replaced: []string{"scsi1"}, left: []string{"scsi1"}},
		"they have another source":   {source: "c", replaced: []string{"scsi0", "scsi1"}},
		"one pending disk is wanted": {isRunning: true, source: "b", replaced: []string{"scsi1"}, left: []string{"scsi1"}},
		"no pending disk is wanted":  {isRunning: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newSwapLab(t)
			l.edit("sata0", "local-lvm:1")
			if test.isRunning {
				clienttest.AsRoot(t, l.Lab, "POST", vmPath+"/status/start")
			}
			before := len(l.Volumes())
			pvetest.NoError(t, l.stage("b", "scsi0", "scsi1"))
			own, err := DiscardStaged(t.Context(), l.c, reinstalledVM, nil, test.source, test.replaced...)
			pvetest.NoError(t, err)
			left := slices.Sorted(maps.Keys(stagedDisks(l.config())))
			if !slices.Equal(left, test.left) || len(l.Volumes()) != before+len(left) || (own != nil) != (len(left) == 2) {
				t.Errorf("disks are staged for %v, want %v, among the volumes %v", left, test.left, l.Volumes())
			}
		})
	}
}

// TestDiscardedDiskIsDeletedByALaterRun fails the deletion of a pending disk after its revert has made it unused.
func TestDiscardedDiskIsDeletedByALaterRun(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	clienttest.AsRoot(t, l.Lab, "POST", vmPath+"/status/start")
	pvetest.NoError(t, l.stage("b", "scsi0"))
	labtest.Inject(t, l.Lab, pvelab.Fault{Method: "POST", Path: vmPath + "/config", Status: http.StatusInternalServerError, Text: "not now"})
	if _, err := DiscardStaged(t.Context(), l.c, reinstalledVM, nil, ""); err == nil || len(l.config().Unused()) != 1 {
		t.Fatalf("the first run ends with %v, and leaves %v", err, l.config().Volumes())
	}
	l.finish()
	l.wantVolumes(bySlot{"scsi0": oldRoot, "scsi1": oldData})
}

func TestStopIfUpReportsWhetherTheVMWasRunning(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	clienttest.AsRoot(t, l.Lab, "POST", vmPath+"/status/start")
	for _, want := range []bool{true, false} {
		wasUp, err := StopIfUp(t.Context(), l.c, reinstalledVM, nil, lifecycle.PowerOptions{ForceStop: true})
		pvetest.NoError(t, err)
		status, err := l.c.VMs.Status(t.Context(), "pve1", reinstalledVM.VMID)
		if err != nil || wasUp != want || status.Running() {
			t.Errorf("got %t, want %t, and the VM runs: %t, %v", wasUp, want, status.Running(), err)
		}
	}
}

// TestStopIfUpLeavesAFrozenVMAlone checks that no request is left with HA, which would stop the VM once it is armed again.
func TestStopIfUpLeavesAFrozenVMAlone(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	clienttest.AsRoot(t, l.Lab, "POST", vmPath+"/status/start")
	clienttest.AsRoot(t, l.Lab, "POST", "/cluster/ha/resources", "sid", "vm:20000", "state", "started")
	clienttest.AsRoot(t, l.Lab, "POST", "/cluster/ha/status/disarm-ha", "resource-mode", "freeze")
	for { // The manager follows that command in its next round.
		status, err := l.c.HA.FullStatus(t.Context())
		pvetest.NoError(t, err)
		if status.Disarmed {
			break
		}
		time.Sleep(time.Millisecond)
	}
	l.wantNoWrite(func() {
		_, err := StopIfUp(t.Context(), l.c, reinstalledVM, nil, lifecycle.PowerOptions{ForceStop: true})
		if err == nil || !strings.Contains(err.Error(), "has frozen it") {
			t.Errorf("got %v, want a refusal because of HA", err)
		}
	})
}

// TestDiscardStagedBeginsNoReinstall discards a disk that a failed attempt has created without writing the swap record.
func TestDiscardStagedBeginsNoReinstall(t *testing.T) {
	t.Parallel()
	l := newSwapLab(t)
	l.edit("sata5", "local-lvm:2,serial="+records.StagedSerial("scsi0"))
	before := l.config().Description()
	_, err := DiscardStaged(t.Context(), l.c, reinstalledVM, nil, "")
	pvetest.NoError(t, err)
	l.wantVolumes(bySlot{"scsi0": oldRoot, "scsi1": oldData})
	if after := l.config().Description(); after != before {
		t.Errorf("the VM's notes are %q, want %q", after, before)
	}
}
