package guestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// ReplicatedVolumes rejects a plan after which a replication job would fail. A job fails if one of the guest's volumes
// cannot be replicated, and also if there is no volume to replicate. For an existing job, only these volumes are
// checked: those that become replicated, move or are unused, and those whose options change, because PVE writes options
// only for a volume that it can replicate.
func ReplicatedVolumes(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	prior := settings.Entries(c.State.Values[guestschema.Replication.Name])
	addsJob := slices.ContainsFunc(guests.ReplicaTargets(c.Config), func(target string) bool { return prior[target] == nil })
	if !guests.HasServices(c.Plan) {
		return
	}
	if c.Creates() && (!addsJob || f.HasError()) {
		return
	}
	before := c.Before()
	entering := map[string]predict.Value{}
	for slot, device := range drivesOf(c) {
		had := before.Wanted.Get(slot)
		// A reinstall gives the slot another volume too, and PVE would reject one that cannot be replicated.
		getsOtherVolume := c.Decided.Rebuild.Exchanges() || had.Volume() == "" || had.Storage() != device.Storage()
		enters := addsJob || getsOtherVolume || isExcluded(had) != predict.No
		mayBeReplicated := isExcluded(device) != predict.Yes && !device.IsCDROM()
		if (enters || device.HasOtherOptions(had)) && mayBeReplicated {
			entering[slot] = device
		}
	}
	unused := unusedVolumes(c, addsJob)
	// PVE does not destroy a container that has a replication job, so a reinstall deletes the jobs and creates them
	// again.
	recreatesJobs := c.Recreates() && c.Decided.Rebuild.Exchanges()
	hasNothingToCheck := len(entering)+len(unused) == 0 && !recreatesJobs
	if !addsJob && (hasNothingToCheck || !staysReplicated(ctx, c, f)) {
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if f.CouldNotCheck("whether the volumes can be replicated", err) {
		return
	}
	hasVolumes := false
	for _, slot := range slices.Sorted(maps.Keys(entering)) {
		hasVolumes = checkReplicatedDevice(c, f, storages, slot, entering[slot]) || hasVolumes
		if !addsJob && !c.Recreates() {
			checkForeignWrite(c, f, storages, slot, entering[slot])
		}
	}
	for _, v := range unused {
		hasVolumes = checkReplicatedUnused(c, f, storages, v) || hasVolumes
	}
	createsJob := addsJob || recreatesJobs
	if !createsJob || hasVolumes || !knowsVolumes(c) {
		return
	}
	if len(entering) > 0 || !c.Creates() || hasExcluded(c) {
		rejectEmptyJob(c, f, addsJob)
	}
}

// knowsVolumes reports whether it is known in which slots the guest has volumes after the apply.
func knowsVolumes(c *guestplan.Change) bool {
	slots := guestconfig.VolumeSlots
	if c.Kind.Kind == guestconfig.KindContainer {
		slots = guestconfig.MountSlots
	}
	if c.After().Wanted.KnowsSlots(slots) {
		return true
	}
	return c.Creates() && c.Source == nil && c.Config.IsFullyKnown()
}

// rejectEmptyJob rejects a job that the apply adds, or creates again, for a guest without a volume to replicate.
func rejectEmptyJob(c *guestplan.Change, f *guestplan.Findings, isAdded bool) {
	detail := "Each of its volumes is on shared storage, which HA can reach from every node, or has replicate = false. "
	if !isAdded {
		detail += "A reinstall has to create the container's replication jobs again, which Proxmox VE then rejects. "
	}
	remedy := "Remove the replication attribute."
	if len(guests.ReplicaTargets(c.Config)) == 0 {
		remedy = "Delete the guest's replication jobs first, in Proxmox VE or in an apply of their own."
	}
	f.Forecast(forecast.Replication.Finds(settings.At(guestschema.Replication.Name), "Cannot replicate the guest: there is nothing to replicate", detail+remedy))
}

// drivesOf returns the guest's drives and mount points after the apply, by slot. If the guest's template or backup
// cannot be read yet, one entry with the key [failover.SourceKey] represents its disks.
func drivesOf(c *guestplan.Change) map[string]predict.Value {
	drives := map[string]predict.Value{}
	for slot, device := range c.After().Wanted.All() {
		if guestconfig.IsDrive(slot) {
			drives[slot] = device
		}
	}
	if volume, isUnread := c.UnreadVolume(); isUnread {
		drives[failover.SourceKey] = volume
	}
	return drives
}

func hasExcluded(c *guestplan.Change) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(drivesOf(c))), func(device predict.Value) bool { return isExcluded(device) == predict.Yes })
}

