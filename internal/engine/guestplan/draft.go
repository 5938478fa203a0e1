package guestplan

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
)

// Draft is a plan under construction. Its methods set the planned values, and decide what the apply does.
type Draft struct {
	*Change
	Diags *diag.Diagnostics
	// Private is the private state as the CLI sent it, with what the plan has added.
	Private tfbase.PrivateWriter
	// KeptVolumes lists the volumes whose data a reinstall keeps. A kept volume can also be among the planned
	// deletions, if it is copied or renamed, or if a rollback would replace it.
	KeptVolumes []string

	// prior is the state as the CLI sent it.
	prior settings.Document
	// table caches the planned settings, once [Draft.planTable] has found their final values.
	table attr.Value
	// keptNullEntries lists the null entries of device maps for which an earlier release has created a device.
	keptNullEntries path.Paths
	// sameTags is set if the configured tags differ from the guest's only in case, and the cluster
	// does not preserve case.
	sameTags bool
	// mayKeep lists the attribute paths that may keep their prior values when the CLI repeats the plan during the
	// apply.
	mayKeep path.Paths
	// offline lists the nodes that were offline at the last refresh or, for an HA guest, in maintenance mode.
	offline []string
	// mayReturn is set if a setting such as a bridge, which would otherwise keep its value when it is removed from the
	// Terraform configuration, may return to its inherited value: see [guests.PrivateReturns].
	mayReturn bool
	// inheritance returns the guest's record of inherited values, or nil: see [guests.PrivateInheritance]. It is a
	// function so that only a plan that removes a setting decodes the record.
	inheritance func() *settings.Inheritance
	// backup is where the backup of a new guest was found, once a check has read it.
	backup guests.BackupPlace
	// newSources are the configured sources that the guest does not get: see [Draft.PlanSource].
	newSources []newSource
	// skippedBackup describes a change of restore_from that restores nothing, or is "": see [Draft.skipBackup].
	skippedBackup string
	// isReplacementAsked is set by [Draft.ReplaceAsAsked].
	isReplacementAsked bool
	// loss describes the old guest that the plan replaces. It is nil unless that guest can be destroyed.
	loss *losses.Loss
	// reportsUpdate is set once [Draft.PlanReported] has run for an existing guest.
	reportsUpdate bool
	// acceptsRebuild is set by [Draft.acceptUnsavedRebuild].
	acceptsRebuild bool
	// replacesSettings is set by [Draft.PlanReplacedSettings].
	replacesSettings bool
}

// newDraft returns the Draft of a configuration and a state. It returns nil on error.
func newDraft(ctx context.Context, r *guests.Resource, config, state settings.Document, private tfbase.PrivateWriter, diags *diag.Diagnostics) *Draft {
	d := &Draft{Diags: diags, Private: private, Change: &Change{
		Kind:       r.Kind,
		Config:     config,
		State:      state,
		Defaults:   r.Defaults(),
		prediction: newPrediction(ctx),
		backups:    map[string]backupRead{},
	}}
	if r.Data != nil {
		d.ignoredChecks = r.Data.IgnoredChecks
	}
	if r.Ready() {
		d.Client, d.Data = r.Data.Client.Planned(), r.Data
	}
	d.Bookkeeping = settings.BookkeepingIn(d.State)
	d.Adopting = guests.PrivateAdopting.Get(ctx, private, d.Diags)
	d.Imported = guests.PrivateImported.Get(ctx, private, d.Diags)
	d.ownership = guests.PrivateOwnership.Get(ctx, private, d.Diags)
	d.Jobs = guests.PrivateJobs.Get(ctx, private, d.Diags)
	d.PendingCloudInit = guests.PrivateCloudInit.Get(ctx, private, d.Diags)
	d.pending = guests.PrivatePendingVolumes.Get(ctx, private, d.Diags)
	d.snapshotted = guests.PrivateSnapshotted.Get(ctx, private, d.Diags)
	d.detached = guests.PrivateDetached.Get(ctx, private, d.Diags)
	d.hotplugInputs = guests.PrivateHotplugInputs.Get(ctx, private, d.Diags)
	d.mayReturn = guests.PrivateReturns.Get(ctx, private, d.Diags)
	d.inheritance = func() *settings.Inheritance { return guests.PrivateInheritance.Get(ctx, private, d.Diags) }
	d.isBuiltTemplate = d.Kind.IsTemplate(d.State) && beginsAtCreation(d.inheritance())
	d.states = guests.PrivateStates.Get(ctx, private, d.Diags)
	d.offline = guests.PrivateOfflineNodes.Get(ctx, private, d.Diags)
	if diags.HasError() {
		return nil
	}
	d.loadDefaulted()
	d.keepNullEntries()
	d.planSlotMoves(ctx)
	d.forgetImported()
	d.acceptUnsavedRebuild()
	// If a configured volume already exists but is not recorded as known, an update is needed to record it.
	d.forcesUpdate = d.forcesUpdate || slices.ContainsFunc(d.unrecordedVolumes(), func(slot string) bool { return d.OwnVolume(slot) != "" })
	d.forgetVanishedVolumes()
	if d.Creates() {
		d.forgetPredecessor()
		d.Predecessor = guests.PlannedPredecessor.Get(ctx, private, d.Diags)
		d.FollowsDestroy = d.Client != nil && d.Kind.NewGuestOf(d.Config).FollowsDestroy(d.Client.Facts)
	}
	d.planResume()
	d.sameTags = guests.SameTags(ctx, d.Client, d.Config.Values[guests.TagsName], d.State.Values[guests.TagsName])
	return d
}

