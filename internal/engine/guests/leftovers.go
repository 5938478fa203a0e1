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

// A leftover volume is one that an apply should have deleted, but could not. The next apply deletes it. If its guest is
// gone, the volume is recorded in PVE, and the refresh keeps the guest in the state. Otherwise its ID is recorded in
// the state, where the plan and a destroy find it even without a refresh or private state. A leftover volume is deleted
// only if it still has its recorded fingerprint.

// LeftoversOf returns the leftover volumes in a state: the volumes that an earlier apply could not delete.
func LeftoversOf(state settings.Document) []string {
	return settings.BookkeepingIn(state).Known.Leftovers
}

// AddLeftover makes the next apply delete a cloud-init volume of the guest, if it still exists.
func (f *Refresh) AddLeftover(ctx context.Context, state settings.Document, volid string) {
	if b := settings.BookkeepingIn(state); !slices.Contains(b.Known.Leftovers, volid) {
		b.Known.Leftovers = append(b.Known.Leftovers, volid)
		f.refreshLeftovers(ctx, state, &b)
	}
}

// refreshLeftovers updates the state's list of leftover volumes, and drops those that the next apply must not delete.
func (f *Refresh) refreshLeftovers(ctx context.Context, state settings.Document, b *settings.Bookkeeping) {
	if len(b.Known.Leftovers) == 0 {
		return
	}
	check := LeftoverCheck{Client: f.Client, Kind: f.kind, State: f.State, Config: f.Inspection.Config, Diags: f.Diags}
	b.Known, _ = check.Prune(ctx, b.Known) // The apply repeats a check that fails.
	state.Values[settings.AppliedName] = b.Value()
}

// warnOfMovedSources names the source of each volume that has moved since the prior state, if it still exists. PVE only
// logs that a move could not delete its source, and a killed update has not read that log.
func (f *Refresh) warnOfMovedSources(ctx context.Context) {
	config := f.Inspection.Config
	if config.Node != f.State.Node() || config.Lock() != "" {
		return
	}
	check := LeftoverCheck{Client: f.Client, Kind: f.kind, State: f.State, Config: config, Diags: f.Diags}
	for slot, device := range DevicesIn(f.State) {
		source, moved := codec.Disk{Volume: codec.VolumeIn(device)}, codec.Disk{Volume: codec.VolumeIn(config.Get(slot))}
		isElsewhere := moved.Storage() != source.Storage() || moved.VolumeFormat() != source.VolumeFormat()
		if !isElsewhere || !f.kind.IsOwnVolume(config.VMID, slot, config.Get(slot)) || !f.kind.IsOwnVolume(config.VMID, slot, device) {
			continue
		}
		if codec.RequestsVolume(device) || config.RefersTo(source.Volume) || slices.Contains(LeftoversOf(f.State), source.Volume) {
			continue
		}
		if listed, err := check.lookUp(ctx, config.Node, source.Volume); err == nil && !listed.IsMissing {
			check.warnOfUnproven(ctx, source.Volume, "")
		}
	}
}

// HasLeftovers reports whether a guest that no longer exists must stay in the state, because its destroy has left
// volumes that the next apply deletes. It then adds a warning. Otherwise it warns of any volumes that still have the
// guest's VMID in their names.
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

// leftoversUnderTakenVMID returns the state's leftover volumes that still exist, for a guest whose VMID another guest
// has taken. It omits the volumes that the other guest refers to.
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
// finished, and reports whether it did. Any other guest has [Vanished].
func (f *Refresh) KeepForLeftovers(ctx context.Context) bool {
	if !f.HasLeftovers(ctx) {
		f.recordVanished()
		return false
	}
	f.State.SetStatus(StatusGone)
	f.State.Save(ctx, &f.resp.State.Raw, f.Diags)
	return true
}

// SaveOwnership records in private state, for the plan, what the ownership check has found. It records nothing in the
// usual case that the provider owns the guest, because the CLI rewrites the whole state after each change. See
// [guestplan.Draft.IsLost].
func SaveOwnership(ctx context.Context, to tfbase.PrivateWriter, ownership proxmox.Ownership, diags *diag.Diagnostics) {
	if ownership == proxmox.Ours {
		PrivateOwnership.Drop(ctx, to, diags)
		return
	}
	PrivateOwnership.Set(ctx, to, ownership.String(), diags)
}
