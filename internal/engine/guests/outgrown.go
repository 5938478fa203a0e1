package guests

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase"
)

// SizePaths returns the paths of size_gib for the volumes in a Terraform configuration, plan or state.
func (k *Kind) SizePaths(d settings.Document) (paths path.Paths) {
	for _, g := range k.Table.Groups {
		switch {
		case g.Device == RootSlot:
			paths = append(paths, settings.At(g.Name).AtName("size_gib"))
		case g.Volume != nil:
			for _, slot := range slices.Sorted(maps.Keys(settings.Entries(d.Values[g.Name]))) {
				paths = append(paths, settings.At(g.Name).AtMapKey(slot).AtName("size_gib"))
			}
		}
	}
	return paths
}

// RecordOutgrown records in private state the former sizes of volumes that have grown outside Terraform: see
// [tfbase.Outgrown].
func (f *Refresh) RecordOutgrown(ctx context.Context, state settings.Document) {
	before, after := tfbase.PrivateOutgrown.Get(ctx, f.Private, f.Diags), tfbase.Outgrown{}
	for _, at := range f.kind.SizePaths(state) {
		prior, slot := settings.BytesOf(f.State.At(at)), f.kind.SlotAt(at)
		if f.hasOtherVolume(slot) {
			prior = 0 // The state's size belongs to the volume that was in the slot before.
		}
		after[at.String()] = before.Refreshed(at, prior, settings.BytesOf(state.At(at)))
	}
	after.Save(ctx, f.Private, f.Diags)
}

// hasOtherVolume reports whether a slot has another volume than at the last refresh. A move to another storage, format
// or node renames a volume, so the renamed volume is treated as the same. It returns false for a template, whose state
// names no volumes.
func (f *Refresh) hasOtherVolume(slot string) bool {
	before := codec.Disk{Volume: codec.VolumeIn(settings.TextOf(f.State.Devices()[slot]))}
	after := codec.Disk{Volume: codec.VolumeIn(f.Inspection.Config.Wanted(slot))}
	isMoved := before.Storage() != after.Storage() || before.VolumeFormat() != after.VolumeFormat() || f.State.Node() != f.Inspection.Node
	isRenamedByMove := before.Volume != "" && isMoved
	return !f.kind.OnlyTemplates && before.Volume != after.Volume && !isRenamedByMove
}
