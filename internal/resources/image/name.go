package image

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/resources/image/imagefile"
)

// extensions maps each content type to the extensions that PVE accepts, and their list for messages.
var extensions = map[string]struct {
	form *lazyregexp.Regexp
	are  string
}{
	"import": {lazyregexp.New(`\.(ova|qcow2|raw|vmdk)$`), ".qcow2, .raw, .vmdk or .ova"},
	"iso":    {lazyregexp.New(`\.(?i:iso|img)$`), ".iso or .img"},
	"vztmpl": {lazyregexp.New(`\.(?i:tar|tar\.(gz|xz|zst|bz2))$`), ".tar.gz, .tar.xz, .tar.zst, .tar.bz2 or .tar"},
}

// planName plans the file's name, which defaults to that of its source.
func (d *draft) planName(ctx context.Context, r *Resource) {
	switch {
	case !d.config.FileName.IsNull():
		d.plan.FileName = d.config.FileName
	case d.config.wantsNewestAppliance():
		d.plan.FileName = d.applianceFile(ctx, r)
	default:
		d.plan.FileName = d.defaultName(ctx)
	}
	if d.plan.FileName.IsNull() {
		d.plan.FileName = d.state.FileName
	}
	if d.creates && !d.config.hasSource() {
		d.diags.AddError("No source is configured", "Set url, source_file, appliance or oci_reference. To manage a file that is already on the storage, import it.")
		return
	}
	if d.checkCompression() && d.checkOCI() {
		d.checkName()
	}
}

// defaultName returns the source's name without the extensions of its compression and archive. A disk
// image gets the extension of its format if it is named .img, or comes from an archive.
func (d *draft) defaultName(ctx context.Context) types.String {
	source := d.config.sourceName()
	name, content := source.ValueString(), d.config.Content.ValueString()
	stem, archive := imagefile.TrimPacking(name)
	switch {
	case name == "":
		return source
	case d.config.Compression.IsUnknown() && stem != name:
		return types.StringUnknown()
	case d.config.Compression.IsNull():
		stem, archive = name, ""
	}
	ending := filepath.Ext(stem)
	bare, lower := strings.TrimSuffix(stem, ending), strings.ToLower(ending)
	dependsOnContent := archive != "" || lower == ".img" || lower != ending
	switch {
	case d.config.Content.IsUnknown() && dependsOnContent:
		return types.StringUnknown()
	case content == "iso" && archive != "" && !extensions[content].form.MatchString(stem):
		return types.StringValue(stem + ".iso")
	case content != "import":
		return types.StringValue(stem)
	case extensions[content].form.MatchString(lower):
		return types.StringValue(bare + lower)
	case lower != ".img" && archive != "":
		return d.nameByFormat(ctx, stem)
	case lower == ".img":
		return d.nameByFormat(ctx, bare)
	}
	return types.StringValue(stem)
}

// nameByFormat adds the extension of the image's format to a name.
func (d *draft) nameByFormat(ctx context.Context, stem string) types.String {
	switch prior := d.state.FileName.ValueString(); {
	case d.config.DownloadBy.IsUnknown():
		return types.StringUnknown()
	case !d.creates && strings.TrimSuffix(prior, filepath.Ext(prior)) == stem:
		return d.state.FileName
	case d.config.SourceFile.IsNull() && !d.config.isStaged() && !d.config.Compression.IsUnknown():
		// Only the node may reach the server. Most cloud images are qcow2, and PVE rejects another format under that name,
		// whereas it would accept anything as a raw disk.
		return types.StringValue(stem + ".qcow2")
	case !d.creates:
		return types.StringUnknown() // The file is replaced, and then planned again as a new one.
	case !d.config.isReadable(), d.config.Compression.ValueString() == "lzo":
		return types.StringUnknown()
	}
	var err error
	d.format, err = d.config.inspect(ctx)
	_, unread := errors.AsType[*imagefile.ReadError](err)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case unread:
		d.diags.AddError("Cannot read the format of "+d.config.originName(), err.Error()+".\n\nSet a file_name that ends in .qcow2 or .raw, so that the "+
			"plan does not need to read the file.")
	case err != nil:
		d.diags.AddAttributeError(d.config.sourceAttribute(), "Cannot read "+d.config.originName(), err.Error()+".")
	case d.format == imagefile.QCOW2, d.format == imagefile.VMDK:
		return types.StringValue(stem + "." + string(d.format))
	case d.format == imagefile.Tar:
		return types.StringValue(stem + ".ova")
	default:
		return types.StringValue(stem + ".raw") // The check of the format rejects all but a raw disk.
	}
	return types.StringUnknown()
}

