package image

import (
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lazyregexp"
)

const (
	registryForm   = `[a-zA-Z\d]([a-zA-Z\d-]*[a-zA-Z\d])?`
	repositoryForm = `[a-z\d]+(([._]|__|-+)[a-z\d]+)*`
)

// referenceForm matches the references that PVE pulls: an optional registry, a repository and a tag.
var referenceForm = lazyregexp.New(`^(` + registryForm + `(\.` + registryForm + `)*(:\d+)?/)?` + repositoryForm + `(/` + repositoryForm + `)*:\w[\w.-]{0,127}$`)

// ociName returns PVE's default file name for a reference: nginx_1.29.tar for library/nginx:1.29.
func ociName(reference types.String) types.String {
	if reference.IsUnknown() {
		return reference
	}
	text := reference.ValueString()
	return types.StringValue(strings.ReplaceAll(text[strings.LastIndex(text, "/")+1:], ":", "_") + ".tar")
}

// checkOCI rejects a content type or a name that an OCI image cannot have.
func (d *draft) checkOCI() bool {
	name, content := d.plan.FileName, d.plan.Content
	mayBeTemplate := content.IsUnknown() || content.ValueString() == "vztmpl"
	mayBeTar := name.IsUnknown() || strings.HasSuffix(name.ValueString(), ".tar")
	if d.config.OCIReference.IsNull() || (mayBeTemplate && mayBeTar) {
		return true
	}
	d.diags.AddAttributeError(path.Root("oci_reference"), "Invalid content or file_name for an OCI image",
		"An OCI image is stored as a container template: set content to vztmpl, and omit file_name or end it in .tar.")
	return false
}
