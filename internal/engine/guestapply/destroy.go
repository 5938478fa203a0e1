package guestapply

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/successor"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// Deletion is the apply that destroys one guest.
type Deletion struct {
	Client *proxmox.Client
	Diags  *diag.Diagnostics
	State  settings.Document
	// BeforeDelete is a step that runs before the guest is deleted, or nil: see [lifecycle.DestroyOptions].
	BeforeDelete lifecycle.Preparation

	kind     *guests.Kind
	private  guests.PrivateState
	groups   *rolling.Run
	defaults tfbase.Defaults
	// hidden has the warnings of the plan that Terraform may not have shown to the user.
	hidden diag.Diagnostics
	// kept is the state that the CLI keeps if the destroy fails.
	kept *tfsdk.State
	// last is the last PVE configuration of the guest that was destroyed, or nil.
	last *guestconfig.Config
	// isGone is set once the VMID is free: no guest has it, and no known volume has it in its name.
	isGone bool
}

// failedBackup rejects the destroy of a guest whose backup action has failed. In `terraform destroy`, the CLI only
// warns of the failed action, and continues.
var failedBackup = guests.Refusal{
	Cause: "its backup has failed",
	Remedy: "The action proxmox_backup has failed for this guest in this run, so the guest is kept. Correct the cause that the action reports, and run the command again. " +
		"To destroy the guest without a backup, remove that action from its action_trigger.",
}

// BeginDelete loads the guest's state and applies the resource's delete timeout. The caller must
// call the cancel function when done. The Deletion is nil on error.
func BeginDelete(ctx context.Context, r *guests.Resource, req resource.DeleteRequest, resp *resource.DeleteResponse) (context.Context, *Deletion, context.CancelFunc) {
	diags := &resp.Diagnostics
	d := &Deletion{State: settings.Load(ctx, req.State, diags), Client: r.Client(diags), Diags: diags, kind: r.Kind, private: resp.Private, kept: &resp.State}
	if d.Client == nil {
		return ctx, nil, func() {}
	}
	r.Data.Run().RecordWork(ctx, d.State.VMID())
	if r.Data.HasFailedBackup(d.State.VMID()) {
		failedBackup.Report(r.Kind.Describe(d.State), "", diags)
		return ctx, nil, func() {}
	}
	d.groups = runfacts.Of[rolling.Run](r.Data.Facts)
	d.defaults, d.hidden = r.Data.Defaults, losses.Hidden(ctx, req.Private, diags)
	r.Data.Run().RecordReplaced(d.State.VMID())
	d.Client.IDs.Keep(guests.PlannedSuccessor.Get(ctx, req.Private, diags))
	successor.Check(ctx, r, d.Client, d.State, d.private, diags)
	ctx, cancel := tfbase.WithTimeout(ctx, d.State.Timeouts().Delete, r.Data.Timeouts.Delete, diags)
	recheckUses(ctx, r, d)
	explain.AddError(diags, "destroy "+r.Kind.Describe(d.State), checkSuccessor(ctx, d.Client, d.State, resp.Private, diags))
	if !diags.HasError() && guests.RestoresMarker(d.State) {
		explain.AddError(diags, "destroy "+r.Kind.Describe(d.State), d.restoreMarker(ctx))
	}
	if diags.HasError() {
		return ctx, nil, cancel
	}
	vmid := d.State.VMID()
	d.Client.IDs.BeginDestroy(vmid)
	return ctx, d, func() {
		cancel()
		d.Client.IDs.EndDestroy(vmid, d.isGone && !diags.HasError())
	}
}

// restoreMarker writes the ownership marker if the guest has lost it, because the client destroys only a guest that has
// the marker.
func (d *Deletion) restoreMarker(ctx context.Context) error {
	guest, inspection, err := d.kind.Inspect(ctx, d.Client, d.State, d.private, d.Diags)
	if err != nil || inspection.Ownership != proxmox.Damaged {
		return err
	}
	return d.Client.Mark(ctx, guest)
}

// PrepareTemplate reports whether a template may be destroyed. It also prevents the reuse of the template's VMID,
// because clones notice a new template only if its VMID differs.
func (d *Deletion) PrepareTemplate(ctx context.Context) bool {
	guest, inspection, err := d.kind.Inspect(ctx, d.Client, d.State, d.private, d.Diags)
	explain.AddError(d.Diags, "destroy "+d.kind.Describe(d.State), err)
	if inspection.Ownership == proxmox.Ours && !inspection.Config.Template() {
		d.kind.NoTemplate().Report(d.kind.Describe(d.State), "", d.Diags)
	}
	d.Client.IDs.Retire(guest.VMID)
	return !d.Diags.HasError()
}

// recordWorkingPorts records the bridges with which the destroyed guest was running, for the plan of the guest that
// replaces it.
func (d *Deletion) recordWorkingPorts() {
	if !guests.WasSeenUp(d.State) {
		return
	}
	for slot, device := range d.State.Devices() {
		if guestconfig.NetworkSlots.Has(slot) {
			guestnet.RecordWorked(d.Client.Facts, d.State.Node(), guestnet.PortOf(settings.TextOf(device)))
		}
	}
}

