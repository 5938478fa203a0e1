package image

import (
	"context"

	"github.com/hashicorp/terraform-plugin-framework/path"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/resources/image/download"
)

// rejectMissingURL fails the plan of a replacement whose server reports that it does not have the new file. The apply
// would find that out only after it has deleted the old one. Any other failure proves nothing about the apply.
func (d *draft) rejectMissingURL(ctx context.Context, client *proxmox.Client) {
	m := d.plan
	knowsDownload := m.URL.ValueString() != "" && !m.DownloadBy.IsUnknown() && !m.Compression.IsUnknown()
	wasRead := d.format != ""
	if d.replacedVolume == "" || !knowsDownload || wasRead || d.diags.HasError() {
		return
	}
	remedy := "Correct the URL. If this run publishes the file, first apply that with -target."
	if m.isStaged() {
		if _, err := glance(ctx, m.origin(ctx)); !download.IsMissing(err) {
			return
		}
	} else {
		ctx, cancel := context.WithTimeout(ctx, glanceTimeout)
		defer cancel()
		if _, err := client.Storage.DownloadSize(ctx, d.through, m.download()); !apierrors.IsURLMissing(err) {
			return
		}
		remedy += ` The node asks with a HEAD request: if the server has the file only for GET, set download_by = "provider".`
	}
	d.diags.AddAttributeError(path.Root("url"), "Cannot replace the image "+d.replacedVolume+": its new URL has no file",
		"The server reports that "+m.originName()+" does not exist, so the old image is kept. "+remedy)
}
