package guestapply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/engine/successor"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// Apply is one create or update of a guest. Its fields are its parts, and its methods put their steps in order.
type Apply struct {
	*Shared

	Deadline    *Deadline
	Permission  *Permission
	Inheritance *Inheritance
	Power       *Power
	Notes       *Notes
	NextBoot    *NextBoot
	Location    *Location
	Services    *Services
	Config      *Config
	Volumes     *Volumes
	Creation    *Creation
	drift       *drift
	Turn        *Turn
	Readiness   *Readiness
	DiskSwap    *DiskSwap
	Undo        *Undo
	response    *response
}

// New returns an apply that has not begun. Each part gets the parts that it uses, all of which are created before it.
func New(s *Shared) *Apply {
	a := &Apply{Shared: s}
	a.Deadline = &Deadline{Shared: s}
	a.Permission = &Permission{Shared: s}
	a.Inheritance = &Inheritance{Shared: s}
	a.Power = &Power{Shared: s, Permission: a.Permission}
	a.NextBoot = &NextBoot{Shared: s, Power: a.Power}
	a.Notes = &Notes{Shared: s, Power: a.Power, NextBoot: a.NextBoot}
	a.Location = &Location{Shared: s, Permission: a.Permission, Power: a.Power}
	a.Services = &Services{Shared: s, Deadline: a.Deadline, Permission: a.Permission, Power: a.Power}
	a.Config = &Config{Shared: s, Permission: a.Permission, Notes: a.Notes, NextBoot: a.NextBoot}
	a.Volumes = &Volumes{Shared: s, Permission: a.Permission, Config: a.Config, Deletes: s.Decided.Deletes}
	a.Creation = &Creation{Shared: s, Permission: a.Permission, Inheritance: a.Inheritance, Volumes: a.Volumes}
	a.drift = &drift{Shared: s, Permission: a.Permission, Config: a.Config, Volumes: a.Volumes}
	a.Turn = &Turn{Shared: s, Deadline: a.Deadline, Permission: a.Permission, Power: a.Power, Config: a.Config, drift: a.drift}
	a.Readiness = &Readiness{Shared: s, Permission: a.Permission, Notes: a.Notes, Power: a.Power, Turn: a.Turn}
	a.DiskSwap = &DiskSwap{Shared: s, Deadline: a.Deadline, Permission: a.Permission, Power: a.Power, Notes: a.Notes, Services: a.Services, Volumes: a.Volumes, Turn: a.Turn}
	a.Undo = &Undo{
		Shared: s, Deadline: a.Deadline, Permission: a.Permission, Power: a.Power, NextBoot: a.NextBoot, Location: a.Location,
		Notes: a.Notes, Config: a.Config, Volumes: a.Volumes, Turn: a.Turn, Readiness: a.Readiness,
	}
	a.response = &response{Job: s.Job}
	return a
}

// BeginCreate starts the Apply for a create request. It returns nil on error.
func BeginCreate(ctx context.Context, r *guests.Resource, req resource.CreateRequest, resp *resource.CreateResponse) *Apply {
	diags := &resp.Diagnostics
	job := loadJob(ctx, r, req.Plan, tfbase.WriteOnlyOf(ctx, req.Config, diags), resp.Private, diags)
	if job == nil {
		return nil
	}
	job.action = strings.TrimSuffix(fmt.Sprintf("create %s %q", r.Kind, job.Plan.Text(r.Kind.NameAttribute)), ` ""`)
	a := New(&Shared{Job: job, Unprovisioned: true})
	a.response.writeTo(&resp.State, resp.Identity)
	a.Volumes.beginCreation()
	return a.withTimeout(a.Plan.Timeouts().Create(ctx, r.Data.Timeouts.Create))
}

