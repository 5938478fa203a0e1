package guests

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/gueststate"
	"terraform-provider-proxmox/internal/runfacts"
)

// HasHAFailover reports whether the ha attribute of a plan or state lets HA restart the guest on another node.
func HasHAFailover(d settings.Document) bool {
	ha := settings.Fields(d.Values[guestschema.HA.Name])
	return ha != nil && !slices.Contains([]string{proxmox.HADisabled, proxmox.HAIgnored}, settings.TextOf(ha["state"]))
}

// ChecksFailover reports whether the warnings about a failover are turned on in a plan or state. They are off while
// ha.check_failover is unknown.
func ChecksFailover(d settings.Document) bool {
	choice := settings.Field(d.Values[guestschema.HA.Name], guestschema.CheckFailoverName)
	return HasHAFailover(d) && !settings.IsFalse(choice) && !settings.IsUnknown(choice)
}

// RecordUnchecked records, for the plans of HA rules, that a planned HA guest has its failover warnings turned off. All
// new guests whose VMID is unknown are recorded under VMID 0.
func RecordUnchecked(client *proxmox.Client, plan settings.Document, vmid int) {
	if !settings.IsNull(plan.Values[guestschema.HA.Name]) && !ChecksFailover(plan) {
		runfacts.UncheckedGuests.Add(client.Facts, strconv.Itoa(vmid))
	}
}

// recordFailoverProblems reads whether the guest could start elsewhere if its node failed, and whether its replication
// jobs work. It records any problems for the plan.
func (f *Refresh) recordFailoverProblems(ctx context.Context, state settings.Document, guest proxmox.Guest) {
	var standing failover.Standing
	if f.readErr != nil || f.Importing || f.Inspection.Ownership == proxmox.Unfinished {
		return
	}
	if ChecksFailover(state) {
		standing.ReadRisk(ctx, f.Client, proxmox.Resource{Type: string(f.kind.Kind), Node: guest.Node, VMID: guest.VMID})
	}
	if targets := ReplicaTargets(state); len(targets) > 0 {
		standing.ReadJobs(ctx, f.Client, guest, targets)
	}
	if len(standing.Risk.Problems)+len(standing.Jobs) > 0 {
		failover.Standings.Put(f.Client.Facts, guest.VMID, standing)
	}
}

// warnOfHAState warns if the guest is in HA's error, recovery or freeze state, which its plan would not show. It
// reports whether HA manages the guest.
func (f *Refresh) warnOfHAState(ctx context.Context, state settings.Document) bool {
	listed, _, _ := f.Client.View.Guest(ctx, f.Guest.VMID) // If the list cannot be read, the guest has no HA state.
	switch who := f.kind.Describe(state); listed.HAState {
	case proxmox.HAError:
		f.Diags.AddWarning("A guest is in HA's error state",
			fmt.Sprintf("HA has given up on %s, and neither starts nor recovers it. The log of its last task on %s has the cause.\n\n%s.",
				who, listed.Node, gueststate.HAErrorRemedy))
	case proxmox.HARecovery:
		f.Diags.AddWarning("A guest is down, because HA has found no node to recover it on",
			fmt.Sprintf("%s has failed, and %s stays in HA's recovery state.\n\n%s", listed.Node, who, failover.AdviseRecovery(ctx, f.Client, listed)))
	case proxmox.HAFreeze:
		f.Diags.AddWarning("HA has frozen a guest, and does not recover it",
			fmt.Sprintf("%s is in HA's freeze state, so it is not started on another node if its own fails or has failed.\n\n%s", who, failover.AdviseThaw(listed.Node)))
	}
	return listed.HAState != ""
}

// warnOfFailedRecovery warns of an HA guest that stays down, because of its HA state or because HA has moved it to a
// node without its replicas.
func (f *Refresh) warnOfFailedRecovery(ctx context.Context, state settings.Document) {
	if !f.warnOfHAState(ctx, state) || len(ReplicaTargets(state)) == 0 || state.Status() != PowerStopped {
		return
	}
	config := f.Inspection.Config
	if missing, err := lifecycle.MissingVolumes(ctx, f.Client, config, f.Client.View.Files); err == nil && len(missing) > 0 {
		f.Diags.AddWarning("A replicated guest is on a node without its volumes",
			fmt.Sprintf("%s cannot start, because %s does not have %s. That happens when HA recovers a guest on a node without its replicas.\n\n%s",
				f.kind.Describe(state), state.Node(), strings.Join(missing, ", "), lifecycle.DescribeMoveToReplicas(config)))
		failover.Standings.Delete(f.Client.Facts, f.Guest.VMID) // The missing volumes also explain its failing jobs.
	}
}
