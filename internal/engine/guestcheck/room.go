package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/runfacts"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

const roomToCheck = "whether the storages that its volumes pass through have room"

// Shortage describes a storage of a node that the volumes which pass through it are certain to overfill, or returns "".
// It warns of one that they may overfill.
func Shortage(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, node string, arrivals []proxmox.Arrival) string {
	if !slices.ContainsFunc(arrivals, func(each proxmox.Arrival) bool { return !each.IsWanted }) {
		return ""
	}
	storages, err := c.Client.View.Storages(ctx, node)
	for _, each := range arrivals {
		if !each.IsWanted && storages.Named(each.Storage).Unprobed {
			err = fmt.Errorf("%s did not report the sizes of its storages in time", node)
		}
	}
	f.CouldNotCheck(roomToCheck, err)
	shortage := lastingShortage(ctx, c, storages, node, arrivals)
	if shortage.IsCertain {
		return shortage.Text
	}
	if shortage.Text != "" && !handover.IsRepeated(ctx) {
		tfbase.OnceInPlans(ctx, c.Client.Facts, "room on "+node+"/"+shortage.Storage, func() {
			f.AddWarning("A copy may fill a storage", "Check that the data fits, or free space: a full storage stops the writes of all its guests. "+
				"The provider cannot tell exactly how much a clone or migration writes on its way, and "+shortage.Text+".")
		})
	}
	return ""
}

// lastingShortage returns a shortage that the run does not end by itself.
func lastingShortage(ctx context.Context, c *guestplan.Change, storages proxmox.NodeStorages, node string, arrivals []proxmox.Arrival) proxmox.Shortage {
	gauge := c.Client.View.Written(ctx)
	shortage := storages.Shortage(node, arrivals, gauge)
	if !shortage.IsCertain || !c.Creates() {
		return shortage
	}
	storages, _ = c.Client.View.FreshStorages(ctx, node) // The apply may just have destroyed the old guest.
	if c.Client.HasPassingClones() {
		return proxmox.Shortage{} // The apply waits for them, and judges the room then.
	}
	shortage = storages.Shortage(node, arrivals, gauge)
	shortage.IsCertain = shortage.IsCertain && withoutPredecessor(ctx, c, storages, node).Shortage(node, arrivals, gauge).IsCertain
	return shortage
}

// withoutPredecessor returns a node's storages with the most that the destroy of a replaced guest frees, or nil if that is unknown.
func withoutPredecessor(ctx context.Context, c *guestplan.Change, storages proxmox.NodeStorages, node string) proxmox.NodeStorages {
	old, exists, err := c.Client.View.Guest(ctx, c.OldVMID())
	if err == nil && (!exists || old.Node != node) {
		return storages
	}
	config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, node, c.OldVMID())
	if err != nil {
		return nil
	}
	storages = slices.Clone(storages)
	for _, volume := range proxmox.ClonedVolumes(config, "") {
		if i := slices.IndexFunc(storages, func(s proxmox.NodeStorage) bool { return s.Storage == volume.Storage }); i >= 0 {
			_, most := c.Client.View.Written(ctx)(volume, storages[i])
			storages[i].Avail += codec.Int(most)
		}
	}
	return storages
}

// checkRoom returns a refusal if the migration puts volumes on a storage that is not configured for them, and has no room.
func checkRoom(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) (refusal string) {
	arrivals, err := c.Arrivals(ctx)
	f.CouldNotCheck(roomToCheck, err)
	shortage := Shortage(ctx, c, f, c.Plan.Node(), arrivals)
	if shortage == "" {
		warnOfSharedRoom(ctx, c, f, arrivals)
		return ""
	}
	refusal = "it first copies all volumes of one storage to one storage of the target node, and " + shortage + ". " + guestplan.Detour +
		". Or give all of these volumes the same storage, and move them on in a second apply"
	if slices.ContainsFunc(arrivals, func(each proxmox.Arrival) bool { return !each.IsWanted && guests.IsDetached(each.Slot) }) {
		refusal += ". In Proxmox VE, delete an unused volume, or move it to a shared storage"
	}
	return refusal
}

// passages has what the largest guests of the run pass through each storage, by VMID.
type passages struct {
	mu    sync.Mutex
	sizes map[nodeStorage]map[int]codec.Size
}

type nodeStorage struct{ node, storage string }

// defaultParallelism is how many resources the CLI applies at a time.
const defaultParallelism = 10

// add records a guest, and returns the most that passes through the storage at a time.
func (p *passages) add(at nodeStorage, vmid int, size codec.Size) (peak codec.Size) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sizes == nil {
		p.sizes = map[nodeStorage]map[int]codec.Size{}
	}
	if p.sizes[at] == nil {
		p.sizes[at] = map[int]codec.Size{}
	}
	p.sizes[at][vmid] = size
	if largest := p.sizes[at]; len(largest) > defaultParallelism {
		delete(largest, slices.MinFunc(slices.Collect(maps.Keys(largest)), func(a, b int) int { return cmp.Compare(largest[a], largest[b]) }))
	}
	for _, each := range p.sizes[at] {
		peak += each
	}
	return peak
}

