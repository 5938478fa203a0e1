package guestapply

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Volumes is the part of an apply that grows and moves a guest's volumes, and tracks which of them the provider has
// created.
type Volumes struct {
	*Shared
	Permission *Permission
	Config     *Config

	// Known are the volumes that are the provider's own, and those that it has failed to delete.
	Known proxmox.KnownVolumes
	// Deletes are the volumes that the apply may delete, with the names that they have now.
	Deletes proxmox.Deletions
	// Grown contains the sizes that volumes were grown to, by slot.
	Grown map[string]codec.Size

	// areKnown is set once the volumes that an unfinished guest was created with have been recorded in the field Known.
	areKnown bool
	// sourceSlots are the slots in which the template or backup of an unfinished guest has volumes.
	sourceSlots guests.CreationSlots
	// renamed maps the ID that each volume had before the guest's migration to its ID afterwards.
	renamed map[string]string
	// reinstalled is the same for a container's reinstall, which precedes the migration: see [Volumes.FollowReinstall].
	reinstalled map[string]string
	// detached are the volumes that applies have detached, by their former slots.
	detached map[string]guests.Detached
	// proven are the slots of those that were proven to be the same before the update.
	proven []string
	// unfreed is why the leftovers of earlier applies could not be deleted before the update, or nil.
	unfreed error
	// postpones is set while the volumes of removed devices are only detached.
	postpones bool
	// undone has the new devices that an undo has detached, by slot.
	undone map[string]string
}

// beginCreation records that the guest is new, and has no volumes yet.
func (v *Volumes) beginCreation() { v.sourceSlots = guests.CreationSlots{} }

// load reads what earlier applies have recorded about the guest's volumes, at the start of an update.
func (v *Volumes) load(ctx context.Context, private guests.PrivateState, prior settings.Bookkeeping) {
	v.Known = prior.Known
	if v.Unprovisioned {
		v.areKnown = guests.KnowsVolumes(ctx, v.State, private, v.Diags)
		v.sourceSlots = guests.PrivateCreationSlots.Get(ctx, private, v.Diags).OrKnown(prior)
	}
}

// priorApplied returns the prior state's attribute "applied", with the volumes that are known now.
func (v *Volumes) priorApplied() attr.Value {
	prior := settings.BookkeepingIn(v.State)
	prior.Known = v.Known
	return prior.Value()
}

// AddKnown records that the volumes in some slots are the provider's own.
func (v *Volumes) AddKnown(slots ...string) { v.Known = v.Known.WithSlots(slots...) }

// CancelDeletions keeps the apply from deleting any volume that the plan deletes.
func (v *Volumes) CancelDeletions() { v.Deletes = nil }

// Grow grows volumes to their configured sizes, in order of their slots, and checks the result. It skips a null size,
// and a pending volume that is not in its slot yet: see [Volumes.growRemaining].
func (v *Volumes) Grow(ctx context.Context, config *guestconfig.Config, sizes map[string]attr.Value) error {
	v.Grown = map[string]codec.Size{}
	slots, err := tooSmall(config, sizes)
	// A volume that is larger than configured is no error if the guest that this one replaces is already destroyed. The
	// volume keeps its size, as the plan has warned.
	if err != nil && !v.Decided.FollowsDestroy {
		return err
	}
	for _, slot := range slots {
		size := settings.BytesOf(sizes[slot])
		before, err := lifecycle.Grow(ctx, v.Client, v.Guest, v.Permission.Take(), slot, size, progress(ctx))
		if err == nil {
			err = v.checkSize(ctx, before, slot, size)
		}
		if err != nil {
			return fmt.Errorf("grow %s: %w", slot, v.explainIfMissing(ctx, slot, err))
		}
		v.Grown[slot] = size
	}
	return nil
}

// explainIfMissing wraps the error of a resize or a move in a [lifecycle.MissingVolumeError] if the storage does not
// list the slot's volume. The error's text cannot show that, because it differs for each type of storage.
func (v *Volumes) explainIfMissing(ctx context.Context, slot string, failure error) error {
	if ctx.Err() != nil || apierrors.IsUnavailable(failure) {
		return failure
	}
	// Read the guest again, because a move that failed late has changed the slot.
	config, err := v.Client.Pending(ctx, v.Kind.Kind, v.Guest.Node, v.Guest.VMID)
	if err != nil {
		return failure
	}
	disk := codec.Disk{Volume: codec.VolumeIn(config.Get(slot))}
	if !slices.Contains(lifecycle.MissingVolumesOn(ctx, v.Client, config, []string{disk.Storage()}), disk.Volume) {
		return failure
	}
	return &lifecycle.MissingVolumeError{Slot: slot, Volume: disk.Volume, Err: failure}
}

