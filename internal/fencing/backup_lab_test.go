package fencing

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/labtest"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/pvetest"
	"terraform-provider-proxmox/pvelab"
)

const backedUpContainer = 102

var (
	durableNode = Request{Action: StopGuests, Node: "pve2", Foreign: true, RequireDurable: true}
	durableVM   = Request{Action: Stop, Node: "pve2", VMID: 101, Foreign: true, RequireDurable: true}
)

// newBackupBench returns a bench with VM 101 and container 102 running on pve2.
func newBackupBench(t *testing.T) *fenceBench {
	t.Helper()

	b := newFenceBench(t, "9.2", fastClock)
	b.vm(t, "pve2", 101, byhand.Params{"scsi0": "local-lvm:1"})
	pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, "/nodes/pve2/lxc", byhand.Params{
		"vmid": backedUpContainer, "ostemplate": "local:vztmpl/debian-13-standard_13.1-1_amd64.tar.zst", "rootfs": "local-lvm:1",
	}))
	pvetest.NoError(t, b.admin.Task(t.Context(), http.MethodPost, "/nodes/pve2/lxc/102/status/start", nil))
	return b
}

func (b *fenceBench) wantProof(t *testing.T, f Request, want State, reason string) {
	t.Helper()

	proof, err := Prove(t.Context(), b.client, f)
	pvetest.NoError(t, err)
	if reasons := strings.Join(proof.Reasons, "\n"); proof.State != want || !strings.Contains(reasons, reason) || reason == "" && reasons != "" {
		t.Errorf("%s is %s (%s), want %s (%s)", f.Action, proof.State, reasons, want, reason)
	}
}

// TestFenceWaitsForStopModeBackup checks that a fenced guest stays off after its backup ends, and
// is recorded as having been running.
func TestFenceWaitsForStopModeBackup(t *testing.T) {
	t.Parallel()

	for name, each := range map[string]struct {
		f     Request
		vmid  int
		phase pvelab.BackupPhase
	}{
		"node, container off and locked": {durableNode, backedUpContainer, pvelab.BackupCopying},
		"node, container unlocked":       {durableNode, backedUpContainer, pvelab.BackupUnlocked},
		"node, VM unlocked":              {durableNode, 101, pvelab.BackupUnlocked},
		"VM unlocked":                    {durableVM, 101, pvelab.BackupUnlocked},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := newBackupBench(t)
			backup := labtest.Backup{Node: "pve2", VMID: each.vmid, Mode: "stop", Phase: each.phase}.Hold(t, b.Lab)
			backup.ReleaseWhenAwaited(t)
			proof, before, err := Fence(t.Context(), b.client, each.f)
			pvetest.NoError(t, err)
			backup.Finish(t)
			if proof.State != Fenced || !slices.ContainsFunc(before.Guests, func(g Guest) bool { return g.VMID == each.vmid }) {
				t.Errorf("%+v, before %+v", proof, before)
			}
			b.wantProof(t, each.f, Fenced, "")
		})
	}
}

// TestFenceTimeoutDuringBackupStopsNothing checks that a node fence that times out waiting for a backup has
// stopped nothing.
func TestFenceTimeoutDuringBackupStopsNothing(t *testing.T) {
	t.Parallel()

	b := newBackupBench(t)
	labtest.Backup{Node: "pve2", VMID: backedUpContainer, Mode: "stop", Phase: pvelab.BackupCopying}.Hold(t, b.Lab)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	f := durableNode
	f.Progress = func(string) { cancel() }
	_, before, err := Fence(ctx, b.client, f)
	refusal, isRefusal := errors.AsType[*proxmox.FenceRefusal](err)
	if !isRefusal || refusal.Check != CheckLock || !strings.Contains(err.Error(), "container 102 is being backed up in stop mode") || !before.IsEmpty() {
		t.Errorf("%v, before %+v", err, before)
	}
	b.wantProof(t, durableVM, Lapsed, "VM 101 is running")
}