// warnOfSharedRoom warns of a storage that has room for the volumes of each migration, but not of all at once. A plan
// cannot tell which of them overlap.
func warnOfSharedRoom(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, arrivals []proxmox.Arrival) {
	passing, node := map[string]codec.Size{}, c.Plan.Node()
	for _, each := range arrivals {
		if !each.IsWanted {
			storages, _ := c.Client.View.Storages(ctx, node) // The check of the room has reported an error.
			_, most := c.Client.View.Written(ctx)(each, storages.Named(each.Storage))
			passing[each.Storage] += most
		}
	}
	for _, name := range slices.Sorted(maps.Keys(passing)) {
		storages, _ := c.Client.View.Storages(ctx, node) // The check of the room has reported an error.
		peak := runfacts.Of[passages](c.Client.Facts).add(nodeStorage{node, name}, c.State.VMID(), passing[name])
		if storage := storages.Named(name); storage.Total == 0 || peak == passing[name] || peak <= codec.Size(storage.Avail) {
			continue
		}
		tfbase.OnceInPlans(ctx, c.Client.Facts, "room on "+node+"/"+name, func() {
			f.AddAttributeWarning(settings.At("node"), "Migrations that run at the same time may fill a storage",
				fmt.Sprintf("Apply with -parallelism=1. The volumes of several guests pass through storage %s on %s, which has room for those of each guest, but not for all at once.", name, node))
		})
	}
}

// CloneWay is the way of a full clone that is created on its source's node, and then migrated to the node that is checked.
type CloneWay struct {
	Source *guestconfig.Config
	// Beside is the clone's storage on the source's node, and Landing that after the migration. "" keeps each volume's.
	Beside, Landing string
	// Stays reports whether a slot's volume is to stay on the storage that it lands on.
	Stays func(slot, storage string) bool
}

// Shortage describes a storage on the way that has no room, or returns "".
func (w CloneWay) Shortage(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) string {
	storages, err := c.Client.View.Storages(ctx, w.Source.Node)
	if f.CouldNotCheck(roomToCheck, err) {
		return ""
	}
	var beside, landed []proxmox.Arrival
	for _, each := range proxmox.ClonedVolumes(w.Source, w.Beside) {
		if !storages.Named(each.Storage).Shared {
			beside, each.SentFrom = append(beside, each), each.Storage
		}
		if isDropped := c.Inherited != nil && c.Inherited.Get(each.Slot) == ""; !isDropped {
			each.Storage = cmp.Or(w.Landing, each.Storage)
			each.IsWanted = w.Stays(each.Slot, each.Storage)
			landed = append(landed, each)
		}
	}
	return cmp.Or(Shortage(ctx, c, f, w.Source.Node, beside), Shortage(ctx, c, f, c.Node, landed))
}

// RoomBesideSource keeps placement from choosing the source's node for a full clone that is certain to overfill a storage
// there. That same shortage excludes all other nodes.
func RoomBesideSource(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, storage, attribute string) {
	isOnSourceNode := c.Source != nil && c.Node == c.Source.Node
	if !isOnSourceNode || !c.IsForCandidate() || len(c.Config.AllowedNodes()) < 2 {
		return
	}
	storages, _ := c.Client.View.Storages(ctx, c.Node) // The checks of the other nodes report it.
	local := slices.DeleteFunc(proxmox.ClonedVolumes(c.Source, storage), func(each proxmox.Arrival) bool { return bool(storages.Named(each.Storage).Shared) })
	if shortage := lastingShortage(ctx, c, storages, c.Node, local); shortage.IsCertain {
		f.AddAttributeError(settings.At("node"), fmt.Sprintf("Cannot clone %s %d to %s: its storage has no room", c.Kind, c.Source.VMID, c.Node),
			fmt.Sprintf("Free space there, or set %s to a storage that has room, such as a shared one. The %s.", attribute, shortage.Text))
	}
}

// RoomForClone rejects a new guest whose clone passes through a storage that has no room. attribute names the clone's storage.
func RoomForClone(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, beside, landing, attribute string) {
	way := CloneWay{Source: c.Source, Beside: beside, Landing: landing, Stays: c.MayStayOn}
	if shortage := way.Shortage(ctx, c, f); shortage != "" {
		f.AddAttributeError(settings.At("node"), fmt.Sprintf("Cannot clone %s %d to %s: a storage on the way has no room", c.Kind, c.Source.VMID, c.Node),
			fmt.Sprintf("Free space there, or set %s to a storage that has room, such as a shared one. The clone is created on %s, migrated, "+
				"and only then moved to the storages of its volumes, but %s.", attribute, c.Source.Node, shortage))
	}
}
