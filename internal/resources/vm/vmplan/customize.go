package vmplan

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/seedconfig"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/resources/vm/vmmodel"
	"terraform-provider-proxmox/internal/resources/vm/vmsettings"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// planCustomize plans customize. What a finished template contains cannot be read, so an imported
// one is taken to match its configuration.
func (d *vmDraft) planCustomize(ctx context.Context) {
	d.keepCustomizeCompression(ctx)
	at, config, state := settings.At(vmmodel.CustomizeName), d.Config.Values[vmmodel.CustomizeName], d.State.Values[vmmodel.CustomizeName]
	unreadable := d.Imported && settings.IsNull(state)
	if d.KeepUndecided(vmmodel.CustomizeName, !unreadable) {
		return
	}
	d.Plan.Values[vmmodel.CustomizeName] = config
	switch {
	case d.Creates():
	case d.Unfinished() && d.cannotResume(ctx):
		d.ReplaceAsAsked(settings.At("provisioned"))
	case unreadable:
	case settings.IsNull(config) != settings.IsNull(state):
		d.Replaces.Append(at)
	case !settings.IsNull(config):
		for _, name := range seedconfig.CustomizeInputs {
			switch want, prior := settings.Fields(config)[name], settings.Fields(state)[name]; {
			case want.IsUnknown(), !prior.IsNull() && !isFullyKnown(ctx, want):
				d.Plan.KeepPrior(at.AtName(name), d.State)
				d.WarnUndecided(at.AtName(name))
			case !want.Equal(prior):
				d.Replaces.Append(at.AtName(name))
			}
		}
	}
}

// keepCustomizeCompression treats the state's user data as configured if only its compression differs.
func (d *vmDraft) keepCustomizeCompression(ctx context.Context) {
	wanted, isWanted := vmmodel.CustomizeOf(ctx, d.Config, d.Diags)
	prior, hasPrior := vmmodel.CustomizeOf(ctx, d.State, d.Diags)
	if !isWanted || !hasPrior {
		return
	}
	wanted.UserData = seedconfig.PriorIfSameUnpacked(wanted.UserData, prior.UserData)
	configured, _ := d.Config.Values[vmmodel.CustomizeName].(types.Object)
	object, problems := types.ObjectValueFrom(ctx, configured.AttributeTypes(ctx), wanted)
	d.Diags.Append(problems...)
	d.Config.Values[vmmodel.CustomizeName] = object
}

func isFullyKnown(ctx context.Context, value attr.Value) bool {
	raw, err := value.ToTerraformValue(ctx)
	return err == nil && raw.IsFullyKnown()
}

// cannotResume reports whether an unfinished template's customization has failed, or is not the
// configured one.
func (d *vmDraft) cannotResume(ctx context.Context) bool {
	if d.Client == nil || d.IsLost() {
		return false
	}
	config, err := d.Client.View.GuestConfig(ctx, vmmodel.TemplateKind.Kind, d.State.Node(), d.State.VMID())
	if err != nil {
		explain.AddWarningAs(d.Diags, "Cannot check whether a template's build can be resumed", "read "+vmmodel.TemplateKind.Describe(d.State), err)
		return false
	}
	marker, _ := config.Marker()
	record, _ := lifecycle.CustomizationOf(config)
	wanted, customizes := vmmodel.CustomizeOf(ctx, d.Config, d.Diags)
	if !customizes {
		return record.Recipe != ""
	}
	recipe := wanted.Recipe(ctx)
	otherRecipe := recipe != "" && recipe != record.Recipe
	isUnusable := record.Stage == records.CustomizeFailed || otherRecipe
	return marker.Creating && isUnusable
}

// checkCustomize checks that a new template can boot with its seed.
func checkCustomize(ctx context.Context, c *guestplan.Change, f *guestplan.Findings) {
	wanted, ok := vmmodel.CustomizeOf(ctx, c.Config, &f.Diagnostics)
	if !ok {
		return
	}
	at := settings.At(vmmodel.CustomizeName)
	if !wanted.Storage.IsUnknown() && c.Node != "" {
		seedconfig.CheckStorage(ctx, c.Client, c.Node, wanted.Storage.ValueString(), at.AtName("storage"), &f.Diagnostics)
		wanted.Model("").CheckResolver(ctx, c.Client, c.Node, at, &f.Diagnostics)
	}
	knowsSlots := !slices.ContainsFunc([]string{"disks", "cdrom", "machine", "bios"}, c.HasUnknown)
	knowsDrive := !settings.IsUnknown(c.Config.Values["cloud_init"]) && !hasUnknownDriveLocation(c.Config)
	if knowsSlots && knowsDrive && vmmodel.CustomizeSlot(c.Config, vmsettings.IsARM(c.Config.Text("architecture"), c.IsOnARMNode())) == "" {
		f.AddAttributeError(at, "The seed needs a drive", vmmodel.ErrNoCustomizeSlot.Error())
	}
	imports := c.HasUnknown("disks")
	for _, disk := range c.Elements("disks") {
		imports = imports || !settings.IsNull(disk["import_from"])
	}
	if !imports {
		f.AddAttributeError(at, "The template has no system to customize", "Set import_from of a disk to a cloud image, or remove customize.")
	}
	if c.HasUnknown("network") {
		return
	}
	devices := c.Config.Network()
	for slot, settingsOfDevice := range wanted.Interfaces.Elements() {
		if devices[slot] == nil && settings.IsKnown(settingsOfDevice) {
			f.AddAttributeError(at.AtName("interfaces").AtMapKey(slot), "The template has no network device "+slot,
				fmt.Sprintf("Configure network.%s, or remove %[1]s from customize.interfaces.", slot))
		}
	}
}