// BeginUpdate starts the Apply for an existing guest, provisioned or not. It returns nil on error, or if
// the update is already done.
func BeginUpdate(ctx context.Context, r *guests.Resource, req resource.UpdateRequest, resp *resource.UpdateResponse) *Apply {
	diags := &resp.Diagnostics
	job := loadJob(ctx, r, req.Plan, tfbase.WriteOnlyOf(ctx, req.Config, diags), resp.Private, diags)
	if job == nil {
		return nil
	}
	job.loadState(settings.Load(ctx, req.State, diags))
	r.Data.Run().RecordWork(ctx, job.State.VMID())
	if job.onlyAllowsNodes(ctx) {
		job.Plan.Save(ctx, &resp.State.Raw, diags)
		return nil
	}
	prior := settings.BookkeepingIn(job.State)
	job.Applied, job.WasConfigured, job.action = prior.Applied, prior.WasConfigured, "update "+r.Kind.Describe(job.State)

	a := New(&Shared{Job: job, Guest: r.Kind.GuestOf(ctx, job.State, req.Private, diags), Unprovisioned: !job.State.Provisioned()})
	a.response.writeTo(&resp.State, resp.Identity)
	a.Config.findUnchanged()
	a.Notes.load(prior)
	a.NextBoot.load(ctx, req.Private)
	a.Inheritance.load(ctx, req.Private)
	a.Inheritance.forgetIgnored(func() settings.Applied { return r.Kind.WrittenPaths(ctx, req.Config, a.Plan, a.State, diags) })
	a.Volumes.load(ctx, req.Private, prior)
	a.Creation.load(ctx, req.Private)
	return a.withTimeout(a.Plan.Timeouts().Update(ctx, r.Data.Timeouts.Update))
}

// loadJob returns what the jobs of a create and of an update have in common, or nil on error.
func loadJob(ctx context.Context, r *guests.Resource, plan tfsdk.Plan, writeOnly tfbase.WriteOnly, private tfbase.PrivateWriter, diags *diag.Diagnostics) *Job {
	job := &Job{Kind: r.Kind, Client: r.Client(diags), Defaults: r.Defaults(), Diags: diags, Private: private}
	job.Plan, job.Decided = settings.Load(ctx, plan, diags), tfbase.DecisionOf[guests.Decision](ctx, diags)
	if diags.HasError() {
		return nil
	}
	job.Plan.Defaulted = job.Decided.Defaulted
	job.facts, job.IgnoresRoom = r.Data.Facts, slices.Contains(r.Data.IgnoredChecks, forecast.Storage)
	r.Data.Run().RecordTemplateApplied(job.Plan.VMID())
	job.Managed = job.Decided.Configured.Select(job.Plan, writeOnly)
	return job
}

func (a *Apply) withTimeout(timeout time.Duration, problems diag.Diagnostics) *Apply {
	a.Deadline.Extend(timeout)
	a.Diags.Append(problems...)
	if a.Diags.HasError() {
		return nil
	}
	return a
}

// Run calls the function work within the resource's timeout, reports its error, and returns whether the guest is
// finished.
func (a *Apply) Run(ctx context.Context, work func(context.Context) error) bool {
	bounded, cancel := a.Deadline.begin(proxmox.WithJournal(ctx, &a.journal))
	defer cancel()
	err := a.perform(bounded, work)
	a.Creation.releaseRoom()
	defer a.recordCandidate(err)
	if err == nil {
		return true
	}
	a.Deadline.recordFailure(err)
	if _, isUndone := errors.AsType[*undoneError](err); !isUndone {
		a.Power.warnIfLeftDown(bounded)
	}
	a.Creation.releaseName(bounded, err)
	return reporterOf(err).report(a.ending(err))
}

