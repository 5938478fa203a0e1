package fenceaction_test

import (
	"testing"

	"terraform-provider-proxmox/internal/acctest/byhand"
	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/pvelab"
)

// TestDestroyWarnsOnlyOfGuestsThatRemain plans without a refresh as `terraform destroy` does, which also destroys the managed guests.
func TestDestroyWarnsOnlyOfGuestsThatRemain(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		b := newBench(t, "9.2")
		b.configure(t, 101, byhand.Params{"net0": "virtio,bridge=vmbr0"})
		stop := stopOf(protocol.Object{"unfence_on_destroy": false})
		disconnect := stop.With(t, "action", "vm.link-down").With(t, "nics", []any{"net0"})
		for _, config := range []protocol.Object{disconnect, stop} {
			fence := b.Manage(t, "proxmox_fence_action")
			ok(t, fence.Run(t, protocol.Step{Config: config}).Diagnostics())
			b.Reconfigure(t, protocol.Object{"vmid_range": protocol.Object{"first": 100, "last": 199}})
			fence.Save(t, protocol.Step{}).Planning.Single(t, "does not undo it")
			b.NextRun(t)
			if diagnostics := fence.Save(t, protocol.Step{NoRefresh: true}).Planning; len(diagnostics) != 0 {
				t.Errorf("%s of a VM that is destroyed too: %s", config["action"], diagnostics)
			}
			b.Reconfigure(t, protocol.Object{"vmid_range": protocol.Object{"first": 200, "last": 299}})
			fence.Save(t, protocol.Step{NoRefresh: true}).Planning.Single(t, "does not undo it")
		}
	})
}

func TestUndoingAnAttestedFenceWarnsThatNothingStarts(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		b := newBench(t, "9.2")
		step := protocol.Step{Config: stopOf(protocol.Object{"attestation": attestation})}
		performed := b.Manage(t, "proxmox_fence_action")
		ok(t, performed.Run(t, step).Diagnostics())
		if diagnostics := performed.Run(t, protocol.Step{}).Diagnostics(); len(diagnostics) != 0 {
			t.Errorf("undoing a fence that has stopped its VM: %s", diagnostics)
		}

		protocol.Must(t, b.Faults().NodeOffline("pve2"))
		attested := b.Manage(t, "proxmox_fence_action")
		ok(t, attested.Run(t, step).Diagnostics())
		attested.Save(t, protocol.Step{}).Planning.Single(t, "Undoing the fence starts nothing")
	})
}

func TestFenceIsDroppedWithItsCluster(t *testing.T) {
	t.Parallel()
	b := newBench(t, "9.2")
	fence := b.Manage(t, "proxmox_fence_action")
	ok(t, fence.Apply(t, stopOf(nil)))
	b.StartLab(t, pvelab.Options{NoTemplates: true}, "full", scope)
	ok(t, fence.Refresh(t))
	if fence.State != nil {
		t.Errorf("the rebuilt cluster has the fence %v", fence.State)
	}
}

func TestDestroyDoesNotWarnOfAVMThatTheRunDestroys(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		b := newBench(t, "9.2")
		b.Reconfigure(t, protocol.Object{"vmid_range": protocol.Object{"first": 200, "last": 299}})
		vm, fence := b.Manage(t, "proxmox_vm"), b.Manage(t, "proxmox_fence_action")
		ok(t, vm.Apply(t, protocol.Object{"name": "web", "node": "pve1", "template": 9000}))
		ok(t, fence.Apply(t, protocol.Object{"action": "vm.stop", "node": "pve1", "vmid": vm.State["vmid"]}))
		b.NextRun(t)
		fence.Save(t, protocol.Step{}).Planning.Single(t, "does not undo it")
		ok(t, vm.Save(t, protocol.Step{}).Planning)
		if diagnostics := fence.Save(t, protocol.Step{}).Planning; len(diagnostics) != 0 {
			t.Error(diagnostics)
		}
	})
}

func TestDestroyOfAFenceThatStoppedNothingIsQuiet(t *testing.T) {
	t.Parallel()
	protocol.OnFakeClock(t, func(t *testing.T) {
		b := newBench(t, "9.2")
		protocol.Must(t, b.Hand.Power(t.Context(), 101, "stop"))
		for _, unfences := range []bool{false, true} {
			fence := b.Manage(t, "proxmox_fence_action")
			ok(t, fence.Apply(t, stopOf(protocol.Object{"unfence_on_destroy": unfences})))
			if diagnostics := fence.Run(t, protocol.Step{}).Diagnostics(); len(diagnostics) != 0 {
				t.Errorf("with unfence_on_destroy = %t: %s", unfences, diagnostics)
			}
			b.wantPower(t, "after the destroy", 101, "stopped")
		}
	})
}
