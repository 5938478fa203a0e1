package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/clustercheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// CloneSource has the checks of the template or container that an attribute names, for each clone of it: a new guest, or
// the temporary one of a reinstall. storage is the target of all volumes, or "" if each keeps its storage.
func CloneSource(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, attribute string, source *guestconfig.Config, storage string) {
	sourceAccess(ctx, c, f, source, storage)
	if c.AwaitsTemplate(attribute) {
		return
	}
	checkSourceLock(ctx, c, f, settings.At(attribute), source)
	CopiedVolumes(ctx, c, f, settings.At(attribute), source, source.Volumes())
}

// checkSourceLock reports a stale lock on the clone's source, that is, a lock that no task holds. The apply waits for
// any other lock, such as that of a running backup.
func checkSourceLock(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, source *guestconfig.Config) {
	lock := source.Lock()
	if lock == "" || handover.IsRepeated(ctx) {
		return
	}
	locked := fmt.Sprintf("Proxmox VE does not clone %s while it is locked (%s).", proxmox.NameGuest(c.Kind.Kind, source.VMID, source.Name(), ""), lock)
	unlock := fmt.Sprintf("run `%s unlock %d` on %s.", c.Kind.Kind.Tool(), source.VMID, source.Node)
	if lock == "mounted" {
		unlock = fmt.Sprintf("run `pct unmount %d` on %s.", source.VMID, source.Node)
	}
	granted, err := c.Client.View.Permissions(ctx)
	switch {
	case f.CouldNotCheck("the lock of its source", err):
	case !granted.SeesTasks(source.Node):
		f.AddAttributeWarning(at, "The source of a clone is locked",
			locked+" The apply waits for that to end. The token cannot see whether a task holds the lock. If none does, "+unlock)
	case lifecycle.HasStaleLock(ctx, c.Client, source):
		f.WillNotRun(forecast.Cluster.Finds(at, "The source of a clone has a stale lock", locked+" No task holds the lock, so it stays until you "+unlock))
	}
}

// CopiedVolumes rejects the copy of a source's volumes, by slot, if one is on a storage that is disabled or inactive on
// the source's node. It skips the target storages that the cluster does not list as available, because [Storages]
// checks those.
func CopiedVolumes(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, at path.Path, source *guestconfig.Config, volumes map[string]string) {
	if f.HasError() {
		return
	}
	node := source.Node
	// The cluster's list of storages may be minutes old, so the node itself is queried if an old guest will be
	// destroyed.
	asksNode := c.OldVMID() != 0 && !handover.IsRepeated(ctx)
	for _, slot := range slices.Sorted(maps.Keys(volumes)) {
		name := codec.Disk{Volume: volumes[slot]}.Storage()
		if name == "" || guestconfig.UnusedSlots.Has(slot) {
			continue
		}
		_, isTarget := c.Storages[name]
		isOffered := c.Client.View.Offers(ctx, node, name, c.Kind.Content)
		isTrustedFromList := isOffered && !asksNode
		isCheckedAsTarget := !isOffered && isTarget && node == c.Node
		isCovered := isTrustedFromList || isCheckedAsTarget
		if isCovered || c.Client.View.IsPlanned(proxmox.StoragesPath, name) || clustercheck.MayBeHidden(ctx, c.Client, name) {
			continue
		}
		storages, err := c.Client.View.Storages(ctx, node)
		if f.CouldNotCheck("the storages of its source", err) {
			return
		}
		if storage, isListed := storages.Lookup(name); isListed && !bool(storage.Enabled && storage.Active) {
			f.Forecast(forecast.Storage.Finds(at, fmt.Sprintf("Cannot clone %s: storage %s is not active on node %s", proxmox.NameGuest(c.Kind.Kind, source.VMID, "", ""), name, node),
				fmt.Sprintf("Its %s is on that storage. Enable the storage, or let the node reach it again; `pvesm status` shows the cause.", slot)))
			return
		}
	}
}
