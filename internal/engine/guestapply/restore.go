package guestapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
)

// checkRestored returns an error before the first start of a restored guest, if the guest refers to a volume of another
// guest. In a drive whose options contain a space, Proxmox VE leaves the volume of the original guest.
func (v *Volumes) checkRestored(ctx context.Context, config *guestconfig.Config) error {
	if !v.Unprovisioned || !guests.IsRestored(v.Plan) || v.State.Status() == guests.PowerRunning {
		return nil
	}
	config = v.Kind.AsCopied(v.Managed, config)
	volumes := config.Volumes()
	for _, slot := range slices.Sorted(maps.Keys(volumes)) {
		volid := volumes[slot]
		if codec.HidesOwner(volid) { // The cached list of the storage's volumes may be older than the restore.
			v.Client.View.DropDisks(codec.Disk{Volume: volid}.Storage())
		}
		owner := v.Client.View.VolumeOwner(ctx, config.Node, volid)
		configured := func(g *settings.Group) bool {
			return volumeOf(settings.Entries(v.Managed.Values[g.Name])[slot]) == volid
		}
		if owner.MayBeOtherThan(config.VMID) && !slices.ContainsFunc(v.Kind.Table.Groups, configured) {
			return fmt.Errorf("the restored %s was not started, because %s still refers to %s of %s. "+
				"In Proxmox VE, detach that volume and attach the restored copy, which is listed as an unused disk", v.Kind, slot, volid, owner)
		}
	}
	return v.recordBackupCopies(ctx, config)
}

// recordBackupCopies records the fingerprint of each volume that a restore has created in a slot where the Terraform
// configuration attaches an existing volume instead. The fingerprint later identifies the restored copy.
func (v *Volumes) recordBackupCopies(ctx context.Context, config *guestconfig.Config) error {
	if !v.AwaitsSettings() {
		return nil
	}
	for _, slot := range v.Kind.Attached(config.Current) {
		isReplaced := guests.ExistingVolumeAttribute(v.Kind.DeviceIn(v.Managed, slot)) != ""
		if !isReplaced || v.creationSlots().Excludes(slot) || !v.Kind.IsOwnVolume(config.VMID, slot, config.Get(slot)) {
			continue
		}
		record, err := guests.CopyRecord(ctx, v.Client, config, codec.VolumeIn(config.Get(slot)))
		if err != nil {
			return fmt.Errorf("read the restored volume in %s: %w", slot, err)
		}
		if record.Value != "" {
			v.Known.Fingerprints = append(v.Known.Fingerprints, record)
		}
	}
	return nil
}

// volumeOf returns the existing volume that a device is configured with, or "".
func volumeOf(device attr.Value) string { return settings.TextOf(settings.Fields(device)["volume"]) }

// isCopy reports whether a guest was restored from the backup of another guest, as for a test system.
func isCopy(state settings.Document) bool {
	return guests.IsRestored(state) && proxmox.BackupVMID(guests.BackupOf(state)) != strconv.Itoa(state.VMID())
}

// checkSuccessorBackup checks the backup from which a guest's replacement is to be restored. It returns an error if the
// backup is unknown, can no longer be read, or could not be read once the old guest is destroyed. With
// create_before_destroy it checks nothing: the restore is done by now, and the CLI does not pass the backup to the
// destroy.
func checkSuccessorBackup(ctx context.Context, client *proxmox.Client, state settings.Document, private guests.PrivateState, diags *diag.Diagnostics) error {
	place, restores := guests.PlannedBackup.Lookup(ctx, private, diags)
	if !restores {
		return nil
	}
	switch {
	case place.VolID == "" && isCopy(state):
		return nil
	case place.VolID == "":
		return errors.New("the guest is kept, because the plan could not check the restore of its replacement. " + guests.UncheckedRestoreRemedy)
	}
	config, err := client.Storage.BackupConfig(ctx, place.Node, place.VolID)
	if err != nil {
		return fmt.Errorf("the guest is kept, because the backup %s for its replacement cannot be read. If it was pruned since the plan, set restore_from to another one: %w", place.VolID, err)
	}
	granted, err := client.View.Permissions(ctx)
	if err != nil {
		return fmt.Errorf("the guest is kept, because the privileges for the restore of its replacement cannot be read: %w", err)
	}
	if vmid := state.VMID(); place.NeedsGuest(granted, vmid) {
		return fmt.Errorf("the guest is kept, because the backup %s could not be restored once the guest is destroyed. %s", place.VolID, guests.ExplainNeededGuest(vmid))
	}
	guests.BackupsRead.Put(client.Facts, place.VolID, config)
	return nil
}

