package guests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Volumes that an apply could not delete are deleted by the next one. If their guest is gone, PVE
// has the record, and the refresh keeps the guest in the state. Otherwise their IDs are among the
// state's known volumes, which the plan and a destroy get even without a refresh or private state.

// IsLeftover reports whether an entry of the known volumes is a leftover's ID, and not a slot.
func IsLeftover(known string) bool { return strings.Contains(known, ":") }

// LeftoversIn returns the leftovers among the known volumes.
func LeftoversIn(known []string) []string {
	return slices.DeleteFunc(slices.Clone(known), func(each string) bool { return !IsLeftover(each) })
}

// LeftoversOf returns the volumes that a state has as leftovers.
func LeftoversOf(state settings.Document) []string {
	_, known := settings.AppliedIn(state)
	return LeftoversIn(known)
}

// AddLeftover makes the next apply delete a volume of the guest, if it still exists.
func (f *Refresh) AddLeftover(ctx context.Context, state settings.Document, volid string) {
	applied, known := settings.AppliedIn(state)
	if slices.Contains(known, volid) {
		return
	}
	state.Values[settings.AppliedName] = applied.Value(WithLeftover(known, Leftover{Volume: volid, Node: f.State.Node()}))
	f.forgetOutdatedLeftovers(ctx, state)
}

// refreshLeftovers drops from a refreshed state the leftovers that the next apply must not delete.
func (f *Refresh) refreshLeftovers(ctx context.Context, state settings.Document) {
	if len(LeftoversOf(state)) == 0 {
		return
	}
	f.forgetOutdatedLeftovers(ctx, state)
	f.forgetAttachedLeftovers(ctx, state)
	f.forgetDetachedSources(state)
}

// HasLeftovers reports, with a warning, whether a guest that no longer exists must stay in the
// state because its destroy is not finished. If not, it names the volumes that still have its VMID.
func (f *Refresh) HasLeftovers(ctx context.Context) bool {
	who := f.kind.Describe(f.State)
	left, err := lifecycle.Leftovers(ctx, f.Client, f.Guest, f.Inspection.Ownership, f.Inspection.Config)
	explain.AddError(f.Diags, "check for volumes left by "+who, err)
	switch {
	case len(left) > 0:
		f.Diags.AddWarning("A destroyed guest has left volumes behind", fmt.Sprintf("%s no longer exists, but its destroy left %s. "+
			"It stays in the state until an apply replaces or destroys it, which deletes them.", who, strings.Join(left, ", ")))
	case err == nil && f.Inspection.Ownership == proxmox.Gone:
		orphans := lifecycle.Orphans(ctx, f.Client, f.Guest, f.kind.StoragesIn(f.State, f.resource.Data.Defaults))
		explain.WarnOfOrphans(f.Diags, who, orphans)
		f.reportStranded(ctx, orphans)
	case err == nil && f.Inspection.Config != nil && len(LeftoversOf(f.State)) > 0:
		explain.WarnOfOrphans(f.Diags, who, f.leftoversUnderTakenVMID(ctx))
	}
	return err != nil || len(left) > 0
}

// leftoversUnderTakenVMID returns the state's leftovers that still exist, and that the guest which now has
// the VMID does not refer to.
func (f *Refresh) leftoversUnderTakenVMID(ctx context.Context) []string {
	left := slices.DeleteFunc(LeftoversOf(f.State), f.Inspection.Config.RefersTo)
	listed := lifecycle.Orphans(ctx, f.Client, f.Guest, f.kind.StoragesIn(f.State, f.resource.Data.Defaults))
	return slices.DeleteFunc(listed, func(volid string) bool { return !slices.Contains(left, volid) })
}

// StoragesIn returns the storages of a guest's own volumes. The state of a template, or of a guest whose
// creation timed out, has no devices, so its storages follow from its settings.
func (k *Kind) StoragesIn(state settings.Document, defaults tfbase.Defaults) (storages []string) {
	volids := LeftoversOf(state)
	for slot, device := range state.Devices() {
		if value := settings.TextOf(device); k.IsOwnVolume(state.VMID(), slot, value) {
			volids = append(volids, codec.VolumeIn(value))
		}
	}
	for _, volid := range volids {
		if storage, _, err := codec.SplitVolID(volid); err == nil && !codec.IsForeign(volid, state.VMID()) {
			storages = append(storages, storage)
		}
	}
	if state.Devices() == nil {
		storages = append(storages, cmp.Or(state.Text("storage"), settings.TextOf(settings.Fields(k.DeviceIn(state, RootSlot))["storage"]), defaults.Storage))
		for _, disk := range slices.AppendSeq(slices.Collect(maps.Values(state.Disks())), maps.Values(state.MountPoints())) {
			storages = append(storages, settings.TextOf(settings.Fields(disk)["storage"]))
		}
	}
	return slices.DeleteFunc(storages, func(storage string) bool { return storage == "" })
}

// KeepForLeftovers saves a guest that no longer exists with the status "gone" if its destroy is not
// finished, and reports whether it did.
func (f *Refresh) KeepForLeftovers(ctx context.Context) bool {
	if !f.HasLeftovers(ctx) {
		return false
	}
	f.State.SetStatus(StatusGone)
	f.State.Save(ctx, &f.resp.State.Raw, f.Diags)
	return true
}

// SaveOwnership records a guest's ownership state for the plan, unless it is ours: the CLI rewrites
// every byte of a state after each change. See [guestplan.Draft.IsLost].
func SaveOwnership(ctx context.Context, to tfbase.PrivateWriter, ownership proxmox.Ownership, diags *diag.Diagnostics) {
	if ownership == proxmox.Ours {
		PrivateOwnership.Drop(ctx, to, diags)
		return
	}
	PrivateOwnership.Set(ctx, to, ownership.String(), diags)
}

// forgetAttachedLeftovers drops from a refreshed state the leftovers that someone has attached, or
// whose move has failed.
func (f *Refresh) forgetAttachedLeftovers(ctx context.Context, state settings.Document) {
	applied, known := settings.AppliedIn(state)
	attached := slices.DeleteFunc(LeftoversIn(known), func(volid string) bool {
		drive, _ := codec.ParseDisk(DriveWith(f.Inspection.Config, volid)) // What cannot be parsed is checked again by the apply.
		return drive.Volume == "" || drive.IsCloudInit() && drive.IsCDROM()
	})
	if len(attached) == 0 {
		return
	}
	guest := f.Guest
	guest.Node = f.Inspection.Node
	attached = lifecycle.Reattached(ctx, f.Client, guest, attached)
	state.Values[settings.AppliedName] = applied.Value(WithoutLeftovers(known, attached...))
}
