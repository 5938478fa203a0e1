package seediso

import (
	"cmp"
	"context"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/engine/seedconfig"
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

// former returns what a state and its private state tell of the seed.
func (m model) former(ctx context.Context, private tfbase.PrivateReader, diags *diag.Diagnostics) seedconfig.Former {
	return seedconfig.Former{
		Model: m.seed(), Digest: cmp.Or(m.SHA256.ValueString(), privateLostDigest.Get(ctx, private, diags)),
		HasGuest: true, FirstKeys: privateFirstKeys.Get(ctx, private, diags),
	}
}

// Keys of private state.
const (
	// privateOutdated contains the replaced images that may still be in use. The refresh and the update add to
	// it, and the update and the delete remove the images.
	privateOutdated tfbase.PrivateKey[[]image] = "outdated"
	// privateAwaited is set by an update to the offline node that keeps it from deleting an outdated image.
	privateAwaited tfbase.PrivateKey[string] = "awaited"
	// privateDue is set by a refresh that finds that node back, so that the plan has an update.
	privateDue tfbase.PrivateKey[bool] = "due"
	// privateInstanceIDConfigured is set by the apply if the instance ID in the state was configured, so that
	// the plan changes it when it is removed from the configuration.
	privateInstanceIDConfigured tfbase.PrivateKey[bool] = "instance_id_given"
	// privateCTime contains the image's creation time, in Unix seconds. The apply writes it, and the refresh
	// compares and updates it.
	privateCTime tfbase.PrivateKey[int64] = "ctime"
	// privateFirstKeys are the [seedconfig.Former.FirstKeys], which an update writes.
	privateFirstKeys tfbase.PrivateKey[[]string] = "first_keys"
	// privateLostDigest passes the digest of an image that is gone from the refresh to the plan and the update:
	// see [seedconfig.Former].
	privateLostDigest tfbase.PrivateKey[string] = "lost_digest"
)

// image is an uploaded image.
type image struct {
	Node  string `json:"node"`
	VolID string `json:"volid"`
}

// current returns the image in the state. There is none after drift.
func (m model) current() (image, bool) {
	return image{m.Node.ValueString(), m.VolumeID.ValueString()}, m.VolumeID.ValueString() != ""
}

// identify sets the identity to the current image. It has no volume ID if the image was lost.
func (m model) identify(ctx context.Context, identity *tfsdk.ResourceIdentity, diags *diag.Diagnostics) {
	tfbase.SetIdentity(ctx, identity, map[string]attr.Value{"volume_id": m.VolumeID, "node": m.Node}, diags)
}
