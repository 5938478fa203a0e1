package convert

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// findSnippets decides which of bpg's snippets become seeds: those that only VMs use, as cloud-init
// data. A VM has either a seed or snippets, so all of its snippets must qualify.
func (c *config) findSnippets() {
	unused := map[*resource]bool{}
	for res := range c.allResources {
		if !c.KeepSnippets && res.converts() && res.isSnippet() {
			res.typ, res.stays, unused[res] = &mapping.SnippetText, res.whyNoText(), true
		}
	}
	if len(unused) == 0 {
		return
	}
	allowed := map[*hclsyntax.Attribute]bool{}
	for vm := range c.allResources {
		if !vm.data && vm.typ != nil && vm.typ.From == mapping.Template.From {
			vm.findSeedData(flow{module: vm.module}.repeating("each", vm.block.Body), allowed)
		}
	}
	for _, m := range c.modules {
		m.findDescriptions()
	}
	for _, m := range c.modules {
		for _, block := range m.blocks {
			m.followSnippets(block, allowed)
		}
	}
	elsewhere := c.filesOfUnreadVMs()
	for file := range unused {
		if slices.ContainsFunc(file.fileNames(), func(name string) bool { return slices.Contains(elsewhere, name) }) {
			file.staySnippet("the state shows its file in a VM that is not converted")
		}
	}
	for vm := range c.allResources {
		for _, file := range vm.snippets {
			delete(unused, file)
		}
	}
	for file := range unused {
		file.staySnippet("no VM refers to it as cloud-init data")
	}
}

// followSnippets leaves those snippets with bpg that a top-level block needs as files.
func (m *module) followSnippets(block *hclsyntax.Block, allowed map[*hclsyntax.Attribute]bool) {
	top, name := flow{module: m}.repeating("each", block.Body), strings.Join(block.Labels, ".")
	top.visit(block.Body, "", func(in flow, _ string, attribute *hclsyntax.Attribute) {
		isOutput := m.outputs[name].node == block && attribute.Name == "value"
		isArgument := block.Type == "module" && m.calls[name] != nil && m.calls[name].child != nil
		switch {
		case allowed[attribute] || attribute.Name == "depends_on" || attribute.Name == "for_each":
		case isOutput:
			m.followOutput(name)
		case block.Type == "resource" && attribute.Name == "hook_script_file_id":
			for _, each := range in.of(attribute.Expr) {
				if each.snippet != nil { // No other reason matters.
					each.snippet.stays = noUpload + "it is a hook script"
				}
			}
		case isArgument || block.Type == "locals":
			in.of(attribute.Expr) // Its readers decide.
		default:
			in.consume(attribute.Expr)
		}
	})
}

// visit is [visitAttributes] with the iterators that are in scope.
func (f flow) visit(body *hclsyntax.Body, name string, visit func(in flow, block string, attribute *hclsyntax.Attribute)) {
	for _, attribute := range attributesOf(body) {
		if attribute.Name != "iterator" || name == "" {
			visit(f, name, attribute)
		}
	}
	for _, block := range body.Blocks {
		switch {
		case block.Type == "dynamic" && len(block.Labels) == 1:
			f.repeating(iteratorOf(block), block.Body).visit(block.Body, block.Labels[0], visit)
		case block.Type == "content":
			f.visit(block.Body, name, visit)
		default:
			f.visit(block.Body, block.Type, visit)
		}
	}
}

func usedAt(node hclsyntax.Expression) string {
	return fmt.Sprintf("%s:%d uses it for more than the cloud-init data of a VM", node.Range().Filename, node.Range().Start.Line)
}

func (m *module) sharedWithOthers() string {
	return "its id goes through " + filepath.ToSlash(m.dir) + ", which other configurations may call with ids"
}

func (r *resource) isSnippet() bool {
	return r.provider == mapping.BPG && !r.data && r.typ.From == mapping.SnippetText.From && r.hasContent("snippets")
}

func (r *resource) staySnippet(why string) {
	if r.converts() {
		r.stays = noUpload + why
	}
}

const noUpload = "the API cannot upload snippets, and it cannot become a seed: "

// snippetsIn returns the snippets that an expression refers to.
func (m *module) snippetsIn(node hclsyntax.Expression) []*resource {
	var all []*resource
	for _, variable := range node.Variables() {
		if res := m.resourceOf(variable); res != nil && res.typ == &mapping.SnippetText {
			all = append(all, res)
		}
	}
	return all
}

