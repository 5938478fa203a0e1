package image

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/proxmox"
	"terraform-provider-proxmox/internal/proxmox/codec"
	"terraform-provider-proxmox/internal/resources/image/download"
	"terraform-provider-proxmox/internal/resources/image/imagefile"
	"terraform-provider-proxmox/internal/tfbase"
)

// model is the resource's configuration, plan or state.
type model struct {
	Node               types.String   `tfsdk:"node"`
	Storage            types.String   `tfsdk:"storage"`
	Content            types.String   `tfsdk:"content"`
	FileName           types.String   `tfsdk:"file_name"`
	URL                types.String   `tfsdk:"url"`
	Checksum           types.String   `tfsdk:"checksum"`
	Compression        types.String   `tfsdk:"compression"`
	VerifyCertificates types.Bool     `tfsdk:"verify_certificates"`
	DownloadBy         types.String   `tfsdk:"download_by"`
	MaxSizeGiB         types.Int64    `tfsdk:"max_size_gib"`
	SourceFile         types.String   `tfsdk:"source_file"`
	Appliance          types.String   `tfsdk:"appliance"`
	OCIReference       types.String   `tfsdk:"oci_reference"`
	Overwrite          types.Bool     `tfsdk:"overwrite"`
	VolumeID           types.String   `tfsdk:"volume_id"`
	SizeBytes          types.Int64    `tfsdk:"size_bytes"`
	SHA256             types.String   `tfsdk:"sha256"`
	CreatedAt          types.String   `tfsdk:"created_at"`
	Timeouts           timeouts.Value `tfsdk:"timeouts"`
}

// defaultMaxSizeGiB limits the size of a file that the provider downloads or unpacks.
const defaultMaxSizeGiB = 64

// Keys of private state.
const (
	// plannedCurrentVolume passes the resource's current volume from the first plan of a replacement to the
	// second. That one plans a new resource, which may have the same file name.
	plannedCurrentVolume tfbase.PlanField[string] = "held"
	// privateLocal describes, for the plan, the local file that the volume was uploaded from or compared with.
	// The apply writes it, and so does the refresh after a move.
	privateLocal tfbase.PrivateKey[localFile] = "local"
	// privateTask passes the task that wrote a file which could not be listed afterwards from the create to
	// the refresh.
	privateTask tfbase.PrivateKey[codec.UPID] = "task"
)

// file returns the file's current or planned location.
func (m model) file() proxmox.File {
	return proxmox.File{
		Node: m.Node.ValueString(), Storage: m.Storage.ValueString(), Content: m.Content.ValueString(), Name: m.FileName.ValueString(),
	}
}

// plannedVolumeID returns the volume ID of a new file, which is known as soon as its parts are.
func (m model) plannedVolumeID() types.String {
	if m.Storage.IsUnknown() || m.Content.IsUnknown() || m.FileName.IsUnknown() {
		return types.StringUnknown()
	}
	return types.StringValue(m.file().VolID())
}

// plannedDigest returns the SHA-256 of a new file if checksum provides it. For a local file it
// stays unknown, because another resource in the run may rewrite the file.
func (m model) plannedDigest() types.String {
	if digest := m.digest(localFile{}); digest.ValueString() != "" {
		return digest
	}
	return types.StringUnknown()
}

// written returns the volume as it was when it was written.
func (m model) written() proxmox.Volume {
	at, err := time.Parse(time.RFC3339, m.CreatedAt.ValueString())
	if err != nil {
		return proxmox.Volume{VolID: m.VolumeID.ValueString()}
	}
	return proxmox.Volume{VolID: m.VolumeID.ValueString(), Size: codec.Int(m.SizeBytes.ValueInt64()), CTime: codec.Int(at.Unix())}
}

// wasListed reports whether the file's size and creation time are known. They are not if it could not
// be listed after its creation.
func (m model) wasListed() bool { return m.CreatedAt.ValueString() != "" }

// setListed copies the size and creation time from the storage's listing.
func (m *model) setListed(found proxmox.Volume) {
	m.SizeBytes, m.CreatedAt = types.Int64Value(int64(found.Size)), types.StringValue(found.Written())
}

// hasSource reports whether a source is configured.
func (m model) hasSource() bool {
	return !m.URL.IsNull() || !m.SourceFile.IsNull() || !m.Appliance.IsNull() || !m.OCIReference.IsNull()
}

