package guestapply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Apply is one create or update of a guest.
type Apply struct {
	Approved
	Outcome
	// Bookkeeping is what the prior state records about earlier applies: which settings they wrote, and which volumes
	// the provider knows. [Volumes] keeps that list of volumes up to date.
	settings.Bookkeeping

	// Each of these parts has the fields and steps for one subject of the apply.
	Turn         Turn
	Replicas     Replicas
	Services     Services
	drift        drift
	Permission   Permission
	Power        Power
	Volumes      Volumes
	Location     Location
	createdGuest createdGuest
	DiskSwap     DiskSwap
	Inheritance  Inheritance

	Kind     *guests.Kind
	Client   *proxmox.Client
	Defaults tfbase.Defaults
	Diags    *diag.Diagnostics
	// Private writes the private state.
	Private tfbase.PrivateWriter
	// result points to the new state in the response to Terraform.
	result *tfsdk.State
	// identity points to the resource identity in the response to Terraform.
	identity *tfsdk.ResourceIdentity
	// facts is the in-memory store that all resources of this Terraform run share.
	facts *runfacts.Store
	// interrupted is closed if the user interrupts the run.
	interrupted <-chan struct{}
}

// Approved is the plan that an apply carries out. It lacks the Terraform configuration, because the configuration that
// the CLI sends with an apply may differ from the one that was planned.
type Approved struct {
	Plan, State settings.Document
	// Managed contains the planned values of the attributes that the Terraform configuration sets, and its write-only
	// values.
	Managed settings.Document
	Decided guests.Decision

	// unchanged is the set of attribute paths that the Terraform configuration sets and the plan does not change.
	unchanged settings.Applied
	// action names the operation in error messages.
	action string
	// timeout limits the duration of the operation.
	timeout time.Duration
}

// Outcome is what has happened so far in an apply.
type Outcome struct {
	Guest proxmox.Guest
	// Unprovisioned is set until the guest has been fully provisioned once. While it is set, the guest's first start is
	// still due.
	Unprovisioned bool
	// Latest is the guest's configuration in PVE, as it was last read.
	Latest *guestconfig.Config
	// Configured is set once all planned settings have been written.
	Configured bool
	// FailsOnTimeout is set during the steps in which a timeout fails the creation of a guest, regardless of
	// on_wait_timeout.
	FailsOnTimeout bool

	// task is the PVE task that creates the guest. It may still be running.
	task codec.UPID
	// created is set once the guest exists.
	created bool
	// found caches the guest's addresses if they were read before the apply ended.
	found *guestnet.FoundAddresses
	// marked is set once the apply has written the ownership marker to a guest that had none.
	marked bool
	// cloudInit contains the cloud-init changes that wait for the next boot.
	cloudInit guests.PendingCloudInit
	// lostNICs are the slots of the network devices that a rejected write has left disconnected.
	lostNICs []string
	// stoppedWaiting is set if the apply has ended while one of its PVE tasks was still running. That task may still
	// take effect.
	stoppedWaiting bool
	// journal records the API calls with which the apply has changed the guest.
	journal proxmox.Journal
	// readErr is the error for settings that could not be read into the state.
	readErr error
}

// WithParts points each part of the apply, such as Power or Volumes, back to the apply, and returns the apply.
func (a *Apply) WithParts() *Apply {
	a.Turn.Apply, a.Replicas.Apply, a.Services.Apply, a.drift.Apply, a.Permission.Apply = a, a, a, a, a
	a.Power.Apply, a.Volumes.Apply, a.Location.Apply, a.createdGuest.Apply, a.DiskSwap.Apply = a, a, a, a, a
	a.Inheritance.Apply = a
	return a
}

// BeginCreate starts the Apply for a create request. It returns nil on error.
func BeginCreate(ctx context.Context, r *guests.Resource, req resource.CreateRequest, resp *resource.CreateResponse) *Apply {
	diags := &resp.Diagnostics
	a := begin(ctx, r, req.Plan, tfbase.WriteOnlyOf(ctx, req.Config, diags), resp.Private, diags)
	if a == nil {
		return nil
	}
	a.result, a.identity = &resp.State, resp.Identity
	a.Unprovisioned, a.Volumes.sourceSlots = true, guests.CreationSlots{}
	a.action = strings.TrimSuffix(fmt.Sprintf("create %s %q", r.Kind, a.Plan.Text(r.Kind.NameAttribute)), ` ""`)
	return a.withTimeout(a.Plan.Timeouts().Create(ctx, r.Data.Timeouts.Create))
}

