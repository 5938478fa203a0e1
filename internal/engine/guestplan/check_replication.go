package guestplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/failover"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// CheckReplicatedVolumes rejects what would fail a replication job: one volume that cannot be replicated
// does, and so does having none. slots has the configured volumes, and a new guest also has those of its
// source, if that is not nil. storageOf returns the storage of a new volume that names none, or "" if that
// is not known. It also warns of what would fail a failover.
func (c *Checker) CheckReplicatedVolumes(ctx context.Context, source *guestconfig.Config, slots []string, storageOf func(slot string) string) {
	switch d := c.draft; {
	case d.Creates():
		c.checkReplicationOfNew(ctx, source, slots, storageOf)
	case guests.HasServices(d.Plan) && len(d.Replaces) == 0 && guests.DevicesIn(d.State) != nil:
		c.checkReplicationOfExisting(ctx, slots, storageOf)
		c.checkNameReuse(ctx, slots, storageOf)
	}
	c.checkFailover(ctx, source, slots, storageOf)
}

// checkReplicationOfExisting checks the volumes that enter replication, move or are unused. For a new job
// it checks all, and so for a reinstall, whose swap PVE would refuse.
func (c *Checker) checkReplicationOfExisting(ctx context.Context, slots []string, storageOfNew func(slot string) string) {
	d, devices := c.draft, map[string]string{}
	prior := settings.Entries(d.State.Values[guestschema.Replication.Name])
	addsJob := slices.ContainsFunc(guests.ReplicaTargets(d.Config), func(target string) bool { return prior[target] == nil })
	for _, slot := range slots {
		if d.Device(slot) == "" || d.recreates() {
			devices[slot] = d.Device(slot)
		}
	}
	current := func(slot string) string { return codec.Disk{Volume: d.ownVolume(slot)}.Storage() }
	removals := d.removals()
	for slot, device := range guests.DevicesIn(d.State) {
		isRemoved := slices.ContainsFunc(removals, func(r removal) bool { return r.slot == slot })
		if d.ownVolume(slot) == "" || d.recreates() || isRemoved || guests.IsDetached(slot) {
			continue
		}
		storage, _ := d.replicatedOn(slot, device, current(slot))
		if changes := storage != "" && (storage != current(slot) || isExcluded(device)); changes || addsJob || d.Decided.ReplacesVolumes {
			devices[slot] = device
		}
	}
	attached, isKnown := d.attachedByID()
	for slot, volid := range attached {
		if d.Device(slot) == "" && d.Kind.IsOwnVolume(d.State.VMID(), slot, volid) {
			devices[slot] = ""
		}
	}
	unused := slices.DeleteFunc(c.unusedVolumes(ctx, addsJob), func(v unusedVolume) bool {
		return !isKnown || slices.Contains(slices.Collect(maps.Values(attached)), v.volid)
	})
	if !addsJob && (len(devices)+len(unused) == 0 || !c.staysReplicated(ctx)) {
		return
	}
	storageOf := func(slot string) string {
		return cmp.Or(current(slot), codec.Disk{Volume: attached[slot]}.Storage(), storageOfNew(slot))
	}
	hasAttached, hasUnused := c.checkReplicatedDevices(ctx, devices, storageOf), c.checkReplicatedUnused(ctx, unused)
	if !hasAttached && !hasUnused && addsJob && !d.recreates() && d.Config.IsFullyKnown() {
		d.rejectEmptyReplication()
	}
}

// attachedByID returns, by slot, the existing volumes that the configuration names, and whether it knows all.
func (d *Draft) attachedByID() (volids map[string]string, isKnown bool) {
	volids, isKnown = map[string]string{}, true
	for _, g := range d.Kind.Table.Groups {
		if g.Volume == nil || g.Slots == nil {
			continue
		}
		isKnown = isKnown && !guests.HasUnknownEntry(d.Config.Values[g.Name])
		for slot, device := range d.Elements(g.Name) {
			volume := device["volume"]
			if settings.IsNull(volume) && d.Device(slot) == "" {
				volume = device["attach"]
			}
			isKnown = isKnown && !settings.IsUnknown(volume)
			if settings.IsKnown(volume) {
				volids[slot] = settings.TextOf(volume)
			}
		}
	}
	return volids, isKnown
}