// isExcluded returns whether a device is excluded from replication by replicate=0. A device whose template or backup
// cannot be read yet is treated as included.
func isExcluded(device predict.Value) predict.Fact {
	flag, _ := settings.Prop{Name: "replicate"}.Get(device.Text)
	return predict.Known(flag == "0").Unless(isSetToUnknown(device, "replicate"))
}

// checkReplicatedDevice rejects a device that would fail the replication job. It reports whether the job may replicate
// the device's volume.
func checkReplicatedDevice(c *guestplan.Change, f *guestplan.Findings, storages proxmox.NodeStorages, slot string, device predict.Value) bool {
	name, at := device.Storage(), replicatedAt(c, slot)
	storage, _ := storages.Lookup(name)
	switch isOwn := c.After().Owns(slot, device) || slot == failover.SourceKey; {
	case isExcluded(device) == predict.Maybe, device.Volume() == "":
	case strings.HasPrefix(device.Volume(), "/"):
		summary := "Cannot replicate " + slot + ": it is a bind mount or a device"
		detail := fmt.Sprintf("Proxmox VE would fail the %s's whole replication job. Set replicate = false for it.", c.Kind)
		if c.Kind.DeviceIn(c.Config, slot) == nil {
			f.AddAttributeWarning(at, summary, detail)
		} else {
			f.Forecast(forecast.Replication.Finds(at.AtName("replicate"), summary, detail))
		}
	case !isOwn:
		return false
	case failsReplication(storages, name):
		fails := f.Forecast(forecast.Replication.Finds(at, fmt.Sprintf("Volumes on %s cannot be replicated", name),
			fmt.Sprintf("Proxmox VE replicates only volumes on ZFS, and %s is on a storage of type %s: the whole replication job would fail. "+
				"Move it to a ZFS storage, or set replicate = false for it.", slot, storage.Type)))
		if fails {
			f.Halt()
		}
	case bool(storage.Shared) && !storage.Features().Replicates:
		return false
	}
	return true
}

// failsReplication reports whether a volume on the storage is known to fail a replication job: the storage is local,
// and does not support replication. PVE skips the volumes on a shared storage, which all nodes can reach.
func failsReplication(storages proxmox.NodeStorages, name string) bool {
	storage, isListed := storages.Lookup(name)
	return isListed && !bool(storage.Shared) && !storage.Features().Replicates
}

// checkForeignWrite checks a volume that belongs to another guest and cannot be replicated. It rejects attaching that
// volume to a replicated guest, or changing its options there. The job would skip the volume, but PVE rejects the write
// regardless of the owner.
func checkForeignWrite(c *guestplan.Change, f *guestplan.Findings, storages proxmox.NodeStorages, slot string, device predict.Value) {
	had := c.Before().Wanted.Get(slot)
	isWritten := had.Volume() != device.Volume() || device.HasOtherOptions(had)
	isRefused := failsReplication(storages, device.Storage()) && isExcluded(device) == predict.No
	if isWritten && isRefused && codec.IsForeign(device.Volume(), c.State.VMID()) {
		f.Forecast(forecast.Replication.Finds(replicatedAt(c, slot), fmt.Sprintf("Volumes on %s cannot be replicated", device.Storage()),
			fmt.Sprintf("Proxmox VE does not attach or change such a volume in a replicated %s, even if it belongs to another guest. Set replicate = false for %s.", c.Kind, slot)))
	}
}

// unusedVolume is a volume that is an unused disk when a replication job runs. An unused disk has no options, so it
// cannot be excluded from replication.
type unusedVolume struct {
	slot, volid, remedy string
	// predatesPlan is set if both the unused disk and the replication job exist without this plan.
	predatesPlan bool
}

