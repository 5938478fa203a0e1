package guests

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
)

// intendedStates are the states of a guest that somebody has asked for, or that say nothing.
var intendedStates = []string{"", "unknown", PowerRunning, PowerStopped, PowerPaused}

// warnOfHalt warns of a VM that QEMU has halted by itself. The cluster's list has QEMU's state of some
// seconds ago, so only such a VM costs a call. Backups, snapshots and migrations have states of their own, and a lock.
func (f *Refresh) warnOfHalt(ctx context.Context, state settings.Document) {
	listed, _, _ := f.Client.View.Guest(ctx, f.Guest.VMID) // The inspection has read the list.
	if live := f.Inspection.Status; !live.Running() || live.Lock != "" || slices.Contains(intendedStates, listed.Status) {
		return
	}
	status, err := f.Client.Status(ctx, f.kind.Kind, f.Inspection.Node, f.Guest.VMID)
	if err != nil || slices.Contains(intendedStates, status.Halted()) {
		return
	}
	remedy := "Check its console, and resume it, or stop and start it."
	if status.Halted() == "io-error" {
		remedy = fmt.Sprintf("Free space on its storages or reconnect them, and then run `qm resume %d`.", f.Guest.VMID)
	}
	f.Diags.AddWarning("A VM is halted, although its status is running",
		fmt.Sprintf("QEMU has halted %s in the state %s. %s", f.kind.Describe(state), status.Halted(), remedy))
}
