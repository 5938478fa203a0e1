package seediso

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/seedconfig"
	"terraform-provider-proxmox/internal/tfbase"
)

// model is the resource's configuration, plan or state.
type model struct {
	seedconfig.Model
	seedconfig.Extra
	UID      types.String   `tfsdk:"uid"`
	Node     types.String   `tfsdk:"node"`
	Timeouts timeouts.Value `tfsdk:"timeouts"`
}

// seed returns all that the image is built from.
func (m model) seed() seedconfig.Model {
	m.Model.Extra = m.Extra
	return m.Model
}

// Keys of private state.
const (
	// privateOutdated stores the replaced images that may still be in use.
	privateOutdated = "outdated"
	// privateInstanceIDConfigured records that the instance ID in the state was configured, so that it changes
	// when it is removed from the configuration.
	privateInstanceIDConfigured = "instance_id_given"
	// privateCTime stores the image's creation time, in Unix seconds.
	privateCTime = "ctime"
	// privateCurrentFormat records that the image does not have the legacy format.
	privateCurrentFormat = "current_format"
	// privateLostDigest stores the digest of an image that is gone, so that its successor has the same format.
	privateLostDigest = "lost_digest"
)

// image is an uploaded image.
type image struct {
	Node  string `json:"node"`
	VolID string `json:"volid"`
}

func loadOutdated(ctx context.Context, from tfbase.PrivateReader, diags *diag.Diagnostics) []image {
	outdated, _ := tfbase.GetPrivate[[]image](ctx, from, privateOutdated, diags)
	return outdated
}

// current returns the image in the state. There is none after drift.
func (m model) current() (image, bool) {
	return image{m.Node.ValueString(), m.VolumeID.ValueString()}, m.VolumeID.ValueString() != ""
}

// identify sets the identity to the current image. It has no volume ID if the image was lost.
func (m model) identify(ctx context.Context, identity *tfsdk.ResourceIdentity, diags *diag.Diagnostics) {
	tfbase.SetIdentity(ctx, identity, map[string]attr.Value{"volume_id": m.VolumeID, "node": m.Node}, diags)
}
