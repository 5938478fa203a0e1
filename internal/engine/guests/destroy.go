package guests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/rolling"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Deletion is the deletion of one guest.
type Deletion struct {
	Client *proxmox.Client
	Diags  *diag.Diagnostics
	State  settings.Document
	// BeforeDelete is as in [lifecycle.DestroyOptions].
	BeforeDelete lifecycle.Preparation

	kind     *Kind
	private  PrivateState
	groups   *rolling.Run
	defaults tfbase.Defaults
}

// BeginDelete loads the guest's state and applies the resource's delete timeout. The caller must
// call the cancel function when done. The Deletion is nil on error.
func (r *Resource) BeginDelete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) (context.Context, *Deletion, context.CancelFunc) {
	diags := &resp.Diagnostics
	d := &Deletion{State: settings.Load(ctx, req.State, diags), Client: r.Client(diags), Diags: diags, kind: r.Kind, private: resp.Private}
	if d.Client == nil {
		return ctx, nil, func() {}
	}
	d.groups = runfacts.Of[rolling.Run](r.Data.Facts)
	d.defaults = r.Data.Defaults
	r.Data.AnnounceReplaced(d.State.VMID())
	if vmid, replaced := tfbase.GetPrivate[int](ctx, req.Private, privateSuccessor, diags); replaced {
		d.Client.IDs.Keep(vmid)
	}
	r.checkSuccessor(ctx, d)
	ctx, cancel := tfbase.WithTimeout(ctx, d.State.Timeouts().Delete, r.Data.Timeouts.Delete, diags)
	r.recheckUses(ctx, d)
	explain.AddError(diags, "destroy "+r.Kind.Describe(d.State), checkSuccessorBackup(ctx, d.Client, d.State, resp.Private, diags))
	if diags.HasError() {
		return ctx, nil, cancel
	}
	return ctx, d, cancel
}

// PrepareTemplate reports whether a template may be destroyed. It also retires the VMID, because
// clones follow a new template only if its VMID differs.
func (d *Deletion) PrepareTemplate(ctx context.Context) bool {
	guest, inspection, err := d.kind.Inspect(ctx, d.Client, d.State, d.private, d.Diags)
	explain.AddError(d.Diags, "destroy "+d.kind.Describe(d.State), err)
	if inspection.Ownership == proxmox.Ours && !inspection.Config.Template() {
		d.kind.noTemplate().report(d.kind.Describe(d.State), "", d.Diags)
	}
	d.Client.IDs.Retire(guest.VMID)
	return !d.Diags.HasError()
}

// Destroy destroys the guest and reports whether it is gone. It succeeds if the guest was already
// deleted.
func (d *Deletion) Destroy(ctx context.Context) bool {
	defer leaving(d.groups, d.kind, d.State)()
	who, guest := d.kind.Describe(d.State), d.kind.managed(ctx, d.State, d.private, d.Diags)
	destroyed, err := lifecycle.Destroy(d.asPlanned(ctx), d.Client, guest.Guest, d.options(ctx, guest))
	if err == nil && destroyed.Unmanaged != nil && !guest.HasFallbackIdentity() {
		err = d.checkGone(ctx)
	}
	var refused refusal
	var changed *ChangedError
	switch {
	case guest.Adopting && proxmox.HasOwnership(err, proxmox.Damaged):
		d.kind.unmarked(guest).report(who, "", d.Diags)
	case errors.As(err, &changed):
		changed.report("destroy "+who, d.Diags)
	case errors.As(err, &refused):
		refused.report(who, "", d.Diags)
	case err != nil:
		explain.AddError(d.Diags, "destroy "+who, err)
	case destroyed.WasGone:
		explain.WarnOfOrphans(d.Diags, who, lifecycle.Orphans(ctx, d.Client, guest.Guest, d.kind.storagesIn(d.State, d.defaults)))
	case destroyed.Unmanaged != nil:
		d.Diags.AddWarning("A guest was already deleted",
			who+" was already deleted. "+
				destroyed.Unmanaged.Error())
	}
	warn(d.Diags, "A guest was destroyed with warnings", who+" was destroyed with warnings", destroyed.Warnings)
	return err == nil
}

