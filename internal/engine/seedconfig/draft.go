package seedconfig

import (
	"context"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox/records"
	"terraform-provider-proxmox/internal/tfbase"
)

// Draft holds everything that is needed to plan a seed image: its Terraform configuration, its prior state, and facts
// about the existing image.
type Draft struct {
	Config Model
	State  Former
	// Exists is set if the image in the state exists.
	Exists bool
	// Moved is set if the image must be uploaded to a new location, regardless of its contents.
	Moved bool
	// HadInstanceID is set if the instance ID in the state came from the attribute instance_id. Removing that attribute
	// from the Terraform configuration then changes the ID.
	HadInstanceID bool
	// Context holds the seed image's inputs other than its attributes, such as the VM's MAC addresses. It is nil while
	// they are unknown.
	Context *Context
	// SameContext is set if the image in the state was built with the same Context.
	SameContext bool

	// Digest is the [Identity] of the new image. Plan sets it if the seed changes and all inputs are known.
	Digest string
}

// Plan returns the planned seed. An image that matches the configuration is kept. A new image's
// attributes are unknown until it is uploaded.
func (d *Draft) Plan(ctx context.Context) (Model, error) {
	planned := d.Config
	planned.HideSecrets()
	planned.VolumeID, planned.SHA256, planned.Size = d.State.VolumeID, d.State.SHA256, d.State.Size
	if d.Exists && d.same() {
		planned.InstanceID = d.State.InstanceID
		if d.Moved {
			planned.markImageUnknown()
		}
		return planned, nil
	}
	if err := d.Config.CheckSize(); err != nil {
		return planned, err
	}
	if d.keepsDerivedID() {
		d.Config.InstanceID = d.State.InstanceID
		planned.InstanceID = d.State.InstanceID
	}
	image, err := d.image(ctx)
	if err != nil {
		return planned, err
	}
	d.Digest = Identity(image.Digest)
	hasSameDigest := d.Digest != "" && d.Digest == Identity(d.State.Digest)
	stays := d.Exists && !d.Moved && hasSameDigest
	if !stays {
		planned.markImageUnknown()
	}
	switch {
	case !d.Config.InstanceID.IsNull():
	case image.Digest == "", !stays && d.Config.UsesSecrets():
		// The instance ID stays unknown, because an input is unknown or a write-only value may differ during the apply.
		planned.InstanceID = types.StringUnknown()
	default:
		planned.InstanceID = tfbase.TextOrNull(image.InstanceID)
	}
	return planned, nil
}

// same reports whether all inputs of the image are unchanged.
func (d *Draft) same() bool {
	given := !d.Config.InstanceID.IsNull()
	changesInstanceID := given && !d.Config.InstanceID.Equal(d.State.InstanceID)
	removesInstanceID := !given && d.HadInstanceID
	if changesInstanceID || removesInstanceID {
		return false
	}
	return (d.SameContext || d.importedWithoutContent()) && d.Config.SameInputs(d.State.Model)
}

// importedWithoutContent reports whether the image was imported and no contents are configured. An import cannot
// read the contents, so a generated configuration has none. Such an image is kept.
func (d *Draft) importedWithoutContent() bool {
	return !slices.ContainsFunc(d.Config.content(), isSet) && d.State.IsImported()
}

// image builds the configured image. It has no digest while any input is unknown.
func (d *Draft) image(ctx context.Context) (Image, error) {
	if d.Context == nil || !d.Config.Known(ctx) {
		return Image{}, nil
	}
	c := *d.Context
	c.Former = d.State
	return d.Config.Image(c)
}

// SetImage fills in the planned seed's computed values once its image is built.
func (m *Model) SetImage(name records.Seed, instanceID string, size int64) {
	m.VolumeID, m.SHA256, m.Size = types.StringValue(name.String()), types.StringValue(name.Digest), types.Int64Value(size)
	if m.InstanceID.IsUnknown() {
		m.InstanceID = tfbase.TextOrNull(instanceID)
	}
}

// ClearImage records that there is no image.
func (m *Model) ClearImage() {
	m.VolumeID, m.SHA256, m.Size = types.StringNull(), types.StringNull(), types.Int64Null()
}

// markImageUnknown marks the values that depend on the image as unknown.
func (m *Model) markImageUnknown() {
	m.VolumeID, m.SHA256, m.Size = types.StringUnknown(), types.StringUnknown(), types.Int64Unknown()
}
