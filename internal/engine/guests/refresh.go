package guests

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Refresh has the inputs and intermediate results of one guest's refresh.
type Refresh struct {
	Client *proxmox.Client
	Diags  *diag.Diagnostics
	// State is the prior state.
	State settings.Document
	// Guest identifies the guest that the prior state describes.
	Guest proxmox.Guest
	// Inspection is what was just read from PVE about the guest.
	Inspection proxmox.Inspection
	Private    PrivateState
	// Importing is set for the first read of an imported guest.
	Importing bool
	// Inherited is set if the state also gets the settings that are not in the Terraform configuration.
	Inherited bool

	kind     *Kind
	resource *Resource
	resp     *resource.ReadResponse
	// readErr is the error for settings that could not be read.
	readErr error
	// runsUnpaused is set if the refresh has read QEMU's status, and the VM is not paused.
	runsUnpaused bool
}

// BeginRead is like [Resource.BeginInspection], but also returns a nil Refresh if the prior state is to be kept. That
// is so if the guest is still being created, has lost its ownership marker, or is unreachable, which adds a warning.
func (r *Resource) BeginRead(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) (context.Context, *Refresh, context.CancelFunc) {
	ctx, f, cancel := r.BeginInspection(ctx, req, resp)
	if f == nil || !f.canContinue(ctx) {
		return ctx, nil, cancel
	}
	return ctx, f, cancel
}

// BeginInspection reads the guest and checks its ownership, within the resource's read timeout. The caller must call
// the cancel function when done. The Refresh is nil after an error, if the cluster cannot be read, and while a task is
// still configuring a new VM.
func (r *Resource) BeginInspection(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) (context.Context, *Refresh, context.CancelFunc) {
	diags := &resp.Diagnostics
	state := settings.Load(ctx, req.State, diags)
	client := r.Client(diags)
	if client == nil {
		return ctx, nil, func() {}
	}
	r.RecordRefreshed(ctx, state, resp.Private, diags)
	if r.Data.KeepsState(ctx, diags) {
		SaveIdentity(ctx, resp.Identity, state, diags)
		return ctx, nil, func() {}
	}
	ctx, cancel := tfbase.WithTimeout(ctx, state.Timeouts().Read, r.Data.Timeouts.Read, diags)
	if diags.HasError() {
		return ctx, nil, cancel
	}
	r.Data.Run().RecordReading(ctx)
	// The running tasks are read before the guest. In the other order, the task could end between the two reads, and
	// incomplete settings would pass for complete.
	isConfiguring := r.Kind.isBeingConfigured(ctx, client, state)
	guest, inspection, err := r.Kind.Inspect(ctx, client, state, resp.Private, diags)
	if err == nil && returnToEarlierUID(state, inspection) {
		state.Save(ctx, &resp.State.Raw, diags)
		guest, inspection, err = r.Kind.Inspect(ctx, client, state, resp.Private, diags)
	}
	if err != nil {
		explain.AddError(diags, "read "+r.Kind.Describe(state), err)
		return ctx, nil, cancel
	}
	failover.Standings.Delete(client.Facts, state.VMID())
	SaveOwnership(ctx, resp.Private, inspection.Ownership, diags)
	saveOfflineNodes(ctx, client, state, resp.Private, diags)
	SaveIdentity(ctx, resp.Identity, state, diags)
	f := &Refresh{
		Client: client, Diags: diags, State: state, Guest: guest, Inspection: inspection, Private: resp.Private,
		Importing: settings.IsNull(state.Values["provisioned"]), Inherited: r.Data.Defaults.ReportInherited, kind: r.Kind, resource: r, resp: resp,
	}
	f.recordStates(ctx)
	if f.Gone() {
		r.Data.Run().RecordGone(state.VMID())
	}
	if isConfiguring && inspection.Ownership == proxmox.Unfinished {
		return ctx, nil, cancel
	}
	return ctx, f, cancel
}

// isBeingConfigured reports whether the task of an interrupted creation is still writing a VM's settings. PVE sets no
// lock for that task. A refresh would drop the unwritten settings from the state, and removing them from the
// configuration would then not revert them.
func (k *Kind) isBeingConfigured(ctx context.Context, client *proxmox.Client, state settings.Document) bool {
	if k.Kind != guestconfig.KindVM || !settings.IsFalse(state.Values["provisioned"]) || !settings.BookkeepingIn(state).IsAsCopied() {
		return false
	}
	tasks, _ := client.Tasks.Running(ctx, state.Node(), "qmconfig") // The inspection reports a node that cannot be read.
	return slices.ContainsFunc(tasks, func(task codec.UPID) bool { return task.ID == strconv.Itoa(state.VMID()) })
}

