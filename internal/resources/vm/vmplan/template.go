package vmplan

import (
	"context"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
)

// templatePlanner is the [guestplan.Planner] of a template.
type templatePlanner struct{ *vmDraft }

// PlanTemplate plans a template.
func PlanTemplate(ctx context.Context, r *guests.Resource, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	guestplan.Plan(ctx, r, req, resp, func(_ context.Context, draft *guestplan.Draft) guestplan.Planner {
		return templatePlanner{&vmDraft{Draft: draft}}
	})
}

func (p templatePlanner) Fill(ctx context.Context) { p.fillTemplate(ctx) }

// Resolve plans what a template releases for its migration.
func (p templatePlanner) Resolve(ctx context.Context) {
	if p.Client != nil && p.Moves() && p.Plan.Node() != "" {
		p.queryMigration(ctx, p.Plan.Node())
		p.planReleases()
	}
}

// CheckRun has nothing to check: a template attaches no proxmox_volume.
func (templatePlanner) CheckRun(context.Context) {}

func (p templatePlanner) CheckSettings() {
	p.CheckTexts()
	p.checkHardware()
	p.checkCloudInitDrive()
}

func (p templatePlanner) CheckCluster(ctx context.Context, c *guestplan.Checker) {
	p.checkManagedTemplate(ctx, c)
}

// Report has nothing to plan: a template reports only what is configured.
func (templatePlanner) Report() {}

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
		d.Replaces.Append(settings.At("provisioned"))
	}
	if d.Changes() {
		d.Plan.SetUnknown(settings.AppliedName)
	}
	if d.Creates() {
		d.Actual = vmmodel.TemplateKind.AllSettings(map[string]string{vmmodel.ControllerKey: vmmodel.NewController})
		return
	}
	d.loadTemplate(ctx)
	d.planTemplateStorage()
	d.planTemplateVolumes(ctx)
	d.warnOfKeptMachineVersion()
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
	awaitsMarker := d.State.Exists() && settings.IsNull(d.State.Values["uid"])
	if awaitsMarker && d.Adopting != "" {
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
	switch elsewhere := d.volumesElsewhere(d.Actual); {
	case d.Actual != nil && len(elsewhere) == 0:
	case !settings.IsNull(d.State.Values["storage"]):
		d.Replaces.Append(settings.At("storage"))
	default:
		d.warnOfVolumesElsewhere(elsewhere, "To build the template again on that storage, which replaces or reinstalls its clones, use -replace.")
	}
}

// planTemplateVolumes forces replacement of a template whose volumes would be created again.
func (d *vmDraft) planTemplateVolumes(ctx context.Context) {
	if wanted := vmmodel.DriveLocationIn(d.Plan); !d.Imported && wanted.DiffersFrom(vmmodel.DriveLocationIn(d.State)) && !d.hasDriveAt(ctx, wanted) {
		d.Replaces.Append(settings.At(vmsettings.CloudInitGroup.Name))
	}
	for _, g := range vmmodel.TemplateTable.Groups {
		if g.Volume != nil && d.recreatesVolumes(g) {
			d.Replaces.Append(settings.At(g.Name))
		}
	}
}

// hasDriveAt reports whether the template's cloud-init drive is already at a location, as after a migration in PVE.
func (d *vmDraft) hasDriveAt(ctx context.Context, wanted vmmodel.DriveLocation) bool {
	if d.Client == nil || d.IsLost() {
		return false
	}
	config, err := d.Client.View.VMConfig(ctx, d.State.Node(), d.State.VMID())
	return err == nil && !wanted.DiffersFrom(vmmodel.DriveLocationOf(config))
}

// recreatesVolumes reports whether the planned volumes differ from the existing ones in a way that forces
// replacement. PVE changes volume options in place, and can grow volumes until the VM is converted.
// The source images of an imported template are not known.
func (d *vmDraft) recreatesVolumes(g *settings.Group) bool {
	planned, prior, actual := elementsOf(g, d.Plan.Values[g.Name]), elementsOf(g, d.State.Values[g.Name]), elementsOf(g, settings.Fields(d.Actual)[g.Name])
	if vmmodel.IsUnknown(d.Plan.Values[g.Name]) {
		return false
	}
	for slot, element := range planned {
		if element.IsUnknown() {
			continue
		}
		if prior[slot] == nil {
			return true
		}
		for _, s := range g.Settings {
			want := settings.Fields(element)[s.Name]
			isMet := settings.IsSame(want, settings.Fields(prior[slot])[s.Name]) || settings.IsSame(want, settings.Fields(actual[slot])[s.Name])
			if d.isFixed(&s) && !vmmodel.IsUnknown(want) && !isMet {
				return true
			}
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(prior)), func(slot string) bool {
		wasConfigured := g.Slots == nil || d.Applied.Has(settings.At(g.Name).AtMapKey(slot)) // An imported disk stays if it is not listed.
		return wasConfigured && planned[slot] == nil
	})
}

// isFixed reports whether a change of a volume's setting forces replacement of the template.
func (d *vmDraft) isFixed(s *settings.Setting) bool {
	isOption := s.Source == settings.Configured && !s.Fixed
	isUnknownImage := s.Name == "import_from" && d.Imported
	canStillGrow := s.Name == "size_gib" && d.Unfinished()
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
			d.WarnUndecided(settings.At(g.Name))
		}
		for slot, element := range elementsOf(g, d.Config.Values[g.Name]) {
			at := g.PathOf(slot)
			for _, s := range g.Settings {
				if vmmodel.IsUnknown(settings.Fields(element)[s.Name]) && d.isFixed(&s) {
					d.Plan.KeepPrior(at.AtName(s.Name), d.State)
					d.WarnUndecided(at.AtName(s.Name))
				}
			}
		}
	}
}

// elementsOf returns a group's devices by slot. A group without slots has at most one.
func elementsOf(g *settings.Group, value attr.Value) map[string]attr.Value {
	if g.Slots != nil || settings.IsNull(value) {
		return settings.Entries(value)
	}
	return map[string]attr.Value{g.Device: value}
}

// checkManagedTemplate verifies the prerequisites for creating or changing a managed template
// against the cluster.
func (d *vmDraft) checkManagedTemplate(ctx context.Context, c *guestplan.Checker) {
	if d.Creates() {
		if !c.CheckNew(ctx) {
			return
		}
		c.CheckNodeOfNew(ctx)
		d.recordPlanned(c)
		d.checkCustomize(ctx, c)
		for slot, disk := range d.Elements("disks") {
			d.checkNewDisk(settings.At("disks").AtMapKey(slot), slot, disk)
		}
	} else {
		if d.Moves() && !c.CheckMove(ctx, d.describeMigration) {
			return
		}
		c.CheckMembership(ctx)
	}
	d.checkStartInCluster(ctx, c)
	c.CheckValues(ctx)
	if c.CheckPlaced(ctx, d.uses()) && d.Creates() {
		d.checkVolumes(ctx, c)
		d.checkImages(ctx, c)
		d.checkImports(ctx, c)
	}
}
