package ctplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// planHolder finds the volumes that come back from a holder, and whether that first follows a container which has left
// its node. Proxmox VE reassigns volumes only within a node.
func (d *containerDraft) planHolder() {
	d.Held = map[string]string{}
	for _, holder := range d.holders {
		for _, slot := range holder.Slots {
			if isMissing := d.Device(slot) == "" || d.IsLost(); isMissing && holder.Volumes[slot] != "" {
				d.Held[slot] = holder.Volumes[slot]
			}
		}
		finishesWithOnlyHolder := len(d.holders) == 1 && !d.Decided.Rebuild.Returns()
		isNeeded := len(holder.Slots) > 0 || finishesWithOnlyHolder
		if isNeeded && holder.Guest.Node != d.State.Node() {
			d.FetchedHolder = &holder.Guest
		}
	}
}

// strandedInHolder returns a refusal if the container's own target lacks the storage of a volume that comes back from its holder.
func strandedInHolder(c *guestplan.Change, storages proxmox.NodeStorages) string {
	for _, slot := range slices.Sorted(maps.Keys(c.Held)) {
		name := codec.Mount{Volume: c.Held[slot]}.Storage()
		if c.Decided.StorageMap[name] == "" && !storages.Usable(name).Allows(ctmodel.Kind.Content) {
			return fmt.Sprintf("the target node has no storage %s for %s, which is in the temporary container of an unfinished reinstall. "+
				"Change node and storage once that reinstall is finished or undone", name, slot)
		}
	}
	return ""
}

// checkHolderMigration rejects the impossible migration of a holder, and otherwise announces it: no diff shows it.
func checkHolderMigration(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	holder, target, here := c.FetchedHolder, c.State.Node(), settings.At("reinstall")
	if holder == nil {
		return
	}
	action := fmt.Sprintf("migrate the temporary container %d from %s to %s", holder.VMID, holder.Node, target)
	use := tfbase.Use{Capability: "container.migrate", Action: action, Scope: privileges.Scope{"vmid": {strconv.Itoa(holder.VMID)}}}
	if !use.Check(ctx, c.Client, &f.Diagnostics) {
		return
	}
	copied, refusal, err := describeHolderMigration(ctx, c, f, *holder)
	switch {
	case err != nil:
		explain.AddAttributeError(&f.Diagnostics, here, action, err)
	case refusal != "":
		remedy := fmt.Sprintf("In Proxmox VE, migrate container %d to %s, or the temporary container to %s with a target storage, and plan again.", c.State.VMID(), holder.Node, target)
		if c.IsLost() {
			remedy = fmt.Sprintf("In Proxmox VE, migrate the temporary container to %s with a target storage, and plan again.", target)
		}
		f.AddAttributeError(here, "Cannot "+action,
			fmt.Sprintf("%s The unfinished reinstall of %s needs both on one node, but %s.", remedy, ctmodel.Kind.Describe(c.State), refusal))
	default:
		f.AddAttributeWarning(here, "The temporary container of a reinstall is migrated by this apply",
			fmt.Sprintf("Container %d holds the kept volumes of %s, and follows it from %s to %s.%s", holder.VMID, ctmodel.Kind.Describe(c.State), holder.Node, target, describeCopied(copied)))
	}
}

// describeHolderMigration returns the volumes that are copied with a holder, or in refusal why it cannot migrate.
func describeHolderMigration(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, holder proxmox.Guest) (copied []string, refusal string, _ error) {
	target := c.State.Node()
	config, err := c.Client.View.GuestConfig(ctx, guestconfig.KindContainer, holder.Node, holder.VMID)
	if err != nil {
		return nil, "", err
	}
	storages, err := c.Client.View.Storages(ctx, target)
	if err != nil {
		return nil, "", err
	}
	volumes := config.Volumes()
	var arrivals []proxmox.Arrival
	for _, slot := range slices.Sorted(maps.Keys(volumes)) {
		name := codec.Mount{Volume: volumes[slot]}.Storage()
		if !storages.Usable(name).Allows(ctmodel.Kind.Content) {
			return nil, target + " has no storage " + name + " for container volumes", nil
		}
		if !bool(storages.Named(name).Shared) {
			copied = append(copied, volumes[slot])
			isWanted := slot != ctmodel.RootSlot && !c.Moves() && c.MayStayOn(slot, name)
			arrivals = append(arrivals, proxmox.Arrival{
				Slot: slot, Storage: name, Size: guestconfig.SizeIn(config.Get(slot)), IsWanted: isWanted,
				Source: volumes[slot], SourceNode: holder.Node, Kind: config.Kind, SentFrom: name,
			})
		}
	}
	if refusal, err = unmigratableVolume(ctx, c, holder, slices.Collect(maps.Values(volumes)), storages); refusal != "" || err != nil {
		return nil, refusal, err
	}
	uses, err := lifecycle.UsesOfLocalVolumes(ctx, c.Client, holder)
	return copied, cmp.Or(lifecycle.MigrationBlockedByUses(uses), guestcheck.Shortage(ctx, c, f, target, arrivals)), err
}

// describeCopied returns the sentence about the volumes that a migration copies, after a space.
func describeCopied(volids []string) string {
	if len(volids) == 0 {
		return ""
	}
	return fmt.Sprintf(" Its volumes on storages that are not shared are copied: %s.", strings.Join(volids, ", "))
}
