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

// Shortage checks the storages of a node on which a clone or migration places volumes only temporarily. It describes a
// storage that is certain to overflow, or returns "". If a storage only may overflow, it adds a warning.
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

// lastingShortage returns which of a node's storages lacks room for the arriving volumes. For a new guest, it counts
// space as free that the run itself will free, by destroying the old guest or by migrating other clones away.
func lastingShortage(ctx context.Context, c *guestplan.Change, storages proxmox.NodeStorages, node string, arrivals []proxmox.Arrival) proxmox.Shortage {
	gauge := c.Client.View.Written(ctx)
	shortage := storages.Shortage(node, arrivals, gauge)
	if !shortage.IsCertain || !c.Creates() {
		return shortage
	}
	storages, _ = c.Client.View.FreshStorages(ctx, node) // The apply may just have destroyed the old guest.
	if c.Client.HasPassingClaims() {
		// Other guests take space only for a while. The apply waits for that, and checks the space then.
		return proxmox.Shortage{}
	}
	shortage = storages.Shortage(node, arrivals, gauge)
	shortage.IsCertain = shortage.IsCertain && storagesAfterOldGuestIsDestroyed(ctx, c, storages, node).Shortage(node, arrivals, gauge).IsCertain
	return shortage
}

// storagesAfterOldGuestIsDestroyed returns a node's storages with the largest free space that they can have once the
// replaced guest is destroyed. It returns nil if the old guest cannot be read.
func storagesAfterOldGuestIsDestroyed(ctx context.Context, c *guestplan.Change, storages proxmox.NodeStorages, node string) proxmox.NodeStorages {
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

// checkRoom returns why the migration is not possible if it puts volumes on an intermediate storage that lacks the
// space for them. Otherwise it returns "".
func checkRoom(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) (refusal string) {
	arrivals, err := c.Arrivals(ctx)
	f.CouldNotCheck(roomToCheck, err)
	shortage := Shortage(ctx, c, f, c.Plan.Node(), arrivals)
	if shortage == "" {
		warnOfSharedRoom(ctx, c, f, arrivals)
		return ""
	}
	refusal = "it first copies all volumes of one storage to one storage of the target node, and " + shortage + ". " + guestplan.SharedStorageRemedy +
		". Or give all of these volumes the same storage, and move them on in a second apply"
	if slices.ContainsFunc(arrivals, func(each proxmox.Arrival) bool { return !each.IsWanted && guests.IsDetached(each.Slot) }) {
		refusal += ". In Proxmox VE, delete an unused volume, or move it to a shared storage"
	}
	return refusal
}

// transitSizes records how much data the run's migrations place temporarily on each storage, by VMID. It keeps only the
// largest guests, as many as the CLI's default -parallelism.
type transitSizes struct {
	mu    sync.Mutex
	sizes map[nodeStorage]map[int]codec.Size
}

type nodeStorage struct{ node, storage string }

// defaultParallelism is how many resources the CLI applies at a time.
const defaultParallelism = 10

// add records the size of a guest's volumes, and returns the most data that can be on the storage at the same time.
func (p *transitSizes) add(at nodeStorage, vmid int, size codec.Size) (peak codec.Size) {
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

// warnOfSharedRoom warns of a storage that has space for the volumes of each migration, but not for those of all
// migrations at once. A plan cannot know which migrations run at the same time.
func warnOfSharedRoom(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, arrivals []proxmox.Arrival) {
	passing, node := map[string]codec.Size{}, c.Plan.Node()
	for _, each := range arrivals {
		if !each.IsWanted {
			storages, _ := c.Client.View.Storages(ctx, node) // Shortage has reported any error.
			_, most := c.Client.View.Written(ctx)(each, storages.Named(each.Storage))
			passing[each.Storage] += most
		}
	}
	for _, name := range slices.Sorted(maps.Keys(passing)) {
		storages, _ := c.Client.View.Storages(ctx, node) // Shortage has reported any error.
		peak := runfacts.Of[transitSizes](c.Client.Facts).add(nodeStorage{node, name}, c.State.VMID(), passing[name])
		if storage := storages.Named(name); storage.Total == 0 || peak == passing[name] || peak <= codec.Size(storage.Avail) {
			continue
		}
		tfbase.OnceInPlans(ctx, c.Client.Facts, "room on "+node+"/"+name, func() {
			f.AddAttributeWarning(settings.At("node"), "Migrations that run at the same time may fill a storage",
				fmt.Sprintf("Apply with -parallelism=1. The volumes of several guests pass through storage %s on %s, which has room for those of each guest, but not for all at once.", name, node))
		})
	}
}

// CloneRoute describes the storages that a full clone passes through when it is created on its source's node, and then
// migrated to the node that is being checked.
type CloneRoute struct {
	Source *guestconfig.Config
	// Beside is the storage on which the clone is created, on the node of the guest that it is cloned from. Landing is
	// the clone's storage after the migration. The value "" means that each volume keeps its storage.
	Beside, Landing string
	// Stays reports whether a slot's volume remains on the storage to which the migration brings it.
	Stays func(slot, storage string) bool
}

// Shortage describes a storage that the clone passes through and that lacks the space for it, or returns "".
func (w CloneRoute) Shortage(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) string {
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

// RoomBesideSource rules out the template's own node as a candidate for a full clone, if the clone is certain to
// overfill a storage there. A clone for any other node is first created on the template's node, so the same lack of
// space rules out the other candidates too. A container that is cloned is treated like a template.
func RoomBesideSource(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, storage, attribute string) {
	isOnSourceNode := c.Source != nil && c.Node == c.Source.Node
	if !isOnSourceNode || !c.IsForCandidate() || len(c.Config.AllowedNodes()) < 2 {
		return
	}
	storages, _ := c.Client.View.Storages(ctx, c.Node) // The checks of the other nodes report any error.
	local := slices.DeleteFunc(proxmox.ClonedVolumes(c.Source, storage), func(each proxmox.Arrival) bool { return bool(storages.Named(each.Storage).Shared) })
	if shortage := lastingShortage(ctx, c, storages, c.Node, local); shortage.IsCertain {
		f.AddAttributeError(settings.At("node"), fmt.Sprintf("Cannot clone %s %d to %s: its storage has no room", c.Kind, c.Source.VMID, c.Node),
			fmt.Sprintf("Free space there, or set %s to a storage that has room, such as a shared one. The %s.", attribute, shortage.Text))
	}
}

// RoomForClone rejects a new guest whose clone passes through a storage that lacks the space for it. attribute is the
// name of the attribute that sets the clone's storage.
func RoomForClone(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, beside, landing, attribute string) {
	way := CloneRoute{Source: c.Source, Beside: beside, Landing: landing, Stays: c.MayStayOn}
	if shortage := way.Shortage(ctx, c, f); shortage != "" {
		f.AddAttributeError(settings.At("node"), fmt.Sprintf("Cannot clone %s %d to %s: a storage on the way has no room", c.Kind, c.Source.VMID, c.Node),
			fmt.Sprintf("Free space there, or set %s to a storage that has room, such as a shared one. The clone is created on %s, migrated, "+
				"and only then moved to the storages of its volumes, but %s.", attribute, c.Source.Node, shortage))
	}
}