// BeginUpdate starts the Apply for an existing guest, provisioned or not. It returns nil on error, or if
// the update is already done.
func BeginUpdate(ctx context.Context, r *guests.Resource, req resource.UpdateRequest, resp *resource.UpdateResponse) *Apply {
	diags := &resp.Diagnostics
	a := begin(ctx, r, req.Plan, tfbase.WriteOnlyOf(ctx, req.Config, diags), resp.Private, diags)
	if a == nil {
		return nil
	}
	a.result, a.identity = &resp.State, resp.Identity
	a.State = settings.Load(ctx, req.State, diags)
	r.Data.Run().RecordWork(ctx, a.State.VMID())
	if a.onlyAllowsNodes(ctx) {
		a.Plan.Save(ctx, &resp.State.Raw, diags)
		return nil
	}
	a.unchanged = r.Kind.Unchanged(a.Managed, a.Plan, a.State, a.Decided)
	a.Bookkeeping = guests.BookkeepingIn(ctx, a.State, req.Private, diags)
	a.Guest = r.Kind.GuestOf(ctx, a.State, req.Private, diags)
	a.cloudInit = guests.PrivateCloudInit.Get(ctx, req.Private, diags)
	a.action = "update " + r.Kind.Describe(a.State)
	a.Unprovisioned = !a.State.Provisioned()
	a.Inheritance.load(ctx, req.Private)
	a.Inheritance.forgetIgnored(func() settings.Applied { return r.Kind.WrittenPaths(ctx, req.Config, a.Plan, a.State, diags) })
	if a.Unprovisioned {
		a.task, a.Volumes.areKnown = loadTask(ctx, req.Private, diags), guests.KnowsVolumes(ctx, a.State, req.Private, diags)
		a.Volumes.sourceSlots = guests.PrivateCreationSlots.Get(ctx, req.Private, diags).OrKnown(a.Bookkeeping)
		a.createdGuest.damagedOn = privateDamaged.Get(ctx, req.Private, diags)
		hadNamesake := privateNamesake.Get(ctx, req.Private, diags)
		a.createdGuest.hasNamesake = hadNamesake && !a.Decided.RunsReinstall
	}
	return a.withTimeout(a.Plan.Timeouts().Update(ctx, r.Data.Timeouts.Update))
}

// onlyAllowsNodes reports whether the update changes nothing but allowed_nodes, while the guest's node is offline. Such
// an update must not fail, because the HA rule that lets the guest start on another node is updated after the guest.
func (a *Apply) onlyAllowsNodes(ctx context.Context) bool {
	const name = "allowed_nodes"
	rest := a.Plan.Clone()
	if rest.Values[name] = a.State.Values[name]; a.Plan.Values[name] == nil || a.Plan.Values[name].Equal(a.State.Values[name]) || !rest.Object().Equal(a.State.Object()) {
		return false
	}
	nodes, _ := a.Client.View.Nodes(ctx) // After an error, the update goes on and reports the error itself.
	return slices.ContainsFunc(nodes, func(node proxmox.Node) bool { return node.Node == a.State.Node() && !node.Online() })
}

func begin(ctx context.Context, r *guests.Resource, plan tfsdk.Plan, writeOnly tfbase.WriteOnly, private tfbase.PrivateWriter, diags *diag.Diagnostics) *Apply {
	a := &Apply{Kind: r.Kind, Client: r.Client(diags), Defaults: r.Defaults(), Diags: diags, Private: private}
	a.Plan, a.Decided = settings.Load(ctx, plan, diags), tfbase.DecisionOf[guests.Decision](ctx, diags)
	if diags.HasError() {
		return nil
	}
	a.facts, a.interrupted = r.Data.Facts, ctx.Done()
	r.Data.Run().RecordTemplateApplied(a.Plan.VMID())
	a.Managed = a.Decided.Configured.Select(a.Plan, writeOnly)
	return a.WithParts()
}