// unusedVolume is a volume that a job finds unused. It has no options then, so it cannot be excluded.
type unusedVolume struct {
	slot, volid, remedy string
	// predatesPlan is set if the plan brings about neither the unused volume nor the job.
	predatesPlan bool
}

// unusedVolumes returns the volumes that stay unused after the update, or are when it creates a job.
func (c *Checker) unusedVolumes(ctx context.Context, addsJob bool) (unused []unusedVolume) {
	d := c.draft
	if d.recreates() || d.ResumesReinstall { // They are destroyed with the container.
		return nil
	}
	removals := d.removals()
	for _, slot := range slices.Sorted(maps.Keys(d.State.Devices())) {
		v := unusedVolume{slot: slot, volid: d.ownVolume(slot)}
		i := slices.IndexFunc(removals, func(r removal) bool { return r.slot == slot && !r.undecided })
		switch {
		case v.volid == "", slices.Contains(d.Decided.DeletedSlots, slot):
		case addsJob && d.isOldDisk(slot):
			v.remedy = "Finish the reinstall, which deletes it last, and add the replication in a later apply."
		case d.Decided.Deletes.Has(v.volid):
		case guests.IsDetached(slot) && !d.Decided.RestoresOldDisks:
			v.remedy, v.predatesPlan = "Delete it in Proxmox VE, or attach it with replicate = false.", !addsJob
		case i < 0, d.isAlsoElsewhere(slot):
		case !removals[i].destroys:
			v.remedy = `Before you remove it, apply on_removal = "destroy" for it, or move it to a ZFS or shared storage to keep its data.`
		case !d.HasUnknown("power"):
			v.remedy = `A running container only detaches a mount point. To delete it, set power = "stopped" in the same apply.`
		}
		if v.remedy != "" {
			unused = append(unused, v)
		}
	}
	return append(unused, c.unusedAfterReboot(ctx, addsJob)...)
}

// isOldDisk reports whether a VM's reinstall is certain to have the volume in a slot as unused until its end.
func (d *Draft) isOldDisk(slot string) bool {
	volid := d.ownVolume(slot)
	return d.RunsReinstall && !slices.Contains(d.Known, volid) && slices.ContainsFunc(d.Decided.Deletes, func(each proxmox.Deletion) bool {
		return each.Volume == volid && (guests.IsDetached(slot) || each.When == "")
	})
}

// unusedAfterReboot returns the outgoing volumes that their pending change neither deletes nor attaches again.
func (c *Checker) unusedAfterReboot(ctx context.Context, addsJob bool) (unused []unusedVolume) {
	d := c.draft
	outgoing := d.outgoing()
	if len(outgoing) == 0 || !c.staysReplicated(ctx) {
		return nil
	}
	config, err := c.Client.View.GuestConfig(ctx, d.Kind.Kind, d.State.Node(), d.State.VMID())
	if err != nil {
		return nil // The apply reports a guest that cannot be read.
	}
	detached := d.Kind.DetachedByAStop(config)
	stopsFirst := d.State.Status() != guests.PowerStopped && (!d.KeepsRunning() || d.RunsReinstall || d.Decided.StopsToMove)
	for _, slot := range slices.Sorted(maps.Keys(outgoing)) {
		isRefilled := d.Device(slot) == "" && settings.IsKnown(d.Kind.DeviceIn(d.Plan, slot))
		forgetsDeletion := isRefilled && !stopsFirst && slices.Contains(config.PendingDestroy, slot)
		if (forgetsDeletion || slices.Contains(detached, slot)) && !d.Decided.Deletes.Has(outgoing[slot]) {
			unused = append(unused, unusedVolume{
				slot: slot, volid: outgoing[slot], predatesPlan: !addsJob && !isRefilled,
				remedy: "Revert its pending removal in Proxmox VE, or reboot the guest and delete the volume if it is left.",
			})
		}
	}
	return unused
}

