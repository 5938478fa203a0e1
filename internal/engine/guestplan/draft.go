package guestplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
)

// Draft is a plan under construction.
type Draft struct {
	Kind                *guests.Kind
	Config, State, Plan settings.Document
	Applied             settings.Applied
	Defaults            tfbase.Defaults
	// Known lists the slots of the volumes that are destroyed with the guest.
	Known []string
	// Client is nil while the cluster cannot be queried.
	Client *proxmox.Client
	Diags  *diag.Diagnostics
	// Imported is set from the import until the first change.
	Imported bool
	// Adopting is the uid assigned to a guest that is being adopted.
	Adopting string
	// Actual contains all settings of the guest or, for a new guest, of its source. It is an object of
	// the table's type, or nil while unknown.
	Actual attr.Value
	// RunsReinstall is set if the update recreates the guest under the same VMID.
	RunsReinstall bool
	// ResumesReinstall is set if it destroys the old container of an unfinished reinstall.
	ResumesReinstall bool
	// HasHolder is set if an unfinished reinstall has left its temporary container.
	HasHolder bool
	// AddsDrive describes a drive outside the table that the update adds, which a running guest
	// gets only at its next start. It is "" if there is none.
	AddsDrive string
	// Replaces lists the attributes that force replacement.
	Replaces path.Paths
	// Predecessor is the VMID of the replaced guest in the second plan of a replacement, and
	// otherwise 0.
	Predecessor int
	// tainted is the VMID of the tainted guest that a new one replaces, or 0.
	tainted int
	// backup is the backup of a new guest, once a check has read it.
	backup guests.BackupPlace
	// Decided is the decision so far. [Draft.Record] completes it.
	Decided guests.Decision
	// prior is the state as the CLI sent it. forgets is set if the plan differs from it even where
	// it equals State.
	prior   settings.Document
	forgets bool
	// keptNullEntries lists the null entries that stand for devices.
	keptNullEntries path.Paths
	// ownership is the guest's ownership state at the last refresh.
	ownership string
	// sameTags is set if the configured tags differ from the guest's only in case, and the cluster
	// does not preserve case.
	sameTags bool
	// mayKeep lists the paths at which the plan that the apply repeats may keep the prior state.
	mayKeep path.Paths
	// offline lists the nodes that were offline at the last refresh or, for an HA guest, in maintenance mode.
	offline []string
	// jobs are those that the state's replication stands for.
	jobs proxmox.KnownJobs
	// warnedOfFailover keeps the warning from being repeated for each node of a placement.
	warnedOfFailover bool
	// pending is the value of [guests.PrivatePendingVolumes].
	pending guests.PendingVolumes
	// slots is what the steps of the plan have found out about the keys of "devices".
	slots slotChanges
	// namesake is the guest with the same name that the plan has warned of, or "".
	namesake string
	// choice is set if the apply chooses the node that the guest migrates to.
	choice *targetChoice
}

// newDraft loads the configuration and state into a Draft. It returns nil on error.
func newDraft(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) *Draft {
	d := &Draft{
		Kind:     r.Kind,
		Config:   settings.Load(ctx, req.Config, &resp.Diagnostics),
		State:    settings.Load(ctx, req.State, &resp.Diagnostics),
		Defaults: r.Defaults(),
		Diags:    &resp.Diagnostics,
	}
	if r.Ready() {
		d.Client = r.Client(d.Diags)
	}
	d.Applied, d.Known = guests.AppliedIn(ctx, d.State, req.Private, d.Diags)
	d.Adopting = guests.PrivateAdopting.Get(ctx, req.Private, d.Diags)
	d.Imported = guests.PrivateImported.Get(ctx, req.Private, d.Diags)
	d.ownership = guests.PrivateOwnership.Get(ctx, req.Private, d.Diags)
	d.jobs = guests.PrivateJobs.Get(ctx, req.Private, d.Diags)
	d.pending = guests.PrivatePendingVolumes.Get(ctx, req.Private, d.Diags)
	d.offline = guests.PrivateOfflineNodes.Get(ctx, req.Private, d.Diags)
	if resp.Diagnostics.HasError() {
		return nil
	}
	d.keepNullEntries()
	d.forgetImported()
	d.recordListedVolumes()
	d.forgetVanishedVolumes()
	if d.Creates() {
		d.Predecessor = guests.PrivatePlanned.Get(ctx, req.Private, d.Diags)
	}
	trackReplacement(ctx, r, d, req, resp)
	d.sameTags = guests.SameTags(ctx, d.Client, d.Config.Values[guests.TagsName], d.State.Values[guests.TagsName])
	return d
}

func (d *Draft) isGone() bool { return d.State.Status() == guests.StatusGone }

// Creates reports whether the plan creates a guest. A replacement is planned twice: first against
// the old guest, then without one.
func (d *Draft) Creates() bool { return !d.State.Exists() }

// Changes reports whether the plan changes anything.
func (d *Draft) Changes() bool { return d.Creates() || d.forgets || !d.Plan.Equal(d.State) }

// Unfinished reports whether the guest exists but is not fully provisioned.
func (d *Draft) Unfinished() bool { return d.State.Exists() && !d.State.Provisioned() }

