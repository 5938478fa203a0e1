package snapshot

import (
	"context"
	"strings"
	"unicode"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework-validators/stringvalidator"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/identityschema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/boolplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// model is the resource's configuration, plan or state.
type model struct {
	VMID        types.Int64    `tfsdk:"vmid"`
	UID         types.String   `tfsdk:"uid"`
	Name        types.String   `tfsdk:"name"`
	Description types.String   `tfsdk:"description"`
	IncludeRAM  types.Bool     `tfsdk:"include_ram"`
	Created     types.String   `tfsdk:"created"`
	Timeouts    timeouts.Value `tfsdk:"timeouts"`
}

// Schema defines the resource's schema.
func (r *Resource) Schema(ctx context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages a snapshot of one of the provider's VMs or containers.\n\n" +
			"A snapshot saves the guest's volumes and configuration, and the action `proxmox_rollback` restores them. It requires a storage with snapshots, such " +
			"as LVM-thin, ZFS or Ceph, or files in the format `qcow2`. A snapshot is not a backup: it is on the guest's own storage, and is deleted with the " +
			"guest. When the guest is replaced, the same apply takes a snapshot of the new guest under this name. An apply that also changes the guest takes the " +
			"snapshot after that change; the action `proxmox_snapshot` can take one before it.",
		Attributes: map[string]schema.Attribute{
			"vmid": schema.Int64Attribute{
				Required: true, Validators: []validator.Int64{validators.VMID()},
				MarkdownDescription: "The guest's VMID, inside the provider's `vmid_range`. Changing this forces replacement.",
			},
			"uid": schema.StringAttribute{
				Optional: true, Computed: true, PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()},
				Validators:          []validator.String{stringvalidator.LengthAtLeast(1)},
				MarkdownDescription: "The `uid` attribute of the guest's `proxmox_vm` or `proxmox_container`, a random id that identifies the guest. Set it to make sure that the snapshot is not taken of another guest with the same VMID. Changing this takes the snapshot again.",
			},
			"name": schema.StringAttribute{
				Required: true,
				Validators: []validator.String{
					validators.SnapshotName(validators.MaxSnapshotName), stringvalidator.NoneOf("current", "pending", "vzdump"),
				},
				MarkdownDescription: "The snapshot's name, unique within the guest: the plan rejects a name that is taken. Changing this forces replacement.",
			},
			"description": schema.StringAttribute{
				Optional: true, MarkdownDescription: "The snapshot's description, in any number of lines. Leading and trailing whitespace causes no diff. Proxmox VE cannot store `\"0\"`.",
			},
			"include_ram": schema.BoolAttribute{
				Optional: true, Computed: true, PlanModifiers: []planmodifier.Bool{boolplanmodifier.UseStateForUnknown()},
				MarkdownDescription: "Whether to save the memory of a running VM too, so that it resumes where it was after a rollback. This needs twice the VM's memory on its storage, " +
					"and has no effect on a stopped VM. Changing this forces replacement.",
			},
			"created": schema.StringAttribute{
				Computed: true, PlanModifiers: []planmodifier.String{stringplanmodifier.UseStateForUnknown()},
				MarkdownDescription: "The creation time (RFC 3339), which distinguishes the snapshot from a later one of the same name.",
			},
			"timeouts": timeouts.Attributes(ctx, timeouts.Opts{Create: true, Read: true, Update: true, Delete: true}),
		},
	}
}

// IdentitySchema defines the snapshot's identity.
func (r *Resource) IdentitySchema(_ context.Context, _ resource.IdentitySchemaRequest, resp *resource.IdentitySchemaResponse) {
	resp.IdentitySchema = identityschema.Schema{Attributes: map[string]identityschema.Attribute{
		"vmid": identityschema.Int64Attribute{RequiredForImport: true, Description: "The guest's VMID."},
		"name": identityschema.StringAttribute{RequiredForImport: true, Description: "The snapshot's name."},
	}}
}

func (m *model) identify(ctx context.Context, identity *tfsdk.ResourceIdentity, diags *diag.Diagnostics) {
	tfbase.SetIdentity(ctx, identity, map[string]attr.Value{"vmid": m.VMID, "name": m.Name}, diags)
}

// refresh copies the snapshot's values from PVE into the model.
func (m *model) refresh(guest proxmox.Guest, s proxmox.Snapshot) {
	m.UID = types.StringValue(guest.UID)
	m.Created = types.StringValue(volumes.SnapshotTime(s))
	// PVE trims trailing whitespace, or appends a newline.
	if found := strings.TrimSpace(s.Description); found != strings.TrimSpace(m.Description.ValueString()) {
		m.Description = types.StringValue(found)
	}
	// PVE saves no memory for a stopped VM, even if requested.
	if m.IncludeRAM.IsNull() || m.IncludeRAM.IsUnknown() {
		m.IncludeRAM = types.BoolValue(bool(s.Memory))
	}
}

// checkDescription rejects "0", the only description that PVE does not store.
func checkDescription(ctx context.Context, config tfsdk.Config, diags *diag.Diagnostics) {
	var description types.String
	diags.Append(config.GetAttribute(ctx, path.Root("description"), &description)...)
	if strings.TrimRightFunc(description.ValueString(), unicode.IsSpace) == "0" {
		diags.AddAttributeError(path.Root("description"), "Proxmox VE cannot store this text",
			`description is "0", which Proxmox VE treats as empty. Use another text, or remove the attribute.`)
	}
}
