package vm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"terraform-provider-proxmox/internal/engine/guestapply"
	"terraform-provider-proxmox/internal/engine/guests"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmplan"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// Template is proxmox_template: a VM that is created with its disks and entire configuration in one
// call, and then converted to a template. Templates have their own VMID range.
type Template struct{ guests.Resource }

// NewTemplate returns the resource.
func NewTemplate() resource.Resource {
	return &Template{guests.Resource{Name: "template", MutableIdentity: true, Kind: vmmodel.TemplateKind}}
}

var _ tfbase.Importable = (*Template)(nil)

// Configure selects the provider data for templates.
func (r *Template) Configure(ctx context.Context, req resource.ConfigureRequest, resp *resource.ConfigureResponse) {
	r.Resource.Configure(ctx, req, resp)
	if r.Data != nil && r.Data.Templates != nil {
		r.Data = r.Data.Templates
	}
}

// Create creates the template. A guest that was created is saved to the state even if a later step
// fails.
func (r *Template) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	begun := guestapply.BeginCreate(ctx, &r.Resource, req, resp)
	if begun == nil {
		return
	}
	a := newApply(begun)
	wanted, customizes := vmmodel.CustomizeOf(ctx, a.Plan, a.Diags)
	if customizes {
		a.Deadline.Extend(wanted.Limit() + powerOffTimeout)
	}
	finished := a.Run(ctx, func(ctx context.Context) error {
		spec, err := a.vmSpec(ctx)
		switch {
		case err != nil:
		case customizes:
			err = a.customization.createOrTakeOver(ctx, spec, wanted)
		default:
			err = a.Creation.Record(lifecycle.CreateVM(ctx, a.Client, spec))
		}
		if err != nil {
			return err
		}
		return a.finishTemplate(ctx)
	})
	if a.Guest.VMID == 0 {
		return
	}
	if customizes && !finished {
		a.customization.recordTaintedBuild(ctx)
	}
	a.saveTemplate(ctx, &resp.State.Raw, resp.Identity, finished)
}

// Read refreshes the state, and removes a deleted template from it.
func (r *Template) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	ctx, f, cancel := r.BeginInspection(ctx, req, resp)
	defer cancel()
	if f == nil {
		return
	}
	client, diags, state, guest, inspection := f.Client, f.Diags, f.State, f.Guest, f.Inspection
	leftSomething := func() bool { return f.HasLeftovers(ctx) || leavesCustomizeSeed(ctx, client, state, diags) }
	switch {
	case f.Gone() && leftSomething():
		state.Values["provisioned"] = types.BoolValue(false)
		state.Save(ctx, &resp.State.Raw, diags)
		r.RecordRefreshed(ctx, state, f.Private, diags)
		return
	case f.Gone():
		diags.AddWarning("A template no longer exists", f.GoneReason())
		resp.State.RemoveResource(ctx)
		return
	case inspection.Ownership == proxmox.Unreachable && inspection.NodeRemoved:
		f.WarnOfRemovedNode(ctx)
		return
	case inspection.Ownership == proxmox.Unreachable:
		r.Data.WarnNotRefreshed(diags, vmmodel.TemplateKind.Describe(state), inspection.Err(guest))
		return
	case !inspection.Ownership.Owned() && !guests.AwaitsMarker(state, inspection):
		diags.AddWarning("A template cannot be read",
			vmmodel.TemplateKind.Describe(state)+" cannot be read. "+inspection.Err(guest).Error()+"\n\nIts last known state is kept.")
		return
	}
	if inspection.Ownership == proxmox.Ours && !inspection.Config.Template() {
		diags.AddWarning("A template was converted to a VM",
			vmmodel.TemplateKind.Describe(state)+" is no longer a template. It was converted to a VM outside Terraform. It is kept in the state, and not destroyed.")
	}
	f.TakeOverUpdate(ctx)
	state = f.State.Clone()
	reader := &settings.Reader{Values: guests.EffectiveValues(inspection.Config), Purpose: settings.Refreshing, IsOnARMNode: client.View.IsARMNode(ctx, inspection.Node)}
	if settings.IsNull(state.Values["name"]) {
		reader.Purpose = settings.Importing
		guests.OmitStaleIPConfigs(reader.Values)
		vmmodel.TemplateKind.ReadImported(state, inspection.Config)
	}
	state.Put(reader.Object(vmmodel.TemplateTable, "", state.Object()))
	state.SetNode(inspection.Node)
	f.ReadTemplatePlace(ctx, state)
	f.RecordOutgrown(ctx, state)
	if inspection.Ownership.Owned() {
		state.Values["uid"] = types.StringValue(guest.UID)
		guests.SaveIdentity(ctx, resp.Identity, state, diags)
	}
	state.Values["provisioned"] = types.BoolValue(inspection.Ownership != proxmox.Unfinished && isConverted(ctx, client, inspection.Config, diags))
	f.Save(ctx, state)
}

// isConverted reports whether a template's disks are base images, and warns if not. An earlier
// release marked a template as finished although PVE had not converted them all.
func isConverted(ctx context.Context, client *proxmox.Client, config *guestconfig.Config, diags *diag.Diagnostics) bool {
	if !config.Template() {
		return true
	}
	slots, _ := lifecycle.UnconvertedSlots(ctx, client, config) // A later refresh checks again.
	if len(slots) > 0 {
		diags.AddWarning("A template has disks that are not converted",
			fmt.Sprintf("Template %d cannot have linked clones until %s is a base image. The next apply converts it.", config.VMID, strings.Join(slots, ", ")))
	}
	return len(slots) == 0
}

