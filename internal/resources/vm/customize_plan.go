package vm

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-framework/types/basetypes"

	"terraform-provider-proxmox/internal/engine/guestplan"
	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle"
	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/seedconfig"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

const customizeName = "customize"

func customizeAttribute() schema.Attribute {
	return schema.SingleNestedAttribute{
		Optional: true, Attributes: seedconfig.CustomizeAttributes(),
		MarkdownDescription: "Boots the VM once with this cloud-init user data before it becomes a template, for example to install the guest agent. " +
			"The image needs Linux and cloud-init, but neither the agent nor SSH. If cloud-init finishes without error, its state, the machine id " +
			"and the SSH host keys are removed. Otherwise the apply fails, and the VM keeps running until the next apply replaces it, so that you can look at its console. " +
			"Changing `user_data`, `interfaces` or `dns` forces replacement. See the [guide](../guides/templates.md#customize-a-template).",
	}
}

// customizeOf decodes the customize attribute. It returns false if that is null or unknown.
func customizeOf(ctx context.Context, d settings.Document, diags *diag.Diagnostics) (seedconfig.Customize, bool) {
	var c seedconfig.Customize
	object, ok := d.Values[customizeName].(types.Object)
	if !ok || !settings.IsKnown(object) {
		return c, false
	}
	diags.Append(object.As(ctx, &c, basetypes.ObjectAsOptions{})...)
	return c, true
}

// planCustomize plans customize. What a finished template contains cannot be read, so an imported
// one is taken to match its configuration.
func (d *vmDraft) planCustomize(ctx context.Context) {
	at, config, state := settings.At(customizeName), d.Config.Values[customizeName], d.State.Values[customizeName]
	unreadable := d.Imported && settings.IsNull(state)
	if d.KeepUndecided(customizeName, !unreadable) {
		return
	}
	d.Plan.Values[customizeName] = config
	switch {
	case d.Creates():
	case d.Unfinished() && d.cannotResume(ctx):
		d.Replaces.Append(settings.At("provisioned"))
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
	config, err := d.Client.View.GuestConfig(ctx, templateKind.Kind, d.State.Node(), d.State.VMID())
	if err != nil {
		explain.AddWarningAs(d.Diags, "Cannot check whether a template's build can be resumed", "read "+templateKind.Describe(d.State), err)
		return false
	}
	marker, _ := config.Marker()
	record, _ := lifecycle.CustomizationOf(config)
	wanted, customizes := customizeOf(ctx, d.Config, d.Diags)
	if !customizes {
		return record.Recipe != ""
	}
	recipe := wanted.Recipe(ctx)
	otherRecipe := recipe != "" && recipe != record.Recipe
	isUnusable := record.Stage == records.CustomizeFailed || otherRecipe
	return marker.Creating && isUnusable
}

// checkCustomize checks that a new template can boot with its seed.
func (d *vmDraft) checkCustomize(ctx context.Context, c *guestplan.Checker) {
	wanted, ok := customizeOf(ctx, d.Config, d.Diags)
	if !ok {
		return
	}
	at := settings.At(customizeName)
	if !wanted.Storage.IsUnknown() && c.Node != "" {
		seedconfig.CheckStorage(ctx, c.Client, c.Node, wanted.Storage.ValueString(), at.AtName("storage"), d.Diags)
		wanted.Model("").CheckResolver(ctx, c.Client, c.Node, at, d.Diags)
	}
	knowsSlots := !slices.ContainsFunc([]string{"disks", "cdrom", "machine", "bios"}, d.HasUnknown)
	knowsDrive := !isUnknown(d.Config.Values["cloud_init"]) && !hasUnknownDriveLocation(d.Config)
	if knowsSlots && knowsDrive && customizeSlot(d.Config) == "" {
		d.Diags.AddAttributeError(at, "The seed needs a drive", errNoCustomizeSlot.Error())
	}
	imports := d.HasUnknown("disks")
	for _, disk := range d.Elements("disks") {
		imports = imports || !settings.IsNull(disk["import_from"])
	}
	if !imports {
		d.Diags.AddAttributeError(at, "The template has no system to customize", "Set import_from of a disk to a cloud image, or remove customize.")
	}
	if d.HasUnknown("network") {
		return
	}
	devices := d.Config.Network()
	for slot, settingsOfDevice := range wanted.Interfaces.Elements() {
		if devices[slot] == nil && settings.IsKnown(settingsOfDevice) {
			d.Diags.AddAttributeError(at.AtName("interfaces").AtMapKey(slot), "The template has no network device "+slot,
				fmt.Sprintf("Configure network.%s, or remove %[1]s from customize.interfaces.", slot))
		}
	}
}