// PlanPlace plans the guest's node, pool, VMID, power and marker, and makes a first pass over the
// settings, which the kind-specific steps depend on.
func (d *Draft) PlanPlace(ctx context.Context) {
	d.Plan, d.slots = d.State.Clone(), slotChanges{}
	if d.Creates() {
		d.Plan.Values = d.Plan.Unknowns()
	}
	d.Plan.Values["timeouts"] = d.Config.Values["timeouts"]
	d.PlanLocation(ctx)
	d.planPower()
	d.planTable(d.Imported)
	d.planGroups()
	d.planMarker()
	if d.mayBeOnlyImported() {
		d.mayKeep = path.Paths{path.Empty()}
	}
}

// PlanSettings plans the settings of the table.
func (d *Draft) PlanSettings() {
	d.planTable(false)
	d.planKeptRemovals()
	d.checkHAPower()
}

// LoadActual loads the guest's actual settings into Actual, because the state contains only the configured
// ones. Usually the refresh has just read them. Without a refresh, it makes an API call only for a
// newly configured setting, which may already be in effect.
func (d *Draft) LoadActual(ctx context.Context) {
	if d.Client == nil || d.Plan.Equal(d.State) {
		return
	}
	node, vmid := d.State.Node(), d.State.VMID()
	config, seen := d.Client.View.CachedConfig(d.Kind.Kind, node, vmid)
	if !seen && (d.configuresMore() || guests.RollingFields(d.Plan) != nil) {
		var err error
		config, err = d.Client.View.GuestConfig(ctx, d.Kind.Kind, node, vmid)
		seen = err == nil // On error, the checks are left to PVE.
	}
	if seen {
		d.Actual = d.Kind.AllSettings(guests.EffectiveValues(config))
	}
}

// configuresMore reports whether a setting is configured that the state does not have.
func (d *Draft) configuresMore() bool {
	more := false
	d.Kind.Table.EachIn(path.Empty(), d.Config.Object(), d.Plan.Object(), d.State.Object(), func(s *settings.Setting, _ path.Path, _, prior attr.Value) {
		if s.Source != settings.Local && s.Source != settings.Secret && settings.IsNull(prior) {
			more = true
		}
	})
	return more
}

// writesMarker reports whether the update writes the marker to an unmarked guest.
func (d *Draft) writesMarker() bool {
	lost := d.State.Exists() && !settings.IsNull(d.State.Values["marked"]) && !settings.IsTrue(d.State.Values["marked"])
	return lost && (d.Adopting != "" || settings.IsTrue(d.Config.Values["restore_marker"]))
}

func (d *Draft) planMarker() {
	if !d.writesMarker() {
		return
	}
	d.Plan.Values["marked"] = types.BoolValue(true)
	if d.Adopting != "" {
		d.Plan.Values["uid"] = types.StringValue(d.Adopting)
	}
}

// OnlyImported reports whether an imported guest matches its configuration, apart from what PVE
// cannot report: the template and the provider-side settings. Those cause no diff; the next real
// change records them. The exceptions are in [Draft.needsRecording].
func (d *Draft) OnlyImported() bool {
	return d.Imported && d.State.Exists() && d.State.Provisioned() && !d.Changes() && !slices.ContainsFunc(d.Known, guests.IsLeftover) && !d.needsRecording()
}

// needsRecording reports whether the state of an imported guest lacks a configured value that cannot wait
// for the next change. The CLI accepts the state's value in place of a configured attribute only if it is
// not null. And a destroy has no configuration, so it reads from the state what it may do.
func (d *Draft) needsRecording() bool {
	isMissing := func(name string) bool {
		return !settings.IsNull(d.Config.Values[name]) && settings.IsNull(d.State.Values[name])
	}
	for i := range d.Kind.Table.Settings {
		if s := &d.Kind.Table.Settings[i]; s.Source == settings.Local && isMissing(s.Name) {
			return true
		}
	}
	for name, value := range settings.Fields(d.Config.Values["on_destroy"]) {
		if !settings.IsNull(value) && !value.Equal(settings.Field(d.State.Values["on_destroy"], name)) {
			return true
		}
	}
	forbidsForce := settings.IsFalse(settings.Field(d.Config.Values["stop"], "force"))
	return forbidsForce || isMissing(linkedClone)
}

// mayBeOnlyImported reports whether [Draft.OnlyImported] depends on values that are unknown.
func (d *Draft) mayBeOnlyImported() bool {
	isUndecided := d.Imported && d.State.Provisioned() && !d.forgets && !d.Config.IsFullyKnown()
	if !isUndecided {
		return false
	}
	for name, planned := range d.Plan.Values {
		if !settings.MayStay(planned, d.State.Values[name]) {
			return false
		}
	}
	return true
}

func (d *Draft) planTable(keepLocal bool) {
	p := settings.Planner{Applied: d.Applied, KeepLocal: keepLocal, MayKeep: &d.mayKeep}
	config, state := d.Config.Object(), d.State.Object()
	d.Plan.Put(p.Object(d.Kind.Table, path.Empty(), config, state))
	d.planServices(p, config, state)
	if d.sameTags {
		d.Plan.Values[guests.TagsName] = d.State.Values[guests.TagsName]
	}
}

