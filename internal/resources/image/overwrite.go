package image

import (
	"context"
	"errors"

	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/tfbase"
	"terraform-provider-proxmox/internal/tfbase/explain"
)

// privateURLSizes contains the sizes of a download's URL. The create and the refresh write it for the
// plan.
const privateURLSizes tfbase.PrivateKey[urlSizes] = "url_sizes"

// urlSizes are the sizes that the server reported for url, in bytes; 0 is unknown. Only a refresh asks
// for the latest one, so that a saved plan is applied as it was shown.
type urlSizes struct {
	Downloaded int64 `json:"downloaded"`
	Latest     int64 `json:"latest"`
}

func (s urlSizes) changed() bool {
	return s.Downloaded != 0 && s.Latest != 0 && s.Downloaded != s.Latest
}

// followsURL reports whether a new file at url replaces this one. A checksum accepts only one file.
func (m model) followsURL() bool {
	return m.Overwrite.ValueBool() && m.URL.ValueString() != "" && m.Checksum.IsNull()
}

// urlSize returns the size of the file at url, as seen by whoever downloads it.
func (m model) urlSize(ctx context.Context, client *proxmox.Client) (size int64, err error) {
	if m.isStaged() {
		size, err = m.origin(ctx).Download.Size(ctx)
	} else {
		size, err = client.Storage.DownloadSize(ctx, client.View.NodeWith(ctx, m.Node.ValueString(), m.Storage.ValueString()), m.download())
	}
	if err == nil && size <= 0 {
		return 0, errors.New("the server reports no Content-Length")
	}
	return size, err
}

// refreshURLSize records the size of the file at url, for the plan.
func refreshURLSize(ctx context.Context, client *proxmox.Client, state model, resp *resource.ReadResponse) {
	if !state.followsURL() {
		return
	}
	sizes := privateURLSizes.Get(ctx, resp.Private, &resp.Diagnostics)
	latest, err := state.urlSize(ctx, client)
	explain.AddWarningAs(&resp.Diagnostics, "Cannot check whether an image's URL has a new file", "read the size of "+state.originName()+"; the image is kept", err)
	sizes.Latest = latest
	switch {
	case sizes.Downloaded != 0:
	case state.Compression.IsNull():
		sizes.Downloaded = state.SizeBytes.ValueInt64()
	default:
		sizes.Downloaded = latest // The stored file is unpacked.
	}
	privateURLSizes.Set(ctx, resp.Private, sizes, &resp.Diagnostics)
}