// Destroy destroys the guest and reports whether it is gone. It succeeds if the guest was already
// deleted.
func (d *Deletion) Destroy(ctx context.Context) bool {
	defer leaveGroup(d.groups, d.kind, d.State)()
	who, guest := d.kind.Describe(d.State), d.kind.Managed(ctx, d.State, d.private, d.Diags)
	if err := d.checkGuestState(ctx, guest.Guest); err != nil {
		explain.AddError(d.Diags, "destroy "+who, err)
		return false
	}
	journal := d.asPlanned()
	destroyed, err := lifecycle.Destroy(proxmox.WithJournal(ctx, journal), d.Client, guest.Guest, d.options(ctx, guest))
	d.isGone = err == nil && destroyed.Unmanaged == nil
	if left, ok := errors.AsType[*lifecycle.LeftoverError](err); ok && apierrors.IsVMIDForbidden(left) {
		// No later apply could delete these volumes either, so an error would block the replacement permanently.
		explain.WarnOfForbiddenHolder(d.Diags, who, left.Volumes)
		err = nil
	}
	if err != nil {
		d.saveNode(ctx, journal)
	}
	seemsUnmanaged := destroyed.Unmanaged != nil
	if seemsUnmanaged && (!guest.HasFallbackIdentity() || guests.IsRecovered(d.State)) {
		err = d.checkGone(ctx)
	}
	var refused guests.Refusal
	changed, isChanged := errors.AsType[*guests.ChangedError](err)
	switch {
	case guest.Adopting && proxmox.HasOwnership(err, proxmox.Damaged):
		d.kind.Unmarked(guest).Report(who, "", d.Diags)
	case isChanged:
		changed.Report("destroy "+who, d.Diags)
	case errors.As(err, &refused):
		refused.Report(who, "", d.Diags)
	case err != nil:
		explain.AddError(d.Diags, "destroy "+who, err, d.linkedCloneAdvice(ctx, err)...)
	case destroyed.WasGone:
		orphans := lifecycle.Orphans(ctx, d.Client, guest.Guest, d.kind.StoragesIn(d.State, d.defaults))
		d.isGone = len(orphans) == 0
		explain.WarnOfOrphans(d.Diags, who, orphans)
	case destroyed.Unmanaged != nil:
		d.Diags.AddWarning("A guest was already deleted",
			who+" was already deleted. "+
				destroyed.Unmanaged.Error())
	}
	warn(d.Diags, "A guest was destroyed with warnings", who+" was destroyed with warnings", destroyed.Warnings)
	if err == nil {
		d.last = journal.LastRead(guest.VMID)
		guests.RecordDestroyed(d.Client, d.State)
		if needs, isReplaced := guests.PlannedNeeds.Lookup(ctx, d.private, d.Diags); isReplaced {
			needs.Identity.RecordPredecessorDestroyed(d.Client.Facts, guest.VMID)
			d.recordWorkingPorts()
		}
		d.Diags.Append(d.hidden...)
	}
	return err == nil
}

// Afterwards returns the context for the steps after [Deletion.Destroy]. If one of those steps fails, Terraform does
// not create the replacement guest. So their API calls are retried until the deadline: see [proxmox.WhileDown].
func (d *Deletion) Afterwards(ctx context.Context) context.Context {
	if d.last == nil {
		return ctx
	}
	return proxmox.WhileDown(ctx, d.last.Node)
}

// saveNode saves the node on which the guest was destroyed, if the guest has migrated since the plan. The next run
// searches that node for the volumes that the failed destroy has left.
func (d *Deletion) saveNode(ctx context.Context, journal *proxmox.Journal) {
	last := journal.LastRead(d.State.VMID())
	if last != nil && last.Node != d.State.Node() && journal.WritesTo(last.VMID).Has(proxmox.OpDestroy) {
		d.Diags.Append(d.kept.SetAttribute(ctx, settings.At("node"), last.Node)...)
	}
}

// asPlanned returns a [proxmox.Journal] that adds a condition to each ownership check: the check fails if the guest
// owns a volume that the plan did not show, so that the destroy cannot delete that volume.
func (d *Deletion) asPlanned() *proxmox.Journal {
	shown := d.kind.Expect(d.State)
	shown.Destroys = true
	compare := shown.Comparing(func(config *guestconfig.Config, _ proxmox.Writes) []string { return shown.Differences(config, nil) })
	return &proxmox.Journal{Compare: compare}
}

