package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/consequences"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// demand is the space that an apply needs on one storage.
type demand struct {
	// slots are the slots of the volumes that are created on the storage, move to it, or grow on it.
	slots []string
	// size is the total size of those volumes. growth is the part of size that is not on the storage yet.
	size, growth codec.Size
	// moved has the IDs of the volumes that are copied to the storage by a move or a change of format, by slot.
	moved map[string]string
}

// peak returns the most space that the volumes take during the apply. A copy exists beside its source.
func (d demand) peak() codec.Size {
	if len(d.moved) > 0 {
		return d.size
	}
	return d.growth
}

// RoomForVolumes rejects volumes that are larger than the total size of their thick-provisioned storage. Too little
// free space causes only a warning, because it may change before the apply. A thin-provisioned storage may be
// overcommitted, so only the written data counts there.
func RoomForVolumes(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	isRepeated := handover.IsRepeated(ctx)
	migrates := c.Moves() && !c.Recreates()
	isRepeatedUpdate := isRepeated && !c.Creates()
	if f.HasError() || migrates || isRepeatedUpdate {
		return
	}
	demands := demandsOf(c)
	for _, name := range slices.Sorted(maps.Keys(demands)) {
		d := demands[name]
		if !c.Recreates() && c.Client.View.ListsRoom(ctx, c.Node, name, max(d.peak(), proxmox.LeastRoom)) {
			continue
		}
		storages, err := c.Client.View.Storages(ctx, c.Node)
		storage := storages.Named(name)
		if f.CouldNotCheck("whether storage "+name+" has room", err) || storage.Total == 0 {
			continue
		}
		at, slots := pathOfVolume(c, d.slots[0]), strings.Join(d.slots, ", ")
		total, free := codec.Size(storage.Total), codec.Size(storage.Avail)
		switch isThick := c.Client.View.Reserves(ctx, storage, c.Kind.Kind); {
		case isThick && d.size > total && d.growth > free+freedOn(ctx, c, storage):
			f.Forecast(forecast.Storage.Finds(at, fmt.Sprintf("Storage %s is too small for %s", name, slots),
				fmt.Sprintf("Lower size_gib, or choose another storage. This one reserves the full size of each volume, which is %s in all, but its own size on node %s is %s.",
					proxmox.InGiB(d.size), c.Node, proxmox.InGiB(total))))
		case isRepeated:
		case isThick && d.growth > free+freedOn(ctx, c, storage):
			f.AddAttributeWarning(at, "A storage has too little free space for a guest's volumes",
				fmt.Sprintf("Free space on storage %s, lower size_gib, or choose another storage. %s needs %s more for %s, and %s are free on node %s.%s",
					name, consequences.Capitalized(plannedName(c)), proxmox.InGiB(d.growth), slots, proxmox.InGiB(free), c.Node, riskOfDestroy(c)))
		case !isThick && free < proxmox.LeastRoom:
			f.AddAttributeWarning(at, "A guest's storage is full",
				fmt.Sprintf("Free space on storage %s, or choose another storage. It is full on node %s, so the apply may fail to write %s of %s.%s",
					name, c.Node, slots, plannedName(c), riskOfDestroy(c)))
		case !isThick && len(d.moved) > 0 && d.peak() > free:
			warnOfMovedData(ctx, c, f, storage, d)
		case !isThick && d.growth > free:
			warnOfClonedData(ctx, c, f, storage, d)
		}
	}
}

// warnOfMovedData warns if the data of the volumes that move exceeds the free space of a thin storage.
func warnOfMovedData(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, storage proxmox.NodeStorage, d demand) {
	slots := slices.Sorted(maps.Keys(d.moved))
	if shortage := c.Client.View.DataShortage(ctx, c.Node, slices.Collect(maps.Values(d.moved)), storage); shortage != "" {
		f.AddAttributeWarning(pathOfVolume(c, slots[0]), "A storage has too little free space for a guest's volumes",
			fmt.Sprintf("Free space on storage %s, or choose another storage. The apply copies %s of %s there, but %s.",
				storage.Storage, strings.Join(slots, ", "), plannedName(c), shortage))
	}
}