// canContinue reports whether the refresh can continue, because the guest can be read or is gone. Otherwise it adds any
// warning or error, or records the lost ownership marker in the state.
func (f *Refresh) canContinue(ctx context.Context) bool {
	state, inspection, diags := f.State, f.Inspection, f.Diags
	who, problem := f.kind.Describe(state), inspection.Err(f.Guest)
	switch inspection.Ownership {
	case proxmox.Gone, proxmox.Unmanaged, proxmox.Ours:
		return true
	case proxmox.Unfinished:
		return !f.isBeingCreated()
	case proxmox.Damaged:
		if settings.IsNull(state.Values["uid"]) {
			return true // It is being adopted, and has no marker yet.
		}
		state.Values["marked"] = types.BoolValue(false)
		state.Save(ctx, &f.resp.State.Raw, diags)
	case proxmox.Stub:
		// It is still being created, so the state keeps the planned values.
	case proxmox.Unreachable:
		if HasHAFailover(state) {
			f.warnOfHAState(ctx, state)
		}
		if inspection.NodeRemoved {
			f.WarnOfRemovedNode(ctx)
			break
		}
		f.resource.Data.WarnNotRefreshed(diags, who, problem)
	default:
		explain.AddError(diags, "read "+who, problem)
	}
	return false
}

// Gone reports whether the guest was deleted, or another guest has its VMID.
func (f *Refresh) Gone() bool {
	return f.Inspection.Ownership == proxmox.Gone || f.Inspection.Ownership == proxmox.Unmanaged
}

// RestoreRemedy is appended to the [Refresh.GoneReason] of a VM or container.
const RestoreRemedy = " If it is still configured, the apply creates a new one without its data, unless restore_from names a backup."

// GoneReason describes what happened to a guest that is gone, in sentences that name it.
func (f *Refresh) GoneReason() string {
	reason := f.kind.Describe(f.State) + " is in the state, but no longer in the cluster."
	if f.Inspection.Ownership == proxmox.Unmanaged {
		reason += " " + explain.Sentence(f.Inspection.Err(f.Guest).Error())
	}
	return reason
}

// isBeingCreated reports whether PVE is still copying or unpacking volumes. Until it finishes, the
// configuration lacks some of them, so the state keeps the planned values.
func (f *Refresh) isBeingCreated() bool {
	lock := f.Inspection.Config.Lock()
	isCopying := lock == "clone" || lock == "create"
	return !f.Importing && isCopying
}

// Read returns the refreshed state for the attributes that VMs and containers share.
func (f *Refresh) Read(ctx context.Context) settings.Document {
	f.TakeOverUpdate(ctx)
	f.takeOverRestores()
	state, config := f.State.Clone(), f.Inspection.Config
	r := &settings.Reader{Values: EffectiveValues(config), Purpose: settings.Refreshing, Storages: PrivateDiskStorages.Get(ctx, f.Private, f.Diags)}
	r.IsOnARMNode = f.Client.View.IsARMNode(ctx, f.Inspection.Node)
	if f.Importing {
		r.Purpose = settings.Importing
		OmitStaleIPConfigs(r.Values)
		_, reinstalling := vmreinstall.SwapOf(config)
		state.Values["provisioned"] = types.BoolValue(f.Inspection.Ownership != proxmox.Unfinished || reinstalling)
	}
	f.findPool(ctx, state)
	recorded := settings.BookkeepingIn(state)
	f.refreshLeftovers(ctx, state, &recorded)
	f.warnOfMovedSources(ctx)
	f.warnOfUndeleted(ctx)
	f.forgetUsedCopies(state, recorded)
	f.refreshDetached(ctx)
	// Imported devices that a device map in the Terraform configuration does not list are dropped from the state here,
	// because a plan would show them as removed.
	state.Put(r.Object(f.kind.Table, "", f.kind.Table.WithoutUnlisted(recorded.Applied, f.State).Object()))
	f.nameUnnamed(state)
	f.RecordOutgrown(ctx, state)
	f.spareSwappedVolumes(state)
	if f.Inherited {
		f.kind.Inherit(state, config, r.IsOnARMNode, settings.IsNull)
	}
	if prior := f.State.Values[TagsName]; SameTags(ctx, f.Client, prior, state.Values[TagsName]) {
		state.Values[TagsName] = prior
	}
	found := f.Guest
	found.Node = f.Inspection.Node
	f.readErr = errors.Join(r.Err(), ReadServices(ctx, f.Client, state, found, f.Importing))
	f.recordJobs(ctx, state, found)
	f.recordMove(ctx)
	state.SetNode(f.Inspection.Node)
	status := f.power(ctx)
	state.SetStatus(status)
	f.recordFailoverProblems(ctx, state, found)
	f.warnOfFailedRecovery(ctx, state)
	f.readMarker(ctx, state)
	f.readGroups(state)
	if f.Importing {
		// An unfinished guest is stopped only because its apply has not started it yet, so its power is not imported.
		if f.Inspection.Ownership != proxmox.Unfinished {
			state.Values["power"] = types.StringValue(status)
		}
		f.kind.ReadImported(state, config)
		f.leaveChoicesUnwritten(state)
	}
	addresses := f.kind.Addresses(ctx, f.Client, config, state, status != PowerStopped && f.Inspection.Status.Running())
	cloudInit := PrivateCloudInit.Get(ctx, f.Private, f.Diags)
	if !cloudInit.IsEmpty() {
		cloudInit.Observe(f.Inspection.Node, f.Inspection.Status)
		cloudInit.observeAddresses(addresses, f.State)
		addresses.Booted = cloudInit.IsEmpty()
		cloudInit.Stale.ForgetMatching(config.Current, DevicesIn(f.State))
		cloudInit.Save(ctx, f.Private, f.Diags)
	}
	f.kind.Report(state, config, cloudInit.SortedKeys(), false)
	f.kind.SavePending(ctx, f.Private, config, f.Diags)
	f.kind.ReportAddresses(state, config, cloudInit.Withhold(addresses), f.State.Values["addresses"], false)
	return state
}

