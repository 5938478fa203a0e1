package proxmox

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/wire"
)

// Arrival is a volume that an operation puts on a storage.
type Arrival struct {
	Slot, Storage string
	// Size is the volume's full size.
	Size codec.Size
	// IsWanted is set if the configuration has the volume on that storage. Any other is there by the provider's choice.
	IsWanted bool
	// Source is the volume that has the data, on SourceNode, or "" if there is none. Kind is the kind of its guest.
	Source, SourceNode string
	Kind               guestconfig.Kind
	// IsCloned is set if the data comes through a clone or a backup, which copies only the files of a container.
	IsCloned bool
	// SentFrom is the storage from which a migration sends the volume as a stream. It is "" for a mirror or a clone.
	SentFrom string
	// IsMirrored is set for a live migration, and WritesZeros if its disk has no discard. All other copies skip zeros.
	IsMirrored, WritesZeros bool
}

// Gauge returns the least and the most space that an arrival takes on its storage.
type Gauge func(Arrival, NodeStorage) (least, most codec.Size)

// FullSize is the gauge that reads nothing.
func FullSize(a Arrival, _ NodeStorage) (least, most codec.Size) { return 0, a.Size }

// Written returns the gauge of what a copy writes or reserves. What cannot be read only widens its range.
func (v *View) Written(ctx context.Context) Gauge {
	return func(a Arrival, to NodeStorage) (least, most codec.Size) {
		isZvol := to.Type == "zfspool" && a.Kind == guestconfig.KindVM
		reserves := isZvol && v.reservesZvols(ctx, to.Storage)
		bringsReservation := isZvol && v.reservesZvols(ctx, a.SentFrom) // A ZFS stream has the properties of its source.
		fillsThinVolume := a.WritesZeros && to.Type == "lvmthin"
		getsReservation := reserves && (a.SentFrom == "" || bringsReservation)
		if to.Features().Thick || fillsThinVolume || getsReservation {
			return a.Size, a.Size
		}
		if a.Source == "" {
			return 0, a.Size
		}
		source := v.usageOf(ctx, a.SourceNode, a.Source)
		// The used space says too much of a preallocated image, and of a container's image with deleted files.
		copiesFiles := a.IsCloned && a.Kind == guestconfig.KindContainer
		isCompressedOnArrival := compresses(to) && a.SentFrom == ""
		mayShrink := source.used >= a.Size || copiesFiles || isCompressedOnArrival
		if !mayShrink {
			least = source.used
		}
		switch {
		case reserves, bringsReservation, a.WritesZeros && !compresses(to):
			return least, a.Size
		case a.IsMirrored && to.Type == "lvmthin": // By the sources of QEMU and Linux, it stores the zeros despite discard.
			return least, a.Size
		case source.used > 0 && compresses(source.storage) && !compresses(to):
			return least, min(a.Size, usualCompression*source.used)
		case source.used > 0:
			return least, min(a.Size, source.used)
		case source.storage.Type == "lvmthin" && source.storage.Total > 0: // It reports only what all of its volumes use.
			return 0, min(a.Size, codec.Size(source.storage.Used))
		}
		return 0, a.Size
	}
}

// usualCompression estimates by what factor data grows when it leaves a storage that compresses it.
const usualCompression = 2

func compresses(s NodeStorage) bool { return s.Type == "zfspool" || s.Type == "btrfs" }

// Reserves reports whether a storage is known to be thick for a kind of guest: each volume takes its full size at once.
func (v *View) Reserves(ctx context.Context, storage NodeStorage, kind guestconfig.Kind) bool {
	hasZvols := storage.Type == "zfspool" && kind == guestconfig.KindVM
	return storage.Features().Thick || (hasZvols && v.reservesZvols(ctx, storage.Storage))
}

// reservesZvols reports whether a storage is known to be a ZFS pool without thin provisioning.
func (v *View) reservesZvols(ctx context.Context, storage string) bool {
	reserves, _ := shared(ctx, v, viewKey[bool]{viewID{what: "reserves", id: storage}}, func(ctx context.Context) (bool, error) {
		config, _, _ := v.c.View.StorageConfig(ctx, storage)
		return config.Type == "zfspool" && !bool(config.Sparse), nil
	})
	return reserves
}

// usage is the used space of a volume, or 0 if that is unknown, and its storage.
type usage struct {
	used    codec.Size
	storage NodeStorage
}

