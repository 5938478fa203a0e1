package guests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// CheckReplicatedVolumes rejects what would fail a replication job: one volume that cannot be replicated
// does, and so does having none. slots has the configured volumes, and a new guest also has those of its
// source, if that is not nil. storageOf returns the storage of a new volume that names none, or "" if that
// is not known.
func (c *Checker) CheckReplicatedVolumes(ctx context.Context, source *guestconfig.Config, slots []string, storageOf func(slot string) string) {
	switch d := c.draft; {
	case d.Creates():
		c.checkReplicationOfNew(ctx, source, slots, storageOf)
	case hasServices(d.Plan) && len(d.Replaces) == 0 && devicesIn(d.State) != nil:
		c.checkReplicationOfExisting(ctx, slots, storageOf)
	}
}

// checkReplicationOfExisting checks the volumes that enter replication or move, and for a new job all.
func (c *Checker) checkReplicationOfExisting(ctx context.Context, slots []string, storageOfNew func(slot string) string) {
	d, devices := c.draft, map[string]string{}
	prior := settings.Entries(d.State.Values[guestschema.Replication.Name])
	addsJob := slices.ContainsFunc(replicas(d.Config), func(target string) bool { return prior[target] == nil })
	replacesReplicated := d.Decided.ReplacesVolumes && len(replicas(d.Config)) > 0 // PVE refuses the swap of such a disk.
	for _, slot := range slots {
		if d.Device(slot) == "" || d.recreates() {
			devices[slot] = d.Device(slot)
		}
	}
	current := func(slot string) string { return codec.Disk{Volume: d.ownVolume(slot)}.Storage() }
	for slot, device := range devicesIn(d.State) {
		if d.ownVolume(slot) == "" || d.recreates() || slices.Contains(d.Decided.DeletedSlots, slot) {
			continue
		}
		storage, _ := d.replicatedOn(slot, device, current(slot))
		if changes := storage != "" && (storage != current(slot) || isExcluded(device)); changes || addsJob || replacesReplicated {
			devices[slot] = device
		}
	}
	if !addsJob && (len(devices) == 0 || !c.staysReplicated(ctx)) {
		return
	}
	storageOf := func(slot string) string { return cmp.Or(current(slot), storageOfNew(slot)) }
	if !c.checkReplicatedDevices(ctx, devices, storageOf) && addsJob && !d.recreates() && d.Config.IsFullyKnown() {
		d.rejectEmptyReplication()
	}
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
const UnseenVolume = "the source's disk"

func (c *Checker) checkReplicationOfNew(ctx context.Context, source *guestconfig.Config, slots []string, storageOf func(slot string) string) {
	d, devices := c.draft, map[string]string{}
	if len(replicas(d.Config)) == 0 || d.Diags.HasError() || d.HasUnknown(guestschema.DropName) {
		return
	}
	for _, slot := range slots {
		devices[slot] = ""
	}
	if source != nil {
		dropped := d.Kind.dropped(d.Config, source.Current)
		for slot, device := range source.Current {
			backup, _ := settings.Prop{Name: "backup"}.Get(device)
			isOmitted := isDetached(slot) || slices.Contains(dropped, slot) || IsRestored(d.Plan) && backup == "0"
			if !isOmitted && (slot == rootSlot || d.Kind.isVolume(slot, device)) {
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
		i := slices.IndexFunc(storages, func(s proxmox.NodeStorage) bool { return s.Storage == name })
		switch {
		case isKnown && name == "":
		case i < 0, storages[i].Features().Replicates:
			hasVolumes = true // Or that is not known.
		case !bool(storages[i].Shared):
			d.Diags.AddAttributeError(d.replicatedAt(slot), fmt.Sprintf("Volumes on %s cannot be replicated", name),
				fmt.Sprintf("Proxmox VE replicates only volumes on ZFS, and %s is on a storage of type %s: the whole replication job would fail. "+
					"Move it to a ZFS storage, or set replicate = false for it.", slot, storages[i].Type))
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
	configured := d.Kind.deviceIn(d.Config, slot)
	if configured != nil && configured.IsUnknown() {
		return "", false
	}
	wanted := settings.Fields(configured)
	for _, name := range []string{"storage", "replicate"} {
		if wanted[name] != nil && wanted[name].IsUnknown() {
			return "", false
		}
	}
	staysExcluded := isExcluded(device) && !settings.IsTrue(wanted["replicate"])
	if settings.IsFalse(wanted["replicate"]) || staysExcluded {
		return "", true
	}
	storage = cmp.Or(settings.TextOf(wanted["storage"]), byDefault)
	return storage, storage != ""
}