// PlannedSettings returns all settings that the guest will have, configured or not, by attribute name. Those
// that cannot be predicted are unknown.
func (d *Draft) PlannedSettings() map[string]attr.Value {
	p := settings.Planner{Applied: d.Applied, Whole: true}
	return settings.Fields(p.Object(d.Kind.Table, path.Empty(), d.Config.Object(), d.Actual))
}

// PlannedGroup is like [Draft.PlannedSettings] for the settings in one object of the table.
func (d *Draft) PlannedGroup(name string) map[string]attr.Value {
	groups := d.Kind.Table.Groups
	g := groups[slices.IndexFunc(groups, func(g *settings.Group) bool { return g.Name == name })]
	p := settings.Planner{Applied: d.Applied, Whole: true}
	return settings.Fields(p.Group(g, settings.At(name), d.Config.Values[name], settings.Field(d.Actual, name)))
}

func (d *Draft) planPower() {
	switch config := d.Config.Values["power"]; {
	case !settings.IsNull(config):
		d.Plan.Values["power"] = config
	case d.Creates():
		d.Plan.Values["power"] = types.StringNull()
	}
}

// Differs reports whether any of the attributes is planned to change.
func (d *Draft) Differs(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return !d.Plan.Values[name].Equal(d.State.Values[name])
	})
}

// Elements iterates over the configured elements of a device map, sorted by slot. It skips
// those that are unknown as a whole.
func (d *Draft) Elements(name string) func(yield func(string, map[string]attr.Value) bool) {
	devices := settings.Entries(d.Config.Values[name])
	return func(yield func(string, map[string]attr.Value) bool) {
		for _, slot := range slices.Sorted(maps.Keys(devices)) {
			if !devices[slot].IsUnknown() && !yield(slot, settings.Fields(devices[slot])) {
				return
			}
		}
	}
}

// Device returns the guest's device in a slot, configured or not, in PVE's syntax, or "" if the
// slot is empty.
func (d *Draft) Device(slot string) string {
	return settings.TextOf(d.State.Devices()[slot])
}

func (d *Draft) rejectLostMarker() {
	vmid := d.State.VMID()
	marker := records.Marker{UID: d.State.UID(), VMID: vmid}
	d.Diags.AddError(fmt.Sprintf("Cannot update %s %d: it has lost its marker", d.Kind.Title(), vmid),
		fmt.Sprintf("It is still the %s that this resource created, judging by its %s, but the marker line is missing from its notes. "+
			"Set restore_marker = true to rewrite it, or put this line back into the notes in Proxmox VE, and apply again:\n\n%s",
			d.Kind, d.Kind.FallbackIdentity, marker))
}

// warnReplacedImages warns about images that the guest refers to and that this run replaces under
// the same volume ID. The guest's configuration does not change, so its plan shows no diff.
func (d *Draft) warnReplacedImages() {
	if d.Client == nil || d.Creates() || d.RunsReinstall {
		return
	}
	d.warnReplacedSource(settings.At("template"), d.Config.Values["template"], d.State.Values["template"])
	for slot, disk := range d.Elements("disks") {
		prior := settings.Fields(d.State.Disks()[slot])
		d.warnReplacedSource(settings.At("disks").AtMapKey(slot).AtName("import_from"), disk["import_from"], prior["import_from"])
	}
	for slot, drive := range d.Elements("cdrom") {
		prior := settings.Fields(d.State.CDROMs()[slot])
		if volid, replaced := d.replacedImage(drive["volume_id"], prior["volume_id"]); replaced {
			d.Diags.AddAttributeWarning(settings.At("cdrom").AtMapKey(slot).AtName("volume_id"), "An ISO image cannot be replaced while it is in a drive",
				fmt.Sprintf("This plan replaces %s under the same volume id, and %s has it in %s, so deleting the old file will fail. "+
					"Give the new image its own file_name, and set lifecycle { create_before_destroy = true } on it.", volid, d.Kind.Describe(d.State), slot))
		}
	}
}

func (d *Draft) warnReplacedSource(at path.Path, configured, prior attr.Value) {
	volid, replaced := d.replacedImage(configured, prior)
	if !replaced {
		return
	}
	d.Diags.AddAttributeWarning(at, "The image is replaced, but guests that were created from it are not",
		fmt.Sprintf("This plan replaces %s under the same volume id, so %s keeps the operating system from the old image. "+
			"To roll out a new image, put its version into the image's file_name, or name the image in the guest's lifecycle { replace_triggered_by }.", volid, d.Kind.Describe(d.State)))
}

// replacedImage returns the volume that an unchanged attribute names, and whether this run replaces
// it.
func (d *Draft) replacedImage(configured, prior attr.Value) (volid string, replaced bool) {
	if !settings.IsKnown(configured) || !configured.Equal(prior) {
		return "", false
	}
	volid, _ = codec.OVAOf(settings.TextOf(configured))
	file, _ := d.Client.View.PlannedFile(d.State.Node(), volid)
	return file.VolID, file.Replaces
}
