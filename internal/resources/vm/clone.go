package vm

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// clone clones the VM from its template.
func (a *vmApply) clone(ctx context.Context) error {
	template, err := readTemplate(ctx, a.Client, a.Plan.Integer("template"))
	if err != nil {
		return err
	}
	way, err := findCloneRoute(ctx, a.Client, template, a.Plan.Node(), a.storageRule().ofClone())
	if err != nil {
		return err
	}
	a.ExpectVolumesOf(template)
	return a.RecordCreated(lifecycle.CreateClone(ctx, a.Client, a.cloneSpec(ctx, template, way)))
}

// migrationStorage returns the target storage for volumes that a migration copies, or "" for the storage of
// the same name. This is how a VM that was cloned on its template's node reaches its configured
// storage.
func (a *vmApply) migrationStorage() string {
	if !a.Unprovisioned {
		return ""
	}
	return a.storageRule().ofClone()
}

// cloneSpec describes the clone.
func (a *vmApply) cloneSpec(ctx context.Context, template *guestconfig.Config, way cloneRoute) lifecycle.CloneSpec {
	return lifecycle.CloneSpec{
		TemplateNode: template.Node, Template: template.VMID,
		Node: way.node, Storage: way.storage, Format: way.format, Pool: a.Pool(), Linked: isLinked(a.Plan),
		Name: a.Plan.Name(), Description: a.DescriptionFrom(template),
		UID: records.NewUID(), VMID: a.Plan.VMID(),
		LimitKiB: a.Plan.Integer(guestschema.CopyLimit.Name), Progress: a.Progress(ctx),
	}
}

// isLinked reports whether a VM is, or will be, a linked clone.
func isLinked(d settings.Document) bool { return settings.IsTrue(d.Values["linked_clone"]) }

// planStorage plans the storage of new disks. One that is not configured stays in the state, where an import
// may have put it, and has no effect.
func (d *vmDraft) planStorage() {
	awaitsMigration := d.Unfinished() && d.Moves() // It takes the clone's disks to the planned storage.
	if config := d.Config.Values["storage"]; d.Creates() || awaitsMigration || !settings.IsNull(config) {
		d.Plan.Values["storage"] = config
	}
}

// checkLinkedStorage rejects a storage for a new linked clone.
func (d *vmDraft) checkLinkedStorage() {
	if d.Creates() && isLinked(d.Config) && !settings.IsNull(d.Config.Values["storage"]) {
		d.Diags.AddAttributeError(settings.At("storage"), "storage cannot be set for a linked clone",
			"A linked clone's disks stay on the template's storage. Remove either the storage attribute or linked_clone.")
	}
}

// checkLinked rejects a linked clone of disks that are not base images. PVE converts a template's
// disks to base images, except on LVM and iSCSI.
func (d *vmDraft) checkLinked(template *guestconfig.Config) {
	if !isLinked(d.Config) {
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
		d.Diags.AddAttributeError(settings.At("linked_clone"), fmt.Sprintf("Cannot create a linked clone of template %d", template.VMID),
			fmt.Sprintf("The template's disk %s is %s, and the storage %q does not support linked clones: LVM and iSCSI allow full "+
				"clones only. Remove linked_clone, or move the template to another storage.",
				slot, disks[slot].Volume, disks[slot].Storage()))
		return
	}
}

// checkCrossNodeClone rejects an impossible clone to a node other than the template's, and warns if the
// VM has to be migrated there.
func (d *vmDraft) checkCrossNodeClone(ctx context.Context, c *guestplan.Checker, template *guestconfig.Config) {
	here := settings.At("node")
	way, err := findCloneRoute(ctx, c.Client, template, c.Node, d.storage())
	switch {
	case err != nil:
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("clone template %d to %s", template.VMID, c.Node), err)
	case way.local == "":
	case isLinked(d.Plan):
		d.Diags.AddAttributeError(here, fmt.Sprintf("Linked clones of template %d can only be created on %s", template.VMID, template.Node),
			"The template's disks are not on shared storage. Create the VM on that node, or remove linked_clone.")
	default:
		d.relocates = true
		d.Diags.AddAttributeWarning(here, "The VM is cloned on another node, and migrated before its first start",
			fmt.Sprintf("The VM is cloned on %s, and migrated to %s before its first start. ", template.Node, c.Node)+
				fmt.Sprintf("PVE clones to another node only between shared storages, and %s and %s do not share %s. Both steps run in the same apply.", template.Node, c.Node, way.local))
	}
}