// TestProveDetectsRestartAfterBackup checks that a guest that a backup stopped only temporarily does not
// count as fenced. The job's log has more than one page.
func TestProveDetectsRestartAfterBackup(t *testing.T) {
	t.Parallel()

	b := newBackupBench(t)
	pvetest.NoError(t, b.admin.Power(t.Context(), 101, "stop"))
	for _, phase := range []pvelab.BackupPhase{pvelab.BackupCopying, pvelab.BackupUnlocked} {
		backup := labtest.Backup{
			Node: "pve2", VMID: backedUpContainer, Mode: "stop", Phase: phase, Params: map[string]string{"vmid": "101,102"},
			Log: slices.Repeat([]string{"INFO: of other guests"}, 975),
		}.Hold(t, b.Lab)
		b.wantProof(t, durableNode, Transient, "container 102 is being backed up in stop mode")
		b.wantProof(t, durableVM, Fenced, "")
		backup.Finish(t)
	}
	pvetest.NoError(t, b.admin.Power(t.Context(), 101, "start"))
	for _, phase := range []pvelab.BackupPhase{pvelab.BackupStopped, pvelab.BackupPrelaunch} {
		backup := labtest.Backup{Node: "pve2", VMID: 101, Mode: "stop", Phase: phase}.Hold(t, b.Lab)
		b.wantProof(t, durableVM, Transient, "VM 101 is being backed up in stop mode")
		backup.Finish(t)
	}
}

// TestNightlyBackupKeepsFence checks that backing up fenced guests, which starts QEMU but no guest,
// keeps the fence.
func TestNightlyBackupKeepsFence(t *testing.T) {
	t.Parallel()

	b := newBackupBench(t)
	_, _, err := Fence(t.Context(), b.client, durableNode)
	pvetest.NoError(t, err)
	for _, vmid := range []int{101, backedUpContainer} {
		for _, phase := range []pvelab.BackupPhase{pvelab.BackupLocked, pvelab.BackupCopying, pvelab.BackupUnlocked} {
			backup := labtest.Backup{Node: "pve2", VMID: vmid, Phase: phase, Params: map[string]string{"vmid": "101,102"}}.Hold(t, b.Lab)
			for _, f := range []Request{durableNode, durableVM} {
				b.wantProof(t, f, Fenced, "")
				if proof, before, err := Fence(t.Context(), b.client, f); err != nil || proof.State != Fenced || !before.IsEmpty() {
					t.Errorf("%s while %d is %s: %+v, before %+v, %v", f.Action, vmid, phase, proof, before, err)
				}
			}
			backup.Finish(t)
		}
	}
}

// TestLockWithoutTaskMakesFenceTransient covers a lock whose operation may or may not start the guest.
func TestLockWithoutTaskMakesFenceTransient(t *testing.T) {
	t.Parallel()

	for _, lock := range []string{"backup", "migrate", "rollback"} {
		t.Run(lock, func(t *testing.T) {
			t.Parallel()

			b := newFenceBench(t, "9.2", fastClock)
			_, err := b.Do(http.MethodPost, "/nodes/pve2/qemu", map[string]string{"vmid": "101"})
			pvetest.NoError(t, err)
			_, err = b.Do(http.MethodPut, "/nodes/pve2/qemu/101/config", map[string]string{"lock": lock})
			pvetest.NoError(t, err)
			b.wantProof(t, durableVM, Transient, "qm unlock 101")
			var refusal *proxmox.FenceRefusal
			if _, _, err := Fence(t.Context(), b.client, durableNode); !errors.As(err, &refusal) || refusal.Check != CheckLock {
				t.Errorf("a durable fence: %v", err)
			}
			if proof, _, err := Fence(t.Context(), b.client, Request{Action: StopGuests, Node: "pve2", Foreign: true}); err != nil || proof.State != Transient {
				t.Errorf("a fence that need not be durable: %+v, %v", proof, err)
			}
		})
	}
}
