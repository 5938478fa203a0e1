package guests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Apply is one apply of a guest, which creates or updates it: what Terraform handed over,
// and how far it has come.
type Apply struct {
	Kind                *Kind
	Client              *proxmox.Client
	Config, Plan, State settings.Document
	Applied             settings.Applied
	// Known are the slots of the volumes that go with the guest.
	Known    []string
	Defaults tfbase.Defaults
	Diags    *diag.Diagnostics
	// Private keeps what the next run has to know beside the state.
	Private tfbase.PrivateWriter

	// First is set until the guest has been finished once: it is still to be
	// started.
	First bool
	Guest proxmox.Guest
	// Grown are the sizes that volumes were grown to, by slot.
	Grown map[string]codec.Size
	// Latest is the guest's configuration as it was read last.
	Latest *guestconfig.Config
	// Started is set once the apply has started the guest, or restarted it.
	Started bool
	// Configured is set once the configuration was written.
	Configured bool

	// action and timeout are what the apply does, for an error, and how long it may take.
	action  string
	timeout time.Duration
	// result and identity are those of the response.
	result   *tfsdk.State
	identity *tfsdk.ResourceIdentity
	// task made the guest and may still run; made is set once it is there.
	task codec.UPID
	made bool
	// permission was granted and not used yet.
	permission *proxmox.Owned
	// unspent is that of the last configuration write, where it had nothing to change.
	unspent *proxmox.Owned
	// completion can be made along with the first start; nil where there was none.
	completion *proxmox.Completion
	// reached is the power that the apply brought the guest to; "" where it did
	// not touch it.
	reached string
	// found are the addresses, where they were asked for before the end.
	found *Found
	// rests is set where a guest that is made anew is not started, since it did not
	// run before: its marker says so.
	rests bool
	// marked is set once the apply wrote the marker into a guest without one.
	marked bool
	// released is set where the guest was taken out of HA and replication to be made anew.
	released bool
	// around are the attributes of HA and replication that were written.
	around map[string]attr.Value
	// placements are those of the run; nil in an update.
	placements *placements
	// unread are settings that could not be read for the state.
	unread error
}

// BeginCreate begins with what a guest is to be made from. It returns nil after an error.
func (r *Resource) BeginCreate(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) *Apply {
	diags := &resp.Diagnostics
	client := r.Client(diags)
	if client == nil {
		return nil
	}
	a := &Apply{
		Kind: r.Kind, Client: client, Defaults: r.defaults(), Diags: diags, First: true,
		Config: settings.Load(ctx, req.Config, diags), Plan: settings.Load(ctx, req.Plan, diags),
		result: &resp.State, identity: resp.Identity, Private: resp.Private, placements: tfbase.PerRun[placements](r.Data),
	}
	a.action = fmt.Sprintf("create %s %q", r.Kind, a.Plan.Text(r.Kind.NameAttribute))
	return a.within(a.Plan.Timeouts().Create(ctx, r.Data.Timeouts.Create))
}

// BeginUpdate begins with a guest that there is, finished or not. It returns nil after
// an error.
func (r *Resource) BeginUpdate(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) *Apply {
	diags := &resp.Diagnostics
	client := r.Client(diags)
	if client == nil {
		return nil
	}
	a := &Apply{
		Kind: r.Kind, Client: client, Defaults: r.defaults(), Diags: diags,
		Config: settings.Load(ctx, req.Config, diags), Plan: settings.Load(ctx, req.Plan, diags), State: settings.Load(ctx, req.State, diags),
		result: &resp.State, identity: resp.Identity, Private: resp.Private,
	}
	a.Applied, a.Known = appliedIn(ctx, a.State, req.Private, diags)
	a.Guest = r.Kind.GuestOf(ctx, a.State, req.Private, diags)
	a.action = "update " + r.Kind.Describe(a.State)
	if a.First = !a.State.Provisioned(); a.First {
		a.task = loadTask(ctx, req.Private, diags)
	}
	return a.within(a.Plan.Timeouts().Update(ctx, r.Data.Timeouts.Update))
}

func (a *Apply) within(timeout time.Duration, problems diag.Diagnostics) *Apply {
	a.timeout = timeout
	a.Diags.Append(problems...)
	if a.Diags.HasError() {
		return nil
	}
	return a
}

// WaitError is a wait that ended before what was waited for: the guest itself
// is finished.
type WaitError struct {
	What string
	Err  error
}

func (e *WaitError) Error() string { return "waiting for " + e.What + ": " + e.Err.Error() }