// textSource returns a snippet's text or, if isPath is set, the path of its file.
func (r *resource) textSource() (node hclsyntax.Expression, isPath bool) {
	for _, block := range r.block.Body.Blocks {
		if data := block.Body.Attributes["data"]; block.Type == "source_raw" && data != nil {
			return data.Expr, false
		}
		if path := block.Body.Attributes["path"]; block.Type == "source_file" && path != nil {
			return path.Expr, true
		}
	}
	return nil, false
}

var hasBehaviorOfItsOwn = regexp.MustCompile(`\b(provisioner "|replace_triggered_by|precondition|postcondition)`)

var (
	hashesFile  = regexp.MustCompile(`\bfile(base64)?(md5|sha[0-9]+)?\(`)
	ignoresText = regexp.MustCompile(`\b(all|source_raw|source_file)\b`)
)

// isUploadedOnce reports whether an edit of a snippet's text left its VMs alone with bpg, which
// notices the edit of a file only by a checksum or a name that follows it.
func (r *resource) isUploadedOnce() bool {
	protected, ignored := r.lifecycleArgument("prevent_destroy"), r.lifecycleArgument("ignore_changes")
	if protected != nil && textOf(protected.Expr) != "false" || ignored != nil && ignoresText.MatchString(r.file.source(ignored.Expr.Range())) {
		return true
	}
	_, isPath := r.textSource()
	return isPath && !slices.ContainsFunc([]string{"checksum", "file_name"}, func(name string) bool {
		argument := r.sourceArgument(name)
		return argument != nil && hashesFile.MatchString(r.file.source(argument.Range()))
	})
}

// whyNoText returns why a snippet cannot become a local, or "".
func (r *resource) whyNoText() string {
	text, isPath := r.textSource()
	storage := r.block.Body.Attributes["datastore_id"]
	isComputed := func(variable hcl.Traversal) bool {
		return !slices.Contains([]string{"var", "local", "path", "each", "count"}, variable.RootName())
	}
	switch {
	case text == nil || storage == nil:
		return noUpload + "its source is computed"
	case isPath && (slices.ContainsFunc(text.Variables(), isComputed) || r.block.Body.Attributes["depends_on"] != nil || strings.Contains(r.file.source(text.Range()), "://")):
		return noUpload + "its file may not exist during the plan"
	case slices.ContainsFunc(r.block.Body.Blocks, func(b *hclsyntax.Block) bool {
		return slices.Contains(behaviors, b.Type) && hasBehaviorOfItsOwn.MatchString(r.file.source(b.Range()))
	}):
		return noUpload + "it has a provisioner or lifecycle rules"
	}
	return ""
}

// findSeedData records a VM's snippets, and adds the arguments that may refer to them to allowed.
func (r *resource) findSeedData(top flow, allowed map[*hclsyntax.Attribute]bool) {
	why, hasNetwork, seen := "", false, map[*resource]bool{}
	var untraced []*hclsyntax.Attribute
	r.snippetsOf = map[string][]*resource{}
	top.visit(r.block.Body, "", func(in flow, block string, attribute *hclsyntax.Attribute) {
		if block != "initialization" || mapping.SeedData[attribute.Name] == "" {
			return
		}
		allowed[attribute], hasNetwork = true, hasNetwork || attribute.Name == "network_data_file_id"
		for _, each := range in.of(attribute.Expr) {
			if each.snippet == nil || len(each.path) > 0 {
				why, untraced = r.address()+" has other snippets too", append(untraced, attribute)
			}
			if each.snippet != nil {
				r.snippetsOf[attribute.Name] = append(r.snippetsOf[attribute.Name], each.snippet)
			}
			if each.snippet != nil && !seen[each.snippet] {
				r.snippets, seen[each.snippet] = append(r.snippets, each.snippet), true
			}
		}
	})
	for _, attribute := range slices.Compact(untraced) {
		r.keepUntraced(attribute)
	}
	r.allowTrigger(allowed)
	if r.template {
		why = r.address() + " is a template"
	}
	for _, file := range r.snippets {
		switch {
		case why != "":
		case file.module != r.module && file.block.Body.Attributes["depends_on"] != nil:
			why = "its depends_on cannot move to the module of " + r.address()
		case r.storageOf(file) == nil && (file.constantStorage() == "" || file.constantStorage() != r.snippets[0].constantStorage()):
			why = "the snippets of " + r.address() + " are not known to be on one storage"
		}
	}
	for _, file := range r.snippets {
		if why != "" {
			file.staySnippet(why)
		}
	}
	if len(r.snippets) > 0 {
		r.plain, r.seedHasAddresses = r.typ, !hasNetwork && !ignoresInitialization.MatchString(r.file.source(r.block.Range()))
	}
}

