package guestcheck

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

// RejectForeign rejects an action, such as "grow", on the volume in a slot if it is a LUN or another
// guest owns it, and reports whether it did.
func RejectForeign(c *guestplan.Change, f *guestplan.Findings, at path.Path, slot, action string) bool {
	vmid, volid := c.State.VMID(), codec.VolumeIn(c.Device(slot))
	if codec.IsLUN(volid) {
		f.AddAttributeError(at, fmt.Sprintf("Cannot %s %s of %s %d: it is an iSCSI LUN", action, slot, c.Kind, vmid),
			"Only its iSCSI target can change "+volid+". Remove this attribute.")
		return true
	}
	if !codec.IsForeign(volid, vmid) {
		return false
	}
	f.AddAttributeError(at, fmt.Sprintf("Cannot %s %s of %s %d: the volume belongs to another guest", action, slot, c.Kind, vmid),
		fmt.Sprintf("%s belongs to VMID %d. Change it through that guest, or reassign it to this one in Proxmox VE (Reassign Owner). "+
			"To leave it as it is, remove this attribute.", volid, codec.VolumeOwner(volid)))
	return true
}

// RejectSnapshotted rejects moves of volumes that a snapshot refers to, because Proxmox VE cannot delete the old volume
// after the move. The argument moves maps each slot to the attribute that requests the move. A migration has its own
// check.
func RejectSnapshotted(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, moves map[string]path.Path) {
	if len(moves) == 0 {
		return
	}
	vmid := c.State.VMID()
	snapshots, err := c.Client.Guests(c.Kind.Kind).SnapshotsByVolume(ctx, c.State.Node(), vmid)
	explain.AddError(&f.Diagnostics, "list the snapshots of "+c.Kind.Describe(c.State), err)
	for _, slot := range slices.Sorted(maps.Keys(moves)) {
		if names := snapshots[codec.VolumeIn(c.Device(slot))]; len(names) > 0 && !c.ArrivesAsConfigured(slot) {
			f.AddAttributeError(moves[slot], fmt.Sprintf("Cannot move %s of %s %d: a snapshot refers to the volume", slot, c.Kind, vmid),
				fmt.Sprintf("Proxmox VE does not move snapshots to another storage or format. Delete these snapshots first, in an apply of their own: %s.", strings.Join(names, ", ")))
		}
	}
}

// RecordVolumes records a guest's planned volumes, and a new guest's pool, for the plans of its clones and snapshots.
// It checks nothing, but is listed among the checks because it has to run for each node on which the guest may be
// created.
func RecordVolumes(_ context.Context, c *guestplan.Change, _ *guestplan.Findings) {
	if !c.Creates() {
		recordChangedVolumes(c)
		return
	}
	volumes := map[string]run.PlannedVolume{}
	for slot, device := range c.After().Wanted.All() {
		isVMDisk := guestconfig.DiskSlots.Has(slot) && !device.IsCDROM()
		isDisk := isVMDisk || guestconfig.IsMount(slot)
		if volume, isKnown := plannedVolume(c, slot, device); isDisk && isKnown && c.Node != "" {
			volumes[slot] = volume
		}
	}
	c.Data.Run().RecordCreated(c.Config.VMID(), run.Layout{
		Kind: c.Kind.Kind, Template: c.Data.ForTemplates, Node: c.Node, Volumes: volumes,
		Pool: guests.PoolOf(c.Plan, c.Defaults), PoolUnknown: c.Config.Values["pool"].IsUnknown(),
	})
}

// recordChangedVolumes records the volumes that a guest has after its update, if their slots, storages or formats change.
func recordChangedVolumes(c *guestplan.Change) {
	before, after := map[string]run.PlannedVolume{}, map[string]run.PlannedVolume{}
	for slot, device := range guests.DevicesIn(c.State) {
		if volume, isKnown := diskVolume(c, slot, predict.Value{Text: device}); isKnown {
			before[slot] = volume
		}
	}
	for slot, device := range c.After().Current.All() {
		volume, isKnown := diskVolume(c, slot, device)
		if !isKnown {
			continue
		}
		configured := c.Kind.DeviceIn(c.Config, slot)
		volume.Format = cmp.Or(volume.Format, settings.TextOf(settings.Field(configured, "format")))
		if isAtMostRenamed := volume.Storage == before[slot].Storage && !c.Decided.Rebuild.Runs() && settings.IsFullyKnown(configured); isAtMostRenamed {
			volume.Format = cmp.Or(volume.Format, before[slot].Format)
		}
		after[slot] = volume
	}
	if !maps.Equal(before, after) {
		c.Data.Run().RecordChangedVolumes(c.State.VMID(), run.Layout{Kind: c.Kind.Kind, Node: c.Node, Volumes: after})
	}
}

// diskVolume is like [plannedVolume], but reports false for a CD-ROM drive, and for any other device that a snapshot
// does not include.
func diskVolume(c *guestplan.Change, slot string, device predict.Value) (run.PlannedVolume, bool) {
	if !guestconfig.IsDrive(slot) || device.IsCDROM() {
		return run.PlannedVolume{}, false
	}
	return plannedVolume(c, slot, device)
}