// warnOfClonedData warns if the data of a full clone exceeds the free space of a thin storage.
func warnOfClonedData(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, storage proxmox.NodeStorage, d demand) {
	if !c.Creates() || c.Source == nil || guests.IsRestored(c.Plan) {
		return
	}
	copied := slices.DeleteFunc(proxmox.ClonedVolumes(c.Source, storage.Storage), func(each proxmox.Arrival) bool {
		return !slices.Contains(d.slots, each.Slot) || isLinked(c, each.Slot)
	})
	storage.Avail += codec.Int(freedOn(ctx, c, storage))
	if shortage := storage.Shortage(c.Node, copied, c.Client.View.Written(ctx)); shortage.IsCertain {
		f.AddAttributeWarning(pathOfVolume(c, d.slots[0]), "A storage has too little free space for a guest's volumes",
			fmt.Sprintf("Free space on storage %s, or choose another storage for %s. The %s.%s",
				storage.Storage, plannedName(c), shortage.Text, riskOfDestroy(c)))
	}
}

// isLinked reports whether a slot gets a linked clone of its source's volume.
func isLinked(c *guestplan.Change, slot string) bool {
	return strings.HasPrefix(c.After().Volume(slot), c.Before().Volume(slot)+"/")
}

// demandsOf returns the space that the guest's new, moved and grown volumes need, by storage.
func demandsOf(c *guestplan.Change) map[string]demand {
	demands, after := map[string]demand{}, c.After()
	for slot, volume := range after.Wanted.All() {
		storage := volume.Storage()
		if !guestconfig.IsDrive(slot) || storage == "" || volume.IsCDROM() {
			continue
		}
		former := c.Before().Wanted.Get(slot)
		size := guestconfig.SizeIn(volume.Text)
		growth, isNew := size, predict.IsUnnamed(volume.Volume())
		keepsGuest := !c.Creates() && !createsVolumesAgain(c)
		isMoved := keepsGuest && isNew && c.OwnVolume(slot) != ""
		switch {
		case isLinked(c, slot):
			size -= guestconfig.SizeIn(former.Text)
			growth = size
		case !c.Creates() && former.Storage() == storage && former.Knows("size"):
			growth -= guestconfig.SizeIn(former.Text)
			isNew = isNew && createsVolumesAgain(c)
		case !isNew, !c.Creates() && former.Storage() == storage: // The volume exists, and its size is not known.
			continue
		}
		if isNew || isMoved || growth > 0 {
			d, exists := demands[storage]
			if !exists {
				d.moved = map[string]string{}
			}
			if isMoved {
				d.moved[slot] = c.OwnVolume(slot)
			}
			d.slots = append(d.slots, slot)
			slices.Sort(d.slots)
			d.size += size
			d.growth += growth
			demands[storage] = d
		}
	}
	return demands
}

// freedOn returns the most space that the apply can free on a storage, by destroying the replaced guest or by deleting
// volumes.
func freedOn(ctx context.Context, c *guestplan.Change, storage proxmox.NodeStorage) (freed codec.Size) {
	if !c.Creates() {
		for _, volume := range c.Before().Wanted.All() {
			if volume.Storage() == storage.Storage && c.After().Deleted[volume.Volume()] != predict.No && !createsVolumesAgain(c) {
				freed += guestconfig.SizeIn(volume.Text)
			}
		}
		return freed
	}
	old := c.OldGuest(ctx)
	usesSameStorage := old != nil && (old.Node == c.Node || bool(storage.Shared))
	if !usesSameStorage {
		return 0
	}
	for _, volume := range proxmox.ClonedVolumes(old, "") {
		if volume.Storage == storage.Storage && !codec.IsForeign(volume.Source, old.VMID) {
			freed += volume.Size
		}
	}
	return freed
}

// riskOfDestroy returns a sentence, with a leading space, that warns that the old guest is destroyed before the new one
// can fail for lack of space. It returns "" if the apply destroys no guest.
func riskOfDestroy(c *guestplan.Change) string {
	switch {
	case c.Recreates() && c.Backup == nil: // A restore in place first tries its backup beside the container.
		return " The apply may destroy the old container first, and then leaves none if that does not free enough."
	case c.Recreates(), c.OldVMID() == 0:
		return ""
	}
	return fmt.Sprintf(" The apply destroys the old %s first, and leaves none if that does not free enough.", c.Kind)
}

// pathOfVolume returns the attribute that configures the volume in a slot.
func pathOfVolume(c *guestplan.Change, slot string) path.Path {
	for _, g := range c.Kind.Table.Groups {
		if g.Has(slot) && (g.Volume != nil || g.Device == guests.RootSlot) {
			return g.PathOf(slot)
		}
	}
	return settings.At("storage")
}

// createsVolumesAgain reports whether a rebuild needs room for new volumes that the plan can foresee. What an unfinished
// rebuild of a container still needs shows only in its apply.
func createsVolumesAgain(c *guestplan.Change) bool {
	return c.Recreates() || (c.Decided.Rebuild.Runs() && c.Kind.Kind == guestconfig.KindVM)
}