// allowTrigger allows a VM's own snippets in its replace_triggered_by, which the seed makes unnecessary.
func (r *resource) allowTrigger(allowed map[*hclsyntax.Attribute]bool) {
	for _, block := range r.block.Body.Blocks {
		trigger, ignored := block.Body.Attributes["replace_triggered_by"], block.Body.Attributes["ignore_changes"]
		if trigger == nil || ignored != nil && strings.Contains(r.file.source(ignored.SrcRange), "initialization") {
			continue
		}
		allowed[trigger] = !slices.ContainsFunc(r.module.snippetsIn(trigger.Expr), func(file *resource) bool { return !slices.Contains(r.snippets, file) })
	}
}

// withoutSnippets returns the edits of a lifecycle block whose trigger has added, unless that is "", in place of its snippets.
func (s scope) withoutSnippets(edits []edit, trigger *hclsyntax.Attribute, added expr.Expr) []edit {
	var others []expr.Expr
	if added != "" {
		others = append(others, added)
	}
	s.static = true
	for _, each := range expr.Children(trigger.Expr) {
		if len(s.module.snippetsIn(each)) == 0 {
			others = append(others, s.rewrite(each, true))
		}
	}
	edits = slices.DeleteFunc(edits, func(e edit) bool { return trigger.SrcRange.ContainsOffset(e.start) })
	if len(others) == 0 {
		return append(edits, replace(trigger.SrcRange, ""))
	}
	return append(edits, replace(trigger.Expr.Range(), "["+string(expr.Join(others, ", "))+"]"))
}

var ignoresInitialization = regexp.MustCompile(`ignore_changes\s*=\s*(all|\[(?s:.*)initialization(\[0\])?(\.ip_config|\["ip_config|"?\s*[,\]#]))`)

// storageOf returns a snippet's storage, if it means the same in a VM's block, and otherwise nil.
func (r *resource) storageOf(file *resource) hclsyntax.Expression {
	storage := file.block.Body.Attributes["datastore_id"]
	if storage == nil || file.module != r.module || usesInstance(storage.Expr) && file.repetitionText() != r.repetitionText() {
		return nil
	}
	return storage.Expr
}

// constantStorage returns the one storage that a snippet has today, or "".
func (r *resource) constantStorage() expr.Expr { return r.currentValue("datastore_id") }

// settleSeeds gives each VM the mapping for what has become of its snippets, which stay or go together.
func (c *config) settleSeeds() {
	for changed := true; changed; {
		changed = false
		for vm := range c.allResources {
			if len(vm.snippets) == 0 {
				continue
			}
			vm.seeded = mapping.Seeded(vm.seedHasAddresses, vm.seedIsOptional)
			if vm.typ = vm.seeded; vm.converts() && !slices.ContainsFunc(vm.snippets, func(file *resource) bool { return !file.converts() }) {
				continue
			}
			vm.typ = vm.plain
			for _, file := range vm.snippets {
				changed = changed || file.converts()
				file.staySnippet(vm.address() + ", or another of its snippets, stays")
			}
		}
	}
}

// snippetNamed returns the snippet that has become a local, or nil.
func (m *module) snippetNamed(local string) *resource {
	if _, declared := m.locals[local]; declared {
		return nil
	}
	for _, res := range m.resources {
		if res.typ == &mapping.SnippetText && res.converts() && res.name == local {
			return res
		}
	}
	return nil
}

func (r *resource) hasSeed() bool { return r.seeded != nil && r.typ == r.seeded }

// convertSnippet returns a local with a snippet's text, or with those of its instances.
func (s scope) convertSnippet(res *resource) string {
	source, isPath := res.textSource()
	all := s.instancesOf(res)
	text := all.scope.text(source)
	if isPath {
		text = expr.Call("file", text)
	}
	s.report.note(res.block.DefRange(), "local."+res.name+" has the snippet's text, for the seed of new VMs. VMs that exist go on using the file, so leave it on its storage")
	if dependencies := res.block.Body.Attributes["depends_on"]; dependencies != nil {
		s.report.note(dependencies.SrcRange, "depends_on has moved to the snippet's VMs: add it to anything else that depends on the snippet")
	}
	if protected := res.lifecycleArgument("prevent_destroy"); protected != nil && textOf(protected.Expr) != "false" {
		s.report.add(protected.SrcRange, Differs, "prevent_destroy is dropped, since a local cannot have it: set it on the VMs if it is to stop a destroy")
	}
	s.handOver(res)
	at := res.block.Range()
	comments := slices.Concat(s.file.commentsBetween(at.Start.Byte, source.Range().Start.Byte), s.file.commentsBetween(source.Range().End.Byte, at.End.Byte))
	return expr.Format(s.finishText("locals", []string{commented(comments, res.name+" = "+string(all.collect(text))), s.standInOf(res)}, nil), nil)
}