// isStaged reports whether the provider downloads or unpacks the file, and then uploads it. A node
// only unpacks ISO images that it downloaded, and never xz or an archive.
func (m model) isStaged() bool {
	if m.Compression.IsNull() {
		return m.DownloadBy.ValueString() == "provider"
	}
	nodeCanUnpack := m.SourceFile.IsNull() && m.Content.ValueString() == "iso" &&
		!slices.Contains([]string{"xz", "zip", "tar"}, m.Compression.ValueString())
	return m.DownloadBy.ValueString() == "provider" || !nodeCanUnpack
}

// origin returns the source that the provider reads itself.
func (m model) origin(ctx context.Context) imagefile.Source {
	log := func(line string) { tfbase.LogInfo(ctx, m.originName()+": "+codec.HideURLSecrets(line)) }
	limit := cmp.Or(m.MaxSizeGiB.ValueInt64(), defaultMaxSizeGiB) << 30
	if !m.isStaged() {
		limit = math.MaxInt64 // A file that is only uploaded has no limit.
	}
	return imagefile.Source{
		Path:        m.SourceFile.ValueString(),
		Download:    download.Request{URL: m.URL.ValueString(), Insecure: m.download().Insecure, Log: log},
		Compression: imagefile.Format(m.Compression.ValueString()),
		KeepsTar:    strings.HasSuffix(m.FileName.ValueString(), ".ova"),
		MaxBytes:    limit,
		Checksum:    m.checksum(),
		Progress:    func(bytes int64) { log(fmt.Sprintf("prepared %d MiB for the upload", bytes>>20)) },
	}
}

// originName returns source_file or url, for messages.
func (m model) originName() string {
	return m.SourceFile.ValueString() + codec.HideURLSecrets(m.URL.ValueString())
}

// capability returns the capability required to create the file.
func (m model) capability() string {
	if !m.OCIReference.IsNull() {
		return "image.oci"
	}
	mayBeStaged := m.isStaged() || m.DownloadBy.IsUnknown() || m.Compression.IsUnknown()
	if m.URL.IsNull() || mayBeStaged {
		return "image"
	}
	return "image.url"
}

// sourceName returns the file name of the source. It is unknown or null if the source is.
func (m model) sourceName() types.String {
	switch {
	case !m.Appliance.IsNull():
		return m.Appliance
	case !m.OCIReference.IsNull():
		return ociName(m.OCIReference)
	case m.SourceFile.IsUnknown(), m.URL.IsUnknown():
		return types.StringUnknown()
	case !m.SourceFile.IsNull():
		// A state that was written on Windows is also read elsewhere.
		return types.StringValue(path.Base(strings.ReplaceAll(m.SourceFile.ValueString(), `\`, "/")))
	case m.URL.IsNull():
		return types.StringNull()
	}
	from, err := url.Parse(m.URL.ValueString())
	if err != nil {
		return types.StringNull()
	}
	return types.StringValue(path.Base(from.Path))
}

// source returns the file's source. For a local file, local supplies the size and digest.
func (m model) source(ctx context.Context, local localFile) proxmox.Source {
	switch {
	case !m.Appliance.IsNull():
		return proxmox.Appliance{}
	case !m.OCIReference.IsNull():
		return proxmox.OCIImage{Reference: m.OCIReference.ValueString()}
	case !m.SourceFile.IsNull():
		return proxmox.LocalFile{Size: local.Size, SHA256: local.SHA256, Open: func() io.Reader {
			return &upload{ctx: ctx, path: m.SourceFile.ValueString(), size: local.Size}
		}}
	}
	return m.download()
}

// download returns the source of a file with a URL, and is empty for any other file.
func (m model) download() proxmox.Download {
	checksum := m.checksum()
	return proxmox.Download{
		URL: m.URL.ValueString(), Algorithm: checksum.Algorithm, Checksum: checksum.Value, Compression: m.Compression.ValueString(),
		Insecure: !m.VerifyCertificates.IsNull() && !m.VerifyCertificates.ValueBool(),
	}
}

// digest returns the file's SHA-256, or null if it is not known.
func (m model) digest(local localFile) types.String {
	switch checksum := m.checksum(); {
	case !m.SourceFile.IsNull():
		return types.StringValue(local.SHA256)
	case checksum.Algorithm == "sha256" && m.Compression.IsNull():
		return types.StringValue(checksum.Value)
	default:
		return types.StringNull()
	}
}

func (m model) identify(ctx context.Context, identity *tfsdk.ResourceIdentity, diags *diag.Diagnostics) {
	tfbase.SetIdentity(ctx, identity, map[string]attr.Value{"volume_id": m.VolumeID, "node": m.Node}, diags)
}