// asPlanned returns a context in which the gate denies any change of a guest that owns a volume which
// the plan did not show.
func (d *Deletion) asPlanned(ctx context.Context) context.Context {
	shown := d.kind.expect(d.State)
	shown.destroys = true
	compare := shown.comparing(func(config *guestconfig.Config, _ proxmox.Writes) []string { return shown.differences(config, nil) })
	return proxmox.WithJournal(ctx, &proxmox.Journal{Compare: compare})
}

// options returns how the guest is destroyed, and what is checked right before each step.
func (d *Deletion) options(ctx context.Context, guest tfbase.ManagedGuest) lifecycle.DestroyOptions {
	o := lifecycle.DestroyOptions{
		Progress: progress(ctx), Task: loadTask(ctx, d.private, d.Diags), Purge: guest.Purge, DestroyUnreferencedDisks: onDestroy(d.State, "unreferenced_disks"),
		HA: guest.HA, Replicas: guest.Replicas, BeforeDelete: d.BeforeDelete,
	}
	o.ShutdownTimeout, o.ForceStop = StopOptions(d.State)
	// PVE checks the destroy request itself, which is too late if other changes come first.
	checked := false
	o.Check = func(config *guestconfig.Config) error {
		if err := d.kind.checkVolumes(guest, config); err != nil || checked {
			return err
		}
		prepares := func() bool { return o.BeforeDelete != nil && o.BeforeDelete.IsDue(ctx, config) }
		if changesFirst := o.HA || len(o.Replicas) > 0 || prepares(); !changesFirst {
			return nil
		}
		checked, guest.Node = true, config.Node
		return checkAccepted(ctx, d.Client, guest)
	}
	return o
}

// checkGone returns an error if the guest that seems unmanaged is the one in the state, without its
// marker. The CLI sends no private state, and so no fallback identity, for a tainted guest.
func (d *Deletion) checkGone(ctx context.Context) error {
	guest, inspection, err := d.kind.Inspect(ctx, d.Client, d.State, d.private, d.Diags)
	if err != nil || inspection.Ownership.Lost() {
		return err
	}
	return inspection.Err(guest)
}

// onDestroy reports whether an on_destroy option is true.
func onDestroy(state settings.Document, option string) bool {
	return settings.IsTrue(settings.Fields(state.Values["on_destroy"])[option])
}

// destroysUnknownDisks reports whether on_destroy allows destroying unknown volumes.
func destroysUnknownDisks(d settings.Document) bool {
	return settings.TextOf(settings.Fields(d.Values["on_destroy"])["unknown_disks"]) == guestschema.UnknownDestroy
}

// checkVolumes rejects destroying unknown volumes. The volumes in the [creationSlots] of an unfinished guest come
// from its own creation. A VM's unused ones may not: its restore adds all older volumes with the VMID.
func (k *Kind) checkVolumes(guest tfbase.ManagedGuest, config *guestconfig.Config) error {
	if guest.AnyDisks {
		return nil
	}
	known := guest.Known
	if marker, _ := config.Marker(); guest.Unfinished && marker.Progress != records.Reopened {
		attached, isAdded := k.Attached(AllValues(config)), creationSlots(guest.CreationSlots).excludes
		if k.Kind == guestconfig.KindContainer && !slices.ContainsFunc(attached, isAdded) {
			return nil
		}
		known = slices.Concat(known, slices.DeleteFunc(attached, isAdded))
	}
	return k.checkKnown(config, known, nil)
}

// CheckUnknown returns an error if a guest has a volume outside the known slots, unless on_destroy
// allows destroying it. The volumes of the kept slots stay, whatever is pending.
func (k *Kind) CheckUnknown(d settings.Document, config *guestconfig.Config, known, kept []string) error {
	if destroysUnknownDisks(d) {
		return nil
	}
	return k.checkKnown(config, known, kept)
}