// options returns the options for destroying the guest, with the checks that run right before each step.
func (d *Deletion) options(ctx context.Context, guest run.ManagedGuest) lifecycle.DestroyOptions {
	o := lifecycle.DestroyOptions{
		Progress: progress(ctx), Task: loadTask(ctx, d.private, d.Diags), Purge: guest.Purge, DestroyUnreferencedDisks: guests.OnDestroy(d.State, "unreferenced_disks"),
		HA: guest.HA, Replicas: guest.Replicas, BeforeDelete: d.BeforeDelete, Staggers: true,
	}
	// No other volume can get the name of a cloud-init volume, so it needs no fingerprint.
	o.Leftovers = slices.DeleteFunc(guests.LeftoversOf(d.State), func(volid string) bool { return !codec.Disk{Volume: volid}.IsCloudInit() })
	stop := guests.DestroyStopOptions(d.State)
	o.ShutdownTimeout, o.ForceStop = stop.ShutdownTimeout, stop.ForceStop
	o.Forced = func() { warnOfPowerCut(d.Diags, d.kind.Describe(d.State)) }
	// The checks below make API calls. If those take so long that the proof of ownership expires, the checks are called
	// again. These variables remember which checks have passed, so that their calls are not repeated.
	checkedStorages, checkedRequest := false, false
	var checkedVolumes *guestconfig.Config
	o.Check = func(config *guestconfig.Config) error {
		if !checkedStorages {
			if err := lifecycle.CheckStorages(ctx, d.Client, config, d.kind.Content); err != nil {
				return err
			}
			checkedStorages = true
		}
		if checkedVolumes == nil || checkedVolumes.Digest != config.Digest || checkedVolumes.Node != config.Node {
			if err := d.kind.CheckVolumes(guests.WithProvenVolumes(ctx, d.Client, guest, config), config); err != nil {
				return err
			}
			if refused, found := guests.LastCopy(ctx, d.Client, guest, config); found {
				return refused
			}
			checkedVolumes = config
		}
		if checkedRequest {
			return nil
		}
		// PVE's own check of the destroy request would come too late if the guest is changed first, such as by its
		// removal from HA. Only then does the provider check in advance that PVE would accept the request.
		prepares := func() bool { return o.BeforeDelete != nil && o.BeforeDelete.IsDue(ctx, config) }
		if changesFirst := o.HA || len(o.Replicas) > 0 || prepares(); !changesFirst {
			return nil
		}
		checkedRequest, guest.Node = true, config.Node
		return checkAccepted(ctx, d.Client, guest)
	}
	return o
}

// checkGone returns an error if the guest that seems to be unmanaged is really the guest in the state, without its
// ownership marker or with an earlier marker. This check is needed for a tainted guest, for which the CLI sends no
// private state, and therefore no fallback identity.
func (d *Deletion) checkGone(ctx context.Context) error {
	guest, inspection, err := d.kind.Inspect(ctx, d.Client, d.State, d.private, d.Diags)
	if err == nil && guests.HasEarlierUID(d.State, inspection) {
		return &guests.ChangedError{Changes: []string{"a backup from before its recovery was restored"}}
	}
	if err != nil || inspection.Ownership.Lost() {
		return err
	}
	return inspection.Err(guest)
}

// recheckUses checks again that no other guest uses a volume of the guest that is to be destroyed: see
// [guests.Resource.ForeignUses]. It skips the check if the plan has made it recently.
func recheckUses(ctx context.Context, r *guests.Resource, d *Deletion) {
	vmid := d.State.VMID()
	r.Data.Run().RecordDestroyed(run.GuestID(vmid))
	checked := guests.PlannedUsesChecked.Get(ctx, d.private, d.Diags)
	if time.Since(time.Unix(checked, 0)).Abs() < guests.UsesCheckedFor {
		return
	}
	refusals := r.ForeignUses(ctx, vmid, d.Diags)
	if len(refusals) == 0 {
		return
	}
	// If another guest has the VMID by now, the volumes are that guest's, and the destroy leaves them.
	if _, inspection, err := d.kind.Inspect(ctx, d.Client, d.State, d.private, d.Diags); err != nil || inspection.Ownership != proxmox.Unmanaged {
		refusals[0].Report(d.kind.Describe(d.State), "", d.Diags)
	}
}

// checkAccepted returns an error if PVE would reject the request that destroys a guest, even after
// its own HA resource and replication jobs are removed.
func checkAccepted(ctx context.Context, client *proxmox.Client, guest run.ManagedGuest) error {
	if granted, err := client.View.Permissions(ctx); err == nil {
		scope := privileges.Scope{"vmid": {strconv.Itoa(guest.VMID)}}
		_, lacks := privileges.CheckNeeds(granted, []privileges.Need{privileges.NeedAllocate}, scope, proxmox.Version{})
		if len(lacks) > 0 && lacks[0].Proof == privileges.Missing {
			return guests.Refusal{Cause: "the API token lacks " + lacks[0].String(), Remedy: "Nothing was stopped or destroyed. Grant the privilege, and destroy again."}
		}
	}
	var ha string
	if !guest.HA && !guest.Purge {
		ha = guests.ListedHA(ctx, client, guest.VMID)
		// The cluster's list lacks a new HA resource until the manager has processed it.
		if status, err := client.Status(ctx, guest.Kind, guest.Node, guest.VMID); err == nil && ha == "" && status.HA.Managed {
			ha = "queued"
		}
	}
	if refused, found := guests.UnmanagedServices(ctx, client, guest, ha); found {
		return refused
	}
	return nil
}