// plannedVolume returns the storage and format of a guest's volume, and whether the storage is known. The ID of a
// proxmox_volume that this run creates is unknown, so its storage is known only if all new proxmox_volume resources
// have the same storage and format.
func plannedVolume(c *guestplan.Change, slot string, device predict.Value) (run.PlannedVolume, bool) {
	volume := run.PlannedVolume{Storage: device.Storage()}
	switch size, _ := device.Property("size"); {
	case settings.IsUnknown(settings.Field(c.Config.Disks()[slot], "volume")):
		return c.Data.Volumes().CreatedAlike()
	case guestconfig.IsMount(slot) && size != "" && guestconfig.SizeIn(device.Text) == 0:
		volume.Format = proxmox.FormatSubvolume
	case guestconfig.IsMount(slot):
		volume.Format = codec.Disk{Volume: device.Volume()}.VolumeFormat()
	default:
		volume.Format = device.Format()
	}
	return volume, volume.Storage != ""
}

// ReplicationTargets returns the target nodes of all the guest's replication jobs, managed or not.
func ReplicationTargets(ctx context.Context, c *guestplan.Change) ([]string, error) {
	jobs, err := c.Client.View.ReplicationJobs(ctx)
	var targets []string
	for _, job := range jobs {
		if int(job.Guest) == c.State.VMID() {
			targets = append(targets, job.Target)
		}
	}
	return targets, err
}

// RejectUsedElsewhere rejects an update that deletes or renames a volume that another guest has attached. The argument
// slots has the volumes that the update replaces or moves. The volumes that on_removal destroys are checked too.
func RejectUsedElsewhere(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slots []string) {
	var volids []string
	for _, slot := range slices.Concat(slots, c.Decided.DeletedSlots) {
		if volid := c.OwnVolume(slot); volid != "" {
			volids = append(volids, volid)
		}
	}
	if len(volids) == 0 {
		return
	}
	if users := guests.UsersOf(ctx, c.Data, c.State.VMID(), volids, &f.Diagnostics); len(users) > 0 {
		f.AddError("Cannot update "+c.Kind.Describe(c.State)+": another guest uses its volumes",
			strings.Join(users, "; ")+". This update would delete, replace or move the volume. "+guests.DetachFirst)
	}
}

// SnapshottedRemovals rejects deleting the volume of a removed device if a snapshot refers to it.
func SnapshottedRemovals(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	RejectSnapshottedDeletions(ctx, c, f, c.Decided.DeletedSlots, `To keep the volume instead, apply on_removal = "detach" for it first.`)
}

// RejectSnapshottedDeletions rejects deleting the volumes in the slots if a snapshot refers to them. For a VM the
// deletion would fail, and for a container PVE would silently keep the volume. note is appended to the error.
func RejectSnapshottedDeletions(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, slots []string, note string) {
	if len(slots) == 0 {
		return
	}
	snapshots, err := c.Client.Guests(c.Kind.Kind).SnapshotsByVolume(ctx, c.State.Node(), c.State.VMID())
	explain.AddError(&f.Diagnostics, "list the snapshots of "+c.Kind.Describe(c.State), err)
	isTemporary := func(name string) bool {
		config, err := c.Client.View.GuestConfig(ctx, c.Kind.Kind, c.State.Node(), c.State.VMID())
		return err == nil && proxmox.IsSnapshotOfRunningBackup(config, name)
	}
	for _, slot := range slots {
		if names := slices.DeleteFunc(snapshots[c.OwnVolume(slot)], isTemporary); len(names) > 0 {
			f.AddError(fmt.Sprintf("Cannot delete %s of %s: a snapshot refers to the volume", slot, c.Kind.Describe(c.State)),
				fmt.Sprintf("Delete these snapshots first, in an apply of their own: %s. %s", strings.Join(names, ", "), note))
		}
	}
}

// RejectShrinking rejects a configured size that is smaller than the volume, or than the volume's source. It only warns
// if the apply has already destroyed the old guest, because a guest with a larger volume is better than no guest. That
// case occurs when a rebuilt template's size becomes known during the apply.
func RejectShrinking(c *guestplan.Change, f *guestplan.Findings, at path.Path, slot, summary, detail string) {
	switch {
	case c.FollowsDestroy:
		f.AddAttributeWarning(at, "A new guest gets a larger volume than configured", detail+" The next plan fails until you do.")
	case c.Device(slot) == "" || c.Decided.Rebuild.Runs(): // Replacing the guest would not help: it would get the same source.
		f.AddAttributeError(at, summary, detail)
	case isSystemSlot(c, slot), c.Kind.IsTemplate(c.State):
		f.AddAttributeError(at, summary, detail+explain.TaintRemedy(c.Kind.String()))
	default:
		f.AddAttributeError(at, summary, detail+" For a smaller one, also add a new volume in a free slot, copy the data inside the guest, and then remove "+slot+"."+
			explain.TaintRemedy(c.Kind.String()))
	}
}

// isSystemSlot reports whether a slot has the guest's root volume or boot disk.
func isSystemSlot(c *guestplan.Change, slot string) bool {
	boot, _ := (&guestconfig.Config{Current: c.Before().Current.Texts()}).BootDisk()
	return slot == "rootfs" || slot == boot
}