// unusedVolumes returns the guest's own volumes that are unused disks after the apply, or at the time when the update
// creates a replication job.
func unusedVolumes(c *guestplan.Change, addsJob bool) (unused []unusedVolume) {
	if c.Creates() {
		return nil
	}
	devices := guests.DevicesIn(c.State)
	for _, key := range slices.Sorted(maps.Keys(devices)) {
		slot, isOutgoing := strings.CutSuffix(key, guests.UntilReboot)
		v := unusedVolume{slot: slot, volid: codec.VolumeIn(devices[key])}
		removes := func(r guestplan.Removal) bool { return r.Slot == slot && r.Destroys }
		switch {
		case !c.Kind.IsOwnVolume(c.State.VMID(), slot, devices[key]):
		case addsJob && !isOutgoing && isOldDisk(c, slot):
			v.remedy = "Finish the reinstall, which deletes it last, and add the replication in a later apply."
		case c.After().Unused[v.volid] != predict.Yes, c.Decided.Deletes.Has(v.volid):
		case isOutgoing:
			v.remedy = "Revert its pending removal in Proxmox VE, or reboot the guest and delete the volume if it is left."
			v.predatesPlan = !addsJob && c.After().Wanted.Get(slot).Exists() == c.Before().Wanted.Get(slot).Exists()
		case guests.IsDetached(slot):
			v.remedy, v.predatesPlan = "Delete it in Proxmox VE, or attach it with replicate = false.", !addsJob
		case slices.ContainsFunc(c.Removals(), removes):
			v.remedy = `A running container only detaches a mount point. To delete it, set power = "stopped" in the same apply.`
		default:
			v.remedy = `Before you remove it, apply on_removal = "destroy" for it, or move it to a ZFS or shared storage to keep its data.`
		}
		if v.remedy != "" {
			unused = append(unused, v)
		}
	}
	return unused
}

// isOldDisk reports whether the volume in a slot is certain to be an old disk of a VM's reinstall. The VM keeps such a
// disk as an unused disk until the reinstall ends.
func isOldDisk(c *guestplan.Change, slot string) bool {
	volid := c.OwnVolume(slot)
	return c.Decided.Rebuild.Runs() && !slices.Contains(c.Known.Leftovers, volid) && slices.ContainsFunc(c.Decided.Deletes, func(each proxmox.Deletion) bool {
		isCertain := guests.IsDetached(slot) || each.When == ""
		return each.Volume == volid && isCertain && !slices.Contains(c.Decided.DeletedSlots, slot)
	})
}

// checkReplicatedUnused is like [checkReplicatedDevice] for an unused disk. If the job already fails without this plan,
// it only warns, so that the guest can still be repaired.
func checkReplicatedUnused(c *guestplan.Change, f *guestplan.Findings, storages proxmox.NodeStorages, v unusedVolume) bool {
	name := codec.Disk{Volume: v.volid}.Storage()
	if failsReplication(storages, name) {
		at, summary := replicatedAt(c, v.slot), fmt.Sprintf("An unused volume on %s cannot be replicated", name)
		detail := fmt.Sprintf("%s would have %s (%s) as an unused volume, which fails its whole replication job: Proxmox VE replicates only volumes on ZFS, "+
			"and replicate = false applies only to attached ones. %s", c.Kind.Describe(c.State), v.slot, v.volid, v.remedy)
		if v.predatesPlan {
			f.AddAttributeWarning(at, summary, detail)
		} else {
			f.Forecast(forecast.Replication.Finds(at, summary, detail))
		}
	}
	storage, _ := storages.Lookup(name)
	return !bool(storage.Shared)
}

// replicatedAt returns the attribute that configures a slot, or the replication attribute if the slot is not
// configured.
func replicatedAt(c *guestplan.Change, slot string) path.Path {
	for _, g := range c.Kind.Table.Groups {
		if g.Has(slot) && g.Devices(c.Config.Values[g.Name])[slot] != nil {
			return g.PathOf(slot)
		}
	}
	return settings.At(guestschema.Replication.Name)
}

// staysReplicated reports whether an existing guest is replicated after the apply, either by its replication attribute
// or by a job that this resource does not manage.
func staysReplicated(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) bool {
	if len(guests.ReplicaTargets(c.Plan)) > 0 {
		return true
	}
	jobs, err := c.Client.View.ReplicationJobs(ctx)
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(job proxmox.ReplicationJob) bool { return int(job.Guest) != c.State.VMID() || job.Removing != "" })
	return !f.CouldNotCheck("whether the guest is replicated", err) && len(jobs) > len(managedJobs(c, jobs))
}
