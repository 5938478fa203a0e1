package convert

import (
	"fmt"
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
	for _, m := range c.modules {
		for _, block := range m.blocks {
			m.followSnippets(block)
		}
	}
	for vm := range c.allResources {
		for _, file := range vm.snippets {
			delete(unused, file)
		}
	}
	for file := range unused {
		file.staySnippet("no VM has it as cloud-init data")
	}
}

// followSnippets leaves those snippets with bpg that a top-level block needs as files.
func (m *module) followSnippets(block *hclsyntax.Block) {
	top, name := flow{module: m}.repeating("each", block.Body), strings.Join(block.Labels, ".")
	allowed := map[*hclsyntax.Attribute]bool{}
	if vm := m.byAddress[name]; vm != nil && vm.block == block && vm.typ != nil && vm.typ.From == mapping.Template.From {
		vm.findSeedData(top, allowed)
	}
	top.visit(block.Body, "", func(in flow, _ string, attribute *hclsyntax.Attribute) {
		isOutput := block.Type == "output" && attribute.Name == "value" && !m.isRoot()
		isArgument := block.Type == "module" && m.calls[name] != nil && m.calls[name].child != nil
		switch {
		case allowed[attribute] || attribute.Name == "depends_on" || attribute.Name == "for_each":
		case isOutput && m.isOutside():
			in.of(attribute.Expr).stay(m.sharedWithOthers())
		case isOutput || isArgument || block.Type == "locals":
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
	return "its id goes through " + m.dir + ", which other configurations may call with ids; a copy below the root module would be converted"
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

var hasBehaviorOfItsOwn = regexp.MustCompile(`\b(provisioner "|ignore_changes|replace_triggered_by|prevent_destroy|precondition|postcondition)`)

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
	top.visit(r.block.Body, "", func(in flow, block string, attribute *hclsyntax.Attribute) {
		if block != "initialization" || mapping.SeedData[attribute.Name] == "" {
			return
		}
		allowed[attribute], hasNetwork = true, hasNetwork || attribute.Name == "network_data_file_id"
		for _, each := range in.of(attribute.Expr) {
			if each.snippet == nil || len(each.path) > 0 {
				why = r.address() + " has other snippets too"
			}
			if each.snippet != nil && !seen[each.snippet] {
				r.snippets, seen[each.snippet] = append(r.snippets, each.snippet), true
			}
		}
	})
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
		r.plain, r.seeded = r.typ, mapping.Seeded(!hasNetwork && !ignoresInitialization.MatchString(r.file.source(r.block.Range())))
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

// withoutSnippets returns the edits of a lifecycle block with the snippets removed from its trigger.
func (s scope) withoutSnippets(edits []edit, trigger *hclsyntax.Attribute) []edit {
	if len(s.module.snippetsIn(trigger.Expr)) == 0 {
		return edits
	}
	var others []expr.Expr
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
	kind, repeat := repetitionOf(res.block.Body)
	source, isPath := res.textSource()
	unusedName := func(name string) expr.Expr {
		for regexp.MustCompile(`(^|[^.\w])` + name + `\b`).MatchString(s.file.source(source.Range())) {
			name = "each_" + name
		}
		return expr.Expr(name)
	}
	key, value, index := unusedName("key"), unusedName("value"), unusedName("i")
	inner := s.with("each", binding{pair: true, key: key, value: value, referent: s.names["each"].referent}).with("count", binding{pair: true, key: index, value: index})
	text := inner.text(source)
	if isPath {
		text = expr.Call("file", text)
	}
	switch kind {
	case "count":
		text = "[\nfor " + index + " in range(" + s.text(repeat.Expr) + ") : " + expr.Expr(strings.TrimSuffix(string(text), "\n")) + "\n]"
	case "for_each":
		text = "{\nfor " + key + ", " + value + " in " + s.rewrite(repeat.Expr, true).Branch() + " : " + key + " => " + expr.Expr(strings.TrimSuffix(string(text), "\n")) + "\n}"
	}
	s.report.note(res.block.DefRange(), "the snippet has become local."+res.name+", for the seed of new VMs. VMs that exist go on using the file, so leave it on its storage")
	if dependencies := res.block.Body.Attributes["depends_on"]; dependencies != nil {
		s.report.note(dependencies.SrcRange, "depends_on has moved to the snippet's VMs: add it to anything else that depends on the snippet")
	}
	s.handOver(res)
	at := res.block.Range()
	comments := slices.Concat(s.file.commentsBetween(at.Start.Byte, source.Range().Start.Byte), s.file.commentsBetween(source.Range().End.Byte, at.End.Byte))
	return expr.Format(s.finishText("locals", []string{strings.Join(append(comments, res.name+" = "+string(text)), "\n")}, nil), nil)
}

// finishSeed completes the seed of a VM from the VM's initialization block.
func (t translation) finishSeed(seed *node) {
	res := t.owner
	file := res.snippets[0]
	if storage := res.storageOf(file); storage != nil {
		seed.at(0, "storage").set(t.run.scopeOf(t.module, file.file, file.block, t.report).text(storage), false)
	} else {
		seed.at(0, "storage").set(file.constantStorage(), false)
		t.Note("seed.storage is a constant: the storage that " + file.address() + " has today")
	}
	t.rejectFileIDs()
	t.Note("new VMs get a seed, whose storage must allow the content type iso. As with bpg, a change of the text replaces the VM")
	t.limitToInterfaces(seed)
	// Proxmox VE ignores the settings whose file a snippet replaces, and a seed would not.
	t.keepWithout(seed, "user_data", "user", "ssh_keys", "password_wo", "password_wo_version")
	t.keepWithout(seed, "network_config", "interfaces", "dns")
	if data := seed.find("user_data"); data == nil || t.Fill(`$1 == null`, data.value) != expr.False {
		t.Note("without user data a seed neither upgrades packages nor manages /etc/hosts, and its password expires at the first login")
	}
	if seed.find("meta_data") != nil && seed.find("ssh_keys") != nil {
		t.Manual("a seed cannot have both meta_data and ssh_keys: put the keys into the meta data as public-keys")
	}
	if interfaces := seed.find("interfaces"); interfaces != nil && mayBeStatic.MatchString(string(interfaces.render())) {
		t.addNodeDNS(seed)
	}
}

// rejectFileIDs tells a module's later callers that what took a snippet's id now takes its text.
func (t translation) rejectFileIDs() {
	const advice = "pass the text of the snippet, not its id"
	mayBeInput := func(origin expr.Origin) bool {
		return origin.Input || !origin.Value.IsKnown() && origin.Excludes == nil
	}
	for _, each := range t.body.items {
		if t.module.isRoot() || mapping.SeedData[each.name] == "" || each.value == nil {
			continue
		}
		if text := t.text(each.value); slices.ContainsFunc(t.facts().Of(text.Parse()), mayBeInput) {
			t.own = each
			t.Note("the module's callers now " + advice + ", and a precondition rejects an id")
			t.addPrecondition(t.Fill(`!can(regex("^\\S+:snippets/", $1))`, text), advice)
		}
	}
}

var mayBeStatic = regexp.MustCompile(`address =|vm_ip\(`)

// limitToInterfaces omits a seed's interfaces and DNS settings where it has no interface. It rejects
// an empty map, and has DNS settings only for interfaces.
func (t translation) limitToInterfaces(seed *node) {
	hasAny := t.has("ip_config")
	if hasAny == expr.False && seed.find("dns") != nil {
		t.Note("dns is dropped: without ip_config a seed uses DHCP")
		seed.remove("dns")
	}
	for _, name := range []string{"interfaces", "dns"} {
		if child := seed.find(name); child != nil {
			child.limit(hasAny)
		}
	}
}

// limit makes a node null unless a condition holds.
func (n *node) limit(condition expr.Expr) {
	if condition != expr.True {
		*n = node{value: expr.If(condition, n.render(), expr.Null), position: n.position, comments: n.comments}
	}
}

// keepWithout limits attributes of a seed to the instances that lack some data.
func (t translation) keepWithout(seed *node, data string, names ...string) {
	if seed.find(data) == nil {
		return
	}
	lacks := t.Fill(`$1 == null`, seed.find(data).value)
	if compares := strings.Contains(string(lacks), "= null"); compares && slices.ContainsFunc(t.owner.snippets, (*resource).hasSensitiveText) {
		lacks = expr.Call("nonsensitive", lacks)
	}
	for _, name := range names {
		switch child := seed.find(name); {
		case child == nil:
		case lacks == expr.False:
			t.Note(name + " is dropped: beside the snippet for " + data + " it had no effect")
			seed.remove(name)
		default:
			child.limit(lacks)
		}
	}
}

// addNodeDNS gives static addresses the node's name servers, as Proxmox VE's own drive does.
func (t translation) addNodeDNS(seed *node) {
	res, dns := t.owner, seed.find("dns")
	nodeName := res.block.Body.Attributes["node_name"]
	if dns != nil && (!dns.isLiteral() || dns.find("servers") != nil) || seed.find("network_config") != nil || nodeName == nil {
		if dns == nil || dns.find("servers") == nil || t.Fill(`$1 == null`, dns.find("servers").value) != expr.False {
			t.Note("a seed without dns.servers gets the node's name servers only for static addresses in interfaces")
		}
		return
	}
	if res.nodeSettingsName == "" {
		res.nodeSettingsName = t.module.freeName("data.proxmox_node_settings", res.name)
	}
	t.Note("static addresses get the node's name servers, as before; the token needs Sys.Audit on the node to read them")
	outer := t.run.scopeOf(t.module, res.file, res.block, t.report)
	address, head := "data.proxmox_node_settings."+res.nodeSettingsName, ""
	if kind, _ := repetitionOf(res.block.Body); usesInstance(nodeName.Expr) {
		address, head = address+"["+instanceKeys[kind]+"]", outer.repetition(res)
	}
	t.siblings = append(t.siblings, renderBlock(`data "proxmox_node_settings" "`+res.nodeSettingsName+`"`, res.providerLine()+head+"node = "+string(outer.text(nodeName.Expr))))
	dns = seed.at(last, "dns")
	dns.at(last, "servers").set(expr.Expr(address+".dns.servers"), false)
	dns.at(last, "domain").set(expr.Expr(address+".dns.search_domain"), true)
	dns.limit(t.has("ip_config"))
}