// tooSmall returns the sorted slots whose volumes are smaller than configured. It also returns an error if a volume is
// larger than configured.
func tooSmall(config *guestconfig.Config, sizes map[string]attr.Value) (slots []string, err error) {
	for _, slot := range slices.Sorted(maps.Keys(sizes)) {
		actual, _ := config.SizeOf(slot)
		size := settings.BytesOf(sizes[slot])
		areSizesKnown := settings.IsKnown(sizes[slot]) && actual != nil
		switch {
		case !areSizesKnown || actual.Satisfies(size), guests.IsOutgoing(config, slot):
		case size < *actual:
			err = fmt.Errorf("%s is %s, larger than the configured %s: volumes cannot shrink. Configure at least size_gib = %v", slot, *actual, size, settings.InGiB(*actual))
		default:
			slots = append(slots, slot)
		}
	}
	return slots, err
}

// remainingSizes returns the planned sizes of the volumes that are still too small in the guest's latest configuration,
// by slot.
func (v *Volumes) remainingSizes() map[string]attr.Value {
	sizes := map[string]attr.Value{}
	for _, slot := range v.Decided.Touches {
		size := v.plannedChange(slot, "size_gib")
		if v.Latest != nil && v.Grown[slot] == 0 && guests.MustGrow(guestconfig.SizeIn(v.Latest.Wanted(slot)), size) {
			sizes[slot] = size
		}
	}
	return sizes
}

// growRemaining grows the volumes that have entered their slots during the update. It fails for a volume that is still
// pending.
func (v *Volumes) growRemaining(ctx context.Context) error {
	sizes := v.remainingSizes()
	if len(sizes) == 0 {
		return nil
	}
	if err := v.Permission.readLatest(ctx); err != nil {
		return err
	}
	err := v.Grow(ctx, v.Latest, sizes)
	v.Permission.Forget()
	if err != nil {
		return err
	}
	for _, slot := range slices.Sorted(maps.Keys(sizes)) {
		if guests.IsIncoming(v.Latest, slot) {
			return fmt.Errorf("grow %s: its volume is pending until a reboot, and stays at %v GiB. %s",
				slot, settings.InGiB(guestconfig.SizeIn(v.Latest.Wanted(slot))), guests.IncomingRemedy)
		}
	}
	return v.Permission.readLatest(ctx)
}

// attachIncoming puts the pending volumes of a stopped guest into their slots, if the plan grows or moves them. A VM
// that has shut itself down keeps its pending changes until the next write.
func (v *Volumes) attachIncoming(ctx context.Context) error {
	for _, slot := range v.State.RebootRequired() {
		changes := func(name string) bool { return v.plannedChange(slot, name) != nil }
		if !slices.ContainsFunc([]string{"size_gib", "storage", "format"}, changes) {
			continue
		}
		err := v.Config.Write(ctx, func(config *guestconfig.Config) (update proxmox.ConfigUpdate, _ error) {
			if guests.IsIncoming(config, slot) {
				update.Set = map[string]string{slot: config.Wanted(slot)}
			}
			return update, nil
		})
		if err != nil {
			return fmt.Errorf("apply the pending change of %s: %w", slot, err)
		}
	}
	return nil
}

// checkSize compares the size after a resize with the one requested.
func (v *Volumes) checkSize(ctx context.Context, before *guestconfig.Config, slot string, size codec.Size) error {
	config, err := v.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	actual, _ := config.SizeOf(slot)
	// Resizing a volume to its current size succeeds, but leaves a stale size= unchanged. The next
	// write to the slot corrects it.
	if stale := config.Get(slot) == before.Get(slot); stale || actual == nil || actual.Satisfies(size) {
		return nil
	}
	return fmt.Errorf("the resize succeeded, but the volume's size is %s instead of %s: set size_gib = %v", *actual, size, settings.InGiB(*actual))
}

// Move moves a volume to another storage or converts it to another format, and checks the
// result. An empty storage or format stays as it is.
func (v *Volumes) Move(ctx context.Context, slot, storage, format string) error {
	before, err := lifecycle.Move(ctx, v.Client, v.Guest, v.Permission.Take(), slot, storage, format, progress(ctx))
	if err != nil {
		return fmt.Errorf("move %s: %w", slot, v.explainIfMissing(ctx, slot, err))
	}
	config, err := v.Permission.Obtain(ctx)
	if err != nil {
		return err
	}
	moved := codec.Disk{Volume: codec.VolumeIn(config.Get(slot))}
	switch {
	case storage != "" && moved.Storage() != storage:
		return fmt.Errorf("move %s: the task succeeded, but the volume is %s and not on storage %s", slot, moved.Volume, storage)
	case format != "" && moved.VolumeFormat() != format:
		return fmt.Errorf("move %s: storage %s does not support the format %s, and Proxmox VE created %s instead: remove the format attribute, or choose another storage",
			slot, moved.Storage(), format, moved.VolumeFormat())
	}
	if err := lifecycle.CheckVolumesExist(ctx, v.Client, config, slot); err != nil {
		return fmt.Errorf("move %s: the task succeeded, but %w", slot, err)
	}
	v.warnOfKeptSource(config, codec.Disk{Volume: codec.VolumeIn(before.Get(slot))})
	return nil
}

