package ctplan

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestnet"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/ctreinstall"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// A restore in place is planned as a reinstall whose source is a backup.

// restores reports whether the update restores the container in place, or finishes such a restore.
func restores(c *guestplan.Change) bool { return c.Decided.Rebuild.Backup != "" }

// reinstalls reports whether the update may unpack an OS template into a provisioned container.
func reinstalls(c *guestplan.Change) bool { return c.Recreates() && !restores(c) }

// recallBackup offers what the holder of a destroyed container has recorded of its backup, to a token that has lost the
// privilege to read that backup with the container.
func (d *containerDraft) recallBackup(ctx context.Context) {
	if d.Client == nil || !d.Unfinished() || !d.IsLost() {
		return
	}
	holders, _ := ctreinstall.Holders(ctx, d.Client, guestOf(d.Change)) // The apply reports a container that cannot be read.
	for _, holder := range holders {
		if holder.Backup.VolID == "" {
			continue
		}
		backup := guestconfig.New(guestconfig.KindContainer, d.State.Node(), 0)
		maps.Copy(backup.Current, holder.Backup.Config)
		backup.Set("description", strings.TrimSpace(holder.OldConfig["description"]+"\n\n"+backup.Description()))
		guests.BackupsRead.Put(d.Client.Facts, holder.Backup.VolID, backup)
	}
}

func guestOf(c *guestplan.Change) proxmox.Guest {
	return proxmox.Guest{Kind: guestconfig.KindContainer, VMID: c.State.VMID(), Node: c.State.Node(), UID: c.State.UID()}
}

// rememberEarlierRestore keeps the triggers of unfinished restores, except that of one which the apply undoes.
func (d *containerDraft) rememberEarlierRestore(ctx context.Context) {
	if !d.continuesUnfinished() {
		return
	}
	for _, holder := range d.holders {
		d.RememberRestore(records.RequestIn(holder.Backup.OldProgress))
		if !d.Decided.Rebuild.Returns() {
			d.RememberRestore(holder.Backup.Request)
		}
	}
	if d.IsLost() {
		return
	}
	if config, err := d.Client.View.GuestConfig(ctx, guestconfig.KindContainer, d.State.Node(), d.State.VMID()); err == nil {
		marker, _ := config.Marker()
		d.RememberRestore(records.RequestIn(marker.Progress))
	}
}

// planRestore plans the restore from a backup, for a [records.RestoreRequest]. If an earlier run has already created the
// container for that request, the apply only finishes that.
func (d *containerDraft) planRestore(ctx context.Context, volid, request string) {
	d.Decided.Rebuild = guests.Rebuild{Source: guests.FromBackup, Step: guests.Finishes, Backup: volid, Digest: records.ContainerRestore(volid, request)}
	if d.Unfinished() && !d.IsLost() {
		config, err := d.Client.View.GuestConfig(ctx, guestconfig.KindContainer, d.State.Node(), d.State.VMID())
		if err == nil && d.finishesRestore(config) {
			return
		}
		if err == nil { // Otherwise the apply reports the error.
			d.checkTriggerIsUnused(config)
			d.checkVolumesInState(config)
		}
	}
	backup, err := guests.ReadBackup(ctx, d.Client, d.State.Node(), volid)
	if err != nil {
		explain.AddError(d.Diags, "read the backup "+volid, err,
			"To finish the restore of "+ctmodel.Kind.Describe(d.State)+" with its kept volumes, set restore_from to another of its backups, with a new restore_trigger. "+
				"That deletes its temporary container, which may have the only copy of the lost backup's data.")
		return
	}
	d.Backup, d.Decided.Rebuild.Step, d.Reinstall.Happens = backup, guests.Begins, predict.Yes
	if d.Unfinished() {
		d.Decided.Rebuild.Step, d.HasOldContainer = guests.Resumes, true
	}
}

