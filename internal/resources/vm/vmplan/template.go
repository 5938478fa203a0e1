package vmplan

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestcheck"
	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/guestschema"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/predict"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// fillTemplate plans the template's location and settings.
func (d *vmDraft) fillTemplate(ctx context.Context) {
	d.planTemplatePlace(ctx)
	d.PlanSettings()
	d.keepUndecidedVolumes()
	d.planCustomize(ctx)
	if d.Unfinished() {
		d.Plan.SetUnknown("provisioned")
	}
	if d.IsLost() { // The destroy deletes what it left behind.
		d.ReplaceAsAsked(settings.At("provisioned"))
	}
	if d.Changes() {
		d.Plan.SetUnknown(settings.AppliedName)
	}
	if d.Creates() {
		d.Actual = vmmodel.TemplateKind.AllSettings(map[string]string{vmmodel.ControllerKey: vmsettings.ThreadedController})
		return
	}
	d.loadTemplate(ctx)
	d.planTemplateStorage()
	d.planTemplateVolumes(ctx)
	d.PlanReverts(ctx, predict.No)
}

// planTemplatePlace plans where the template is, and its marker.
func (d *vmDraft) planTemplatePlace(ctx context.Context) {
	d.Plan = d.State.Clone()
	if d.Creates() {
		d.Plan.Values = d.Plan.Nulls()
		d.Plan.SetUnknown("uid", "provisioned")
	}
	d.PlanLocation(ctx)
	if !d.KeepUndecided("storage", !settings.IsNull(d.State.Values["storage"])) {
		d.Plan.Values["storage"] = d.Config.Values["storage"]
	}
	d.Plan.Values["timeouts"] = d.Config.Values["timeouts"]
	d.Plan.Values[guestschema.ReplaceName] = d.Config.Values[guestschema.ReplaceName]
	if d.Adopting != "" {
		d.Plan.Values["uid"] = types.StringValue(d.Adopting)
	}
}

// loadTemplate loads the template's actual settings. Where they decide on its replacement, they are also
// read for the plan that an apply repeats, which has no refresh.
func (d *vmDraft) loadTemplate(ctx context.Context) {
	if d.Client != nil && !d.IsLost() && d.Differs("storage", "disks", vmsettings.EFIGroup.Name, vmsettings.TPMGroup.Name) {
		_, _ = d.Client.View.VMConfig(ctx, d.State.Node(), d.State.VMID()) // The refresh reports a template that cannot be read.
	}
	d.LoadActual(ctx)
}

// planTemplateStorage forces replacement for another storage, unless the volumes are already there. A
// storage that is only added to the configuration is recorded.
func (d *vmDraft) planTemplateStorage() {
	if !settings.IsKnown(d.Plan.Values["storage"]) || !d.Differs("storage") {
		return
	}
	switch elsewhere := volumesElsewhere(d.Change, d.Actual); {
	case d.Actual != nil && len(elsewhere) == 0:
	case !settings.IsNull(d.State.Values["storage"]):
		d.Replaces.Append(settings.At("storage"))
	default:
		warnOfVolumesElsewhere(d.Change, d.Diags, elsewhere, "To build the template again on that storage, which replaces or reinstalls its clones, use -replace.")
	}
}

// planTemplateVolumes forces replacement of a template whose volumes would be created again.
func (d *vmDraft) planTemplateVolumes(ctx context.Context) {
	if wanted := vmmodel.DriveLocationIn(d.Plan); !d.Imported && wanted.DiffersFrom(vmmodel.DriveLocationIn(d.State)) && !hasDriveAt(ctx, d.Change, wanted) {
		d.Replaces.Append(settings.At(vmsettings.CloudInitGroup.Name))
	}
	for _, g := range vmmodel.TemplateTable.Groups {
		if g.Volume != nil && recreatesVolumes(d.Change, g) {
			d.Replaces.Append(settings.At(g.Name))
		}
	}
}

// hasDriveAt reports whether the template's cloud-init drive is already at a location, as after a migration in PVE.
func hasDriveAt(ctx context.Context, c *guestplan.Change, wanted vmmodel.DriveLocation) bool {
	if c.Client == nil || c.IsLost() {
		return false
	}
	config, err := c.Client.View.VMConfig(ctx, c.State.Node(), c.State.VMID())
	return err == nil && !wanted.DiffersFrom(vmmodel.DriveLocationOf(config)) // The refresh reports a template that cannot be read.
}

// recreatesVolumes reports whether the planned volumes differ from the existing ones in a way that forces
// replacement. PVE changes volume options in place, and can grow volumes until the VM is converted.
// The source images of an imported template are not known.
func recreatesVolumes(c *guestplan.Change, g *settings.Group) bool {
	planned, prior, actual := g.Devices(c.Plan.Values[g.Name]), g.Devices(c.State.Values[g.Name]), g.Devices(settings.Fields(c.Actual)[g.Name])
	if settings.IsUnknown(c.Plan.Values[g.Name]) {
		return false
	}
	for slot, element := range planned {
		if element.IsUnknown() {
			continue
		}
		hasOwnDevice := g.Slots == nil && !settings.IsNull(actual[slot]) // A template with UEFI gets its EFI disk by itself.
		if prior[slot] == nil && !hasOwnDevice {
			return true
		}
		for _, s := range g.Settings {
			want := settings.Fields(element)[s.Name]
			isMet := settings.IsSame(want, settings.Fields(prior[slot])[s.Name]) || settings.IsSame(want, settings.Fields(actual[slot])[s.Name])
			if isFixed(c, &s) && !settings.IsUnknown(want) && !isMet {
				return true
			}
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(prior)), func(slot string) bool {
		wasConfigured := g.Slots == nil || c.Applied.Has(settings.At(g.Name).AtMapKey(slot)) // An imported disk stays if it is not listed.
		return wasConfigured && planned[slot] == nil
	})
}

// isFixed reports whether a change of a volume's setting forces replacement of the template.
func isFixed(c *guestplan.Change, s *settings.Setting) bool {
	isOption := (s.Source == settings.Configured && !s.Fixed) || s.Name == guests.MovedFromName
	isUnknownImage := s.Name == "import_from" && c.Imported
	canStillGrow := s.Name == "size_gib" && c.Unfinished()
	return !isOption && !isUnknownImage && !canStillGrow
}

// keepUndecidedVolumes keeps an existing template's volumes while what could force its replacement
// is unknown.
func (d *vmDraft) keepUndecidedVolumes() {
	for _, g := range vmmodel.TemplateTable.Groups {
		if g.Volume == nil || d.Creates() {
			continue
		}
		if d.HasUnknown(g.Name) {
			d.WarnUndecidedUpdate(settings.At(g.Name))
		}
		for slot, element := range g.Devices(d.Config.Values[g.Name]) {
			at := g.PathOf(slot)
			for _, s := range g.Settings {
				if settings.IsUnknown(settings.Fields(element)[s.Name]) && isFixed(d.Change, &s) {
					d.Plan.KeepPrior(at.AtName(s.Name), d.State)
					d.WarnUndecided(at.AtName(s.Name))
				}
			}
		}
	}
}

// checkNewTemplate checks the node, the disks and the customization of a template that is created.
func checkNewTemplate(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	if !c.Creates() {
		return
	}
	if !guestcheck.NodeOfNew(ctx, c, f) && c.Node != "" {
		return
	}
	checkCustomize(ctx, c, f)
	for slot, disk := range c.Elements("disks") {
		checkNewDisk(c, f, settings.At("disks").AtMapKey(slot), slot, disk)
	}
}