// Unwrap returns what ended the wait.
func (e *WaitError) Unwrap() error { return e.Err }

// outcome says whether the wait timed out or failed.
func (e *WaitError) outcome() string {
	if errors.Is(e.Err, context.DeadlineExceeded) {
		return "timed out waiting for " + e.What
	}
	return "failed to wait for " + e.What
}

// lastWriteError is the last write of a creation that was not made: the guest
// is finished, and still says that it is not.
type lastWriteError struct {
	kind guestconfig.Kind
	err  error
}

func (e *lastWriteError) Error() string {
	return fmt.Sprintf("mark the %s as provisioned: %s", e.kind, e.err)
}

func (e *lastWriteError) Unwrap() error { return e.err }

// OnTimeoutFail is the value of on_wait_timeout that makes a failed wait an
// error.
const OnTimeoutFail = "fail"

// Run does the work within the resource's timeout, and reports whether the guest is
// finished.
//
// Terraform saves what Create returns only when it returns, and taints what it
// returns with an error. So an apply that was cancelled or ran out of time once the
// guest was begun, and a wait that led to nothing, end with a warning: the guest is
// in state, and the next apply finishes it.
func (a *Apply) Run(ctx context.Context, work func(context.Context) error) bool {
	bounded, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	err := a.placed(bounded, work)
	var waited *WaitError
	var unwritten *lastWriteError
	begun := a.First && a.Guest.VMID != 0
	unfinished := fmt.Sprintf("%s %d is not fully provisioned: ", a.Kind.title(), a.Guest.VMID)
	switch {
	case err == nil:
		return true
	case ctx.Err() != nil && begun:
		a.Diags.AddWarning(unfinished+"the run was interrupted",
			"It is saved in the state as planned, with provisioned = false. Tasks that Proxmox VE has started keep running. The next apply finishes it.")
	case errors.As(err, &unwritten):
		a.Diags.AddWarning(unfinished+"its marker could not be updated",
			"It is in the state with provisioned = false; the next apply writes the marker.\n\n"+unwritten.err.Error())
	case errors.As(err, &waited) && a.Plan.Text("on_wait_timeout") != OnTimeoutFail && !a.First:
		a.Diags.AddWarning(fmt.Sprintf("%s %d was started, but the provider %s", a.Kind.title(), a.Guest.VMID, waited.outcome()),
			"All planned changes were applied. What the guest reports, such as its addresses, shows in the next plan.\n\n"+waited.Err.Error())
		return true
	case errors.As(err, &waited) && a.Plan.Text("on_wait_timeout") != OnTimeoutFail:
		a.Diags.AddWarning(unfinished+waited.outcome(),
			fmt.Sprintf("It is running and is in the state with provisioned = false; the next apply continues to wait. "+
				"With on_wait_timeout = %q this would be an error, and the %s would be replaced.\n\n%s", OnTimeoutFail, a.Kind, waited.Err))
	case begun && waited == nil && errors.Is(err, context.DeadlineExceeded):
		a.Diags.AddWarning(fmt.Sprintf("%stimed out after %s", unfinished, a.timeout),
			"It is in the state with provisioned = false. Tasks that Proxmox VE has started keep running, and the next apply finishes it. "+
				"Raise timeouts.create to allow more time in one apply.\n\n"+err.Error())
	default:
		explain.AddError(a.Diags, a.action, err, a.wayOut()...)
	}
	return false
}

// wayOut tells of a new guest that failed after it was made how to keep it.
func (a *Apply) wayOut() []string {
	if !a.made || a.State.Exists() {
		return nil
	}
	return []string{fmt.Sprintf("%[1]s %[2]d was created and is kept. Terraform has marked it as tainted, so the next apply would destroy and recreate it. "+
		"To keep it instead, fix the cause, run `terraform untaint` with the resource's address, and apply again.", a.Kind.title(), a.Guest.VMID)}
}

// Take takes over a guest that was made, or began to be; err is passed on.
func (a *Apply) Take(created lifecycle.Created, err error) error {
	if created.Guest.VMID != 0 {
		a.Guest = created.Guest
	}
	a.permission = created.Own
	var interrupted *apierrors.InterruptedError
	switch {
	case errors.As(err, &interrupted):
		a.task = interrupted.UPID
	case err == nil:
		a.task, a.made = codec.UPID{}, true
	}
	summary := fmt.Sprintf("%s %d was created with warnings", a.Kind.title(), a.Guest.VMID)
	if err != nil {
		summary = fmt.Sprintf("Proxmox VE reported warnings while creating the %s", a.Kind)
	}
	warn(a.Diags, summary, created.Warnings)
	if len(created.Namesakes) > 0 {
		a.Diags.AddWarning(fmt.Sprintf("Another %s has the name of %s %d", a.Kind, a.Kind, a.Guest.VMID),
			fmt.Sprintf("This provider created that one too: %s.\n\nThis is expected if the new guest replaces it, or if another configuration or workspace manages it. "+
				"If it is in no state, an earlier run was killed before saving it: import it, or destroy it in Proxmox VE.", strings.Join(created.Namesakes, "; ")))
	}
	return err
}