func (a *Apply) withTimeout(timeout time.Duration, problems diag.Diagnostics) *Apply {
	a.timeout = timeout
	a.Diags.Append(problems...)
	if a.Diags.HasError() {
		return nil
	}
	return a
}

// Extend lengthens the apply's timeout, for a step that has a timeout of its own. It must be called before [Apply.Run].
func (a *Apply) Extend(by time.Duration) { a.timeout += by }

// Run calls the function work within the resource's timeout, and reports whether the guest is finished.
//
// Terraform saves the state only when Create returns, and taints the resource if Create returns an error. So a failed
// wait produces only a warning, and so does a cancellation or timeout after the creation has started. The guest is then
// saved in the state, and the next apply finishes provisioning it. With on_wait_timeout = "fail", each timeout is an
// error.
func (a *Apply) Run(ctx context.Context, work func(context.Context) error) bool {
	bounded, cancel := a.Turn.withDeadline(proxmox.WithJournal(ctx, &a.journal))
	defer cancel()
	err := a.Location.withPlacement(bounded, func(ctx context.Context) error {
		return a.Turn.inGroup(ctx, a.drift.asPlanned(a.inAllowedState(a.Volumes.withDetached(a.Volumes.withLeftovers(work)))))
	})
	a.createdGuest.releaseRoom()
	if err != nil {
		a.stoppedWaiting = errors.As(err, new(*apierrors.InterruptedError))
		a.Power.warnIfLeftDown(bounded)
		a.createdGuest.releaseName(bounded, err)
	}
	defer a.createdGuest.recordCandidate(err)
	haltCause, haltDetail := rolling.Explain(err)
	var rolledBack *RolledBackError
	var waited *WaitError
	var unwritten *lastWriteError
	var discarded *DiscardedError
	var changed *guests.ChangedError
	var unplanned *proxmox.UnplannedDeletionError
	onlyWarns := a.Plan.Text("on_wait_timeout") != guestschema.OnTimeoutFail && !a.FailsOnTimeout
	// If the apply ends with only a warning, the plan is saved as the state. That state would not show the settings
	// that were removed from the Terraform configuration but are still in PVE, so a warning is enough only if there are
	// none.
	hasNothingToRemove := a.Configured || len(a.Decided.Removed) == 0
	begun := a.Unprovisioned && a.Guest.VMID != 0 && hasNothingToRemove
	canResumeAfterTimeout := begun && onlyWarns && a.IsAsCopied()
	failsIfNotReady := a.State.Exists() || (!onlyWarns && ctx.Err() == nil)
	unfinished := fmt.Sprintf("%s %d is not fully provisioned: ", a.Kind.Title(), a.Guest.VMID)
	switch {
	case err == nil:
		return true
	case haltCause != "":
		a.Diags.AddError("Cannot "+a.action+": "+haltCause, haltDetail)
	case errors.As(err, &changed):
		changed.Report(a.action, a.Diags)
		changed.ReportOthers(a.action, err, a.Diags)
	case errors.As(err, &unplanned):
		(&guests.ChangedError{Changes: []string{unplanned.Error()}}).Report(a.action, a.Diags)
	case errors.As(err, &discarded):
		a.Diags.AddError("Cannot "+a.action+": "+discarded.Cause, discarded.Remedy)
	case errors.As(err, &rolledBack):
		rolledBack.report(a.action, a.Turn.quorumRemedy(), a.Diags)
	case errors.As(err, &waited) && a.Turn.IsNotReady() && failsIfNotReady:
		a.Turn.reportNotReady(waited)
	case ctx.Err() != nil && begun:
		a.Diags.AddWarning("The guest is not fully provisioned: the run was interrupted",
			unfinished+"the run was interrupted. The guest is saved in the state as planned, with provisioned = false. Tasks that Proxmox VE has started keep running. The next apply finishes provisioning the guest.")
	case errors.As(err, &unwritten):
		a.Diags.AddWarning("The guest is not fully provisioned: its marker could not be updated",
			unfinished+"its marker could not be updated. The guest is in the state with provisioned = false; the next apply writes the marker, the provider's ownership line in the guest's notes.\n\n"+unwritten.err.Error())
	case errors.As(err, &waited) && onlyWarns && !a.Unprovisioned:
		a.Diags.AddWarning("The guest was started, but the provider "+waited.outcome(),
			fmt.Sprintf("%s %d was started, but the provider %s. ", a.Kind.Title(), a.Guest.VMID, waited.outcome())+
				"All planned changes were applied. What the guest reports, such as its addresses, shows in the next plan.\n\n"+waited.cause())
		return true
	case errors.As(err, &waited) && onlyWarns:
		a.Diags.AddWarning("The guest is not fully provisioned: "+waited.outcome(),
			unfinished+waited.outcome()+". "+
				fmt.Sprintf("The guest is running and is in the state with provisioned = false; the next apply continues to wait. "+
					"With on_wait_timeout = %q this would be an error, and the %s would be replaced.\n\n%s", guestschema.OnTimeoutFail, a.Kind, waited.cause()))
	case canResumeAfterTimeout && waited == nil && errors.Is(err, context.DeadlineExceeded):
		a.Diags.AddWarning(fmt.Sprintf("The guest is not fully provisioned: timed out after %s", a.timeout),
			fmt.Sprintf("%stimed out after %s. ", unfinished, a.timeout)+
				"The guest is in the state with provisioned = false. Tasks that Proxmox VE has started keep running, and the next apply finishes provisioning the guest. "+
				"Raise timeouts.create to allow more time in one apply.\n\n"+err.Error())
	default:
		explain.AddError(a.Diags, a.action, err, slices.Concat(a.entrypointAdvice(err), a.lostNICAdvice(), a.untaintAdvice(), a.createdGuest.predecessorAdvice())...)
	}
	return false
}