// PlanPlace plans the guest's node, pool, VMID, power state and ownership marker. It also plans the settings for the
// first time, because the steps that are specific to VMs or containers depend on them.
func (d *Draft) PlanPlace(ctx context.Context) {
	d.Plan = d.State.Clone()
	if d.Creates() {
		d.Plan.Values = d.Plan.Unknowns()
		d.Plan.SetNullAt(guestschema.RevertedName)
	}
	d.Plan.Values["timeouts"] = d.Config.Values["timeouts"]
	d.PlanLocation(ctx)
	d.planPower(d.Imported)
	d.planTable(d.Imported)
	d.planGroups()
	if d.writesMarker() {
		d.Plan.Values["marked"] = types.BoolValue(true)
		if d.Adopting != "" {
			d.Plan.Values["uid"] = types.StringValue(d.Adopting)
		}
	}
	if d.mayBeOnlyImported() {
		d.mayKeep = path.Paths{path.Empty()}
	}
}

// PlanSettings plans the power state and all settings of the VM, container or template. It drops the values that only
// an import has put into the state.
func (d *Draft) PlanSettings() {
	d.planPower(false)
	d.planTable(false)
	// The guest keeps these values, but an update has to record that they are no longer configured.
	if len(d.KeptRemovals()) > 0 || d.KeepsFormerPool() {
		d.Plan.SetUnknown(settings.AppliedName)
	}
	d.checkHAPower()
}

// LoadActual loads the guest's configuration from PVE. If the plan has changes, it also stores all of the guest's
// settings in Actual, because the state contains only the configured settings. Usually the refresh has just read the
// guest. Without a refresh, LoadActual makes an API call only for a newly configured setting, which may already be in
// effect, and for a member of a rolling update group.
func (d *Draft) LoadActual(ctx context.Context) {
	if d.Client == nil || d.IsGone() || d.IsVMIDTaken() { // If any guest has the VMID now, it is another guest.
		return
	}
	node, vmid := d.State.Node(), d.State.VMID()
	d.read, _ = d.Client.View.CachedConfig(d.Kind.Kind, node, vmid)
	if d.Plan.Equal(d.State) && len(d.Decided.SlotMoves) == 0 {
		return
	}
	configuresMore := false
	if d.read == nil {
		d.Kind.Table.EachIn(path.Empty(), d.Config.Object(), d.Plan.Object(), d.State.Object(), func(s *settings.Setting, _ path.Path, _, prior attr.Value) {
			isReadFromPVE := s.Source != settings.Local && s.Source != settings.Secret
			if isReadFromPVE && settings.IsNull(prior) {
				configuresMore = true
			}
		})
	}
	if d.read == nil && (configuresMore || guests.RollingFields(d.Plan) != nil) {
		d.read, _ = d.Client.View.GuestConfig(ctx, d.Kind.Kind, node, vmid) // After an error, the prediction starts from the state.
	}
	if d.read = d.AsMoved(d.read); d.read != nil {
		d.Actual = d.Kind.AllSettingsOn(guests.EffectiveValues(d.read), d.Client.View.IsARMNode(ctx, node))
	}
}

// writesMarker reports whether the update writes the ownership marker to a guest that lacks it.
func (c *Change) writesMarker() bool {
	lost := c.State.Exists() && !settings.IsNull(c.State.Values["marked"]) && !settings.IsTrue(c.State.Values["marked"])
	return lost && (c.Adopting != "" || settings.IsTrue(c.Config.Values["restore_marker"]))
}

// OnlyImported reports whether the plan for a guest that was just imported can be empty. PVE does not know settings such
// as reboot, so the imported state lacks them. That alone plans no update: the next one puts them into the state.
// [Change.needsRecording] and [Change.LacksSource] name the settings that cannot wait.
func (c *Change) OnlyImported() bool {
	isImportedGuest := c.Imported && c.State.Exists() && c.State.Provisioned()
	if !isImportedGuest || c.Changes() {
		return false
	}
	return len(c.Known.Leftovers) == 0 && !c.needsRecording()
}