// Resume waits until a guest is there whose creation an earlier run began.
func (a *Apply) Resume(ctx context.Context) error {
	return a.Take(lifecycle.ResumeClone(ctx, a.Client, a.Guest, a.task))
}

// Complete says in a new guest's marker that it is finished. That is the last call of
// all: a run that is killed before it leaves a guest that the next one finds.
func (a *Apply) Complete(ctx context.Context) error {
	if a.Latest != nil {
		a.found = new(a.findAddresses(ctx))
	}
	before, err := a.Client.Complete(ctx, a.Guest, a.completion)
	if err != nil {
		return &lastWriteError{a.Kind.Kind, err}
	}
	a.note(before)
	a.Latest = before
	return nil
}

// mark writes the marker into a guest that has none, where that is planned.
func (a *Apply) mark(ctx context.Context) error {
	if settings.IsTrue(a.State.Values["marked"]) || !settings.IsTrue(a.Plan.Values["marked"]) {
		return nil
	}
	if err := a.Client.Mark(ctx, a.Guest); err != nil {
		return fmt.Errorf("write the marker: %w", err)
	}
	a.marked = true
	return nil
}

// Moves reports whether the guest is to be on another node.
func (a *Apply) Moves() bool {
	target := a.Plan.Text("node")
	return target != "" && a.Guest.Node != "" && target != a.Guest.Node
}

// Reach brings the guest into the pool and to the node that are planned, has the ownership
// gate permit the next change there, and returns the configuration that the gate has read.
// storage is for the volumes that have to be copied, "" for the one of the same name there.
func (a *Apply) Reach(ctx context.Context, storage string) (*guestconfig.Config, error) {
	if pool := a.Plan.Text("pool"); a.State.Exists() && pool != "" && pool != a.State.Text("pool") {
		if err := lifecycle.JoinPool(ctx, a.Client, a.Guest, pool); err != nil {
			return nil, fmt.Errorf("move it to the pool %s: %w", pool, err)
		}
	}
	if target := a.Plan.Text("node"); a.Moves() {
		if _, err := lifecycle.Migrate(ctx, a.Client, a.Guest, a.Spend(), target, storage, a.PowerOptions(ctx)); err != nil {
			return nil, err
		}
		a.Guest.Node = target
	}
	config, err := a.Permit(ctx)
	if err != nil {
		return nil, err
	}
	marker, _ := config.Marker()
	a.rests = marker.Rests
	a.First = a.First && marker.Source != lifecycle.Reopened
	return config, a.checkRestored(config)
}

// Permit has the gate permit the next change, unless a permission is left, and returns the
// configuration that the gate read.
func (a *Apply) Permit(ctx context.Context) (*guestconfig.Config, error) {
	if a.permission == nil {
		granted, err := a.Client.Gate.Own(ctx, a.Guest)
		if err != nil {
			return nil, err
		}
		a.permission = granted
	}
	a.note(a.permission.Config())
	return a.permission.Config(), nil
}

// Spend hands out the permission that is left, once.
func (a *Apply) Spend() *proxmox.Owned {
	permission := a.permission
	a.permission = nil
	return permission
}

// note remembers where the guest is and what tells it apart.
func (a *Apply) note(config *guestconfig.Config) {
	a.Guest.Node = config.Node
	a.Guest.SMBIOSUUID, a.Guest.CTime, a.Guest.MACs = config.SMBIOSUUID(), config.CTime(), config.MACs()
}

// read reads the configuration once more, for the state.
func (a *Apply) read(ctx context.Context) error {
	config, err := a.Client.Pending(ctx, a.Kind.Kind, a.Guest.Node, a.Guest.VMID)
	if err != nil {
		return err
	}
	a.note(config)
	a.Latest = config
	return nil
}

// Progress passes the lines of a task's log on to Terraform's log.
func (a *Apply) Progress(ctx context.Context) func(string) { return progress(ctx) }