// checkReplicatedUnused is like [Checker.checkReplicatedDevices] for unused volumes. It only warns of a job
// that fails without the plan too, so that the guest can still be repaired.
func (c *Checker) checkReplicatedUnused(ctx context.Context, unused []unusedVolume) (hasVolumes bool) {
	d := c.draft
	storages, _ := c.Client.View.Storages(ctx, c.Node) // checkStorages reports an error.
	for _, v := range unused {
		name := codec.Disk{Volume: v.volid}.Storage()
		storage, listed := storages.Lookup(name)
		if storage.Shared {
			continue
		}
		hasVolumes = true
		if !listed || storage.Features().Replicates {
			continue
		}
		report := d.Diags.AddAttributeError
		if v.predatesPlan {
			report = d.Diags.AddAttributeWarning
		}
		report(d.replicatedAt(v.slot), fmt.Sprintf("An unused volume on %s cannot be replicated", name),
			fmt.Sprintf("%s would have %s (%s) as an unused volume, which fails its whole replication job: Proxmox VE replicates only volumes on ZFS, "+
				"and replicate = false applies only to attached ones. %s", d.Kind.Describe(d.State), v.slot, v.volid, v.remedy))
	}
	return hasVolumes
}

// CheckReplicatedHostPaths rejects a host path in a replicated guest unless it is excluded, because PVE would
// fail the whole job. field is the attribute that has the path, in the devices of the map called name.
func (c *Checker) CheckReplicatedHostPaths(ctx context.Context, source *guestconfig.Config, name, field string) {
	d := c.draft
	if !guests.HasServices(d.Plan) || !d.Creates() && !d.Differs(name, guestschema.Replication.Name) {
		return
	}
	for slot, device := range d.Elements(name) {
		has := d.Device(slot)
		if source != nil {
			has = source.Get(slot)
		}
		mayBeExcluded := settings.IsUnknown(device["replicate"]) || d.willBeExcluded(slot, has)
		if !strings.HasPrefix(settings.TextOf(device[field]), "/") || mayBeExcluded {
			continue
		}
		if len(guests.ReplicaTargets(d.Config)) > 0 || c.staysReplicated(ctx) {
			d.Diags.AddAttributeError(settings.At(name).AtMapKey(slot).AtName("replicate"), "Cannot replicate "+slot+": it is a bind mount or a device",
				fmt.Sprintf("Proxmox VE would fail the %s's whole replication job. Set replicate = false for it.", d.Kind))
		}
	}
}

// willBeExcluded reports whether a device has replicate=0 after the apply, which resets the option if it was
// applied and is no longer configured.
func (d *Draft) willBeExcluded(slot, device string) bool {
	if wanted := settings.Fields(d.Kind.DeviceIn(d.Config, slot))["replicate"]; settings.IsKnown(wanted) {
		return settings.IsFalse(wanted)
	}
	wasApplied := func(g *settings.Group) bool {
		at := g.PathOf(slot)
		return g.Has(slot) && d.Applied.Has(at.AtName("replicate"))
	}
	return isExcluded(device) && (d.Creates() || !slices.ContainsFunc(d.Kind.Table.Groups, wasApplied))
}

// isExcluded reports whether a device has replicate=0.
func isExcluded(device string) bool {
	flag, _ := settings.Prop{Name: "replicate"}.Get(device)
	return flag == "0"
}

func (d *Draft) rejectEmptyReplication() {
	d.Diags.AddAttributeError(settings.At(guestschema.Replication.Name), "Cannot replicate the guest: there is nothing to replicate",
		"Each of its volumes is on shared storage, which HA can reach from every node, or has replicate = false. Remove the replication attribute.")
}

