package image

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"terraform-provider-proxmox/internal/resources/image/imagefile"
	"terraform-provider-proxmox/internal/tfbase"
)

const (
	// privateFormat contains, for the plan, the format of the stored file's first bytes. The create or a
	// refresh writes it. It is "" if reading them failed, and missing if that was not tried.
	privateFormat tfbase.PrivateKey[imagefile.Format] = "format"
	// glanceTimeout limits a read of a URL's first bytes that a plan or a refresh can do without.
	glanceTimeout = 10 * time.Second
	// maxPageSize is the size in bytes above which a stored file is not a web page.
	maxPageSize = 4 << 20

	misleadingEnding = "\n\nIf the ending is misleading, set download_by = \"provider\", which checks the file's first bytes instead."
)

// checkFormat returns an error, with the remedy, unless a file of the format found may be stored
// under the model's name. PVE accepts anything as a raw disk, an ISO image or a container template.
func (m model) checkFormat(found imagefile.Format) error {
	name, content := m.FileName.ValueString(), m.Content.ValueString()
	switch named := imagefile.Named(name); {
	case found == "", found == named:
	case content == "iso" && found == imagefile.Raw:
	case content == "iso" && found.IsDisk() && strings.HasSuffix(strings.ToLower(name), ".img"): // The usual place of cloud images before PVE had import.
	case content == "import" && named == imagefile.Tar && found.IsStream(): // PVE reads an OVA with tar, which decompresses it.
	case content == "vztmpl" && named == imagefile.Tar && found == imagefile.Raw: // The oldest tar format has no magic bytes.
	default:
		return fmt.Errorf("it is %s: %s", found.Phrase(), m.remedy(found))
	}
	return nil
}

// remedy returns what to change so that a file of the format found can be stored.
func (m model) remedy(found imagefile.Format) string {
	content := m.Content.ValueString()
	switch {
	case found == imagefile.LFSPointer:
		return "run `git lfs pull`, or use a URL that leads to the file itself"
	case found == imagefile.Companion:
		return "use the image itself, whose name usually lacks the last extension"
	case found == imagefile.AndroidSparse:
		return "convert it with `simg2img`, and set source_file to the result"
	case !found.IsDisk() && !found.IsPacked():
		return "use the image itself, or a URL that leads straight to it without a login"
	case content == "vztmpl" && found.IsStream():
		return "if it is a container template, set a file_name that ends in .tar." + string(found)
	case content == "vztmpl" && found == imagefile.Tar:
		return "if it is a container template, set a file_name that ends in .tar"
	case content == "vztmpl":
		return "use a tar archive of a root file system or, for a disk image, set content = \"import\""
	case found.IsPacked():
		return m.unpackRemedy(found)
	case found != imagefile.Raw && found != imagefile.QCOW2 && found != imagefile.VMDK:
		return "Proxmox VE imports only qcow2, raw and VMDK files. Convert it with `qemu-img convert -O qcow2`, and set source_file to the result"
	case content == "iso":
		return "set content = \"import\", and a file_name that ends in ." + string(found)
	case found == imagefile.Raw:
		return "if it is a raw disk, set a file_name that ends in .raw"
	}
	return "set a file_name that ends in ." + string(found)
}

func (m model) unpackRemedy(found imagefile.Format) string {
	isDisk := m.Content.ValueString() == "import"
	switch {
	case found == imagefile.Tar && !m.Compression.IsNull() && !m.isStaged():
		return "set download_by = \"provider\", since the node does not extract archives"
	case found == imagefile.Tar && !m.Compression.IsNull() && isDisk:
		return "for an OVA, set a file_name that ends in .ova; otherwise " + imagefile.UnpackYourself
	case !m.Compression.IsNull():
		return "the file is packed twice, so " + imagefile.UnpackYourself
	case found == imagefile.Tar && isDisk:
		return "set compression = \"tar\" to extract its disk or, for an OVA, a file_name that ends in .ova"
	case found.CanUnpack(), found == imagefile.LZO && !isDisk && m.SourceFile.IsNull():
		return fmt.Sprintf("set compression = %q", found)
	}
	return imagefile.UnpackYourself
}