// untaintAdvice returns advice on how to keep a new guest whose apply failed after it was created.
func (a *Apply) untaintAdvice() []string {
	mayExist := a.created || !a.task.IsZero()
	if !mayExist || a.State.Exists() || a.createdGuest.damagedOn != "" {
		return nil
	}
	advice := fmt.Sprintf("%[1]s %[2]d was created and is kept. Terraform has marked it as tainted, so the next apply would destroy and recreate it. "+
		"To keep it instead, fix the cause, run `terraform untaint` with the resource's address, and apply again.", a.Kind.Title(), a.Guest.VMID)
	if !a.createdGuest.isNameReleased {
		advice += " With create_before_destroy, do that or destroy it in Proxmox VE first, because no guest is created beside an unfinished one of the same name."
	}
	return []string{advice}
}

// RecordCreated records a guest that was fully or partly created, and returns err unchanged.
func (a *Apply) RecordCreated(created lifecycle.Created, err error) error {
	if created.Guest.VMID != 0 {
		created.Guest.Jobs = a.Guest.Jobs // A reinstall restores the guest's replication jobs.
		a.Guest = created.Guest
	}
	a.Permission.hold(created.Own)
	if created.Own != nil && !a.State.Exists() {
		a.Inheritance.recordCopy(created.Own.Config())
	}
	if !a.State.Exists() {
		a.Location.placements().RecordCreated(a.Guest.VMID)
	}
	var interrupted *apierrors.InterruptedError
	switch {
	case errors.As(err, &interrupted) && created.Guest.VMID != 0:
		// If there is no guest, the interrupted task is one that deletes what a failed creation has left.
		a.task = interrupted.UPID
	case err == nil:
		a.task, a.created = codec.UPID{}, true
	}
	summary, heading := fmt.Sprintf("The %s was created with warnings", a.Kind), fmt.Sprintf("%s %d was created with warnings", a.Kind.Title(), a.Guest.VMID)
	if err != nil {
		summary, heading = fmt.Sprintf("Proxmox VE reported warnings while creating the %s", a.Kind), "While trying to "+a.action
	}
	warn(a.Diags, summary, heading, created.Warnings)
	a.createdGuest.recordNamesakes(created.SameName)
	return err
}

// ForgetTask forgets the task at which a reinstall was interrupted. After its undo, a later apply must not take that task
// for the guest's creation.
func (a *Apply) ForgetTask() { a.task = codec.UPID{} }