// finishesRestore reports whether the container is from the planned restore already, and tells of that.
func (d *containerDraft) finishesRestore(config *guestconfig.Config) bool {
	marker, _ := config.Marker()
	if !records.IsSameRestore(marker.Progress, d.Decided.Rebuild.Digest) {
		return false
	}
	d.Decided.Rebuild.Digest = marker.Progress
	if d.Plan.Text(guestschema.RestoreFromName) == d.Decided.Rebuild.Backup { // Otherwise the plan says that it cannot be undone.
		d.Diags.AddAttributeWarning(settings.At(guestschema.RestoreFromName), "An unfinished restore is finished by this apply",
			fmt.Sprintf("Container %d has the data from the backup already, and keeps what it has written since.", d.State.VMID()))
	}
	return true
}

// checkTriggerIsUnused rejects another backup for the trigger that has already given the container its data. The container
// may have run since, and restore_from can change without an edit.
func (d *containerDraft) checkTriggerIsUnused(config *guestconfig.Config) {
	marker, _ := config.Marker()
	if !(records.RestoreHistory{records.RequestIn(marker.Progress)}).HasTrigger(d.Plan.Text(guestschema.RestoreTriggerName)) {
		return
	}
	d.Diags.AddAttributeError(settings.At(guestschema.RestoreFromName), fmt.Sprintf("Cannot restore %s without a new restore_trigger", ctmodel.Kind.Describe(d.State)),
		"An unfinished apply has already restored it for this trigger, from another backup. To finish that restore and keep the container's data, give restore_from its former value. "+
			"To restore the container from this backup, give restore_trigger a value that it has never had.")
}

// showRestore plans the values that come from the backup, and what happens to each volume.
func (d *containerDraft) showRestore() {
	if d.Backup == nil {
		return
	}
	d.PlanReplacedSettings()
	d.planRestoredAddresses()
	d.setVolumesUnknown(func(string) bool { return true })
	effects := effectsOf(d.Change)
	if d.IsLost() { // The state has the volumes of the destroyed container.
		maps.DeleteFunc(effects, func(slot, _ string) bool { return d.OwnVolume(slot) != "" })
	}
	for slot := range d.Held {
		effects[slot] = volumeKept
	}
	for slot := range d.Backup.Mounts() {
		if isRestored(d.Change, slot) {
			effects[slot] = volumeRestored
		}
	}
	if d.planEffects(effects); !settings.IsFullyKnown(d.Config.Values["mount_points"]) {
		d.Plan.SetUnknown("reinstallation")
	}
	for slot := range d.Elements("mount_points") {
		if effects[slot] == "" && !isNamedByID(d.Change, slot) {
			effects[slot] = "created empty"
		}
	}
	if !d.IsLost() {
		d.planReinstallDeletions()
	}
	d.Reinstall.How = "Unless the plan shows its replacement, the backup is first restored to a temporary container, and a failure there changes nothing. " +
		"The container is then stopped, destroyed and restored under the same VMID. " +
		"The apply keeps its MAC addresses, its firewall, its ACL entries, and the volumes that are listed as kept."
	if d.IsLost() {
		d.Reinstall.How = "It does not exist at the moment. The apply restores it from " + d.Decided.Rebuild.Backup + ", and gives it the volumes that are listed as kept."
	}
	d.Reinstall.How += "\n\n" + describeEffects(d.Change, effects)
}

// planRestoredAddresses lists the interfaces that the container has after its restore.
func (d *containerDraft) planRestoredAddresses() {
	if d.HasUnknown("network") {
		return
	}
	addresses := map[string]attr.Value{}
	for _, slot := range slices.AppendSeq(slices.Collect(maps.Keys(d.Config.Network())), maps.Keys(d.Backup.Current)) {
		if guestconfig.NetworkSlots.Has(slot) && !slices.Contains(d.Removed("network"), slot) {
			addresses[slot] = guestnet.UnknownElement
		}
	}
	d.Plan.Values["addresses"] = types.MapValueMust(guestnet.ElementType, addresses)
}

// isRestored reports whether a slot gets its data from the backup.
func isRestored(c *guestplan.Change, slot string) bool {
	return ctmodel.HasData(c.Backup, slot) && !isNamedByID(c, slot)
}

