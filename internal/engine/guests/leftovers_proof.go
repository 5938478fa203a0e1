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

// DeletableLeftovers returns the leftovers that an apply deletes if they pass the [LeftoverCheck]. The others are
// only named. A cloud-init volume needs no fingerprint: its name is that of no other volume, and PVE generates its
// contents.
func DeletableLeftovers(known proxmox.KnownVolumes) []string {
	return slices.DeleteFunc(slices.Clone(known.Leftovers), func(volid string) bool {
		return !known.HasFingerprint(volid) && !codec.Disk{Volume: volid}.IsCloudInit()
	})
}

// SlotWith returns the slot that has a volume attached, now or after a pending change, or "". It passes over a
// cloud-init drive, which stays current while its replacement is pending.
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

// LeftoverCheck compares a guest's leftovers with its storages.
type LeftoverCheck struct {
	Client *proxmox.Client
	Kind   *Kind
	// State is the prior state, and Config is the guest as it is now.
	State  settings.Document
	Config *guestconfig.Config
	Diags  *diag.Diagnostics
}

// Prune returns the known volumes without the leftovers that are gone, in use, or not proven to be the recorded
// volumes. It warns of what remains of them.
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
	case slot != "" && isDeletable: // Somebody has put it to use.
		return false, nil
	case slot != "" && (slices.Contains(known.Slots, slot) || slot == RootSlot): // Its move may still be running.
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
	if isProven, err := isAsRecorded(ctx, c.Client, c.Config, known, volid); isProven || err != nil {
		return isProven, err
	}
	if swap, _ := vmreinstall.SwapOf(c.Config); !slices.Contains(swap.Old, volid) { // The reinstall has a proof of its own.
		c.warnOfUnproven(ctx, volid, append(unused, slot)[0])
	}
	return false, nil
}

// warnOfUnproven names a volume that has the name of a leftover. slot is "" if the guest does not refer to it.
func (c LeftoverCheck) warnOfUnproven(ctx context.Context, volid, slot string) {
	remedy := "delete it on " + c.Config.Node + ":\n  pvesm free " + volid
	if slot != "" {
		remedy = "remove " + slot + " in Proxmox VE. Until then, a destroy of the guest follows on_destroy.unknown_disks."
	}
	isThin := func(storage string) bool { return c.Client.View.MayDropWrites(ctx, storage) }
	if slot != "" && slices.ContainsFunc(lifecycle.StoragesOfVolumes(c.Config), isThin) {
		remedy += "\n\nIf it is the source of an interrupted move to LVM-thin, first run `lvs` on the node. If that pool has run full, the moved disk " +
			"may be damaged, so attach this volume in its place."
	}
	c.Diags.AddWarning("A volume that may be a leftover is kept",
		fmt.Sprintf("The provider cannot prove that %s of %s is the volume that an earlier apply left behind, and not a later one or the only copy of a disk. "+
			"If nothing needs its data, %s", volid, c.Kind.Describe(c.State), remedy))
}

// warnIfOnFormerNode names a leftover on a node that its guest has left, unless it is proven gone. A migration
// takes only the volumes along that the guest refers to.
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
