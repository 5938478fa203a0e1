package seedconfig

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework-validators/mapvalidator"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/schema/validator"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"terraform-provider-proxmox/internal/lazyregexp"
	"terraform-provider-proxmox/internal/seed"
	"terraform-provider-proxmox/internal/tfbase/validators"
)

// Extra holds what an image has beyond cloud-init's files: the values of [AddExtra].
type Extra struct {
	Files          types.Map    `tfsdk:"files"`
	FilesWO        types.Map    `tfsdk:"files_wo"`
	FilesWOVersion types.Int64  `tfsdk:"files_wo_version"`
	Label          types.String `tfsdk:"label"`
}

// AddExtra adds the attributes files, files_wo, files_wo_version and label to a schema.
func AddExtra(attributes map[string]schema.Attribute) {
	attributes["files"] = schema.MapAttribute{
		Optional: true, ElementType: types.StringType, Validators: []validator.Map{fileNames{}},
		MarkdownDescription: fmt.Sprintf("Further text files in the image's root directory, by name, such as `autounattend.xml` or `ks.cfg`. "+
			"A name has at most %d ASCII letters, digits and characters of `._-+$`. An image has at most %d further files, and %d MiB in all. "+
			"A null entry is omitted. The files do not change the instance id.", seed.MaxNameLength, seed.MaxFiles, seed.MaxContent>>20),
	}
	attributes["files_wo"] = schema.MapAttribute{
		Optional: true, WriteOnly: true, ElementType: types.StringType,
		Validators:          []validator.Map{fileNames{beside: "files"}, mapvalidator.AlsoRequires(sibling(version("files_wo")))},
		MarkdownDescription: secretDoc("files") + " The image gets the files of both attributes.",
	}
	addVersion(attributes, "files_wo")
	rule := fmt.Sprintf("1 to %d ASCII letters, digits, hyphens and underscores", seed.MaxLabelLength)
	attributes["label"] = schema.StringAttribute{
		Optional:   true,
		Validators: []validator.String{validators.RegexMatches(lazyregexp.New(fmt.Sprintf(`^[\w-]{1,%d}$`, seed.MaxLabelLength)), "must have "+rule)},
		MarkdownDescription: "The volume label, such as `OEMDRV` for kickstart: " + rule + ". Defaults to `cidata`, by which cloud-init finds a seed. " +
			"With another label, the image has cloud-init's files only if one of their attributes is set.",
	}
}

// files returns the entries of files and files_wo by name. The content of an unknown entry is "".
func (e Extra) files() map[string]string {
	files := map[string]string{}
	for _, given := range []types.Map{e.Files, e.FilesWO} {
		for name, content := range given.Elements() {
			if isSet(content) {
				files[name] = text(content)
			}
		}
	}
	return files
}

// HasOtherLabel reports whether the image has a label that cloud-init does not look for.
func (m Model) HasOtherLabel() bool { return !seed.IsLabel(m.Extra.Label.ValueString()) }

// fileNames validates the keys of a map of files. If beside names a second such attribute, the keys of both are
// validated together.
type fileNames struct{ beside string }

func (fileNames) Description(context.Context) string { return "keys must be file names" }

func (v fileNames) MarkdownDescription(ctx context.Context) string { return v.Description(ctx) }

func (v fileNames) ValidateMap(ctx context.Context, req validator.MapRequest, resp *validator.MapResponse) {
	namesIn := func(files types.Map) []string { return slices.Collect(maps.Keys(Extra{Files: files}.files())) }
	names := namesIn(req.ConfigValue)
	if v.beside != "" && len(names) > 0 {
		var others types.Map
		resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root(v.beside), &others)...)
		if seed.CheckFileNames(namesIn(others)) == nil { // Otherwise the other attribute's own validator reports the error.
			names = append(names, namesIn(others)...)
		}
	}
	if err := seed.CheckFileNames(names); err != nil {
		resp.Diagnostics.AddAttributeError(req.Path, "Invalid files for the image", fmt.Sprintf("%s: %v.", req.Path, err))
	}
}