// warnOfSkippedReinstall warns that a restore takes the place of a reinstall that the same plan asks for.
func (d *containerDraft) warnOfSkippedReinstall() {
	d.Diags.AddAttributeWarning(settings.At("reinstall"), "The container is not reinstalled by this apply",
		fmt.Sprintf("Container %d gets the system in its backup, so this apply only records template and reinstall.trigger. A later change of trigger reinstalls it.", d.State.VMID()))
}

// checkRestore checks the backup that an existing container is restored from, and the room for its trial.
func checkRestore(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Backup == nil {
		return
	}
	here := settings.At(guestschema.RestoreFromName)
	values, err := ctmodel.RestoreSettings(c.Config, c.Backup, c.State.VMID(), guests.DevicesIn(c.State))
	if explain.AddAttributeError(&f.Diagnostics, here, "restore "+c.Decided.Rebuild.Backup, err); err != nil {
		return
	}
	if !guestcheck.BackupSource(ctx, c, f, c.Decided.Rebuild.Backup, c.Backup, storagesIn(values)) {
		return
	}
	if isUnprivileged := c.Backup.Get("unprivileged") == "1"; isUnprivileged != ctmodel.IsUnprivileged(c.State) {
		reject(c, f, here, "the container: its backup has another value of unprivileged", "The files on the kept volumes would get other owners. Choose another backup.")
	}
	for slot, mount := range c.Elements("mount_points") {
		if ctmodel.HasData(c.Backup, slot) && !isRestored(c, slot) {
			f.AddAttributeWarning(here, "A mounted volume is not restored from the backup",
				fmt.Sprintf("%s of %s keeps %s with its current data. To get a volume with the data in the backup instead, remove its volume attribute before you apply.",
					slot, ctmodel.Kind.Describe(c.State), cmp.Or(settings.TextOf(mount["volume"]), "the configured volume")))
		}
	}
	if c.IsLost() || !guestcheck.CanRestore(ctx, c, f, c.Decided.Rebuild.Backup) || c.HasHolder || handover.IsRepeated(ctx) {
		return
	}
	guestcheck.RoomForRestore(ctx, c, f, ctreinstall.RoomForTrial(c.State.Node(), c.Decided.Rebuild.Backup, values, guests.DevicesIn(c.State)))
}

// storagesIn returns the storages of the volumes among a container's keys.
func storagesIn(values map[string]string) (storages []string) {
	for key, value := range values {
		if guestconfig.IsMount(key) {
			storages = append(storages, codec.ParseMount(value).Storage())
		}
	}
	return storages
}

// writeBackup gives the predicted container the settings in its backup. Its volumes are predicted like those of a
// reinstall.
func writeBackup(c *guestplan.Change, values *predict.Values) {
	had := guests.DevicesIn(c.State)
	restored := guests.ValuesOfCopy(c.Backup)
	overrides, _ := ctmodel.RestoreSettings(c.Config, c.Backup, c.State.VMID(), had) // checkRestore reports the error.
	maps.Copy(restored, overrides)
	restored[guests.ProtectionName] = codec.FormatBool(false)
	keys := slices.Collect(maps.Keys(restored))
	for key := range values.All() {
		keys = append(keys, key)
	}
	for _, key := range keys {
		switch {
		case isRestored(c, key):
			mount := values.Get(key)
			if mount.Exists() == predict.No {
				mount = predict.NewVolume(codec.ParseMount(restored[key]).Storage())
			}
			mount.Text, _ = settings.Prop{Name: "volume", Bare: true}.Put(c.Backup.Get(key), mount.Volume()) // Both were parsed.
			values.Set(key, mount)
			if c.Held[key] != "" { // The held volume becomes an unused one.
				values.Open(guestconfig.UnusedSlots)
			}
		case key != ctmodel.RootSlot && !ctmodel.OtherVolumes.Has(key) && key != proxmox.RawLinesKey:
			values.Set(key, predict.Value{Text: restored[key]})
		}
	}
}