// Resume waits for a creation that an earlier run started, and for the task that writes a new VM's settings.
func (a *Apply) Resume(ctx context.Context) error {
	mayBeWriting := a.task.IsZero() && a.IsAsCopied() && a.Kind.Kind == guestconfig.KindVM
	if err := a.RecordCreated(lifecycle.ResumeClone(ctx, a.Client, a.Guest, a.task)); err != nil {
		return err
	}
	if mayBeWriting {
		err := a.Permission.Wait(func() error {
			_, err := lifecycle.AwaitVolumeTasks(ctx, a.Client, a.Guest)
			return err
		})
		if err != nil {
			return err
		}
	}
	return a.createdGuest.checkResumedCopy(ctx)
}

// Complete records in a new guest's ownership marker that the guest is fully provisioned. It must be the last API call,
// so that a run that is killed earlier leaves a guest that the next run finds as unfinished.
func (a *Apply) Complete(ctx context.Context) error {
	if a.Latest != nil {
		a.found = new(a.findAddresses(ctx))
	}
	before, err := a.Client.Complete(ctx, a.Guest, a.Permission.completion)
	if err != nil {
		return &lastWriteError{a.Kind.Kind, err}
	}
	a.recordIdentity(before)
	a.Latest = before
	return nil
}

// mark writes the ownership marker to a guest that lacks it, if the plan has decided so.
func (a *Apply) mark(ctx context.Context) error {
	restores := !settings.IsTrue(a.State.Values["marked"]) && settings.IsTrue(a.Plan.Values["marked"])
	needsMarker := !a.marked && (restores || guests.IsAdopting(a.State))
	if !needsMarker {
		return nil
	}
	if err := a.Client.Mark(ctx, a.Guest); err != nil {
		return fmt.Errorf("write the marker: %w", err)
	}
	a.marked = true
	return nil
}

// writes returns the API calls with which the apply has changed the guest, or may have changed it.
func (a *Apply) writes() proxmox.Writes { return a.journal.WritesTo(a.Guest.VMID) }

// lastRead returns the guest's configuration as read by the apply's latest ownership check, or nil if there was no such
// check.
func (a *Apply) lastRead() *guestconfig.Config { return a.journal.LastRead(a.Guest.VMID) }

// recordIdentity records the guest's node, and the values that identify the guest if it loses its ownership marker.
func (a *Apply) recordIdentity(config *guestconfig.Config) {
	a.Guest.Node = config.Node
	a.Guest.SMBIOSUUID, a.Guest.CTime, a.Guest.MACs = config.SMBIOSUUID(), config.CTime(), config.MACs()
}

// read reads the guest's configuration from PVE into Latest, from which the new state is built.
func (a *Apply) read(ctx context.Context) error {
	config, err := a.Client.Pending(ctx, a.Kind.Kind, a.Guest.Node, a.Guest.VMID)
	if apierrors.IsNotFound(err) { // HA may have moved the guest to another node.
		a.Permission.Take()
		config, err = a.Permission.Obtain(ctx)
		a.Permission.Take()
	}
	if err != nil {
		return err
	}
	a.recordIdentity(config)
	a.Latest = config
	return nil
}

// Progress returns a function that forwards task log lines to Terraform's log.
func (a *Apply) Progress(ctx context.Context) func(string) { return progress(ctx) }

// progress returns a function that forwards task log lines to Terraform's log.
func progress(ctx context.Context) func(string) {
	return func(line string) { tfbase.LogInfo(ctx, line) }
}

// DiscardedError reports a new guest that cannot be finished, and that the next apply replaces.
type DiscardedError struct{ Cause, Remedy string }

func (e *DiscardedError) Error() string { return e.Cause + ". " + e.Remedy }

// lastWriteError reports that the final write of a create failed. The guest is complete, but its ownership marker still
// shows it as unfinished.
type lastWriteError struct {
	kind guestconfig.Kind
	err  error
}

func (e *lastWriteError) Error() string {
	return fmt.Sprintf("mark the %s as provisioned: %s", e.kind, e.err)
}

func (e *lastWriteError) Unwrap() error { return e.err }
