package volume

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/settings"
	"terraform-provider-proxmox/internal/lifecycle/volumes"
	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/proxmox/guestconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// model is the configuration, the plan or the state.
type model struct {
	Name       types.String  `tfsdk:"name"`
	Storage    types.String  `tfsdk:"storage"`
	SizeGiB    types.Float64 `tfsdk:"size_gib"`
	Node       types.String  `tfsdk:"node"`
	Format     types.String  `tfsdk:"format"`
	VolumeID   types.String  `tfsdk:"volume_id"`
	HolderVMID types.Int64   `tfsdk:"holder_vmid"`
	// UID is null from the import of an unmanaged VM's volume until the apply that marks the VM.
	UID       types.String   `tfsdk:"uid"`
	Protected types.Bool     `tfsdk:"protected"`
	Timeouts  timeouts.Value `tfsdk:"timeouts"`
}

func (m *model) String() string { return fmt.Sprintf("volume %q", m.Name.ValueString()) }

func (m *model) size() codec.Size { return settings.BytesOf(m.SizeGiB) }

// privateFallbackIdentity identifies the holder if its marker is lost. It is written with the state, and
// read by every step that finds the holder.
const privateFallbackIdentity tfbase.PrivateKey[fallbackIdentity] = "birth"

// fallbackIdentity identifies the holder while it has no marker.
type fallbackIdentity struct {
	SMBIOSUUID string `json:"smbios_uuid"`
	CTime      int64  `json:"ctime"`
}

// privateFormer contains the volume's former IDs, [volumes.HeldVolume.Former]. The refresh writes it for
// every step that finds the volume.
const privateFormer tfbase.PrivateKey[[]string] = "former"

// reference is what the state knows about where a volume is.
type reference struct {
	holder proxmox.Guest
	former []string
}

func (m *model) reference(ctx context.Context, private tfbase.PrivateReader, diags *diag.Diagnostics) reference {
	former := privateFormer.Get(ctx, private, diags)
	return reference{m.holder(ctx, private, diags), former}
}

// holder returns the VM that owns the volume, according to the state.
func (m *model) holder(ctx context.Context, private tfbase.PrivateReader, diags *diag.Diagnostics) proxmox.Guest {
	born := privateFallbackIdentity.Get(ctx, private, diags)
	return proxmox.Guest{
		Kind: guestconfig.KindVM, VMID: int(m.HolderVMID.ValueInt64()), Node: m.Node.ValueString(), UID: m.UID.ValueString(),
		SMBIOSUUID: born.SMBIOSUUID, CTime: born.CTime,
	}
}

// setFrom copies the actual values from Proxmox VE. It keeps the model's size if the storage only
// rounded it up.
func (m *model) setFrom(v volumes.HeldVolume) {
	if v.Name != "" {
		m.Name = types.StringValue(v.Name)
	}
	if size := v.Disk.Size; size != nil && !size.Satisfies(m.size()) {
		m.SizeGiB = types.Float64Value(settings.InGiB(*size))
	}
	m.Storage, m.Format = types.StringValue(v.Disk.Storage()), types.StringValue(v.Disk.VolumeFormat())
	m.VolumeID, m.Protected = types.StringValue(v.ID()), types.BoolValue(v.Secured)
	m.HolderVMID, m.Node, m.UID = types.Int64Value(int64(v.Holder.VMID)), types.StringValue(v.Holder.Node), tfbase.TextOrNull(v.Holder.UID)
}

func (m *model) identify(ctx context.Context, identity *tfsdk.ResourceIdentity, diags *diag.Diagnostics) {
	tfbase.SetIdentity(ctx, identity, map[string]attr.Value{"volume_id": m.VolumeID}, diags)
}

func saveFallbackIdentity(ctx context.Context, private tfbase.PrivateWriter, holder proxmox.Guest, diags *diag.Diagnostics) {
	privateFallbackIdentity.Set(ctx, private, fallbackIdentity{holder.SMBIOSUUID, holder.CTime}, diags)
}
