package ctplan

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/container/ctmodel"
)

// changesStorage reports whether the update moves a volume to another storage.
func changesStorage(c *guestplan.Change, slot string) bool {
	wanted := ctmodel.VolumeValues(c.Config, "storage")[slot]
	if ctmodel.IsTemplate(c.State) && !c.Unfinished() && settings.IsSame(wanted, ctmodel.VolumeValues(c.State, "storage")[slot]) {
		return false // A template's volume stays where an operator has moved it.
	}
	return ctmodel.IsElsewhere(codec.ParseMount(deviceOf(c, slot)), wanted)
}

// movesOf maps the slots whose volumes the update moves to the attribute that requests the move.
func movesOf(c *guestplan.Change) map[string]path.Path {
	moves := map[string]path.Path{}
	for slot := range ctmodel.VolumeValues(c.Config, "storage") {
		if changesStorage(c, slot) && keepsVolume(c, slot) {
			moves[slot] = ctmodel.VolumeAt(slot).AtName("storage")
		}
	}
	return moves
}

// planProtectedMoves records the moves that protection prevents from PVE 9.3 on. It does not prevent those of a migration.
func (d *containerDraft) planProtectedMoves(ctx context.Context) {
	isUnconfigured := d.Unfinished() && d.IsAsCopied()
	isNew := d.Recreates() || isUnconfigured // The apply protects it after the moves.
	if d.Client == nil || !d.UpdatesInPlace() || isNew {
		return
	}
	for slot, storage := range ctmodel.VolumeValues(d.Config, "storage") {
		if !changesStorage(d.Change, slot) || d.MigratesTo(codec.ParseMount(d.Device(slot)).Storage(), settings.TextOf(storage)) {
			continue
		}
		if version, err := d.Client.Cluster.Version(ctx); err == nil && version.AtLeast(9, 3) {
			d.Decided.NeedsUnprotected = append(d.Decided.NeedsUnprotected, slot)
		}
	}
}

// keepsVolume reports whether a slot has the same volume after the update.
func keepsVolume(c *guestplan.Change, slot string) bool {
	return !c.Recreates() || keepsData(effectsOf(c)[slot])
}

// needsStop tells whether the update moves or deletes a volume, which PVE cannot do while the container runs.
func needsStop(c *guestplan.Change) predict.Fact {
	moves := predict.No.Unless(c.HasUnknown("root_volume") || c.HasUnknown("mount_points"))
	for slot, storage := range ctmodel.VolumeValues(c.Config, "storage") {
		mount := codec.ParseMount(c.DeviceOrTakenBack(slot))
		isElsewhere := ctmodel.IsElsewhere(mount, storage) && !c.MigratesTo(mount.Storage(), settings.TextOf(storage))
		moves = max(moves, predict.Known(isElsewhere).Unless(c.Device(slot) != "" && settings.IsUnknown(storage)))
	}
	return max(moves, c.DeletesMountPoint())
}

// checkMoves rejects moving volumes that belong to other guests or are configured by ID, and moves
// in a container that must keep running.
func checkMoves(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Creates() {
		return
	}
	volumes := ctmodel.VolumeValues(c.Config, "volume")
	for slot, storage := range ctmodel.VolumeValues(c.Config, "storage") {
		actual, given := codec.ParseMount(deviceOf(c, slot)), volumes[slot]
		here := ctmodel.VolumeAt(slot)
		staysHostPath := ctmodel.IsHostPath(actual.Volume) && ctmodel.IsHostPath(settings.TextOf(given))
		asksForOwnVolume := settings.IsNull(given) && settings.IsKnown(storage)
		switch {
		case ctmodel.IsElsewhere(actual, storage) && keepsVolume(c, slot) && guestcheck.RejectForeign(c, f, here.AtName("storage"), slot, "move"), c.Recreates():
		case staysHostPath:
		case settings.IsKnown(given) && actual.Volume != "" && settings.TextOf(given) != ctmodel.RawLine.Decode(actual.Volume):
			f.AddAttributeError(here.AtName("volume"), slot+" already has another volume",
				fmt.Sprintf("Its current volume is %s. Set volume to that id, or remove the attribute. To mount a different volume, use a new slot.", actual.Volume))
		case asksForOwnVolume && !actual.IsVolume() && !c.Unfinished():
			f.AddAttributeError(here.AtName("storage"), slot+" cannot become a volume: it is a bind mount or a device",
				fmt.Sprintf("It mounts %s of the node. To get a new, empty volume instead, give the mount point a new slot. To keep it, remove storage and size_gib.", actual.Volume))
		case !ctmodel.IsElsewhere(actual, storage):
		case settings.IsKnown(given):
			f.AddAttributeError(here.AtName("storage"), slot+" cannot move to another storage while its volume attribute is set",
				fmt.Sprintf("It is on storage %s. To move it, remove the volume attribute.", actual.Storage()))
		case c.KeepsRunning() && !c.Decided.StopsToMove && !c.MigratesTo(actual.Storage(), settings.TextOf(storage)):
			f.AddAttributeError(here.AtName("storage"), slot+" cannot move while the container runs",
				fmt.Sprintf("It is on %s, and Proxmox VE cannot move a volume of a running container. "+
					"Set reboot = \"auto\" to stop the container for the move and start it again, or power = %q, with enforce_power = true if it was started outside Terraform.",
					actual.Storage(), guests.PowerStopped))
		}
	}
}