// UnseenVolume takes the place of a slot for the volumes of a source that cannot be read yet.
const UnseenVolume = failover.SourceKey

func (c *Checker) checkReplicationOfNew(ctx context.Context, source *guestconfig.Config, slots []string, storageOf func(slot string) string) {
	d, devices := c.draft, map[string]string{}
	if len(guests.ReplicaTargets(d.Config)) == 0 || d.Diags.HasError() || d.HasUnknown(guestschema.DropName) {
		return
	}
	for _, slot := range slots {
		devices[slot] = ""
	}
	if source != nil {
		dropped := d.Kind.Dropped(d.Config, source.Current)
		for slot, device := range source.Current {
			backup, _ := settings.Prop{Name: "backup"}.Get(device)
			isOmitted := guests.IsDetached(slot) || slices.Contains(dropped, slot) || guests.IsRestored(d.Plan) && backup == "0"
			if !isOmitted && (slot == guests.RootSlot || d.Kind.IsVolume(slot, device)) {
				devices[slot] = device
			}
		}
	}
	if len(devices) > 0 && !c.checkReplicatedDevices(ctx, devices, storageOf) {
		d.rejectEmptyReplication()
	}
}

// checkReplicatedDevices rejects a device whose volume would fail the replication job. It reports whether
// the job may have any of them to replicate.
func (c *Checker) checkReplicatedDevices(ctx context.Context, devices map[string]string, storageOf func(slot string) string) (hasVolumes bool) {
	d := c.draft
	storages, _ := c.Client.View.Storages(ctx, c.Node) // checkStorages reports an error.
	for _, slot := range slices.Sorted(maps.Keys(devices)) {
		name, isKnown := d.replicatedOn(slot, devices[slot], storageOf(slot))
		storage, listed := storages.Lookup(name)
		switch {
		case isKnown && name == "":
		case !listed, storage.Features().Replicates:
			hasVolumes = true // Or that is not known.
		case !bool(storage.Shared):
			d.Diags.AddAttributeError(d.replicatedAt(slot), fmt.Sprintf("Volumes on %s cannot be replicated", name),
				fmt.Sprintf("Proxmox VE replicates only volumes on ZFS, and %s is on a storage of type %s: the whole replication job would fail. "+
					"Move it to a ZFS storage, or set replicate = false for it.", slot, storage.Type))
			return true
		case !d.Creates() && name != (codec.Disk{Volume: d.ownVolume(slot)}).Storage():
			d.Diags.AddAttributeWarning(d.replicatedAt(slot), "Volumes on a shared storage are not replicated",
				fmt.Sprintf("Replication of %s skips %s on %s, which all nodes can reach.", d.Kind.Describe(d.State), slot, name))
		}
	}
	return hasVolumes
}

// replicatedAt returns the attribute that configures a slot, or else replication.
func (d *Draft) replicatedAt(slot string) path.Path {
	for _, g := range d.Kind.Table.Groups {
		switch value := d.Config.Values[g.Name]; {
		case g.Device == slot && !settings.IsNull(value):
			return settings.At(g.Name)
		case g.Has(slot) && settings.Entries(value)[slot] != nil:
			return settings.At(g.Name).AtMapKey(slot)
		}
	}
	return settings.At(guestschema.Replication.Name)
}

// replicatedOn returns the storage on which the volume of a device ends up, or "" if replication skips it.
func (d *Draft) replicatedOn(slot, device, byDefault string) (storage string, isKnown bool) {
	configured := d.Kind.DeviceIn(d.Config, slot)
	if configured != nil && configured.IsUnknown() {
		return "", false
	}
	wanted := settings.Fields(configured)
	for _, name := range []string{"storage", "replicate"} {
		if wanted[name] != nil && wanted[name].IsUnknown() {
			return "", false
		}
	}
	if d.willBeExcluded(slot, device) {
		return "", true
	}
	storage = cmp.Or(settings.TextOf(wanted["storage"]), byDefault)
	return storage, storage != ""
}
