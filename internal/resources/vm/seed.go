package vm

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-validators/objectvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-framework/types/basetypes"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/seedconfig"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// privateSeed is the private state key of a [seedPrivate].
const privateSeed = "seed"

// seedPrivate is the private state of a seed.
type seedPrivate struct {
	// Node is the node that has the image.
	Node string `json:"node,omitempty"`
	// CTime is when the image was written there, in Unix seconds, or 0 if unknown.
	CTime int64 `json:"ctime,omitempty"`
	// Given is set if the instance ID was configured.
	Given bool `json:"instance_id_given,omitempty"`
	// CurrentFormat is set if the image is known not to have the legacy format.
	CurrentFormat bool `json:"current,omitempty"`
	// LostDigest is the digest of an image that has left the state, so that its successor has the same format.
	LostDigest string `json:"lost,omitempty"`
	// Outdated lists images that were replaced but may still be in the drive.
	Outdated []seedImage `json:"outdated,omitempty"`
}

func (n seedPrivate) isEmpty() bool {
	return n.Node == "" && n.CTime == 0 && !n.Given && !n.CurrentFormat && n.LostDigest == "" && len(n.Outdated) == 0
}

type seedImage struct {
	Node  string `json:"node"`
	VolID string `json:"volid"`
}

func loadSeedPrivate(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) seedPrivate {
	saved, _ := tfbase.GetPrivate[seedPrivate](ctx, from, privateSeed, diags)
	return saved
}

// seedModel is the value of the seed attribute.
type seedModel struct {
	seedconfig.Model
	Slot            types.String `tfsdk:"slot"`
	ReplaceOnChange types.Bool   `tfsdk:"replace_on_change"`
}

// seedAttribute returns the schema of a seed that shares the guest's lifecycle. It is not in the
// settings table, because PVE's configuration contains only its drive.
func seedAttribute() schema.Attribute {
	attributes := seedconfig.Form{OfGuest: true, HostName: "Defaults to the VM's name."}.Attributes()
	attributes["slot"] = schema.StringAttribute{
		Optional: true, Computed: true, Validators: []validator.String{validators.Slot(guestconfig.DiskSlots)},
		MarkdownDescription: "The CD-ROM slot for the seed image. Defaults to the slot of the template's cloud-init drive, which it replaces, " +
			"else the first free one of `ide2`, `ide0`, `ide1` and `ide3`.",
	}
	attributes["replace_on_change"] = schema.BoolAttribute{
		Optional: true,
		MarkdownDescription: "Whether the user, vendor, meta and network data are only for a new VM. A change of them then destroys and recreates the VM. " +
			"While a value is unknown, the plan keeps the VM and warns. An existing VM with Proxmox VE's cloud-init drive keeps that drive and its snippets, " +
			"until another input of the seed changes, such as `interfaces`. Defaults to `false`.",
	}
	return schema.SingleNestedAttribute{
		Optional: true, Attributes: attributes,
		Validators: []validator.Object{objectvalidator.ConflictsWith(path.MatchRoot("cloud_init"))},
		MarkdownDescription: "A cloud-init NoCloud seed for this VM: an ISO image that is uploaded before the VM starts, and updated and deleted with it. " +
			"Use it instead of `cloud_init` to pass your own user data. " +
			"Changed user data runs at the next boot, as on a new machine; see `instance_id` and the [guide on seeds](../guides/seeds.md).",
	}
}

// seedOf decodes the seed attribute. It returns false if that is null or unknown.
func seedOf(ctx context.Context, value attr.Value, diags *diag.Diagnostics) (seedModel, bool) {
	object, ok := value.(types.Object)
	if !ok || object.IsNull() || object.IsUnknown() {
		return seedModel{}, false
	}
	var m seedModel
	diags.Append(object.As(ctx, &m, basetypes.ObjectAsOptions{})...)
	return m, true
}

// seedType returns the types of the seed's nested attributes.
func seedType(d settings.Document) map[string]attr.Type {
	typ, _ := d.Types["seed"].(types.ObjectType)
	return typ.AttrTypes
}

// seedValue encodes the seed attribute.
func seedValue(ctx context.Context, d settings.Document, m seedModel, diags *diag.Diagnostics) attr.Value {
	value, problems := types.ObjectValueFrom(ctx, seedType(d), m)
	diags.Append(problems...)
	return value
}