// perform has the steps of every create and update. The function work has those of one kind of guest.
func (a *Apply) perform(ctx context.Context, work func(context.Context) error) (err error) {
	defer a.Location.recordPlacement()
	if err := a.Location.chooseNode(ctx); err != nil {
		return err
	}
	ctx = a.Location.afterDestroy(ctx)
	defer func() { err = a.Turn.leave(ctx, err) }()
	if err := a.Turn.enter(ctx); err != nil {
		return err
	}
	if err := a.drift.check(ctx, a.Creation.hasTask()); err != nil {
		return err
	}
	if err := a.reachAllowedState(ctx); err != nil {
		return err
	}
	if err := a.Volumes.loadDetached(ctx); err != nil {
		return err
	}
	a.Notes.findNewServices(ctx)
	if err = a.Volumes.freeLeftoversFirst(ctx); err == nil {
		if err = work(ctx); err == nil {
			err = a.Turn.AwaitReady(ctx)
		}
		err = a.Undo.settle(ctx, err)
		err = a.deletePostponed(ctx, err)
		err = a.Volumes.settleLeftovers(ctx, err)
	}
	a.Volumes.recordDetached(ctx)
	if err != nil {
		return err
	}
	return a.Turn.finish(ctx)
}

// ending collects from the parts what the report of an error depends on.
func (a *Apply) ending(err error) ending {
	newGuest := slices.Concat(a.Creation.untaintAdvice(), a.Creation.predecessorAdvice(a.Turn.isLeftNotReady()))
	return ending{
		Shared: a.Shared, err: err, isInterrupted: a.Deadline.isInterrupted(), limit: a.Deadline.timeout, onlyWarns: a.Deadline.onlyWarns(),
		isNotReady: a.Turn.IsNotReady(), quorumRemedy: a.Turn.quorumRemedy(), mayReplace: a.Creation.hasNamesake,
		undoAdvice: a.Power.entrypointAdvice(err), newGuestAdvice: newGuest, advice: slices.Concat(a.Power.entrypointAdvice(err), a.Config.lostNICAdvice(), newGuest),
	}
}

// recordCandidate records, for the other resources of this run, how the guest's provisioning has ended. With
// create_before_destroy, this guest may be the replacement of a guest that the run is about to destroy, and that
// destroy checks the result.
func (a *Apply) recordCandidate(err error) {
	if a.State.Provisioned() && (!a.Turn.hasRecovered() || a.Diags.HasError()) {
		return
	}
	candidate := &successor.Candidate{
		VMID: a.Guest.VMID, UID: a.Guest.UID, Name: a.Plan.Text(a.Kind.NameAttribute), WaitFor: a.Readiness.waitFor(),
		Kind: a.Kind, Group: guests.PolicyOf(a.Plan).Group, Unfinished: describeFailure(err), HasFailed: a.Diags.HasError(), Namesakes: a.Creation.namesakes,
		IsStopped: err == nil && a.Power.Status() != guests.PowerRunning && !a.Kind.IsTemplate(a.Plan), WasToRun: a.State.Exists() && guests.ShouldRun(a.State),
	}
	if err == nil {
		candidate.Check = a.checkAfterApply()
	}
	successor.RecordCreated(a.facts, candidate)
}

// checkAfterApply returns a function that waits for the readiness checks of a rolling update group's member after the
// member's apply has ended. All callers share one wait. If the checks fail, the member stays tagged as not ready, so
// the next run plans an update that waits again. The result is nil unless the guest is a running member that has not
// passed its checks.
func (a *Apply) checkAfterApply() func(context.Context) string {
	if !a.Turn.isUnchecked() {
		return nil
	}
	job := *a.Job
	job.Diags = new(diag.Diagnostics)
	late := New(&Shared{Job: &job, Guest: a.Guest, Unprovisioned: true})
	late.Deadline.Extend(a.Deadline.timeout)
	late.Power.recordReached(guests.PowerRunning)
	var isBegun atomic.Bool // A caller that waits in a sync.Once would stop the clock of testing/synctest.
	var err error
	done := make(chan struct{})
	return func(ctx context.Context) string {
		if !isBegun.Swap(true) {
			bounded, cancel := late.Deadline.begin(ctx)
			defer cancel()
			err = late.Turn.checkAlone(bounded)
			close(done)
		}
		<-done
		return describeFailure(err)
	}
}