// formatByURL returns the format that the stored file has according to the URL's ending.
func (m model) formatByURL() imagefile.Format {
	name := publishedName(m.URL.ValueString())
	if m.Compression.IsNull() {
		return imagefile.Named(name)
	}
	stem, archive := imagefile.TrimPacking(name)
	if archive == imagefile.Tar && !m.isStaged() {
		return archive
	}
	return imagefile.Named(stem)
}

// publishedName returns the part of a URL that names the file. Download scripts have it before a
// last /download, or in the query.
func publishedName(text string) string {
	from, err := url.Parse(text)
	if err != nil {
		return ""
	}
	name := strings.TrimSuffix(from.Path, "/download")
	if namesImage(name) {
		return name
	}
	query := from.Query()
	for _, key := range slices.Sorted(maps.Keys(query)) {
		if namesImage(query.Get(key)) {
			return query.Get(key)
		}
	}
	return name
}

// namesImage reports whether a name has the ending of an image, which may be packed.
func namesImage(name string) bool {
	format, lower := imagefile.Named(name), strings.ToLower(name)
	isImageFormat := format != "" && format != imagefile.Page && format != imagefile.Companion
	return isImageFormat || strings.HasSuffix(lower, ".img") || strings.HasSuffix(lower, ".iso")
}

// isReadable reports whether the provider reads the source itself, and knows how.
func (m model) isReadable() bool {
	hasUnknownSource := m.SourceFile.IsUnknown() || m.URL.IsUnknown()
	hasUnknownFormat := m.Content.IsUnknown() || m.Compression.IsUnknown()
	hasUnknownOptions := m.VerifyCertificates.IsUnknown() || m.MaxSizeGiB.IsUnknown()
	if hasUnknownSource || hasUnknownFormat || hasUnknownOptions {
		return false
	}
	isDownloadedByProvider := !m.URL.IsNull() && m.isStaged()
	return !m.SourceFile.IsNull() || isDownloadedByProvider
}

// inspect returns the format of the source's first bytes, after unpacking.
func (m model) inspect(ctx context.Context) (imagefile.Format, error) {
	return m.origin(ctx).Inspect(ctx)
}

