package vmreinstall

import (
	"context"
	"errors"
	"fmt"

	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// PVE copies a VM's disk only on that VM's node, even from a shared storage. So if the template is on another node,
// the new disks are copied from a temporary clone of the template. The clone is created like any new VM, and never
// starts. The VM's swap record notes that such a clone may exist, and the clone's name and UID are derived from the
// VM's, so that a later run finds it.

// CopyTemplate creates the temporary clone of a template on the node of the VM being reinstalled, and returns the clone
// with its configuration. The argument spec says on which node and storage to clone first. If that is not the VM's
// node, the clone is migrated, with the argument storage as in [lifecycle.Migrate]. The clone has a VMID whenever it
// may exist, also after an error, and the caller must then destroy it.
func CopyTemplate(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, spec lifecycle.CloneSpec, storage string) (proxmox.Guest, *guestconfig.Config, error) {
	spec.Name, spec.UID = records.TemplateCopyName(guest.VMID), records.TemplateCopyUID(guest.UID)
	spec.Description = fmt.Sprintf("A temporary clone from which VM %d is reinstalled. The next apply or destroy of that VM deletes it.", guest.VMID)
	created, err := lifecycle.CreateClone(ctx, c, spec)
	if err != nil {
		return created.Guest, nil, err
	}
	clone := created.Guest
	config, err := lifecycle.Configure(ctx, c, clone, created.Own, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		return withoutOnbootAndProtection(config), nil
	})
	if err != nil || config.Node == guest.Node {
		return clone, config, err
	}
	if _, err := lifecycle.Migrate(ctx, c, clone, nil, guest.Node, storage, lifecycle.PowerOptions{Progress: spec.Progress}); err != nil {
		return clone, nil, err
	}
	clone.Node = guest.Node
	config, err = c.VMs.Pending(ctx, clone.Node, clone.VMID)
	return clone, config, err
}

// withoutOnbootAndProtection returns the update that lets a temporary clone be destroyed, and keeps it from starting
// at boot.
func withoutOnbootAndProtection(config *guestconfig.Config) proxmox.ConfigUpdate {
	var update proxmox.ConfigUpdate
	for _, key := range []string{"onboot", "protection"} {
		if config.Get(key) == "1" {
			update.Delete = append(update.Delete, key)
		}
	}
	return update
}

// DestroyCopy destroys a temporary clone, but no older volume that a restore has given it.
func DestroyCopy(ctx context.Context, c *proxmox.Client, clone proxmox.Guest) error {
	options := lifecycle.DestroyOptions{Check: mustLackOlderVolumes}
	_, err := lifecycle.Destroy(ctx, c, clone, options)
	if errors.Is(err, lifecycle.ErrProtected) || errors.Is(err, errOlderVolumes) {
		if _, err = lifecycle.Configure(ctx, c, clone, nil, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
			update := withoutOnbootAndProtection(config)
			update.Set = withoutOlderVolumes(config).Set
			return update, nil
		}); err == nil {
			_, err = lifecycle.Destroy(ctx, c, clone, options)
		}
	}
	if err != nil {
		return fmt.Errorf("destroy the temporary clone, VM %d: %w", clone.VMID, err)
	}
	return nil
}

// DestroyLeftCopies destroys the temporary clones that earlier runs have left for a VM's reinstall. It returns the
// VMs on unreachable nodes that may be such a clone. These cause no error, because nothing distinguishes them from
// the other VMs on those nodes.
func DestroyLeftCopies(ctx context.Context, c *proxmox.Client, guest proxmox.Guest) (unknown []proxmox.Resource, _ error) {
	// The guest's node may be down, which the caller finds out by itself.
	if err := lifecycle.AwaitUnlistedCreations(ctx, c, guest.Node, guestconfig.KindVM); err != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("wait for the task that may be creating a temporary VM: %w", err)
	}
	resources, err := c.Cluster.AllGuests(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range resources {
		if r.Type != string(guestconfig.KindVM) || r.VMID == guest.VMID || !c.VMIDRange().Contains(r.VMID) {
			continue
		}
		clone := proxmox.Guest{Kind: guestconfig.KindVM, VMID: r.VMID, Node: r.Node, UID: records.TemplateCopyUID(guest.UID)}
		if err := lifecycle.FinishDestroy(ctx, c, clone, r); err != nil {
			return nil, fmt.Errorf("destroy the temporary clone, VM %d: %w", clone.VMID, err)
		}
		if named, err := lifecycle.MayBeNamed(ctx, c, r, records.TemplateCopyName(guest.VMID)); err == nil && !named {
			continue
		}
		seen, err := lifecycle.AwaitSettled(ctx, c, clone, r.Node)
		switch {
		case err != nil:
			return nil, err
		case seen.Ownership().Owned():
			clone.Node = seen.Node()
			if err := DestroyCopy(ctx, c, clone); err != nil {
				return nil, err
			}
		case seen.Ownership() == proxmox.Unreachable && r.IsKnownAs(records.TemplateCopyName(guest.VMID)):
			return nil, fmt.Errorf("destroy the temporary clone: %w", c.Gate.Refusal(clone, seen))
		case seen.Ownership() == proxmox.Unreachable && mayBeCopy(r, guest):
			unknown = append(unknown, r)
		default:
			if err := lifecycle.FinishFailedCreation(ctx, c, records.TemplateCopyName(guest.VMID), seen.Config()); err != nil {
				return nil, err
			}
		}
	}
	return unknown, nil
}

// mayBeCopy reports whether a listed VM may be the temporary clone for a guest's reinstall. Such a clone is never in
// HA, in a rolling update group or in an anti-affinity group.
func mayBeCopy(listed proxmox.Resource, guest proxmox.Guest) bool {
	_, tags := records.SplitTags(listed.Tags)
	hasJoined := listed.HAState != "" || tags.Group != "" || tags.AntiAffinity != ""
	return !hasJoined && listed.MayBeNamed(records.TemplateCopyName(guest.VMID))
}

// RecordCopy writes the swap record before the temporary clone is created, and reports whether any of the disks still
// has to be created in a spare slot. The arguments are those of [StageDisks].
func RecordCopy(ctx context.Context, c *proxmox.Client, guest proxmox.Guest, own *proxmox.Owned, fresh Swap, disks map[string]string) (needed bool, _ error) {
	fresh.Copies = true
	_, err := lifecycle.Configure(ctx, c, guest, own, func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		staging, err := stagingUpdate(config, guest, fresh, disks)
		if needed = !lifecycle.IsEmptyUpdate(staging); err != nil || !needed {
			return proxmox.ConfigUpdate{}, err
		}
		return proxmox.ConfigUpdate{Set: map[string]string{"description": staging.Set["description"]}}, checkSwappable(ctx, c, config)
	})
	return needed, err
}
