package guestplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// WithPriorDrives returns a configuration in which each slot has the drive of the prior state. The plan
// that the apply repeats then decides as the approved one did, and the apply reports the difference.
func (c *Change) WithPriorDrives(config *guestconfig.Config) *guestconfig.Config {
	prior := c.Kind.Expect(c.State)
	if prior.Devices == nil {
		return config
	}
	shown := *config
	shown.Current, shown.Pending = maps.Clone(config.Current), maps.Clone(config.Pending)
	for _, slot := range prior.SlotsOf(config) {
		if !guestconfig.IsDrive(slot) || prior.IsSame(slot, prior.Devices[slot], config.Wanted(slot)) {
			continue
		}
		delete(shown.Pending, slot)
		delete(shown.Current, slot)
		if prior.Devices[slot] != "" {
			shown.Current[slot] = prior.Devices[slot]
		}
	}
	return &shown
}

// fillKeepingOutgrown fills the plan as if ignore_changes listed the sizes that volumes have outgrown. A
// replacement and a reinstall create volumes, and so get the configured sizes.
func (d *Draft) fillKeepingOutgrown(ctx context.Context, planner Planner, private tfbase.PrivateReader) {
	outgrown := tfbase.PrivateOutgrown.Get(ctx, private, d.Diags)
	if len(outgrown) == 0 {
		planner.Fill(ctx)
		return
	}
	configured := d.Config.Clone()
	kept := slices.DeleteFunc(d.Kind.SizePaths(d.State), func(at path.Path) bool {
		return !outgrown.Has(at, settings.BytesOf(configured.At(at)), settings.BytesOf(d.State.At(at)))
	})
	for _, at := range kept {
		d.Config.KeepPrior(at, d.State)
	}
	planner.Fill(ctx)
	for _, at := range kept {
		if d.UpdatesInPlace() && !d.RunsReinstall {
			tfbase.WarnOutgrown(d.Diags, at, "volume in "+d.Kind.SlotAt(at)+" of "+d.Kind.Describe(d.State),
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

// planMissingVolumes keeps an update from creating a volume next to one that the guest refers to and
// that does not exist, as after a container's destroy that failed halfway. PVE chooses a name by the
// storage's list alone, so two slots would share the new volume. The plan only warns, because it is
// not told of -replace.
func (d *Draft) planMissingVolumes(ctx context.Context, planner Planner) {
	if d.Client == nil || !d.UpdatesInPlace() || d.Diags.HasError() {
		return
	}
	storages := d.storagesOfNewVolumes(planner)
	if len(storages) == 0 {
		return
	}
	config, err := d.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID())
	if err != nil {
		return // The refresh or the apply reports it.
	}
	d.Decided.Missing = lifecycle.MissingVolumesOn(ctx, d.Client, config, storages)
	if d.RunsReinstall { // A deleted volume leaves the guest, but an old disk that is kept would share its name with the new one.
		d.Decided.Missing = slices.DeleteFunc(d.Decided.Missing, func(volid string) bool {
			return d.Decided.Deletes.Has(volid) && !slices.Contains(d.KeptVolumes, volid)
		})
	}
	if len(d.Decided.Missing) > 0 {
		d.Diags.AddWarning("The guest refers to a volume that does not exist",
			fmt.Sprintf("%s: %s. The apply fails unless you %s.", d.Kind.Describe(d.State), guests.DescribeMissing(d.Decided.Missing), explain.MissingVolumeRemedy("the new volumes")))
	}
}

// storagesOfNewVolumes returns the storages on which an update may create a volume beside the guest's others.
func (d *Draft) storagesOfNewVolumes(planner Planner) []string {
	_, configured := planner.Needs(d.Change)
	storages := slices.Collect(maps.Keys(configured))
	switch {
	case !d.RunsReinstall:
		return storages
	case !d.Decided.ReplacesVolumes, d.Decided.RestoresOldDisks, !d.State.Provisioned():
		return nil
	}
	for _, slot := range d.Decided.Touches { // A new volume's storage defaults to that of the one that it replaces.
		storages = append(storages, codec.Disk{Volume: d.OwnVolume(slot)}.Storage())
	}
	return storages
}

// ReplacesDisk reports whether a VM's reinstall gives a slot a new disk.
func (c *Change) ReplacesDisk(slot string) bool {
	_, replaced := c.NewDisks[slot]
	return replaced
}

// OwnVolume returns the volume in a slot if it is destroyed with the guest, or "".
func (c *Change) OwnVolume(slot string) string {
	if !c.Kind.IsOwnVolume(c.State.VMID(), slot, c.Device(slot)) {
		return ""
	}
	return codec.VolumeIn(c.Device(slot))
}

// ListedSize returns the size that the storage lists for one of the guest's volumes, or nil.
func (c *Change) ListedSize(ctx context.Context, f *Findings, volid string) *codec.Size {
	listed, err := lifecycle.LookUpVolume(ctx, c.Client, proxmox.Guest{Kind: c.Kind.Kind, VMID: c.State.VMID(), Node: c.State.Node()}, volid)
	if f.CouldNotCheck("the size of "+volid, err) || listed.Size == 0 {
		return nil
	}
	return &listed.Size
}

// planVolumes decides which volumes an update deletes or detaches, and shows them. It follows the
// steps of the guest's kind, which add those of a reinstall.
func (d *Draft) planVolumes() {
	if !d.UpdatesInPlace() {
		return
	}
	d.planBlockedDrives()
	if d.Kind.OnlyTemplates { // Removing one of its volumes forces replacement.
		return
	}
	d.planRemovals()
}

// unrecordedVolumes returns the configured slots that an update has to record as known, although the state may
// already have their settings. A destroy has no configuration, and needs that record of an adopted guest's data disk,
// and of a volume that is created again. A refresh needs it to keep a volume with on_removal = "destroy" in the
// state once it is moved or grown.
func (d *Draft) unrecordedVolumes() (slots []string) {
	for _, g := range d.Kind.Table.Groups {
		if g.Volume == nil {
			continue
		}
		for slot, device := range g.Devices(d.Config.Values[g.Name]) {
			if settings.IsNull(device) || slices.Contains(d.Known.Slots, slot) {
				continue
			}
			isNew := g.Slots != nil && !d.Applied.Has(g.PathOf(slot))
			if isNew || d.Device(slot) == "" || guestschema.DestroysOnRemoval(device) {
				slots = append(slots, slot)
			}
		}
	}
	return slots
}

// forgetVanishedVolumes plans an update if a volume has left both the guest and the configuration. The
// state then stops claiming its slot, which someone else may fill or has filled.
func (d *Draft) forgetVanishedVolumes() {
	if !d.State.Provisioned() || d.State.Devices() == nil {
		return
	}
	for _, g := range d.Kind.Table.Groups {
		configured := d.Config.Values[g.Name]
		if g.Volume == nil || g.Slots == nil || configured.IsUnknown() {
			continue
		}
		for _, slot := range d.Applied.Slots(settings.At(g.Name)) {
			switch {
			case settings.Entries(configured)[slot] != nil:
			case d.Device(slot) == "":
				d.forgets, d.Decided.Touches = true, append(d.Decided.Touches, slot)
			case settings.Entries(d.State.Values[g.Name])[slot] == nil: // A refresh has seen the slot empty.
				d.forgets = true
			}
		}
	}
}

// Outgoing returns the IDs of the outgoing volumes in the prior state, by slot.
func (c *Change) Outgoing() map[string]string {
	volumes := map[string]string{}
	for key, device := range c.State.Devices() {
		if slot, isOutgoing := strings.CutSuffix(key, guests.UntilReboot); isOutgoing {
			volumes[slot] = codec.VolumeIn(settings.TextOf(device))
		}
	}
	return volumes
}

// PlanOutgoingDeletions adds the outgoing volumes to those that the update deletes.
func (d *Draft) PlanOutgoingDeletions(when string) {
	d.PlanUnusedDeletion(when, slices.Sorted(maps.Values(d.Outgoing()))...)
}
