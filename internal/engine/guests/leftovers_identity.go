package guests

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// Once a leftover is gone, PVE gives its name to the guest's next volume. On a local storage, the name also
// means another volume on each node. So the known volumes have a record of each leftover's size and node,
// "left-<digest of its ID>-<bytes>-<node>". The states of earlier releases have no such records.

const (
	leftMark = "left-"
	// sizeTolerance covers the rounding by which a storage's list differs from a guest's configuration.
	sizeTolerance = 4 << 20
	// formerNodeTimeout limits the reads on a node that the guest has left, and that may be down.
	formerNodeTimeout = 10 * time.Second
)

// Leftover is a volume that an apply has failed to delete.
type Leftover struct {
	Volume, Node string
	// Size is 0 if it is unknown.
	Size codec.Size
}

func isLeftoverRecord(known string) bool {
	return strings.HasPrefix(known, leftMark) && !IsLeftover(known)
}

func recordPrefix(volid string) string { return leftMark + shortDigest(volid) + "-" }

// RecordedLeftover returns what the known volumes record of a leftover, and whether they have a record.
func RecordedLeftover(known []string, volid string) (Leftover, bool) {
	for _, each := range known {
		if record, found := strings.CutPrefix(each, recordPrefix(volid)); found {
			digits, node, _ := strings.Cut(record, "-")
			size, _ := strconv.ParseInt(digits, 10, 64) // Otherwise it is unknown.
			return Leftover{Volume: volid, Node: node, Size: codec.Size(size)}, true
		}
	}
	return Leftover{Volume: volid}, false
}

// WithLeftover returns the known volumes with a leftover and its record.
func WithLeftover(known []string, left Leftover) []string {
	record := fmt.Sprintf("%s%d-%s", recordPrefix(left.Volume), int64(left.Size), left.Node)
	return slices.Sorted(slices.Values(append(WithoutLeftovers(known, left.Volume), left.Volume, record)))
}

// WithoutLeftovers returns the known volumes without the given leftovers, and with only the records of the others.
func WithoutLeftovers(known []string, volids ...string) []string {
	known = slices.DeleteFunc(slices.Clone(known), func(each string) bool { return slices.Contains(volids, each) })
	others := LeftoversIn(known)
	return slices.DeleteFunc(known, func(each string) bool {
		return isLeftoverRecord(each) && !slices.ContainsFunc(others, func(volid string) bool { return strings.HasPrefix(each, recordPrefix(volid)) })
	})
}

// DriveWith returns the current or pending drive or mount point that has a volume attached, or "".
func DriveWith(config *guestconfig.Config, volid string) string {
	for _, values := range []map[string]string{config.Current, config.Pending} {
		for slot, device := range values {
			if guestconfig.IsDrive(slot) && !IsDetached(slot) && codec.VolumeIn(device) == volid {
				return device
			}
		}
	}
	return ""
}

// hasOtherSize reports whether the size of a listed volume proves that it is not the leftover.
func (l Leftover) hasOtherSize(listed lifecycle.Listing) bool {
	return l.Size != 0 && listed.Size != 0 && max(l.Size-listed.Size, listed.Size-l.Size) > sizeTolerance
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

// Outdated returns the leftovers that must no longer be deleted by their names: those that are gone, whose
// name another volume has, or that have stayed on another node. It warns of what remains of them.
func (c LeftoverCheck) Outdated(ctx context.Context, known []string) (volids []string, _ error) {
	for _, volid := range LeftoversIn(known) {
		left, _ := RecordedLeftover(known, volid)
		left.Node = cmp.Or(left.Node, c.State.Node(), c.Config.Node)
		isOutdated, err := c.isOutdated(ctx, left)
		if err != nil {
			return volids, err
		}
		if isOutdated {
			volids = append(volids, volid)
		}
	}
	return volids, nil
}

func (c LeftoverCheck) isOutdated(ctx context.Context, left Leftover) (bool, error) {
	unused := lifecycle.UnusedSlotsOf(left.Volume)(c.Config)
	if left.Node != c.Config.Node && len(unused) == 0 { // A migration takes unused disks along.
		isShared, err := c.Client.View.IsShared(ctx, c.Config.Node, codec.Disk{Volume: left.Volume}.Storage())
		if err != nil {
			return false, err
		}
		if !isShared {
			c.warnIfOnFormerNode(ctx, left)
			return !c.hasDriveHere(ctx, left), nil
		}
	}
	listed, err := c.lookUp(ctx, c.Config.Node, left)
	if err != nil {
		return false, err
	}
	if !left.hasOtherSize(listed) {
		return listed.IsMissing && len(unused) == 0, nil
	}
	if DriveWith(c.Config, left.Volume) == "" {
		c.Diags.AddWarning("Another volume has the name of a leftover volume",
			fmt.Sprintf("The volume %s of %s has another size than the one that an earlier apply left behind, so it no longer counts as a leftover. "+
				"If nothing needs its data, delete it in Proxmox VE.", left.Volume, c.Kind.Describe(c.State)))
	}
	return true, nil
}

// hasDriveHere reports whether the leftover is a cloud-init drive that the guest's present node has. A killed
// apply may have migrated the VM before it replaced that drive.
func (c LeftoverCheck) hasDriveHere(ctx context.Context, left Leftover) bool {
	if !(codec.Disk{Volume: left.Volume}).IsCloudInit() {
		return false
	}
	listed, err := c.lookUp(ctx, c.Config.Node, left)
	return err == nil && !listed.IsMissing
}

// warnIfOnFormerNode names a leftover on a node that its guest has left, unless it is proven gone.
func (c LeftoverCheck) warnIfOnFormerNode(ctx context.Context, left Leftover) {
	if mayBeReplica := c.Config.RefersTo(left.Volume) && len(ReplicaTargets(c.State)) > 0; mayBeReplica {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, formerNodeTimeout)
	defer cancel()
	if listed, err := c.lookUp(ctx, left.Node, left); err == nil && (listed.IsMissing || left.hasOtherSize(listed)) {
		return
	}
	c.Diags.AddWarning("A leftover volume stays on the guest's former node",
		fmt.Sprintf("An earlier apply left %[1]s behind on %[2]s. The provider cannot delete it, because %[3]s has since moved to %[4]s. "+
			"If it still exists, and nothing needs its data, delete it on %[2]s:\n  pvesm free %[1]s", left.Volume, left.Node, c.Kind.Describe(c.State), c.Config.Node))
}

func (c LeftoverCheck) lookUp(ctx context.Context, node string, left Leftover) (lifecycle.Listing, error) {
	return lifecycle.LookUpVolume(ctx, c.Client, proxmox.Guest{Kind: c.Config.Kind, VMID: c.Config.VMID, Node: node}, left.Volume)
}

// forgetOutdatedLeftovers drops those of [LeftoverCheck.Outdated] from a refreshed state.
func (f *Refresh) forgetOutdatedLeftovers(ctx context.Context, state settings.Document) {
	applied, known := settings.AppliedIn(state)
	check := LeftoverCheck{Client: f.Client, Kind: f.kind, State: f.State, Config: f.Inspection.Config, Diags: f.Diags}
	if outdated, _ := check.Outdated(ctx, known); len(outdated) > 0 { // The apply repeats a check that fails.
		state.Values[settings.AppliedName] = applied.Value(WithoutLeftovers(known, outdated...))
	}
}