// OmitStaleIPConfigs drops the ipconfig values that PVE has kept for removed network devices. They have no effect, and
// a plan would reject a generated configuration that contains them.
func OmitStaleIPConfigs(values map[string]string) {
	maps.DeleteFunc(values, func(key, _ string) bool {
		number, isIPConfig := strings.CutPrefix(key, "ipconfig")
		return isIPConfig && values["net"+number] == ""
	})
}

// Save writes the state that was read.
func (f *Refresh) Save(ctx context.Context, state settings.Document) {
	explain.AddWarningAs(f.Diags, "Cannot read all settings of the guest", "read all settings of "+f.kind.Describe(state), f.readErr)
	f.kind.Identify(state)
	state.Save(ctx, &f.resp.State.Raw, f.Diags)
	saveIdentityOf(ctx, f.Private, f.Inspection.Config, f.Diags)
	// An unfinished guest may already have some configured values, so its values are not recorded as inherited.
	if f.Importing && f.Inspection.Ownership != proxmox.Unfinished {
		imported := f.kind.Table.NewInheritance(settings.AtImport, EffectiveValues(f.Inspection.Config), settings.Omissions{})
		PrivateInheritance.Set(ctx, f.Private, &imported, f.Diags)
	}
	f.resource.RecordRefreshed(ctx, state, f.Private, f.Diags)
}

func (f *Refresh) readMarker(ctx context.Context, state settings.Document) {
	marked := f.Inspection.Ownership != proxmox.Damaged
	state.Values["marked"] = types.BoolValue(marked)
	f.readOwed(ctx, state)
	if marked && settings.IsNull(state.Values["uid"]) {
		// The apply that adopted the guest was killed right after it wrote the ownership marker.
		state.Values["uid"] = types.StringValue(f.Guest.UID)
		PrivateAdopting.Drop(ctx, f.Private, f.Diags)
		SaveIdentity(ctx, f.resp.Identity, state, f.Diags)
	}
}

// power returns the guest's own power state, ignoring the effect of a running backup.
func (f *Refresh) power(ctx context.Context) string {
	last := f.State.Status()
	if last != "" && last != PowerStopped {
		last = PowerRunning
	}
	if f.Client.OwnPower(ctx, f.Inspection.Config, f.Inspection.Status, last) == PowerStopped {
		return PowerStopped
	}
	if !f.reportsPause() || f.runsUnpaused {
		return PowerRunning
	}
	return PowerPaused
}

// reportsPause reports whether the status attribute distinguishes a paused VM from a running one. It does if power is
// "paused", or was "paused" when the pause began.
func (f *Refresh) reportsPause() bool {
	return f.State.Power() == PowerPaused || f.State.Status() == PowerPaused
}

// findPool reads the guest's pool on import, or if the state has one. PVE reports the pool only to
// callers that may see it.
func (f *Refresh) findPool(ctx context.Context, state settings.Document) {
	prior := state.Pool()
	if settings.IsNull(state.Values[PoolName]) && !f.Importing && !f.Inherited {
		return
	}
	listed, ok, err := f.Client.View.Guest(ctx, f.Guest.VMID)
	switch {
	case err != nil || !ok:
	case listed.Pool != "":
		state.Values["pool"] = types.StringValue(listed.Pool)
	case prior != "" && f.Client.View.SeesPool(ctx, prior):
		state.Values["pool"] = types.StringNull()
	}
}

// ReadReported adds a guest's HA settings, replication jobs, devices and addresses to a state that already has the
// guest's other settings. The error names what could not be read.
func (k *Kind) ReadReported(ctx context.Context, client *proxmox.Client, state settings.Document, config *guestconfig.Config, status proxmox.GuestStatus) error {
	k.Report(state, config, nil, false)
	k.ReportAddresses(state, config, k.Addresses(ctx, client, config, state, status.IsUp()), nil, false)
	guest := proxmox.Guest{Kind: k.Kind, VMID: config.VMID, Node: config.Node}
	return readServices(ctx, client, state, guest, storedHA, &settings.Reader{Purpose: settings.Importing})
}
