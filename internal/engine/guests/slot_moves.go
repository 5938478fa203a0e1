package guests

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// A move of a VM's disk to another slot is a renaming. The plan and the apply see the state, the guest and its source
// with the disk in its new slot, so that no other step has to know of the move. One write makes that true.

// MovedFromName is the attribute of a disk that names its former slot.
const MovedFromName = "moved_from"

// SlotMoves has the new slots of some disks, by their former slots.
type SlotMoves map[string]string

// MovedFrom returns the former slot that a disk's entry names, or "".
func MovedFrom(d settings.Document, slot string) string {
	return settings.TextOf(settings.Field(d.Disks()[slot], MovedFromName))
}

// SlotMovesIn returns the moves that the entries of a configuration or state name. A slot with an entry keeps its disk.
func SlotMovesIn(d settings.Document) SlotMoves {
	var moves SlotMoves
	disks := d.Disks()
	for slot, entry := range disks {
		if from := settings.TextOf(settings.Field(entry, MovedFromName)); from != "" && disks[from] == nil {
			moves = moves.With(SlotMoves{from: slot})
		}
	}
	return moves
}

// SlotMovesBetween returns the moves that take disks to the free slots in which a VM has them afterwards. The
// swap of a reinstall is none.
func SlotMovesBetween(before, after map[string]string) SlotMoves {
	moves := SlotMoves{}
	for from := range before {
		if after[from] != "" || !HasDisk(before, from) || vmreinstall.IsStaged(before[from]) {
			continue
		}
		for to := range after {
			if before[to] == "" && HasDisk(after, to) && FileOf(after[to]) == FileOf(before[from]) {
				moves[from] = to
			}
		}
	}
	return moves
}

// FileOf returns a drive's volume, or its path on the node.
func FileOf(drive string) string {
	disk, _ := codec.ParseDisk(drive) // One that cannot be parsed has none.
	return disk.Volume
}

// HasDisk reports whether a VM's values have a disk in a slot, and not a CD-ROM drive.
func HasDisk(values map[string]string, slot string) bool {
	if values[slot] == "" || !guestconfig.DiskSlots.Has(slot) {
		return false
	}
	disk, err := codec.ParseDisk(values[slot])
	return err == nil && !disk.IsCDROM()
}

// With returns these moves together with others.
func (m SlotMoves) With(others SlotMoves) SlotMoves {
	both := maps.Collect(maps.All(m))
	maps.Copy(both, others)
	return both
}

// Reversed returns the moves that undo these.
func (m SlotMoves) Reversed() SlotMoves {
	back := SlotMoves{}
	for from, to := range m {
		back[to] = from
	}
	return back
}

// Sources returns the former slots, sorted.
func (m SlotMoves) Sources() []string { return slices.Sorted(maps.Keys(m)) }

// PossibleIn returns the moves for which a VM's values have the disk in its former slot, and nothing in the new one.
func (m SlotMoves) PossibleIn(values map[string]string) SlotMoves {
	return m.only(func(from, to string) bool { return HasDisk(values, from) && values[to] == "" })
}

// DoneIn returns the moves for which a VM's values have a disk in the new slot, and none in the former one.
func (m SlotMoves) DoneIn(values map[string]string) SlotMoves {
	return m.only(func(from, to string) bool { return HasDisk(values, to) && !HasDisk(values, from) })
}

func (m SlotMoves) only(keeps func(from, to string) bool) SlotMoves {
	kept := maps.Clone(m)
	maps.DeleteFunc(kept, func(from, to string) bool { return !keeps(from, to) })
	return kept
}

// Renamed returns a list of slots with the new ones in place of the former ones.
func (m SlotMoves) Renamed(slots []string) []string {
	slots = slices.Clone(slots)
	for i, slot := range slots {
		slots[i] = m.slot(slot)
	}
	return slots
}

func (m SlotMoves) slot(former string) string { return cmp.Or(m[former], former) }

// MovedValues returns a copy of some of a VM's values after the moves, with the disks' places in the boot order.
func (k *Kind) MovedValues(m SlotMoves, values map[string]string) map[string]string {
	moved := maps.Clone(values)
	for from, to := range m {
		if disk, has := values[from]; has {
			delete(moved, from)
			moved[to], _ = k.OnBusOf(to, disk)
		}
		if values[settings.LegacyBootKey] == from {
			moved[settings.LegacyBootKey] = to
		}
	}
	if boot, has := values[BootKey]; has {
		moved[BootKey] = m.bootOrder(boot)
	}
	return moved
}

// bootOrder returns a value of PVE's key boot after the moves.
func (m SlotMoves) bootOrder(boot string) string {
	order := (&guestconfig.Config{Current: map[string]string{BootKey: boot}}).BootOrder()
	if renamed := m.Renamed(order); !slices.Equal(renamed, order) {
		boot, _ = settings.Prop{Name: "order"}.Put(boot, strings.Join(renamed, ";")) // It was just parsed.
	}
	return boot
}

// OnBusOf returns a disk without the options that PVE rejects on a slot's bus, and those of them that were in effect.
func (k *Kind) OnBusOf(slot, disk string) (_ string, lost []*settings.Setting) {
	rows := k.VolumeGroupOf(slot).Settings
	for i := range rows {
		if rows[i].SupportedOnBus(slot) {
			continue
		}
		if text, isSet := rows[i].Place.Get(disk); isSet {
			disk, _ = rows[i].Place.Drop(disk) // It was just parsed.
			if value, err := rows[i].Form.Parse(text); err != nil || !rows[i].IsAbsent(value) {
				lost = append(lost, &rows[i])
			}
		}
	}
	return disk, lost
}

// MovedConfig returns a VM's configuration after those of the moves that are possible in it. It may be nil.
func (k *Kind) MovedConfig(m SlotMoves, config *guestconfig.Config) *guestconfig.Config {
	if len(m) == 0 || config == nil {
		return config
	}
	m = m.PossibleIn(config.WantedValues())
	moved, filled := *config, m.Reversed()
	moved.Current, moved.Pending = k.MovedValues(m, config.Current), k.MovedValues(m, config.Pending)
	moved.PendingDelete = slices.DeleteFunc(slices.Clone(config.PendingDelete), func(key string) bool { return filled[key] != "" })
	return &moved
}

// MovesOfCopy returns the moves that a configuration asks for in the values of a template or backup.
func (k *Kind) MovesOfCopy(config settings.Document, source map[string]string) SlotMoves {
	return SlotMovesIn(config).PossibleIn(source).only(func(from, _ string) bool { return !slices.Contains(k.Dropped(config, source), from) })
}

// AsCopied returns a template or backup, which may be nil, with its disks in the slots that a configuration moves them to.
func (k *Kind) AsCopied(config settings.Document, source *guestconfig.Config) *guestconfig.Config {
	if source == nil {
		return nil
	}
	return k.MovedConfig(k.MovesOfCopy(config, source.Current), source)
}

// MoveUpdate returns the one request that moves the disks of a stopped VM without pending changes. PVE would take a
// disk out of the boot order that the request does not send.
func (k *Kind) MoveUpdate(m SlotMoves, config *guestconfig.Config) proxmox.ConfigUpdate {
	m = m.PossibleIn(config.Current)
	update := proxmox.ConfigUpdate{Set: k.MovedValues(m, config.Current), Delete: m.Sources()}
	maps.DeleteFunc(update.Set, func(key, value string) bool { return config.Get(key) == value })
	if update.Set[BootKey] != "" { // PVE deletes the legacy key with any new order.
		delete(update.Set, settings.LegacyBootKey)
	}
	return update
}
