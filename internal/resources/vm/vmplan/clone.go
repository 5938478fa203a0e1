package vmplan

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/privileges"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/forecast"
)

// planStorage plans the storage of new disks. One that is not configured stays in the state, where an import
// may have put it, and has no effect.
func (d *vmDraft) planStorage() {
	awaitsMigration := d.Unfinished() && d.Moves() // It takes the clone's disks to the planned storage.
	if config := d.Config.Values["storage"]; d.Creates() || awaitsMigration || !settings.IsNull(config) {
		d.Plan.Values["storage"] = config
	}
}

// checkLinkedStorage rejects a storage for a new linked clone.
func checkLinkedStorage(_ context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if c.Creates() && vmmodel.IsLinked(c.Config) && !settings.IsNull(c.Config.Values["storage"]) {
		f.AddAttributeError(settings.At("storage"), "storage cannot be set for a linked clone",
			"A linked clone's disks stay on the template's storage. Remove either the storage attribute or linked_clone.")
	}
}

// checkLinked rejects a linked clone of disks that are not base images. PVE converts a template's
// disks to base images, except on LVM and iSCSI.
func checkLinked(c *guestplan.Change, f *guestplan.Findings, template *guestconfig.Config) {
	if !vmmodel.IsLinked(c.Config) {
		return
	}
	disks := template.Disks()
	if variables, err := codec.ParseDisk(template.Get(vmsettings.EFIGroup.Device)); err == nil && variables.Volume != "" {
		disks[vmsettings.EFIGroup.Device] = variables
	}
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		if disks[slot].IsBase() {
			continue
		}
		f.Forecast(forecast.Storage.Finds(settings.At("linked_clone"), fmt.Sprintf("Cannot create a linked clone of template %d", template.VMID),
			fmt.Sprintf("The template's disk %s is %s, and the storage %q does not support linked clones: LVM and iSCSI allow full "+
				"clones only. Remove linked_clone, or move the template to another storage.",
				slot, disks[slot].Volume, disks[slot].Storage())))
		return
	}
}

// checkCrossNodeClone rejects an impossible clone to a node other than the template's. Without a shared
// storage, the VM is cloned beside its template and then migrated.
func checkCrossNodeClone(ctx context.Context, c *guestplan.Change, f *guestplan.Findings, template *guestconfig.Config) {
	guestcheck.CloneTarget(ctx, c, f, template)
	here := settings.At("node")
	way, err := vmmodel.FindCloneRoute(ctx, c.Client, template, c.Node, targetStorage(c))
	switch {
	case err != nil:
		f.Forecast(forecast.Storage.FailsAgain(here, fmt.Sprintf("clone template %d to %s", template.VMID, c.Node), err))
	case way.Local == "":
	case vmmodel.IsLinked(c.Plan):
		f.AddAttributeError(here, fmt.Sprintf("Linked clones of template %d can only be created on %s", template.VMID, template.Node),
			"The template's disks are not on shared storage. Create the VM on that node, or remove linked_clone.")
	default:
		guestcheck.Can(ctx, c, f, tfbase.Use{Capability: "vm.create-elsewhere", Action: "migrate the VM to its node", Skip: func(need privileges.Need) bool {
			return need.Privilege == "VM.Config.Disk" && targetStorage(c) == ""
		}})
		if c.Source != nil && !settings.IsUnknown(c.Plan.Values["storage"]) {
			guestcheck.RoomForClone(ctx, c, f, way.Storage, targetStorage(c), "storage")
		}
	}
}
