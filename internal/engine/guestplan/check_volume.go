package guestplan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/losses"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// RejectForeign rejects an action, such as "grow", on the volume in a slot if it is a LUN or another
// guest owns it, and reports whether it did.
func (d *Draft) RejectForeign(at path.Path, slot, action string) bool {
	vmid, volid := d.State.VMID(), codec.VolumeIn(d.Device(slot))
	if codec.IsLUN(volid) {
		d.Diags.AddAttributeError(at, fmt.Sprintf("Cannot %s %s of %s %d: it is an iSCSI LUN", action, slot, d.Kind, vmid),
			"Only its iSCSI target can change "+volid+". Remove this attribute.")
		return true
	}
	if !codec.IsForeign(volid, vmid) {
		return false
	}
	d.Diags.AddAttributeError(at, fmt.Sprintf("Cannot %s %s of %s %d: the volume belongs to another guest", action, slot, d.Kind, vmid),
		fmt.Sprintf("%s belongs to VMID %d. Change it through that guest, or reassign it to this one in Proxmox VE (Reassign Owner). "+
			"To leave it as it is, remove this attribute.", volid, codec.VolumeOwner(volid)))
	return true
}

// RejectSnapshotted rejects moves of volumes that a snapshot refers to, because Proxmox VE cannot
// delete the source. moves maps each slot to the attribute that requests the move.
func (c *Checker) RejectSnapshotted(ctx context.Context, moves map[string]path.Path) {
	d := c.draft
	if len(moves) == 0 {
		return
	}
	vmid := d.State.VMID()
	snapshots, err := c.Client.Guests(d.Kind.Kind).SnapshotsByVolume(ctx, d.State.Node(), vmid)
	explain.AddError(d.Diags, "list the snapshots of "+d.Kind.Describe(d.State), err)
	for _, slot := range slices.Sorted(maps.Keys(moves)) {
		if names := snapshots[codec.VolumeIn(d.Device(slot))]; len(names) > 0 {
			d.Diags.AddAttributeError(moves[slot], fmt.Sprintf("Cannot move %s of %s %d: a snapshot refers to the volume", slot, d.Kind, vmid),
				fmt.Sprintf("Proxmox VE does not move snapshots to another storage or format. Delete these snapshots first, in an apply of their own: %s.", strings.Join(names, ", ")))
		}
	}
}

// RecordPlanned records a new guest's pool and its volumes, by slot, for the plans of resources that refer to it.
func (c *Checker) RecordPlanned(volumes map[string]proxmox.PlannedVolume) {
	d := c.draft
	if c.Node == "" {
		volumes = nil
	}
	c.Client.View.PlanGuest(d.Config.VMID(), proxmox.PlannedGuest{
		Kind: d.Kind.Kind, Template: c.data.ForTemplates, Node: c.Node, Volumes: volumes,
		Pool: guests.PoolOf(d.Plan, d.Defaults), PoolUnknown: d.Config.Values["pool"].IsUnknown(),
	})
}

// PlannedHeld returns the storage and format of a proxmox_volume that a new VM attaches. volid is ""
// for one that this run creates, which is known if all of those are alike.
func (c *Checker) PlannedHeld(volid string) (_ proxmox.PlannedVolume, known bool) {
	if volid != "" {
		disk := codec.Disk{Volume: volid}
		return proxmox.PlannedVolume{Storage: disk.Storage(), Format: disk.VolumeFormat()}, true
	}
	return c.data.Volumes().CreatedAlike()
}

// ReplicationTargets returns the target nodes of all the guest's replication jobs, managed or not.
func (c *Checker) ReplicationTargets(ctx context.Context) ([]string, error) {
	jobs, err := c.Client.View.ReplicationJobs(ctx)
	var targets []string
	for _, job := range jobs {
		if int(job.Guest) == c.draft.State.VMID() {
			targets = append(targets, job.Target)
		}
	}
	return targets, err
}

// staysReplicated reports whether an existing guest is replicated after the apply: by its own
// replication, or by a job that is configured elsewhere.
func (c *Checker) staysReplicated(ctx context.Context) bool {
	d := c.draft
	if !guests.HasServices(d.Plan) || d.Creates() {
		return false
	}
	if len(guests.ReplicaTargets(d.Plan)) > 0 {
		return true
	}
	targets, err := c.ReplicationTargets(ctx)
	return err == nil && len(targets) > len(guests.ReplicaTargets(d.State))
}

// warnOfStrandedVMID warns if a new guest gets the VMID of [guests.Stranded] volumes. It is no error, because the
// token may not see that they were deleted.
func (c *Checker) warnOfStrandedVMID(vmid int) {
	if volids, _ := guests.Stranded.Get(c.Client.Facts, vmid); len(volids) > 0 {
		c.draft.Diags.AddAttributeWarning(settings.At("vmid"), "Volumes of a removed node's guest may block the configured vmid",
			fmt.Sprintf("The previous guest with VMID %d left these volumes:\n%s\n\nThe new guest does not get their data, and its creation fails if it needs a cloud-init drive "+
				"where the old one still exists. Choose another vmid, or delete the old cloud-init drive with `pvesm free` before you apply.", vmid, losses.Bullets(volids)))
	}
}
