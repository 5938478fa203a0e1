package guests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
)

// checkReplicatedVolumes rejects a new replication job for an existing guest with the volumes that it
// keeps, as PVE would: one volume that cannot be replicated fails the job, and so does having none.
func (c *Checker) checkReplicatedVolumes(ctx context.Context) {
	d := c.draft
	prior := settings.Entries(d.State.Values[guestschema.Replication.Name])
	addsJob := slices.ContainsFunc(replicas(d.Config), func(target string) bool { return prior[target] == nil })
	replacesReplicated := d.Decided.ReplacesVolumes && len(replicas(d.Config)) > 0 // PVE refuses the swap of such a disk.
	if !addsJob && !replacesReplicated || !d.updatesInPlace() || d.recreates() || devicesIn(d.State) == nil {
		return
	}
	storages, err := c.Client.View.Storages(ctx, c.Node)
	if err != nil {
		return // The check is left to PVE.
	}
	replicates := slices.ContainsFunc(storages, func(s proxmox.NodeStorage) bool {
		_, isUsed := c.storages[s.Storage]
		return isUsed && s.Features().Replicates
	})
	kept := maps.Clone(devicesIn(d.State))
	maps.DeleteFunc(kept, func(slot, _ string) bool {
		return d.ownVolume(slot) == "" || slices.Contains(d.Decided.DeletedSlots, slot)
	})
	current := func(slot string) string { return codec.Disk{Volume: d.ownVolume(slot)}.Storage() }
	if hasVolumes := d.checkReplicatedDevices(kept, current, storages); !hasVolumes && addsJob && !replicates && d.Config.IsFullyKnown() {
		d.rejectEmptyReplication()
	}
}

func (d *Draft) rejectEmptyReplication() {
	d.Diags.AddAttributeError(settings.At(guestschema.Replication.Name), "Cannot replicate the guest: there is nothing to replicate",
		"Each of its volumes is on shared storage, which HA can reach from every node, or has replicate = false. Remove the replication attribute.")
}

// UnseenVolume takes the place of a slot for the volumes of a source that cannot be read yet.
const UnseenVolume = "the source's disk"

// CheckReplicationOfNew is [Checker.checkReplicatedVolumes] for a new guest, which has the volumes of its
// source, if that is not nil, and volumes in slots. storageOf returns the storage of one that names none, or
// "" if that is not known.
func (c *Checker) CheckReplicationOfNew(ctx context.Context, source *guestconfig.Config, slots []string, storageOf func(slot string) string) {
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
	storages, _ := c.Client.View.Storages(ctx, c.Node) // checkStorages reports an error.
	if len(devices) > 0 && !d.checkReplicatedDevices(devices, storageOf, storages) {
		d.rejectEmptyReplication()
	}
}

// checkReplicatedDevices rejects a device whose volume would fail the replication job. It reports whether
// the job may have any of them to replicate.
func (d *Draft) checkReplicatedDevices(devices map[string]string, storageOf func(slot string) string, storages []proxmox.NodeStorage) (hasVolumes bool) {
	for _, slot := range slices.Sorted(maps.Keys(devices)) {
		name, isKnown := d.replicatedOn(slot, devices[slot], storageOf(slot))
		i := slices.IndexFunc(storages, func(s proxmox.NodeStorage) bool { return s.Storage == name })
		switch {
		case isKnown && name == "":
		case i < 0, storages[i].Features().Replicates:
			hasVolumes = true // Or that is not known.
		case !bool(storages[i].Shared):
			d.Diags.AddAttributeError(settings.At(guestschema.Replication.Name), fmt.Sprintf("Volumes on %s cannot be replicated", name),
				fmt.Sprintf("Proxmox VE replicates only volumes on ZFS, and %s is on a storage of type %s: the whole replication job would fail. "+
					"Move it to a ZFS storage, or set replicate = false for it.", slot, storages[i].Type))
			return true
		}
	}
	return hasVolumes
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
	flag, _ := settings.Prop{Name: "replicate"}.Get(device)
	staysExcluded := flag == "0" && !settings.IsTrue(wanted["replicate"])
	if settings.IsFalse(wanted["replicate"]) || staysExcluded {
		return "", true
	}
	storage = cmp.Or(settings.TextOf(wanted["storage"]), byDefault)
	return storage, storage != ""
}