// needsRecording reports whether an imported guest needs an update only to write a configured value into its state.
// That can be so for two reasons. The CLI lets a plan keep the state's value of a configured attribute only if that
// value is not null. And a destroy or a refresh gets no Terraform configuration, so it has to read options such as
// on_destroy from the state.
func (c *Change) needsRecording() bool {
	isMissing := func(name string) bool {
		return !settings.IsNull(c.Config.Values[name]) && settings.IsNull(c.State.Values[name])
	}
	for i := range c.Kind.Table.Settings {
		if s := &c.Kind.Table.Settings[i]; s.Source == settings.Local && isMissing(s.Name) {
			return true
		}
	}
	for name, value := range settings.Fields(c.Config.Values["on_destroy"]) {
		if !settings.IsNull(value) && !value.Equal(settings.Field(c.State.Values["on_destroy"], name)) {
			return true
		}
	}
	forbidsForce := settings.IsFalse(settings.Field(c.Config.Values["stop"], "force"))
	skipsFailoverCheck := settings.IsFalse(settings.Field(c.Config.Values[guestschema.HA.Name], guestschema.CheckFailoverName))
	if forbidsForce || skipsFailoverCheck {
		return true
	}
	return isMissing(linkedClone) || isMissing("reinstall")
}

// LacksSource reports whether the state of an imported guest lacks a configured template or image. The first apply has
// to record the template or image, or a later plan could not detect a change of it.
func (c *Change) LacksSource() bool {
	for slot, disk := range c.Elements("disks") {
		if !settings.IsNull(disk["import_from"]) && settings.IsNull(settings.Field(c.State.Disks()[slot], "import_from")) {
			return true
		}
	}
	template := c.Config.Values["template"]
	return !settings.IsNull(template) && !template.Equal(c.State.Values["template"])
}

// mayBeOnlyImported reports whether [Change.OnlyImported] depends on values that are unknown.
func (c *Change) mayBeOnlyImported() bool {
	isImportedGuest := c.Imported && c.State.Provisioned()
	isUndecided := isImportedGuest && !c.forcesUpdate && !c.Config.IsFullyKnown()
	if !isUndecided {
		return false
	}
	for name, planned := range c.Plan.Values {
		if !settings.MayStay(planned, c.State.Values[name]) {
			return false
		}
	}
	return true
}

func (d *Draft) planTable(keepLocal bool) {
	p := settings.Planner{Applied: d.Applied, KeepLocal: keepLocal, MayKeep: &d.mayKeep}
	config, state := d.Config.Object(), d.State.Object()
	table := d.table
	if table == nil {
		table = p.Object(d.Kind.Table, path.Empty(), config, state)
	}
	if !keepLocal {
		d.table, d.Plan.Defaulted = table, d.Config.Defaulted
	}
	d.Plan.Put(table)
	if guests.HasServices(d.Plan) {
		d.Plan.Put(p.Object(guestschema.Services, path.Empty(), config, state))
	}
	if d.sameTags {
		d.Plan.Values[guests.TagsName] = d.State.Values[guests.TagsName]
	}
}

// reportLostMarker warns of a guest that has lost its ownership marker, or fails a plan that changes such a guest. It
// reports nothing if the plan restores the marker. The refresh cannot do this, because it does not see the
// configuration.
func (d *Draft) reportLostMarker() {
	adoptsTemplate := d.Kind.OnlyTemplates && d.Adopting != "" // A template has no attribute named "marked".
	if d.ownership != proxmox.Damaged.String() || d.writesMarker() || adoptsTemplate {
		return
	}
	vmid := d.State.VMID()
	remedy := "Put this line back into the notes in Proxmox VE"
	if !d.Kind.OnlyTemplates {
		remedy = "Set restore_marker = true to rewrite it, or put this line back into the notes in Proxmox VE"
	}
	remedy += ":\n\n" + records.Marker{UID: d.State.UID(), VMID: vmid}.String()
	if !d.isBlockedByLostMarker() {
		d.Diags.AddWarning("A guest has lost its marker", "The provider cannot change "+d.who()+", because its ownership marker is missing from its notes. "+remedy)
		return
	}
	d.Diags.AddError(fmt.Sprintf("Cannot update %s %d: it has lost its marker", d.Kind.Title(), vmid),
		fmt.Sprintf("It is still the %s that this resource created, judging by its %s, but the marker line is missing from its notes. %s", d.Kind, d.Kind.FallbackIdentity, remedy))
}
