package proxmox

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"terraform-provider-proxmox/internal/proxmox/apierrors"
	"terraform-provider-proxmox/internal/proxmox/codec"
)

// pullTask is the type of the task that pulls an OCI image. Its ID is the file's name, and its log
// names no path.
const pullTask = "ociregistrypull"

// OCIImage is an image that the node pulls from an OCI registry, from PVE 9.1 on. The file is a
// container template whose name ends in ".tar".
type OCIImage struct {
	// Reference has a tag, such as "docker.io/library/nginx:1.29".
	Reference string
}

func (OCIImage) task(to File) (kind, node string) { return pullTask, to.Node }

func (i OCIImage) begin(ctx context.Context, s *StorageService, to File) (codec.UPID, error) {
	params := url.Values{"reference": {i.Reference}, "filename": {strings.TrimSuffix(to.Name, ".tar")}} // PVE appends the extension.
	upid, err := s.c.startTask(ctx, http.MethodPost, at("nodes", to.Node, "storage", to.Storage, "oci-registry-pull"), params)
	if apierrors.IsFileTaken(err) {
		err = &FileExistsError{File: to}
	}
	return upid, err
}

// DownloadSize has a node ask the server for the size of a download, in bytes. It is 0 if the server
// does not report one. It needs the same privilege on the node as the download.
func (s *StorageService) DownloadSize(ctx context.Context, node string, d Download) (int64, error) {
	params := url.Values{"url": {d.URL}}
	if d.Insecure {
		params.Set("verify-certificates", "0")
	}
	var metadata struct {
		Size codec.Int `json:"size"`
	}
	err := s.c.get(ctx, at("nodes", node, "query-url-metadata"), params, &metadata)
	return int64(metadata.Size), err
}
