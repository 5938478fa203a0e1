package guests

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/lifecycle/vmreinstall"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// formerNodeTimeout limits the reads on a node that the guest has left, and that may be down.
const formerNodeTimeout = 10 * time.Second

// DeletableLeftovers returns the leftover volumes that an apply deletes if they pass the [LeftoverCheck]: those with a
// fingerprint, and cloud-init volumes. The other leftovers only cause a warning. A cloud-init volume needs no
// fingerprint, because no other volume can get its name, and PVE generates its contents.
func DeletableLeftovers(known proxmox.KnownVolumes) []string {
	return slices.DeleteFunc(slices.Clone(known.Leftovers), func(volid string) bool {
		return !known.HasFingerprint(volid) && !codec.Disk{Volume: volid}.IsCloudInit()
	})
}

// SlotWith returns the slot in which a volume is attached, now or after a pending change, or "". It ignores a
// cloud-init drive, because the old drive stays in the current configuration while its replacement is pending.
func SlotWith(config *guestconfig.Config, volid string) string {
	for _, values := range []map[string]string{config.Current, config.Pending} {
		for slot, device := range values {
			if !guestconfig.IsDrive(slot) || IsDetached(slot) || codec.VolumeIn(device) != volid {
				continue
			}
			if drive, _ := codec.ParseDisk(device); !drive.IsCloudInit() || !drive.IsCDROM() {
				return slot
			}
		}
	}
	return ""
}

// LeftoverCheck checks whether the leftover volumes in a state, which an earlier apply could not delete, still exist,
// and may be deleted.
type LeftoverCheck struct {
	Client *proxmox.Client
	Kind   *Kind
	// State is the prior state.
	State settings.Document
	// Config is the guest's current configuration in PVE.
	Config *guestconfig.Config
	Diags  *diag.Diagnostics
}

// Prune returns the state's known volumes without the leftover volumes that are gone, are in use, or do not match their
// recorded fingerprints. It warns of the removed leftovers that may still take space on a storage.
func (c LeftoverCheck) Prune(ctx context.Context, known proxmox.KnownVolumes) (proxmox.KnownVolumes, error) {
	for _, volid := range known.Leftovers {
		c.warnIfOnFormerNode(ctx, volid)
		stays, err := c.isStillLeftover(ctx, known, volid)
		if err != nil {
			return known, err
		}
		if !stays {
			known = known.WithoutLeftovers(volid)
		}
	}
	return known, nil
}

func (c LeftoverCheck) isStillLeftover(ctx context.Context, known proxmox.KnownVolumes, volid string) (bool, error) {
	slot, isDeletable := SlotWith(c.Config, volid), slices.Contains(DeletableLeftovers(known), volid)
	switch {
	case slot != "" && isDeletable: // Somebody has attached the volume again.
		return false, nil
	case slot != "" && (slices.Contains(known.Slots, slot) || slot == RootSlot): // A task may still be moving this volume.
		return true, nil
	}
	listed, err := c.lookUp(ctx, c.Config.Node, volid)
	unused := lifecycle.UnusedSlotsOf(volid)(c.Config)
	switch {
	case err != nil:
		return false, err
	case listed.IsMissing:
		return isDeletable && len(unused) > 0, nil
	case isDeletable && codec.Disk{Volume: volid}.IsCloudInit():
		return true, nil
	}
	if isProven, err := matchesRecordedFingerprint(ctx, c.Client, c.Config, known, volid); isProven || err != nil {
		return isProven, err
	}
	// A reinstall checks the fingerprints of its old disks by itself.
	if swap, _ := vmreinstall.SwapOf(c.Config); !slices.Contains(swap.Old, volid) {
		c.warnOfUnproven(ctx, volid, append(unused, slot)[0])
	}
	return false, nil
}

// warnOfUnproven warns of a volume that has the name of a leftover volume, but cannot be proven to be the same volume.
// slot is "" if the guest does not refer to the volume.
func (c LeftoverCheck) warnOfUnproven(ctx context.Context, volid, slot string) {
	remedy := "delete it on " + c.Config.Node + ":\n  pvesm free " + volid
	if slot != "" {
		remedy = "remove " + slot + " in Proxmox VE. Until then, a destroy of the guest follows on_destroy.unknown_disks."
	}
	mayDropWrites := func(storage string) bool { return c.Client.View.MayDropWrites(ctx, storage) }
	if slot != "" && slices.ContainsFunc(lifecycle.StoragesOfVolumes(c.Config), mayDropWrites) {
		remedy += "\n\nIf it is the source of an interrupted move, first run `pvesm status` on the node. If the new storage has run full, the moved disk " +
			"may be damaged, so attach this volume in its place."
	}
	c.Diags.AddWarning("A volume that may be a leftover is kept",
		fmt.Sprintf("The provider cannot prove that %s of %s is the volume that an earlier apply left behind, and not a later one or the only copy of a disk. "+
			"If nothing needs its data, %s", volid, c.Kind.Describe(c.State), remedy))
}

// warnIfOnFormerNode warns of a leftover volume that stays on the node from which its guest has migrated, unless the
// volume is proven to be gone. A migration moves only the volumes that the guest refers to.
func (c LeftoverCheck) warnIfOnFormerNode(ctx context.Context, volid string) {
	former, mayBeReplica := c.State.Node(), c.Config.RefersTo(volid) && len(ReplicaTargets(c.State)) > 0
	hasMigrated := former != "" && former != c.Config.Node
	if !hasMigrated || mayBeReplica || len(lifecycle.UnusedSlotsOf(volid)(c.Config)) > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, formerNodeTimeout)
	defer cancel()
	if isShared, _ := c.Client.View.IsShared(ctx, c.Config.Node, codec.Disk{Volume: volid}.Storage()); isShared {
		return
	}
	if listed, _ := c.lookUp(ctx, former, volid); listed.IsMissing {
		return
	}
	c.Diags.AddWarning("A leftover volume stays on the guest's former node",
		fmt.Sprintf("An earlier apply left %[1]s behind on %[2]s. The provider cannot delete it, because %[3]s has since moved to %[4]s. "+
			"If it still exists, and nothing needs its data, delete it on %[2]s:\n  pvesm free %[1]s", volid, former, c.Kind.Describe(c.State), c.Config.Node))
}

func (c LeftoverCheck) lookUp(ctx context.Context, node, volid string) (lifecycle.Listing, error) {
	return lifecycle.LookUpVolume(ctx, c.Client, proxmox.Guest{Kind: c.Config.Kind, VMID: c.Config.VMID, Node: node}, volid)
}