// Update moves the template, and changes settings other than the volumes, on which its clones depend.
// It also finishes a template that an earlier run left incomplete.
func (r *Template) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	begun := guestapply.BeginUpdate(ctx, &r.Resource, req, resp)
	if begun == nil {
		return
	}
	a := newApply(begun)
	if wanted, customizes := vmmodel.CustomizeOf(ctx, a.Plan, a.Diags); customizes && a.Unprovisioned {
		a.Deadline.Extend(wanted.Limit() + powerOffTimeout)
	}
	finished := a.Run(ctx, func(ctx context.Context) error {
		if err := a.Prepare(ctx); err != nil {
			return err
		}
		if a.Unprovisioned {
			if err := a.Creation.Resume(ctx); err != nil {
				return err
			}
		}
		return a.finishTemplate(ctx)
	})
	if finished {
		a.saveTemplate(ctx, &resp.State.Raw, resp.Identity, finished)
	} else if !a.Unprovisioned {
		a.SaveFailed(ctx)
	}
}

// finishTemplate grows the disks, which PVE cannot do for a template, customizes the VM and converts
// it to a template. It then writes the remaining settings, such as the tags of a template in a pool. The
// same write marks the template as finished in its marker.
func (a *vmApply) finishTemplate(ctx context.Context) error {
	if err := a.releaseForMigration(ctx); err != nil {
		return err
	}
	config, err := a.Relocate(ctx, "")
	if err != nil {
		return err
	}
	if config, err = a.MoveDisks(ctx, config); err != nil {
		return err
	}
	if err := a.Volumes.Grow(ctx, config, a.sizes()); err != nil {
		return err
	}
	if err := a.customize(ctx, config); err != nil {
		return err
	}
	if err := lifecycle.MakeTemplate(ctx, a.Client, a.Guest, a.Permission.Take(), a.Progress(ctx)); err != nil {
		return err
	}
	if err := a.RemoveVolumes(ctx); err != nil {
		return err
	}
	compare := func(config *guestconfig.Config) (proxmox.ConfigUpdate, error) {
		w, err := a.wanted(config)
		if err != nil {
			return proxmox.ConfigUpdate{}, err
		}
		update, err := a.ConfigUpdate(w, config, records.Marker{UID: a.Guest.UID, VMID: a.Guest.VMID})
		if err == nil {
			a.followUps.writePassword(&update)
		}
		a.followUps.recordDrives(update)
		return update, err
	}
	err = a.Config.Write(ctx, compare)
	if err == nil && a.followUps.touchesCDROM() && !settings.IsNull(a.Managed.Values["boot_order"]) {
		a.Config.Rewrite(settings.At("boot_order"))
		err = a.Config.Write(ctx, compare) // PVE has appended the CD-ROM drive to the boot order.
	}
	a.SetConfigured(err == nil)
	return err
}

// Delete destroys the template. PVE rejects that while linked clones use its disks.
func (r *Template) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	ctx, d, cancel := guestapply.BeginDelete(ctx, &r.Resource, req, resp)
	defer cancel()
	if d == nil || !d.PrepareTemplate(ctx) {
		return
	}
	guest, storage := unfinishedSeed(ctx, d.Client, d.State)
	if d.Destroy(ctx) && storage != "" {
		explain.AddError(d.Diags, "destroy "+vmmodel.TemplateKind.Describe(d.State), deleteCustomizeSeeds(ctx, d.Client, guest, storage))
	}
}

// ImportState finds the template to import. The following Read fills in its state.
func (r *Template) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	r.Import(ctx, req, resp)
}

// saveTemplate writes the planned and the computed values to the state.
func (a *vmApply) saveTemplate(ctx context.Context, into *tftypes.Value, identity *tfsdk.ResourceIdentity, finished bool) {
	state := a.Plan.Clone()
	r := &settings.Reader{Purpose: settings.Settling}
	if uuid := a.Guest.SMBIOSUUID; uuid != "" { // It is the only setting of a template that PVE chooses.
		r.Values = map[string]string{vmsettings.SMBIOSKey: "uuid=" + uuid}
	}
	state.Put(r.Object(vmmodel.TemplateTable, "", a.Plan.Object()))
	state.Values["vmid"], state.Values["uid"] = types.Int64Value(int64(a.Guest.VMID)), types.StringValue(a.Guest.UID)
	state.Values["provisioned"] = types.BoolValue(finished)
	guestapply.SetIfUnknown(state, "node", a.Guest.Node)
	if state.Values[settings.AppliedName].IsUnknown() {
		state.Values[settings.AppliedName] = a.AppliedWith(templateVolumes(a.Managed, a.Volumes.Known.Slots))
	}
	state.SetUnknownsNull()
	a.Kind.Identify(state)
	state.Save(ctx, into, a.Diags)
	guests.SaveIdentity(ctx, identity, state, a.Diags)
	a.SavePrivate(ctx, state)
}

// templateVolumes returns the slots of the volumes that are destroyed with the template: the
// configured ones, and those known from its creation or import.
func templateVolumes(config settings.Document, known []string) []string {
	slots := slices.AppendSeq(slices.Clone(known), maps.Keys(config.Disks()))
	for _, g := range vmmodel.VolumeGroups {
		if !settings.IsNull(config.Values[g.Name]) {
			slots = append(slots, g.Device)
		}
	}
	return slots
}

// ModifyPlan computes the plan. Changing an image or a disk forces replacement.
func (r *Template) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	vmplan.PlanTemplate(ctx, &r.Resource, req, resp)
}