func (k *Kind) checkKnown(config *guestconfig.Config, known, kept []string) error {
	var detaching []string
	for _, slot := range k.detachedByAStop(config) {
		volid := codec.VolumeIn(config.Get(slot))
		if config.Wanted(slot) == "" {
			known = append(slices.Clip(known), slot) // Its volume is reported as a detached one.
		}
		if slices.Contains(known, slot) && !slices.Contains(kept, slot) && !slices.Contains(known, volid) {
			detaching = append(detaching, slot+untilReboot+"="+volid)
		}
	}
	if disks := slices.Concat(k.unknownDisks(config.VMID, AllValues(config), known), detaching); len(disks) > 0 {
		return &UnknownDisksError{Kind: k.Kind, Disks: disks}
	}
	return nil
}

// unknownDisks returns the volumes that come from neither the template nor the configuration, in
// PVE's syntax. Detached volumes count as unknown, except leftovers. Other guests' volumes and host devices
// are omitted, because they survive the guest.
func (k *Kind) unknownDisks(vmid int, values map[string]string, known []string) []string {
	var unknown []string
	swap, _ := vmreinstall.SwapOf(&guestconfig.Config{Kind: k.Kind, VMID: vmid, Current: values})
	for _, slot := range k.volumeSlots(values) {
		volid := codec.VolumeIn(values[slot])
		survives := !codec.MayBelongTo(volid, vmid)
		isKnown := slices.Contains(known, slot)
		if isDetached(slot) {
			isKnown = slices.Contains(known, volid) || slices.Contains(swap.Old, volid)
		}
		if !survives && !isKnown && !vmreinstall.IsStaged(values[slot]) {
			unknown = append(unknown, slot+"="+values[slot])
		}
	}
	return unknown
}

func isDetached(slot string) bool { return guestconfig.UnusedSlots.Has(slot) }

// volumeSlots returns the sorted slots whose volumes are destroyed with the guest.
func (k *Kind) volumeSlots(values map[string]string) []string {
	var slots []string
	for key, value := range values {
		if k.isVolume(key, value) {
			slots = append(slots, key)
		}
	}
	slices.Sort(slots)
	return slots
}

// Attached is like volumeSlots, but omits detached volumes.
func (k *Kind) Attached(values map[string]string) []string {
	return slices.DeleteFunc(k.volumeSlots(values), isDetached)
}

// UnknownDisksError reports a guest that was not destroyed because it has unknown volumes.
type UnknownDisksError struct {
	Kind guestconfig.Kind
	// Disks are slot=value pairs in PVE's syntax.
	Disks []string
}

func (e *UnknownDisksError) Error() string {
	var reasons []string
	for _, group := range []struct {
		detached bool
		what     string
	}{
		{true, "volumes that were detached, by a change of the configuration or manually, or that a restore found under its VMID, and that it still owns"},
		{false, "disks that come from neither the template nor the configuration"},
	} {
		disks := slices.DeleteFunc(slices.Clone(e.Disks), func(disk string) bool {
			slot, _, _ := strings.Cut(disk, "=")
			return (isDetached(slot) || strings.HasSuffix(slot, untilReboot)) != group.detached
		})
		if len(disks) > 0 {
			reasons = append(reasons, "it has "+group.what+": "+strings.Join(disks, "; "))
		}
	}
	return strings.Join(reasons, "; and ") + fmt.Sprintf(". Nothing was stopped or destroyed. "+
		`To delete them with the %[1]s, set on_destroy = { unknown_disks = "destroy" } and apply that first. `+
		"To keep one, reassign it to another %[1]s in Proxmox VE (Reassign Owner); detaching it is not enough", e.Kind)
}

// AllValues returns all values of a configuration, current or pending. Current values take
// precedence.
func AllValues(config *guestconfig.Config) map[string]string {
	values := maps.Clone(config.Pending)
	if values == nil {
		values = map[string]string{}
	}
	maps.Copy(values, config.Current)
	return values
}
