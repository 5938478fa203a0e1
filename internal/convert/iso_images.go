package convert

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
)

// IsInISO implements [mapping.Source].
func (t translation) IsInISO() bool {
	if t.own == nil {
		return false
	}
	found, body := strings.Contains(string(t.Get("")+expr.Join(t.Examples(), "")), ":iso/"), t.owner.block.Body
	flow{module: t.module}.repeating("each", body).visit(body, "", func(in flow, _ string, attribute *hclsyntax.Attribute) {
		if attribute.SrcRange.Overlaps(t.own.value.Range()) && len(in.trace(t.own.value).filesInISO()) > 0 {
			found = true
		}
	})
	return found || t.wasImportedFromISO()
}

// wasImportedFromISO reports whether the state shows that the disk at hand has an image in iso/ which is not downloaded
// again, such as one of another configuration. An ignored file_id may have another value by now.
func (t translation) wasImportedFromISO() bool {
	if t.ignored.hadIgnored("disk.file_id") {
		return false
	}
	disks := t.atPosition
	if _, isConstant := t.slot.Text(); !isConstant {
		for _, vm := range t.owner.stored() {
			disks = append(disks, vm.blocks("disk")...)
		}
	}
	files := map[expr.Expr]bool{}
	for _, disk := range disks {
		if file := disk.get("file_id"); strings.Contains(string(file), ":iso/") {
			files[file] = true
		}
	}
	if len(files) == 0 {
		return false
	}
	for res := range t.module.allResources {
		if res.diskImage && res.converts() {
			for _, image := range res.stored() {
				delete(files, image.get("id"))
			}
		}
	}
	return len(files) > 0
}

func cargoOfFile(file *resource, inISO bool) cargo {
	if inISO {
		return cargo{{inISO: []*resource{file}}}
	}
	return anythingElse()
}

func (c cargo) filesInISO() []*resource {
	var files []*resource
	for _, each := range c {
		for _, file := range each.inISO {
			if !slices.Contains(files, file) {
				files = append(files, file)
			}
		}
	}
	return files
}

// mayStayInISO reports whether an instance of a resource, which may be nil, may be a file of the content
// type iso after the conversion.
func (r *resource) mayStayInISO() bool {
	if r == nil || r.diskImage && r.converts() {
		return false
	}
	argument := r.block.Body.Attributes["content_type"]
	if stored := r.stored(); argument == nil || len(stored) > 0 && textOf(argument.Expr) == "" {
		return slices.ContainsFunc(stored, func(each stateObject) bool { return each.get("content_type") == expr.String("iso") })
	}
	return slices.ContainsFunc(r.module.facts(r.block.Body).Of(argument.Expr), func(origin expr.Origin) bool {
		if !origin.Value.IsKnown() {
			return !origin.Input || origin.Required
		}
		return !origin.Overridden && origin.Value.RawEquals(cty.StringVal("iso"))
	})
}

var diskImageName = regexp.MustCompile(`\.(img|qcow2|raw)\b`)

// findDiskImages marks the ISO images whose names are those of disk images, and those that a disk
// is created from.
func (c *config) findDiskImages() {
	for res := range c.allResources {
		m, body := res.module, res.block.Body
		flow{module: m}.repeating("each", body).visit(body, "", func(in flow, block string, attribute *hclsyntax.Attribute) {
			switch name := attribute.Name; {
			case name == "url" || name == "file_name" || name == "path":
				if text := res.file.source(attribute.Expr.Range()); diskImageName.MatchString(text) && !strings.Contains(text, ".iso") {
					res.markDiskImage()
				}
			case block == "disk" && name == "file_id" && res.converts():
				for _, variable := range attribute.Expr.Variables() {
					m.resourceOf(variable).markDiskImage()
				}
				// A traced value may also carry the files beside it, so the state must confirm each.
				for _, file := range in.trace(attribute.Expr).filesInISO() {
					if file != nil && !file.module.isOutside() && file.storedFormat() != "" {
						file.markDiskImage()
					}
				}
			}
		})
	}
	for _, m := range c.modules {
		m.cargoes, m.comparisons = nil, nil // They were traced before the marks.
	}
}

// markDiskImage marks a resource, which may be nil, unless its files need different extensions.
func (r *resource) markDiskImage() {
	if r != nil && r.converts() && r.typ.To == "proxmox_image" && constantText(r.block.Body, "content_type") == "iso" {
		r.diskImage = len(r.storedFormats()) <= 1
	}
}

// storedFormats returns the extensions that the files in the state need, with "" for what is no disk image.
func (r *resource) storedFormats() []string {
	var formats []string
	for _, stored := range r.stored() {
		var names strings.Builder
		names.WriteString(string(stored.get("url") + stored.get("file_name")))
		for _, source := range stored.blocks("source_file") {
			names.WriteString(string(source.get("path")))
		}
		switch {
		case strings.Contains(names.String(), ".raw"):
			formats = append(formats, ".raw")
		case diskImageName.MatchString(names.String()):
			formats = append(formats, ".qcow2")
		default:
			formats = append(formats, "")
		}
	}
	slices.Sort(formats)
	return slices.Compact(formats)
}

// storedFormat returns the one extension that all disk images in the state need, or "".
func (r *resource) storedFormat() string {
	if formats := r.storedFormats(); len(formats) == 1 {
		return formats[0]
	}
	return ""
}

// IsRawImage implements [mapping.Source].
func (t translation) IsRawImage() bool { return t.owner != nil && t.owner.storedFormat() == ".raw" }

// reportDownload reports that a disk image is downloaded again. The plan checks its storage.
func (s scope) reportDownload(res *resource) {
	s.report.note(res.block.DefRange(), "the image is downloaded again with the content type import, and the old file stays. If the plan rejects the storage, "+
		"add import to the content of its resource and name that in the image's depends_on, or else allow it under Datacenter > Storage")
}
