package vm

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// planStorage plans the storage of the VM's disks. What was cloned beside its template and
// was not migrated yet has one of the template's.
func (d *vmDraft) planStorage() {
	if d.Unfinished() && d.Moves() {
		d.Plan.Values["storage"] = d.Config.Values["storage"]
		return
	}
	d.PlanFixed("storage")
}

// planLinked plans whether the VM is a linked clone, which matters only when it is made.
// Of an imported one nobody knows.
func (d *vmDraft) planLinked() {
	const name = "linked_clone"
	config := d.Config.Values[name]
	switch {
	case d.Creates():
		d.Plan.Values[name] = config
		if isLinked(d.Config) && !settings.IsNull(d.Config.Values["storage"]) {
			d.Diags.AddAttributeError(settings.At("storage"), "A linked clone has no storage of its own",
				"Its disks stay on the template's storage. Remove storage or linked_clone.")
		}
	case settings.IsNull(config) || d.Undecided(config):
	default:
		d.Plan.Values[name] = config
		if knowsTemplate(d.State) && isLinked(d.Config) != isLinked(d.State) {
			d.Replaces.Append(settings.At(name))
		}
	}
}

// checkLinked refuses a linked clone of disks that are no base images. PVE makes them
// of a template's, but on LVM and iSCSI.
func (d *vmDraft) checkLinked(template *guestconfig.Config) {
	if !isLinked(d.Config) {
		return
	}
	disks := template.Disks()
	if variables, err := codec.ParseDisk(template.Get(efiGroup.Device)); err == nil && variables.Volume != "" {
		disks[efiGroup.Device] = variables
	}
	for _, slot := range slices.Sorted(maps.Keys(disks)) {
		if disks[slot].IsBase() {
			continue
		}
		d.Diags.AddAttributeError(settings.At("linked_clone"), fmt.Sprintf("Cannot create a linked clone of template %d", template.VMID),
			fmt.Sprintf("Its %s is %s, and the storage %q does not support linked clones: LVM and iSCSI allow full clones only. "+
				"Remove linked_clone, or move the template to another storage.",
				slot, disks[slot].Volume, disks[slot].Storage()))
		return
	}
}

// checkElsewhere refuses a clone to another node than the template's that cannot be, and
// says in the plan where the VM is migrated there.
func (d *vmDraft) checkElsewhere(ctx context.Context, c *guests.Checker, template *guestconfig.Config) {
	here := settings.At("node")
	way, err := findWay(ctx, c.Client, template, c.Node, d.storage())
	switch {
	case err != nil:
		explain.AddAttributeError(d.Diags, here, fmt.Sprintf("clone template %d to %s", template.VMID, c.Node), err)
	case way.local == "":
	case isLinked(d.Plan):
		d.Diags.AddAttributeError(here, fmt.Sprintf("Linked clones of template %d can only be created on %s", template.VMID, template.Node),
			"Its disks are not on shared storage. Create the VM on that node, or remove linked_clone.")
	default:
		d.relocates = true
		d.Diags.AddAttributeWarning(here, fmt.Sprintf("The VM is cloned on %s, and migrated to %s before its first start", template.Node, c.Node),
			fmt.Sprintf("PVE clones to another node only from shared storages to shared ones, and %s and %s do not share %s. One apply does both.", template.Node, c.Node, way.local))
	}
}