// warnOfKeptSource warns of the source of a move that the token may not delete.
func (v *Volumes) warnOfKeptSource(config *guestconfig.Config, source codec.Disk) {
	unused := lifecycle.UnusedSlotsOf(source.Volume)(config)
	if len(unused) == 0 {
		return
	}
	v.Diags.AddWarning("The source of a moved disk stays as an unused disk",
		fmt.Sprintf("Remove %s of %s in Proxmox VE to free the space of %s, which also blocks a destroy. It was kept until its copy was checked, "+
			"and deleting it needs Datastore.AllocateSpace on /storage/%s, which the API token lacks.", unused[0], v.Guest, source.Volume, source.Storage()))
}

// CheckDeletions returns an error if destroying the guest would delete a volume that the plan did not name.
func (v *Volumes) CheckDeletions(config *guestconfig.Config) error {
	for _, slot := range slices.Sorted(maps.Keys(config.Current)) {
		// A pending volume gets its name only when the guest stops. So the plan lists it by its slot and by the request
		// to allocate it, such as "local-lvm:8".
		wasRequested := slices.ContainsFunc(v.Deletes, func(d proxmox.Deletion) bool { return d.Slot == slot && codec.RequestsVolume(d.Volume) })
		if device := config.Get(slot); v.Kind.IsOwnVolume(config.VMID, slot, device) && !v.Deletes.Has(codec.VolumeIn(device)) && !wasRequested {
			return &proxmox.UnplannedDeletionError{Slot: slot, Device: device}
		}
	}
	return nil
}

// expectFrom records that the new guest gets the volumes of a template, container or backup.
func (v *Volumes) expectFrom(source *guestconfig.Config) {
	v.sourceSlots = v.sourceSlots.With(v.Kind.Attached(guests.AllValues(source)))
}

// creationSlots returns the slots that have a volume in the template, container or backup that the guest was copied
// from, or in its Terraform configuration. A slot that was only in an earlier Terraform configuration is left out, so
// that destroying the guest does not delete its volume.
func (v *Volumes) creationSlots() guests.CreationSlots {
	return v.sourceSlots.With(v.Kind.ConfiguredVolumes(v.Managed))
}

// fromCreation returns the slots of an unfinished guest whose volumes come from the guest's creation.
func (v *Volumes) fromCreation(config *guestconfig.Config) []string {
	return slices.DeleteFunc(v.Kind.VolumeSlots(guests.AllValues(config)), v.creationSlots().Excludes)
}

// recordCreated records the volumes of a new guest as the provider's own, before the guest's first start. A volume that
// appears later may be an operator's.
func (v *Volumes) recordCreated() {
	isDue := v.Unprovisioned && v.Configured && !v.areKnown
	if isDue && v.lastRead() != nil {
		v.Known, v.areKnown = v.Known.WithSlots(v.fromCreation(v.lastRead())...), true
	}
}

// written returns the configured slots into which the apply has written a volume.
func (v *Volumes) written() (slots []string) {
	for _, w := range v.writes() {
		slots = append(slots, v.Kind.VolumeSlots(w.Update.Set)...)
	}
	return slices.DeleteFunc(slots, func(slot string) bool { return v.Kind.DeviceIn(v.Managed, slot) == nil })
}

// knownDisks returns the slots of the volumes that are destroyed with the guest. Until [Volumes.recordCreated] has run,
// that includes all volumes from the creation of a new guest.
func (v *Volumes) knownDisks() []string {
	// A disk that later appears in the slot of a removed disk is not the provider's, even if the removal is still
	// pending.
	known := slices.DeleteFunc(slices.Concat(v.Known.Slots, v.written()), func(slot string) bool {
		isEmptied := v.Latest != nil && slices.Contains(v.Decided.Touches, slot) && v.Latest.Wanted(slot) == ""
		return v.givesUp(slot) || isEmptied
	})
	for _, g := range v.Kind.Table.Groups {
		if g.Volume != nil {
			known = slices.AppendSeq(known, maps.Keys(g.Devices(v.Managed.Values[g.Name])))
		}
	}
	if v.Unprovisioned && !v.areKnown && v.Latest != nil {
		known = append(known, v.fromCreation(v.Latest)...)
	}
	return known
}

// CurrentID returns the ID that a volume from the plan has now. The apply's migration may have renamed the volume.
func (v *Volumes) CurrentID(volid string) string { return cmp.Or(v.renamed[volid], volid) }

// savePrivate writes the private state about volumes that only an unfinished guest needs, and drops it once the guest
// is provisioned.
func (v *Volumes) savePrivate(ctx context.Context, state settings.Document) {
	if state.Provisioned() {
		v.areKnown, v.sourceSlots = false, nil
	}
	guests.PrivateVolumesKnown.SetOrDrop(ctx, v.Private, v.areKnown, v.Diags)
	if v.sourceSlots != nil && !v.areKnown {
		guests.PrivateCreationSlots.Set(ctx, v.Private, v.sourceSlots, v.Diags)
	} else {
		guests.PrivateCreationSlots.Drop(ctx, v.Private, v.Diags)
	}
}
