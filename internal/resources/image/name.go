package image

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// extensions maps each content type to the extensions that PVE accepts, and their list for messages.
var extensions = map[string]struct {
	form *regexp.Regexp
	are  string
}{
	"import": {regexp.MustCompile(`\.(ova|qcow2|raw|vmdk)$`), ".qcow2, .raw, .vmdk or .ova"},
	"iso":    {regexp.MustCompile(`\.(?i:iso|img)$`), ".iso or .img"},
	"vztmpl": {regexp.MustCompile(`\.(?i:tar|tar\.(gz|xz|zst|bz2))$`), ".tar.gz, .tar.xz, .tar.zst, .tar.bz2 or .tar"},
}

var compressedExtension = regexp.MustCompile(`\.(gz|xz|zst|bz2|lzo)$`)

// planName plans the file's name, which defaults to that of its source.
func (d *draft) planName(ctx context.Context) {
	if d.plan.FileName = d.config.FileName; d.config.FileName.IsNull() {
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

// defaultName returns the source's name without its compression extension. A disk image named .img
// that the provider uploads gets the extension of its format.
func (d *draft) defaultName(ctx context.Context) types.String {
	source := d.config.sourceName()
	name := source.ValueString()
	if compressedExtension.MatchString(name) && d.config.Compression.IsUnknown() {
		return types.StringUnknown()
	}
	if name == "" {
		return source
	}
	if !d.config.Compression.IsNull() {
		name = compressedExtension.ReplaceAllString(name, "")
	}
	stem, isImg := strings.CutSuffix(name, ".img")
	switch held := d.state.FileName.ValueString(); {
	case !isImg, d.config.Content.ValueString() != "import" && !d.config.Content.IsUnknown():
		return types.StringValue(name)
	case d.config.Content.IsUnknown(), d.config.DownloadBy.IsUnknown():
		return types.StringUnknown()
	case d.config.SourceFile.IsNull() && !d.config.isStaged():
		return types.StringValue(name)
	case d.creates:
		return d.nameByFormat(ctx, stem)
	case strings.TrimSuffix(held, filepath.Ext(held)) == stem:
		return d.state.FileName
	}
	return types.StringUnknown() // The file is replaced, and then planned again as a new one.
}

func (d *draft) nameByFormat(ctx context.Context, stem string) types.String {
	if d.config.VerifyCertificates.IsUnknown() || d.config.MaxSizeGiB.IsUnknown() || d.config.Compression.IsUnknown() || d.config.Compression.ValueString() == "lzo" {
		return types.StringUnknown()
	}
	head, err := d.config.origin().head(ctx)
	if err == nil {
		return types.StringValue(stem + formatOf(head))
	}
	if !errors.Is(err, fs.ErrNotExist) {
		d.diags.AddError("Cannot read the format of "+d.config.origin().String(), err.Error()+".\n\nSet a file_name that ends in .qcow2 or .raw, so that the "+
			"plan does not need to read the file.")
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
		problem = "Only the node unpacks lzo, and only an ISO image that it downloads. Use gz, xz, zst or bz2."
	case c.DownloadBy.ValueString() == "node" && c.isStaged():
		problem = "The node unpacks only ISO images, and does not support xz. Omit download_by, so that the provider downloads and unpacks the file."
	}
	if problem != "" {
		d.diags.AddAttributeError(path.Root("compression"), "Cannot unpack the image", problem)
	}
	return problem == ""
}

// checkName rejects a name that PVE would reject or change.
func (d *draft) checkName() {
	name, content := d.plan.FileName, d.plan.Content
	switch {
	case name.IsUnknown() || content.IsUnknown():
	case !d.config.Appliance.IsNull() && (content.ValueString() != "vztmpl" || !d.config.FileName.IsNull() && !d.config.FileName.Equal(d.config.Appliance)):
		d.diags.AddAttributeError(path.Root("appliance"), "Invalid content or file_name for an appliance",
			"An appliance is a container template with a fixed name: set content to vztmpl, and omit file_name.")
	case !nameForm.MatchString(name.ValueString()):
		d.diags.AddAttributeError(path.Root("file_name"), fmt.Sprintf("%q is not a valid file name", name.ValueString()),
			"The name was derived from the source. Set file_name to a name of letters, digits, underscores, dots and hyphens.")
	case !extensions[content.ValueString()].form.MatchString(name.ValueString()):
		detail := "Files of content type " + content.ValueString() + " end in " + extensions[content.ValueString()].are + "."
		switch packed := compressedExtension.FindStringSubmatch(name.ValueString()); {
		case packed != nil && content.ValueString() != "vztmpl":
			detail += fmt.Sprintf(" To unpack the file, set compression = %q, and omit that extension from file_name.", packed[1])
		case content.ValueString() == "import" && strings.Contains(d.config.sourceName().ValueString(), ".raw"):
			detail += " The source is a raw image: set file_name to a name that ends in .raw."
		case content.ValueString() == "import":
			detail += " A cloud image that ends in .img is usually a qcow2 (check with `qemu-img info`): set file_name to the name with .qcow2 instead of .img."
		default:
			detail += " Set file_name."
		}
		d.diags.AddAttributeError(path.Root("file_name"), fmt.Sprintf("%s is not a valid file name for the content %s", name.ValueString(), content.ValueString()), detail)
	}
}