// checkCompression rejects a compression that the node or the provider, whichever fetches the file,
// cannot unpack.
func (d *draft) checkCompression() bool {
	c, problem := d.config, ""
	switch compression := c.Compression.ValueString(); {
	case compression == "" || c.Content.IsUnknown():
	case c.URL.IsNull() && c.SourceFile.IsNull():
		problem = "compression requires url or source_file."
	case c.Content.ValueString() == "vztmpl":
		problem = "Container templates stay compressed on the storage: omit compression."
	case compression == "lzo" && c.isStaged():
		problem = "Only the node unpacks lzo, and only an ISO image that it downloads. Use gz, xz, zst, bz2, zip or tar."
	case c.DownloadBy.ValueString() == "node" && c.isStaged():
		problem = "The node unpacks only ISO images, and does not support xz, zip or tar. Omit download_by, so that the provider downloads and unpacks the file."
	}
	if problem != "" {
		d.diags.AddAttributeError(path.Root("compression"), "Cannot unpack the image", problem)
	}
	return problem == ""
}

// nameForm matches the names that PVE stores unchanged. It replaces other characters with
// underscores.
var nameForm = lazyregexp.New(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

// checkName rejects a name that PVE would reject or change.
func (d *draft) checkName() {
	name, content := d.plan.FileName, d.plan.Content
	renamesAppliance := !d.config.FileName.IsNull() && !d.config.FileName.Equal(d.config.Appliance)
	switch {
	case name.IsUnknown() || content.IsUnknown():
	case !d.config.Appliance.IsNull() && (content.ValueString() != "vztmpl" || renamesAppliance):
		d.diags.AddAttributeError(path.Root("appliance"), "Invalid content or file_name for an appliance",
			"An appliance is a container template with a fixed name: set content to vztmpl, and omit file_name.")
	case !d.creates && name.Equal(d.state.FileName): // A file that was copied to the node can have any name.
	case !nameForm.MatchString(name.ValueString()):
		d.diags.AddAttributeError(path.Root("file_name"), fmt.Sprintf("%q is not a valid file name", name.ValueString()),
			"Set file_name, which defaults to the name of the source, to a name of letters, digits, underscores, dots and hyphens.")
	case !extensions[content.ValueString()].form.MatchString(name.ValueString()):
		d.diags.AddAttributeError(path.Root("file_name"), fmt.Sprintf("%s is not a valid file name for the content %s", name.ValueString(), content.ValueString()),
			"Files of content type "+content.ValueString()+" end in "+extensions[content.ValueString()].are+". "+d.plan.nameAdvice())
	}
}

// nameAdvice returns the remedy for a name whose extension PVE does not accept.
func (m model) nameAdvice() string {
	name, content := m.FileName.ValueString(), m.Content.ValueString()
	format := imagefile.Named(name)
	if format == "" && !m.URL.IsNull() {
		format = m.formatByURL()
	}
	switch {
	case format.IsPacked() && content != "vztmpl" && !m.Compression.IsNull():
		return "The file is stored unpacked: omit the extension of its compression from file_name."
	case format.IsStream() && content != "vztmpl", format == imagefile.Zip && content != "vztmpl":
		return fmt.Sprintf("To unpack the file, set compression = %q, and give file_name, if it is set, the extension of the unpacked image.", format)
	case format == imagefile.Raw && content == "import", content == "import" && strings.Contains(m.sourceName().ValueString(), ".raw"):
		return "The source is a raw image: set file_name to a name that ends in .raw."
	case format != "":
		return fmt.Sprintf("According to its extension, it is %s: %s.", format.Phrase(), m.remedy(format))
	case content == "import" && strings.EqualFold(filepath.Ext(name), ".img"):
		return "A cloud image that ends in .img is usually a qcow2 (check with `qemu-img info`): set file_name to the name with .qcow2 instead of .img."
	}
	return "Set file_name to a name with the extension of the file's format."
}
