package storage

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
	"terraform-provider-proxmox/internal/tfbase/run"
)

const (
	volumeChainsName = "snapshot_as_volume_chain"
	volumeChainsKey  = "snapshot-as-volume-chain"
)

var (
	fileVolumeChains = volumeChains(true, "It applies to disks with `format = \"qcow2\"`.")
	lvmVolumeChains  = volumeChains(false, "New disks then default to `qcow2` and can have snapshots; existing `raw` disks cannot. It cannot be turned off while a `qcow2` disk exists.")
)

func volumeChains(fixed bool, doc string) settings.Setting {
	return settings.Setting{
		Name: volumeChainsName, Key: volumeChainsKey, Place: settings.Whole{}, Form: settings.Boolean{}, Absent: types.BoolValue(false), Since: "9.0", Fixed: fixed, Policy: settings.Keep,
		Doc: "Whether each snapshot of a VM's disk is a volume of its own. " + doc + " Requires Proxmox VE 9, and VMs with machine version 10.0 or later. " +
			"Removing the attribute from the configuration leaves the storage unchanged.",
	}
}

// volumeChainsIn returns the setting in a storage of any type.
func volumeChainsIn(d settings.Document) types.Bool {
	value, _ := settings.Fields(d.Values[storageTypeOf(d)])[volumeChainsName].(types.Bool)
	return value
}

// checkVolumeChainsOff rejects an update that turns volume chains off while disks need them, as PVE does.
func checkVolumeChainsOff(ctx context.Context, c *objects.Change) {
	if !settings.IsTrue(volumeChainsIn(c.State)) || !settings.IsFalse(volumeChainsIn(c.Plan)) {
		return
	}
	var disks []string
	for _, disk := range qcow2Disks(ctx, c) {
		disks = append(disks, disk.VolID)
	}
	if len(disks) > 0 {
		c.Diags.AddAttributeError(path.Root("lvm").AtName(volumeChainsName), "Cannot turn off volume chains: storage "+c.State.Text("name")+" has qcow2 disks",
			"Proxmox VE needs the option for these disks: "+objects.JoinNames(disks)+". Convert them to raw, move them or delete them first, in a separate apply.")
	}
}

// changesVolumeChains reports whether a replacement handles snapshots in the other way, or may. The apply would learn an
// unknown value only after the deletion.
func changesVolumeChains(ctx context.Context, c *objects.Change) bool {
	planned := volumeChainsIn(c.Config)
	found, err := c.Current(ctx) // The check of the storage's options reports the error.
	return err == nil && (planned.IsUnknown() || planned.ValueBool() != (found[volumeChainsKey] == "1"))
}

// ownersOfSnapshots returns the guests whose disks keep a storage from being replaced with [objects.Loss.Snapshots].
func ownersOfSnapshots(ctx context.Context, c *objects.Change) (owners []objects.User, _ objects.Effect) {
	if !c.Loss().Snapshots {
		return nil, objects.Effect{}
	}
	found, _ := c.Current(ctx) // It has just been read.
	for _, disk := range qcow2Disks(ctx, c) {
		if found["type"] != "lvm" && !mayHaveSnapshots(ctx, c.Client, disk) { // Without the option, LVM has no qcow2 disks at all.
			continue
		}
		owner := ownerOf(disk)
		owner.Label, owner.Blocker = disk.VolID, &objects.Blocker{VMID: int(disk.VMID), Tie: run.Tie{LastsUntilDestroy: true}}
		if config := configOfOwner(ctx, c.Client, disk); config != nil {
			owner.Blocker.IsManaged = volumeUse(c).BlockerOf(config).IsManaged
		}
		owners = append(owners, owner)
	}
	return owners, objects.Effect{IfBlocked: fmt.Sprintf("It has %s = %t, and its replacement does not. "+
		"Proxmox VE could then neither roll back nor delete the snapshots of these guests. Set %[1]s = %[2]t. "+
		"To change the option, delete the snapshots or move the disks in an earlier apply. On LVM, the disks have to move.", volumeChainsName, found[volumeChainsKey] == "1")}
}

// mayHaveSnapshots reports whether a snapshot of its owner has a disk, or whether that cannot be read.
func mayHaveSnapshots(ctx context.Context, client *proxmox.Client, disk proxmox.Volume) bool {
	owner, isListed, err := client.View.Guest(ctx, int(disk.VMID))
	if !isListed {
		return err != nil
	}
	config, err := client.View.GuestConfig(ctx, guestconfig.Kind(owner.Type), owner.Node, owner.VMID)
	if err != nil {
		return true
	}
	snapshots, err := client.View.SnapshotsByVolume(ctx, config)
	return err != nil || len(snapshots[disk.VolID]) > 0
}

func qcow2Disks(ctx context.Context, c *objects.Change) []proxmox.Volume {
	listed, err := contentOf(ctx, c)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check whether guests have volumes on storage "+c.State.Text("name"), err)
	return slices.DeleteFunc(listed.ofGuests(), func(volume proxmox.Volume) bool { return volume.Format != "qcow2" })
}
