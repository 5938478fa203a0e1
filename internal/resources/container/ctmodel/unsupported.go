package ctmodel

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
)

// UnsupportedAttributes returns VM attributes that a container cannot have. They are in the schema so
// that setting one gives an explanation.
func UnsupportedAttributes() map[string]schema.Attribute {
	attributes := map[string]schema.Attribute{}
	for name, reason := range unsupportedReasons {
		attributes[name] = schema.StringAttribute{
			Optional: true, MarkdownDescription: "Not supported: " + reason, Validators: []validator.String{unsupportedValidator(reason)},
		}
	}
	return attributes
}

// unsupportedReasons explains why each of these VM settings does not apply to a container.
var unsupportedReasons = map[string]string{
	"bios":       "a container has no firmware: it shares the node's kernel.",
	"machine":    "a container has no emulated machine: it shares the node's kernel.",
	"boot_order": "a container boots from its root volume, never from a network or another disk.",
	"cloud_init": "a container is set up by PVE itself: use the attributes hostname, dns, network and ssh_keys instead.",
}

// unsupportedValidator is a validator that rejects every value. The string is the reason.
type unsupportedValidator string

// Description returns the reason.
func (r unsupportedValidator) Description(context.Context) string { return string(r) }

// MarkdownDescription returns the reason.
func (r unsupportedValidator) MarkdownDescription(context.Context) string { return string(r) }

// ValidateString rejects every value.
func (r unsupportedValidator) ValidateString(_ context.Context, req validator.StringRequest, resp *validator.StringResponse) {
	if !req.ConfigValue.IsNull() {
		resp.Diagnostics.AddAttributeError(req.Path, "Containers do not support "+req.Path.String(), string(r))
	}
}
