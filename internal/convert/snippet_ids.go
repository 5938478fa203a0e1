package convert

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// anyFile stands for the name of a file that neither the state nor the configuration shows.
const anyFile = "*"

// keepUntraced leaves those snippets with bpg that a VM's argument may name without referring to them.
func (r *resource) keepUntraced(argument *hclsyntax.Attribute) {
	named := r.filesNamedBy(argument)
	mayBeNamed := func(name string) bool {
		return slices.ContainsFunc(named, func(other string) bool { return name == other || name == anyFile || other == anyFile })
	}
	for file := range r.module.allResources {
		isOther := file.typ == &mapping.SnippetText && !slices.Contains(r.snippets, file)
		if isOther && slices.ContainsFunc(file.fileNames(), mayBeNamed) {
			file.staySnippet(r.address() + " may name its file by an id that is not a reference")
		}
	}
}

// filesNamedBy returns the names of the files in an argument of a VM's initialization block.
func (r *resource) filesNamedBy(argument *hclsyntax.Attribute) []string {
	names := storedFileNames(blocksAt(r.stored(), "initialization", 0), argument.Name)
	for _, id := range r.outlinesOf(argument.Expr) {
		switch name := path.Base(id); {
		case id != "" && !strings.Contains(name, expr.Gap):
			names = append(names, name)
		case id != "" && len(r.stored()) == 0:
			names = append(names, anyFile)
		}
	}
	return names
}

// filesOfUnreadVMs returns the names of the snippets that the state shows in VMs whose blocks were not read.
func (c *config) filesOfUnreadVMs() []string {
	if c.state == nil {
		return nil
	}
	var vms []stateObject
	for m, resources := range c.state.in {
		for _, stored := range slices.Concat(slices.Collect(maps.Values(resources))...) {
			if m != nil && m.byAddress[stored.Type+"."+stored.Name] != nil {
				continue
			}
			for _, each := range stored.Instances {
				vms = append(vms, each.Attributes)
			}
		}
	}
	var names []string
	for argument := range mapping.SeedData {
		names = append(names, storedFileNames(blocksAt(vms, "initialization", 0), argument)...)
	}
	return names
}

// fileNames returns the names of a snippet's files.
func (r *resource) fileNames() []string {
	if names := storedFileNames(r.stored(), "id"); len(names) > 0 {
		return names
	}
	name := textOf(cmp.Or(r.sourceArgument("file_name"), r.sourceArgument("path")))
	return []string{path.Base(cmp.Or(name, anyFile))}
}

func storedFileNames(objects []stateObject, attribute string) []string {
	var names []string
	for _, each := range objects {
		if id, _ := each.get(attribute).Text(); id != "" {
			names = append(names, path.Base(id))
		}
	}
	return names
}