// recovers reports whether a new guest takes the place of the one in its backup, and so needs its MAC addresses. Any
// other guest is a copy, which may run beside the original.
func (c *Creation) recovers(volid string, backup *guestconfig.Config) bool {
	original, _ := strconv.Atoi(proxmox.BackupVMID(volid))
	if original != 0 && original == c.Plan.VMID() {
		return true
	}
	return c.Kind.NewGuestOf(c.Managed).Replaces(c.Client.Facts, original) && guests.WasDestroyed(c.Client, original, backup.Description())
}

// fillInRestoreHistory gives a recovered guest the triggers of the one in its backup, so that reverting the edit that has
// recovered it restores nothing.
func (c *Creation) fillInRestoreHistory(volid string, backup *guestconfig.Config, recovers bool) {
	var earlier records.RestoreHistory
	if original, _ := strconv.Atoi(proxmox.BackupVMID(volid)); recovers {
		earlier = guests.EarlierRestores(c.Client, original, backup.Description())
	}
	c.fillIn(guestschema.RestoreHistoryName, guests.RestoreHistoryWith(earlier, c.Plan))
}

// Restore creates the guest from its backup. The argument storage is the target for the volumes; "" means their
// original storages. Only a container has credentials.
func (c *Creation) Restore(ctx context.Context, storage string, credentials proxmox.RootCredentials) error {
	node, volid := c.Plan.Node(), c.Plan.Text(guestschema.RestoreFromName)
	backup, err := guests.ReadBackup(ctx, c.Client, node, volid)
	if err != nil {
		return fmt.Errorf("read the backup %s: %w", volid, err)
	}
	if c.Kind.Kind == guestconfig.KindContainer {
		// PVE defaults to "local", regardless of the container's original storage.
		storage = cmp.Or(storage, codec.ParseMount(backup.Get("rootfs")).Storage())
	}
	c.CopyFrom(backup)
	recovers := c.recovers(volid, backup)
	c.fillInRestoreHistory(volid, backup, recovers)
	err = c.Record(lifecycle.Restore(ctx, c.Client, lifecycle.RestoreSpec{
		Kind: c.Kind.Kind, Node: node, Archive: volid, Storage: storage, Pool: c.Pool(),
		Name: cmp.Or(c.Plan.Text(c.Kind.NameAttribute), backup.Name()), Description: c.DescriptionFrom(backup),
		LimitKiB: c.Plan.Integer(guestschema.CopyLimit.Name), UID: records.NewUID(), VMID: c.Plan.VMID(), Progress: c.Progress(ctx),
		KeepsIdentity: recovers, Credentials: credentials,
	}))
	if settings.IsUnknown(c.Plan.Values[guestschema.EarlierUIDsName]) {
		c.fillIn(guestschema.EarlierUIDsName, guests.EarlierUIDs(c.Client, c.Guest.VMID, backup.Description()))
	}
	_, isRecovery := guests.BackupsRead.Get(c.Client.Facts, volid)
	recoversVM := isRecovery && c.Kind.Kind == guestconfig.KindVM && c.Plan.VMID() != 0
	if err != nil && recoversVM && ctx.Err() == nil {
		return fmt.Errorf("%w\n\n%s", err, guests.FailedRestoreRemedy(c.Plan.VMID(), volid))
	}
	return err
}
