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
	d, here := c.draft, settings.At(guestschema.Replication.Name)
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
	replicates = d.checkKeptVolumes(kept, storages) || replicates
	if addsJob && !replicates && d.Config.IsFullyKnown() {
		d.Diags.AddAttributeError(here, "Cannot replicate the guest: there is nothing to replicate",
			"Each of its volumes is on shared storage, which HA can reach from every node, or has replicate = false. Remove the replication attribute.")
	}
}

// CheckClonedVolumes rejects the replication of a new clone whose volumes stay on the storages of its
// source, if one of those cannot be replicated. source is nil if it is not known.
func (c *Checker) CheckClonedVolumes(ctx context.Context, source *guestconfig.Config) {
	d := c.draft
	if !d.Creates() || IsRestored(d.Plan) || source == nil || len(replicas(d.Config)) == 0 || !d.Config.IsFullyKnown() {
		return
	}
	kept, dropped := maps.Clone(source.Current), d.Kind.dropped(d.Config, source.Current)
	maps.DeleteFunc(kept, func(slot, device string) bool {
		return !d.Kind.isOwnVolume(source.VMID, slot, device) || isDetached(slot) || slices.Contains(dropped, slot)
	})
	storages, _ := c.Client.View.Storages(ctx, c.Node) // checkStorages reports an error.
	d.checkKeptVolumes(kept, storages)
}

// checkKeptVolumes rejects a device whose volume would fail the replication job. It reports whether
// the job may have any of them to replicate.
func (d *Draft) checkKeptVolumes(devices map[string]string, storages []proxmox.NodeStorage) (hasVolumes bool) {
	for _, slot := range slices.Sorted(maps.Keys(devices)) {
		name, isKnown := d.replicatedOn(slot, devices[slot])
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
func (d *Draft) replicatedOn(slot, device string) (storage string, isKnown bool) {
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
	return cmp.Or(settings.TextOf(wanted["storage"]), codec.Disk{Volume: codec.VolumeIn(device)}.Storage()), true
}
