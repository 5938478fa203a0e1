package storage

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/objects"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/tfbase/explain"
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
	if disks := qcow2Disks(ctx, c); len(disks) > 0 {
		c.Diags.AddAttributeError(path.Root("lvm").AtName(volumeChainsName), "Cannot turn off volume chains: storage "+c.State.Text("name")+" has qcow2 disks",
			"Proxmox VE needs the option for these disks: "+objects.JoinNames(disks)+". Convert them to raw, move them or delete them first, in a separate apply.")
	}
}

// warnOfOtherSnapshots warns if a replacement handles the snapshots of existing disks in the other way.
func warnOfOtherSnapshots(ctx context.Context, c *objects.Change) {
	planned := volumeChainsIn(c.Config)
	if !c.Plan.Exists() || planned.IsUnknown() {
		return
	}
	found, err := c.Current(ctx)
	current := found[volumeChainsKey] == "1"
	if err != nil || current == planned.ValueBool() { // The check of the storage's options reports the error.
		return
	}
	if disks := qcow2Disks(ctx, c); len(disks) > 0 {
		c.Diags.AddWarning("Snapshots become unusable: replacing a storage changes how its snapshots are stored", fmt.Sprintf("Storage %s has %s = %t, and its replacement does not. Proxmox VE can then neither "+
			"roll back nor delete the snapshots that these disks may have: %s. Set %[2]s = %[3]t, or move the disks first.", c.State.Text("name"), volumeChainsName, current, objects.JoinNames(disks)))
	}
}

func qcow2Disks(ctx context.Context, c *objects.Change) (volids []string) {
	listed, err := contentOf(ctx, c)
	explain.AddWarningAs(c.Diags, explain.UsersUnknown, "check whether guests have volumes on storage "+c.State.Text("name"), err)
	for _, volume := range listed.ofGuests() {
		if volume.Format == "qcow2" {
			volids = append(volids, volume.VolID)
		}
	}
	return volids
}
