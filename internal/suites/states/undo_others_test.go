package states

import (
	"strings"
	"testing"
	"time"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/provider"
)

// The tests of this file have others act while an update is undone, and undo what the provider builds itself.

// inUnreadyUpdate edits a VM whose agent stays silent after the restart.
func inUnreadyUpdate(t *testing.T, more o, test func(*world)) {
	t.Helper()
	waits := o{"power": nil, "agent": o{"enabled": true}, "wait_for": "agent", "on_wait_timeout": "rollback", "timeouts": o{"update": "3m"}}
	inWorld(t, vm, waits, func(w *world) {
		w.set(more)
		w.apply()
		w.set(needsRestart(w))
		w.muteUntilUndone()
		test(w)
	})
}

// fence applies a fence of the VM in another run.
func (w *world) fence(action string, nics any) {
	fence := w.Another(w.t, provider.New("test")()).Manage(w.t, "proxmox_fence_action")
	if said := fence.Apply(w.t, o{"action": action, "node": home, "vmid": vmid, "nics": nics}); len(said.Errors()) > 0 {
		w.t.Error(said)
	}
}

func TestGuestThatSomebodyStopsStaysDown(t *testing.T) {
	t.Parallel()
	for _, more := range []o{nil, {"ha": o{}}} {
		inUnreadyUpdate(t, more, func(w *world) {
			w.later(func() { w.do("POST", w.path("status/stop"), nil) })
			w.try().Single(w.t, "it has stopped")
			if w.apply(); w.isUp() {
				w.t.Error("an apply has started the VM")
			}
		})
	}
}

func TestFenceDuringAnUndoHolds(t *testing.T) {
	t.Parallel()
	inUnreadyUpdate(t, nil, func(w *world) {
		w.later(func() {
			w.Faults().IgnoreShutdown(vmid, true)
			time.Sleep(4 * time.Minute) // The undo is waiting for the shutdown.
			w.fence("vm.stop", nil)
		})
		if w.try().Single(w.t, "was fenced during its rollback"); w.isUp() {
			w.t.Error("the undo has started the VM")
		}
	})
}

func TestUndoLeavesAFencedLinkDown(t *testing.T) {
	t.Parallel()
	inUnreadyUpdate(t, o{"network": o{"net0": o{"rate_mbps": 20}}}, func(w *world) {
		w.set(o{"network": o{"net0": o{"rate_mbps": 10}}})
		w.later(func() { w.fence("vm.link-down", []any{"net0"}) })
		w.try().Single(w.t, "was rolled back")
		if device := w.current("net0"); !strings.Contains(device, "link_down=1") || !strings.Contains(device, "rate=20") {
			w.t.Errorf("net0 is %s", device)
		}
	})
}

func TestMarkerGivesNoAccessToTheNode(t *testing.T) {
	t.Parallel()
	inWorld(t, vm, o{"power": nil}, func(w *world) {
		w.LoginAsRoot(w.t)
		w.leaveStopped()
		forged := " ran.args=-S ran.hookscript=local:snippets/x ran.scsi5=/dev/sda ran.scsi6=shared-nfs:9000/base-9000-disk-0.qcow2 ran."
		w.do("PUT", w.path("config"), params{"description": strings.Replace(w.current("description"), " ran.", forged, 1)})
		w.failStarts(1)
		if said := w.try(); !said.Contains("was rolled back") || said.Contains("A part of the rollback failed") {
			w.t.Error(said)
		}
		for _, key := range []string{"args", "hookscript", "scsi5", "scsi6"} {
			if w.current(key) != "<nil>" {
				w.t.Errorf("the undo has written %s", key)
			}
		}
	})
}

func TestSeedIsUndone(t *testing.T) {
	t.Parallel()
	seed := func(name string) o {
		return o{"cloud_init": nil, "seed": o{"storage": "shared-nfs", "user_data": "#cloud-config\nfqdn: " + name + "\n"}}
	}
	for _, before := range []o{seed("first"), {"cloud_init": o{"user": "first"}}} {
		inWorld(t, vm, before, func(w *world) {
			earlier, drive := w.config, w.current("ide2")
			w.set(seed("second"))
			w.set(needsRestart(w))
			w.failReboot()
			w.try().Single(w.t, "was rolled back")
			if volid, _, _ := strings.Cut(drive, ","); !strings.HasPrefix(w.current("ide2"), volid) {
				w.t.Errorf("ide2 is %s instead of %s", w.current("ide2"), drive)
			}
			w.guest.WantSettled(w.t, protocol.Step{Config: earlier})
		})
	}
}

func TestChangeOfAStoppedContainerIsRecordedForAKill(t *testing.T) {
	t.Parallel()
	inWorld(t, container, nil, func(w *world) {
		_, added := w.volumes(o{"size_gib": 1, "on_removal": "destroy"})
		w.set(added)
		w.apply()
		_, removed := w.volumes(nil)
		w.set(removed)
		w.set(needsRestart(w))
		if w.leaveStopped(); !strings.Contains(w.current("description"), "features=nesting") {
			w.t.Errorf("the marker lacks the earlier values: %s", w.current("description"))
		}
	})
}
