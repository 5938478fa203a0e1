package guests

import (
	"context"
	"fmt"
	"slices"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/tfbase"
)

// PrivateStates passes from the refresh to the plan the guest's states that do not end by themselves, such as
// hibernation. Most guests have none. A saved plan contains this record, so the plan that the CLI repeats during the
// apply reaches the same decisions.
const PrivateStates tfbase.PrivateKey[gueststate.States] = "states"

// ListedStates returns a guest's lock, QEMU status and HA state according to the cluster's lists. The lock and the QEMU
// status in those lists are some seconds old.
func ListedStates(ctx context.Context, client *proxmox.Client, vmid int) gueststate.States {
	listed, _, _ := client.View.Guest(ctx, vmid) // If the list cannot be read, the guest has no such states.
	states := gueststate.States{Lock: listed.Lock}
	if !slices.Contains([]string{"unknown", PowerRunning, PowerStopped}, listed.Status) {
		states.QEMU = listed.Status
	}
	if listed.HAState == "" {
		return states
	}
	managed := states
	managed.HA, managed.Disarm = listed.HAState, client.View.DisarmMode(ctx)
	if managed.Lasting() == states.Lasting() {
		return managed
	}
	// While the HA manager is disarmed, it still lists the service of a guest that has left HA.
	if status, err := client.View.HA(ctx); err == nil && slices.Contains([]string{"", proxmox.HAIgnored}, status.Service(vmid).Requested) {
		return states
	}
	return managed
}

// recordStates saves [PrivateStates], and warns of a VM that QEMU has halted by itself. It makes an API call only for a
// VM that is listed as paused or halted, or that the state has as paused.
func (f *Refresh) recordStates(ctx context.Context) {
	var states gueststate.States
	if !f.Gone() {
		states = ListedStates(ctx, f.Client, f.Guest.VMID)
	}
	listedAsHalted := states.QEMU != ""
	if states.Lock, states.QEMU = "", ""; !f.Gone() && f.Inspection.Config != nil {
		states.Lock = f.Inspection.Config.Lock()
	}
	isHaltedWithoutLock := listedAsHalted && states.Lock == ""
	if f.Inspection.Status.Running() && (isHaltedWithoutLock || f.reportsPause()) {
		status, err := f.Client.Status(ctx, f.kind.Kind, f.Inspection.Node, f.Guest.VMID)
		states.QEMU, f.runsUnpaused = status.Halted(), err == nil && !status.Paused()
	}
	if states = states.Lasting(); states == (gueststate.States{}) {
		PrivateStates.Drop(ctx, f.Private, f.Diags)
		return
	}
	PrivateStates.Set(ctx, f.Private, states, f.Diags)
	if states.QEMU != "" && states.QEMU != gueststate.Paused {
		f.Diags.AddWarning("A VM is halted, although its status is running", fmt.Sprintf("QEMU has halted %s in the state %s. %s",
			f.kind.Describe(f.State), states.QEMU, f.kind.Found(f.State, states).Describe(gueststate.QEMU).Remedy))
	}
}

// Found converts the guest of a Terraform state to the form that package gueststate checks. The argument states has the
// guest's lock, QEMU status and HA state.
func (k *Kind) Found(state settings.Document, states gueststate.States) gueststate.Found {
	return gueststate.Found{States: states, Kind: k.Kind, VMID: state.VMID(), Node: state.Node(), IsUp: WasSeenUp(state)}
}
