package guests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// Refusal is a reason why a guest cannot be destroyed.
type Refusal struct{ Cause, Remedy string }

func (r Refusal) Error() string { return r.Cause + ". " + r.Remedy }

// Report adds the refusal to the diagnostics as an error. The argument who names the guest, and the argument more is
// appended to the remedy.
func (r Refusal) Report(who, more string, diags *diag.Diagnostics) {
	diags.AddError("Cannot destroy "+who+": "+r.Cause, r.Remedy+more)
}

// Unmarked returns why a guest without an ownership marker cannot be destroyed. The ownership check never permits that.
func (k *Kind) Unmarked(guest run.ManagedGuest) Refusal {
	if guest.Adopting {
		return Refusal{"it is not adopted yet", fmt.Sprintf("Nothing was stopped or destroyed. The provider destroys only guests that have its marker, which the first apply after a move or "+
			"import writes. Apply the move or import first, with a resource for this %s that does not replace it: same vmid, not tainted, no -replace, "+
			"and no replace_triggered_by that fires. Then replace or destroy it. To leave it unmanaged instead, run `terraform state rm`.", k)}
	}
	return Refusal{"it has lost its marker", fmt.Sprintf("Nothing was stopped or destroyed. Set restore_marker = true on a VM or container and apply that first, "+
		"or put this line back into the notes in Proxmox VE:\n\n%s", records.Marker{UID: guest.UID, VMID: guest.VMID})}
}

// NoTemplate returns the refusal for a template that became a regular guest.
func (k *Kind) NoTemplate() Refusal {
	return Refusal{"it is no longer a template", fmt.Sprintf("It was converted to a %s outside Terraform, and is left unchanged. Remove it from the state with `terraform state rm`.", k)}
}

// ListedHA returns a guest's HA state from the cluster's list, or "".
func ListedHA(ctx context.Context, client *proxmox.Client, vmid int) string {
	// A failed read is ignored, because PVE itself rejects the destroy of a guest under HA.
	listed, _, _ := client.View.Guest(ctx, vmid)
	return listed.HAState
}

// UnmanagedServices returns a refusal, and true, if the guest has an HA resource or replication jobs that are not in
// its state. ha is the guest's HA state, or "". Read errors are ignored, because PVE itself rejects the destroy of such
// a guest.
func UnmanagedServices(ctx context.Context, client *proxmox.Client, guest run.ManagedGuest, ha string) (Refusal, bool) {
	if guest.Purge {
		return Refusal{}, false
	}
	var reasons []string
	if ha != "" && !guest.HA {
		reasons = append(reasons, fmt.Sprintf("The HA manager manages it (%s).", ha))
	}
	jobs, _ := client.View.ReplicationJobs(ctx)
	own := slices.Collect(maps.Values(proxmox.ReplicationsTo(jobs, guest.Guest, guest.Replicas)))
	for _, job := range jobs {
		isOwn := slices.ContainsFunc(own, func(each proxmox.ReplicationJob) bool { return each.ID == job.ID })
		switch {
		case int(job.Guest) != guest.VMID || isOwn:
		case job.Removing != "": // The destroy waits until this job is removed.
		default:
			reasons = append(reasons, fmt.Sprintf("It is replicated (job %s).", job.ID))
		}
	}
	return Refusal{"it is under HA or replicated", strings.Join(reasons, " ") + " That was set up outside this Terraform resource. Nothing was stopped or destroyed. " +
		"Either remove the guest from HA and delete its replication jobs in Proxmox VE, or set on_destroy = { purge = true } and apply. Then destroy again."}, len(reasons) > 0
}

// LastCopy returns a refusal, and true, if a guest's destroy would delete replicas that may be the last copy of a volume,
// because the guest's node does not have that volume.
func LastCopy(ctx context.Context, client *proxmox.Client, guest run.ManagedGuest, config *guestconfig.Config) (Refusal, bool) {
	if len(guest.Replicas) == 0 && !guest.Purge {
		return Refusal{}, false
	}
	jobs, _ := client.View.ReplicationJobs(ctx) // The destroy fails if it cannot read the jobs.
	var commands []string
	for _, job := range jobs {
		if int(job.Guest) == guest.VMID && job.Removing == "" {
			commands = append(commands, "pvesr delete "+job.ID)
		}
	}
	if len(commands) == 0 {
		return Refusal{}, false
	}
	if listed, _, _ := client.View.Guest(ctx, guest.VMID); listed.Status == PowerRunning && listed.Node == config.Node {
		return Refusal{}, false
	}
	err := lifecycle.CheckOriginals(ctx, client, config, client.View.Files)
	if err == nil {
		return Refusal{}, false
	}
	return Refusal{"its replicas may be the last copy of its data", fmt.Sprintf("Nothing was stopped or destroyed, because %s.\n\n"+
		"To get the data back, keep the resource, and bring the guest to a node with its volumes. %s\n\nTo give up the data instead, run `%s` on a node, and apply again.",
		err, lifecycle.DescribeMoveToReplicas(config), strings.Join(commands, "; "))}, true
}

// PVE deletes a volume even while another guest has it attached. Finding such guests takes a call
// for each guest that can reach the volume's storage, once for each run.

const (
	// PlannedUsesChecked passes to a destroy the time, in Unix seconds, at which its plan checked that no other guest
	// has the guest's volumes attached.
	PlannedUsesChecked tfbase.PlanField[int64] = "uses_checked"
	// UsesCheckedFor is how long a destroy relies on its plan's check that no other guest has the volumes attached.
	UsesCheckedFor = 2 * time.Minute
)

// UsersOf describes each use of a guest's volumes by another guest. One that this run destroys counts too, because the CLI
// may do so later, and that destroy may fail. The argument selected limits the search to some volumes, and is nil for all.
func UsersOf(ctx context.Context, data *tfbase.ProviderData, vmid int, selected []string, diags *diag.Diagnostics) []string {
	uses, err := data.Client.View.ForeignUses(ctx, vmid, selected...)
	explain.AddWarning(diags, "check whether other guests use the volumes that are deleted", err)
	var kept []string
	for _, use := range uses {
		if selected == nil || slices.Contains(selected, use.Volume) {
			kept = append(kept, use.String())
		}
	}
	return kept
}

// DetachFirst is the remedy if another guest uses a volume that would be deleted.
const DetachFirst = "Detach the volume from the other guest, or destroy that guest first, in a separate apply or with -target. " +
	"To give it the data, detach the volume there, and then reassign it in Proxmox VE (Reassign Owner)."

// ForeignUses returns a refusal to destroy a guest if another guest has one of its volumes attached.
func (r *Resource) ForeignUses(ctx context.Context, vmid int, diags *diag.Diagnostics) []Refusal {
	users := UsersOf(ctx, r.Data, vmid, nil, diags)
	if len(users) == 0 {
		return nil
	}
	return []Refusal{{"another guest uses its volumes", strings.Join(users, "; ") + ". Proxmox VE deletes a volume with the guest that owns it. " + DetachFirst}}
}
