package seedconfig

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/seed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Customize holds the values of [CustomizeAttributes], which describe how cloud-init customizes a template in one boot.
type Customize struct {
	UserData   types.String `tfsdk:"user_data"`
	Storage    types.String `tfsdk:"storage"`
	Interfaces types.Map    `tfsdk:"interfaces"`
	DNS        types.Object `tfsdk:"dns"`
	Timeout    types.String `tfsdk:"timeout"`
}

// CustomizeInputs are the attributes that decide what a customized template contains.
var CustomizeInputs = []string{"user_data", "interfaces", "dns"}

const defaultCustomizeTimeout = 20 * time.Minute

// CustomizeAttributes returns the attributes of the seed that customizes a template.
func CustomizeAttributes() map[string]schema.Attribute {
	// The attribute "name" of the interfaces is omitted, because adding any attribute would change the digest that
	// [Customize.Recipe] returns for existing templates.
	ofSeed := Form{OfGuest: true, withoutNames: true}.Attributes()
	interfaces, _ := ofSeed["interfaces"].(schema.MapNestedAttribute)
	interfaces.MarkdownDescription = "The IP configuration for this one boot, keyed by the template's network device, such as `net0`. Defaults to DHCP on the first device."
	return map[string]schema.Attribute{
		"user_data": schema.StringAttribute{
			Required: true, Validators: []validator.String{fileValidator{userData.what, seed.CheckCustomization, seed.InspectUserData}, buildRisks{}},
			MarkdownDescription: "The cloud-init user data: a `#cloud-config` document or a script. It must not reboot or power off the guest, or run `cloud-init clean` or `cloud-init status --wait`. " +
				"`runcmd` fails only if its last command does, so begin it with `set -e`.",
		},
		"storage": ofSeed["storage"], "interfaces": interfaces, "dns": ofSeed["dns"],
		"timeout": schema.StringAttribute{
			Optional: true, Validators: []validator.String{validators.Timeout()},
			MarkdownDescription: "How long the boot and cloud-init may take, in addition to `timeouts.create`. Defaults to `\"20m\"`.",
		},
	}
}

// buildRisks is a validator that warns of commands in the user data that would spoil a template's customization. They
// are no errors, because a script may never reach them.
type buildRisks struct{}

func (buildRisks) Description(context.Context) string { return "should let cloud-init finish" }

func (v buildRisks) MarkdownDescription(ctx context.Context) string { return v.Description(ctx) }

func (buildRisks) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if len(req.ConfigValue.ValueString()) > seed.MaxContent {
		return
	}
	for _, risk := range seed.CustomizationRisks(req.ConfigValue.ValueString()) {
		resp.Diagnostics.AddAttributeWarning(req.Path, "The user data may keep the template from being built", fmt.Sprintf("%s: %v.", req.Path, risk))
	}
}

// Limit returns the configured timeout of the customization, or the default.
func (c Customize) Limit() time.Duration {
	if limit, err := time.ParseDuration(c.Timeout.ValueString()); err == nil {
		return limit
	}
	return defaultCustomizeTimeout
}

// Recipe returns a short digest of the attributes that decide what a customized template contains ([CustomizeInputs]),
// or "" while one of them is unknown.
func (c Customize) Recipe(ctx context.Context) string {
	inputs := []attr.Value{c.UserData, c.Interfaces, c.DNS}
	for _, input := range inputs {
		if raw, err := input.ToTerraformValue(ctx); err != nil || !raw.IsFullyKnown() {
			return ""
		}
	}
	return fmt.Sprintf("%.6x", sha256.Sum256(fmt.Append(nil, inputs)))
}

// Model returns the seed that customizes the template. owner is the UID in the image's name. Build the image with
// [Context.ForTemplate] set.
func (c Customize) Model(owner string) Model {
	return Model{
		UserData: c.UserData, VendorData: types.StringValue(seed.FinishVendorData(owner)), InstanceID: types.StringValue(owner),
		Interfaces: c.Interfaces, DNS: c.DNS,
	}
}
