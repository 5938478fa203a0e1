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

// sizePaths returns the paths of size_gib for the volumes in a document.
func (k *Kind) sizePaths(d settings.Document) (paths path.Paths) {
	for _, g := range k.Table.Groups {
		switch {
		case g.Device == rootSlot:
			paths = append(paths, settings.At(g.Name).AtName("size_gib"))
		case g.Volume != nil:
			for _, slot := range slices.Sorted(maps.Keys(settings.Entries(d.Values[g.Name]))) {
				paths = append(paths, settings.At(g.Name).AtMapKey(slot).AtName("size_gib"))
			}
		}
	}
	return paths
}

// RecordOutgrown records the sizes that volumes have outgrown: see [tfbase.Outgrown].
func (f *Refresh) RecordOutgrown(ctx context.Context, state settings.Document) {
	before, after := tfbase.LoadOutgrown(ctx, f.Private, f.Diags), tfbase.Outgrown{}
	for _, at := range f.kind.sizePaths(state) {
		prior, slot := settings.BytesOf(f.State.At(at)), f.kind.slotAt(at)
		if f.hasOtherVolume(slot) {
			prior = 0 // That was the size of another volume.
		}
		after[at.String()] = before.Refreshed(at, prior, settings.BytesOf(state.At(at)))
	}
	after.Save(ctx, f.Private, f.Diags)
}

// hasOtherVolume reports whether a slot's volume was exchanged since the last refresh. A move to another
// storage, format or node renames a volume, which then counts as the same. A template's state names no volumes.
func (f *Refresh) hasOtherVolume(slot string) bool {
	before := codec.Disk{Volume: codec.VolumeIn(settings.TextOf(f.State.Devices()[slot]))}
	after := codec.Disk{Volume: codec.VolumeIn(f.Inspection.Config.Wanted(slot))}
	isMoved := before.Storage() != after.Storage() || before.VolumeFormat() != after.VolumeFormat() || f.State.Node() != f.Inspection.Node
	return !f.kind.OnlyTemplates && before.Volume != after.Volume && (before.Volume == "" || !isMoved)
}

// fillKeepingOutgrown fills the plan as if ignore_changes listed the sizes that volumes have outgrown. A
// replacement and a reinstall create volumes, and so get the configured sizes.
func (d *Draft) fillKeepingOutgrown(ctx context.Context, planner Planner, private tfbase.PrivateReader) {
	outgrown := tfbase.LoadOutgrown(ctx, private, d.Diags)
	if len(outgrown) == 0 {
		planner.Fill(ctx)
		return
	}
	configured := d.Config.Clone()
	kept := slices.DeleteFunc(d.Kind.sizePaths(d.State), func(at path.Path) bool {
		return !outgrown.Has(at, settings.BytesOf(configured.At(at)), settings.BytesOf(d.State.At(at)))
	})
	for _, at := range kept {
		d.Config.KeepPrior(at, d.State)
	}
	planner.Fill(ctx)
	for _, at := range kept {
		if d.updatesInPlace() && !d.RunsReinstall {
			tfbase.WarnOutgrown(d.Diags, at, "volume in "+d.Kind.slotAt(at)+" of "+d.Kind.Describe(d.State),
				settings.InGiB(settings.BytesOf(configured.At(at))), settings.InGiB(settings.BytesOf(d.State.At(at))))
			continue
		}
		d.Config.KeepPrior(at, configured)
		d.Plan.KeepPrior(at, configured)
		if !configured.IsFullyKnown() { // The reinstall may turn out not to be due.
			d.mayKeep = append(d.mayKeep, at)
		}
	}
}