// glance is like inspect, but gives up on a server at once.
func glance(ctx context.Context, source imagefile.Source) (imagefile.Format, error) {
	if source.Path != "" {
		return source.Inspect(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, glanceTimeout)
	defer cancel()
	source.Download.Attempts = 1
	return source.Inspect(ctx)
}

// unrecordedFormat returns the format of a stored file according to its source, or "". If the file has
// a SHA-256, an earlier release may have uploaded it, and those did not extract tar archives.
func (m model) unrecordedFormat(ctx context.Context) imagefile.Format {
	source := m.origin(ctx)
	source.KeepsTar = source.KeepsTar || m.SHA256.ValueString() != ""
	found, _ := glance(ctx, source)
	return found
}

// sourceAttribute returns the attribute that names a source which the provider can check.
func (m model) sourceAttribute() path.Path {
	if m.SourceFile.IsNull() {
		return path.Root("url")
	}
	return path.Root("source_file")
}

// checkNewFormat rejects a source that is not what the new file's name says. A missing file is only a
// warning, and a server that fails is left to the apply, since another resource of the run may
// provide either. [draft.rejectMissingURL] protects the old file of a replacement.
func (d *draft) checkNewFormat(ctx context.Context) {
	m, found := d.plan, d.format
	if d.diags.HasError() {
		return
	}
	var err error
	if local := m.SourceFile.ValueString(); local != "" {
		err = checkFile(local)
	}
	canReadFormat := m.isReadable() && !m.FileName.IsUnknown()
	if err == nil && found == "" && canReadFormat {
		found, err = glance(ctx, m.origin(ctx))
		d.format = found
	}
	isUploadedAsItIs := !m.SourceFile.IsNull() && m.Compression.IsNull()
	knowsFormat := err == nil && found != ""
	if isUploadedAsItIs && knowsFormat && m.checkFormat(found) == nil {
		err = m.checkLocalDisk(d.diags)
	}
	_, unread := errors.AsType[*imagefile.ReadError](err)
	switch {
	case errors.Is(err, imagefile.ErrNotAtStart), unread && m.SourceFile.IsNull():
	case errors.Is(err, fs.ErrNotExist):
		d.warnMissing()
	case err != nil:
		d.diags.AddAttributeError(m.sourceAttribute(), "Cannot read "+m.originName(), err.Error()+".")
	case m.FileName.IsUnknown(), m.Content.IsUnknown(), m.Compression.IsUnknown(), m.DownloadBy.IsUnknown():
	case found != "":
		d.rejectFormat(m.checkFormat(found), "According to the source's first bytes, %s.")
	case !m.isStaged():
		d.rejectFormat(m.checkFormat(m.formatByURL()), "According to the URL's ending, %s."+misleadingEnding)
	}
}

func (d *draft) rejectFormat(err error, detail string) {
	if err != nil {
		d.diags.AddAttributeError(d.plan.sourceAttribute(), "The image "+d.plan.FileName.ValueString()+" is not what its name says", fmt.Sprintf(detail, err))
	}
}

// warnOfKeptFormat warns of a stored file that is not what its name says. Guests may have been created
// from it, so it is not replaced.
func (d *draft) warnOfKeptFormat(ctx context.Context) {
	m, found, evidence, doubt := d.state, d.format, "its source's first bytes", ""
	if !m.hasSource() { // It was just imported or moved.
		m = d.plan
		m.Content, m.FileName = d.state.Content, d.state.FileName
	}
	switch {
	case found != "":
	case m.Compression.IsUnknown(), m.DownloadBy.IsUnknown():
	case m.SourceFile.IsNull():
		found, evidence = m.formatByURL(), "the URL's ending"
		doubt = misleadingEnding
	case m.isReadable():
		found = m.unrecordedFormat(ctx)
	}
	if err := m.checkFormat(found); err != nil {
		if found == imagefile.Tar && !m.Compression.IsNull() && m.isStaged() {
			err = errors.New("it is a tar archive: to extract its image, run `terraform apply -replace=…` with the address of this resource")
		}
		d.diags.AddAttributeWarning(d.config.sourceAttribute(), "An image is not what its name says",
			fmt.Sprintf("%s is kept, but guests cannot use it. According to %s, %s.\n\nThat replaces the image. Guests that were created from it keep their disks "+
				`unless its volume_id changes and they follow a new source, as with reinstall or replace = "auto".%s`, d.state.VolumeID.ValueString(), evidence, err, doubt))
	}
}

// refreshFormat records the format of a file that the provider downloads, if an earlier release
// uploaded it unchecked or the URL's ending is in doubt. It asks the server only once.
func refreshFormat(ctx context.Context, state model, resp *resource.ReadResponse) {
	_, recorded := privateFormat.Lookup(ctx, resp.Private, &resp.Diagnostics)
	isDownloadedByProvider := !state.URL.IsNull() && state.isStaged()
	if recorded || !isDownloadedByProvider {
		return
	}
	if state.SHA256.IsNull() && state.checkFormat(state.formatByURL()) == nil {
		return
	}
	found := state.unrecordedFormat(ctx)
	isPageInPlaceOfFile := found == imagefile.Page && state.SizeBytes.ValueInt64() > maxPageSize
	if found == imagefile.Empty || isPageInPlaceOfFile {
		found = "" // The URL no longer leads to the file.
	}
	privateFormat.Set(ctx, resp.Private, found, &resp.Diagnostics)
}
