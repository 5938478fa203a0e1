package fenceaction_test

import (
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
)

// TestDefaultsInStateCauseNoDiff covers states of the first release, which stored the defaults.
func TestDefaultsInStateCauseNoDiff(t *testing.T) {
	t.Parallel()

	b := newBench(t, "9.2")
	fence := b.Manage(t, "proxmox_fence_action")
	omitted := protocol.Object{"action": "vm.stop", "node": "pve2", "vmid": 101, "foreign": true}
	ok(t, fence.Apply(t, omitted))
	fence.State.Want(t, protocol.Object{"timeout": nil, "refence": nil})
	fence.WantEmpty(t, omitted)

	defaults := protocol.Object{"timeout": "10m", "guest_timeout": "3m", "refence": false, "require_durable": false, "unfence_on_destroy": false}
	ok(t, fence.Apply(t, stopOf(defaults)))
	fence.State.Want(t, defaults)
	fence.WantEmpty(t, omitted)

	ok(t, fence.Apply(t, stopOf(protocol.Object{"timeout": "1m"})))
	plan, diagnostics := fence.Plan(t, omitted)
	ok(t, diagnostics)
	if changes := slices.Sorted(slices.Values(plan.Changes(t))); !slices.Equal(changes, []string{"timeout", "unfence_on_destroy"}) {
		t.Errorf("removing two values that are not the defaults changes %v", changes)
	}
	ok(t, plan.Apply(t))
	fence.State.Want(t, protocol.Object{"timeout": nil, "unfence_on_destroy": nil})
}
