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

// WithPriorDrives returns a copy of a PVE configuration in which each slot has the drive from the prior state. The plan
// that the CLI repeats during the apply then decides as the approved plan did, and the apply reports any drive that has
// changed since.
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

// fillKeepingOutgrown sets the planned values. If a volume has grown beyond its configured size, it plans as if
// ignore_changes listed that size. A replacement and a reinstall create new volumes, which get the configured sizes.
func (d *Draft) fillKeepingOutgrown(ctx context.Context, planner Planner, private tfbase.PrivateReader) {
	outgrown := d.Decided.SlotMoves.Outgrown(ctx, private, d.Diags)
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
		if d.UpdatesInPlace() && !d.rebuildsVolume(d.Kind.SlotAt(at)) {
			tfbase.WarnOutgrown(d.Diags, at, "volume in "+d.Kind.SlotAt(at)+" of "+d.Kind.Describe(d.State),
				settings.InGiB(settings.BytesOf(configured.At(at))), settings.InGiB(settings.BytesOf(d.State.At(at))))
			continue
		}
		d.Config.KeepPrior(at, configured)
		d.Plan.KeepPrior(at, configured)
		if !configured.IsFullyKnown() { // The reinstall may turn out to be unnecessary.
			d.mayKeep = append(d.mayKeep, at)
		}
	}
}

// rebuildsVolume reports whether a reinstall gives a slot a new volume of its configured size. A restored one has the backup's.
func (c *Change) rebuildsVolume(slot string) bool {
	if c.Recreates() {
		return !slices.Contains(c.Decided.Keeps, slot)
	}
	return c.ReplacesDisk(slot) && !c.Decided.Rebuild.Restores()
}

// planMissingVolumes makes the apply fail if it would create a volume on a storage where another of the guest's volumes
// is missing, as after a container's destroy that failed halfway. PVE chooses a free name from the storage's list
// alone, so two slots would share the new volume. The plan only warns, because it does not know of -replace.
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
		return // The refresh or the apply reports the error.
	}
	d.Decided.Missing = lifecycle.MissingVolumesOn(ctx, d.Client, config, storages)
	// A missing volume is harmless if the reinstall deletes it. But an old disk that is kept would share its name with
	// the new disk, and a VM's restore keeps them all as its way back.
	if restoresVM := d.Decided.Rebuild.Restores() && d.Kind.Kind == guestconfig.KindVM; d.Decided.Rebuild.Runs() && !restoresVM {
		d.Decided.Missing = slices.DeleteFunc(d.Decided.Missing, func(volid string) bool {
			return d.Decided.Deletes.Has(volid) && !slices.Contains(d.KeptVolumes, volid)
		})
	}
	if len(d.Decided.Missing) > 0 {
		d.Diags.AddWarning("The guest refers to a volume that does not exist",
			fmt.Sprintf("%s: %s. The apply fails unless you %s.", d.Kind.Describe(d.State), guests.DescribeMissing(d.Decided.Missing), explain.MissingVolumeRemedy("the new volumes")))
	}
}

// storagesOfNewVolumes returns the storages on which an update may create a volume while the guest still has its other
// volumes.
func (d *Draft) storagesOfNewVolumes(planner Planner) []string {
	_, configured := planner.Needs(d.Change)
	storages := slices.Collect(maps.Keys(configured))
	switch {
	case !d.Decided.Rebuild.Runs():
		return storages
	case !d.Decided.Rebuild.Exchanges(), d.Decided.Rebuild.Returns(), !d.State.Provisioned():
		return nil
	}
	// A new volume's storage defaults to the storage of the volume that it replaces.
	for _, slot := range d.Decided.Touches {
		storages = append(storages, codec.Disk{Volume: d.OwnVolume(slot)}.Storage())
	}
	return storages
}

// ReplacesDisk reports whether a VM's reinstall gives a slot a new disk.
func (c *Change) ReplacesDisk(slot string) bool {
	_, replaced := c.NewDisks[slot]
	return replaced
}

// OwnVolume returns the ID of the volume in a slot if PVE would delete the volume together with the guest. Otherwise it
// returns "".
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

// planVolumes decides which volumes an update deletes or detaches. It runs after the planner for the kind of guest,
// which adds the volumes that a reinstall deletes.
func (d *Draft) planVolumes() {
	if !d.UpdatesInPlace() {
		return
	}
	d.planBlockedDrives()
	if d.Kind.OnlyTemplates { // Removing a volume from a template forces replacement.
		return
	}
	d.planRemovals()
}

// unrecordedVolumes returns the configured slots that an update has to add to the state's list of known volumes, even
// if nothing else changes. A destroy gets no Terraform configuration, so it needs the list to delete an adopted guest's
// data disk, or a volume that was created again. A refresh needs the list to keep a volume with on_removal = "destroy"
// in the state after the volume was moved or grown.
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

// forgetVanishedVolumes plans an update if a volume is gone from both the guest and the Terraform configuration. After
// that update, the state no longer lists the slot as managed, because someone else may attach a volume there, or
// already has.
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
				d.forcesUpdate, d.Decided.Touches = true, append(d.Decided.Touches, slot)
			case settings.Entries(d.State.Values[g.Name])[slot] == nil: // A refresh has seen the slot empty.
				d.forcesUpdate = true
			}
		}
	}
}

// Outgoing returns the IDs of the volumes that stay in their slots only until the guest's next start, by slot. They
// come from the prior state.
func (c *Change) Outgoing() map[string]string {
	volumes := map[string]string{}
	for key, device := range c.State.Devices() {
		if slot, isOutgoing := strings.CutSuffix(key, guests.UntilReboot); isOutgoing {
			volumes[slot] = codec.VolumeIn(settings.TextOf(device))
		}
	}
	return volumes
}