// usageOf also caches a failure, which each clone of a template would repeat: the read needs VM.Config.Disk on it.
func (v *View) usageOf(ctx context.Context, node, volid string) usage {
	found, _ := shared(ctx, v, viewKey[usage]{viewID{what: "files", node: node, id: volid}}, func(ctx context.Context) (usage, error) {
		storages, _ := v.c.View.Storages(ctx, node)
		found := usage{storage: storages.Named(codec.Disk{Volume: volid}.Storage())}
		if found.storage.Total > 0 && !strings.HasPrefix(found.storage.Type, "lvm") {
			_, found.used, _ = v.c.Storage.Usage(wire.WithoutTimeoutRetry(ctx), node, volid)
		}
		return found, nil
	})
	return found
}

// DataShortage describes, as a clause, that volumes on a node use more space than a storage has free. It returns "" if
// they fit, or if their storages do not report what they use.
func (v *View) DataShortage(ctx context.Context, node string, volids []string, to NodeStorage) string {
	var used codec.Size
	for _, volid := range volids {
		used += v.usageOf(ctx, node, volid).used
	}
	if to.Total == 0 || used <= codec.Size(to.Avail) {
		return ""
	}
	return fmt.Sprintf("the data takes %d MiB, and storage %s on %s has %d MiB free", used>>20, to.Storage, node, to.Avail>>20)
}

// Shortage is a storage's lack of room. The zero value means that everything fits.
type Shortage struct {
	Storage string
	// Text describes it, as a clause.
	Text string
	// IsCertain is set if even the least that the copies write is too much. Otherwise it is an estimate.
	IsCertain bool
}

// overcommittedShare is the part of an overcommitted storage's free space that an estimate lends to other volumes, so
// that a small one, such as an EFI disk, causes neither a detour nor a warning.
const overcommittedShare = 10

// Shortage returns the worst shortage among a node's storages that get volumes which are not wanted there. The wanted
// ones alone may overcommit a storage, which is the user's choice. A storage that reports no size is not judged.
func (l NodeStorages) Shortage(node string, arrivals []Arrival, gauge Gauge) (worst Shortage) {
	for _, storage := range l {
		here := arrivalsOn(storage.Storage, arrivals)
		if !slices.ContainsFunc(here, func(a Arrival) bool { return !a.IsWanted && a.Size > 0 }) {
			continue
		}
		if found := storage.Shortage(node, here, gauge); found.IsCertain {
			return found
		} else if worst.Text == "" {
			worst = found
		}
	}
	return worst
}

func arrivalsOn(storage string, arrivals []Arrival) []Arrival {
	return slices.DeleteFunc(slices.Clone(arrivals), func(a Arrival) bool { return a.Storage != storage })
}

// Shortage judges the arrivals on one storage. It uses the gauge only if their full sizes do not fit.
func (s NodeStorage) Shortage(node string, arrivals []Arrival, gauge Gauge) Shortage {
	var full, certain, wanted, others codec.Size
	for _, each := range arrivals {
		full += each.Size
	}
	free := codec.Size(s.Avail)
	if s.Total == 0 || full <= free {
		return Shortage{}
	}
	var names []string
	for _, each := range arrivals {
		least, most := gauge(each, s)
		if certain += least; each.IsWanted {
			wanted += most
		} else {
			others += most
		}
		names = append(names, fmt.Sprintf("%s (%s)", each.Slot, inFittingUnit(each.Size)))
	}
	slices.Sort(names)
	describe := func(verdict, limit string, need codec.Size) string {
		return fmt.Sprintf("storage %s on %s %s no room for %s: the copy takes %s %s there, and %s are free",
			s.Storage, node, verdict, strings.Join(names, ", "), limit, inFittingUnit(need), inFittingUnit(free))
	}
	room := free - wanted
	if room < 0 && !s.Features().Thick {
		room = free / overcommittedShare
	}
	switch {
	case certain > free:
		return Shortage{Storage: s.Storage, Text: describe("has", "at least", certain), IsCertain: true}
	case others > room:
		return Shortage{Storage: s.Storage, Text: describe("may have", "up to", wanted+others)}
	}
	return Shortage{}
}

// InGiB formats a size for messages.
func InGiB(size codec.Size) string {
	return strings.TrimSuffix(fmt.Sprintf("%.1f", float64(size)/(1<<30)), ".0") + " GiB"
}

// inFittingUnit is [InGiB] for sizes that may be too small for it.
func inFittingUnit(size codec.Size) string {
	if size < 1<<30 {
		return fmt.Sprintf("%d MiB", size>>20)
	}
	return InGiB(size)
}
