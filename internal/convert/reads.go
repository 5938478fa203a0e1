package convert

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

var (
	firstAttribute = regexp.MustCompile(`\$\.[a-z0-9_]+`)
	readsIP        = regexp.MustCompile(`ipv[46]_address|\$\.addresses.*\.ipv[46]`)
)

// attribute rewrites the path after one instance of a resource, whose new text is base.
func (s scope) attribute(node hclsyntax.Expression, res *resource, base expr.Expr, path []step) expr.Expr {
	text := s.newAttribute(node, res, base, path)
	if s.onRead != nil {
		s.onRead(res, path[0].name, text)
	}
	return text
}

func (s scope) newAttribute(node hclsyntax.Expression, res *resource, base expr.Expr, path []step) expr.Expr {
	if text := s.readByCode(node, res, base, path); text != "" {
		return text
	}
	path = s.interfaceOf(node, res, path)
	argument, copied, used := configured(res.typ.Rows, res.block.Body, path)
	to := copied.To
	if res.hasSeed() && path[0].name == "initialization" { // The seed may lack the argument, and has text in place of an id.
		to = ""
		if argument != nil && mapping.SeedData[argument.Name] != "" {
			argument = nil
		}
	}
	// A list of devices has only some of their attributes, so the argument itself is better.
	read, length := longestRead(res.typ.Reads, path)
	if read.Unordered {
		to = ""
	}
	if length > 0 && (length >= used && !read.Unordered || argument == nil || !s.canInline(res, base, argument)) {
		return s.read(node, res, base, read, path[length:])
	}
	if difference := differentValues[res.typ.To+"."+to]; difference != "" && !s.static {
		s.report.note(node.Range(), to+": "+difference)
	}
	switch {
	case slices.Contains(res.inherited, to) && !s.static:
		return expr.Call("coalesce", base+expr.Expr("."+to), res.typ.Inherits[to]) + s.stepsText(path[used:])
	case to != "" && res.role() != mapping.FirewallPart && res.role() != mapping.GuestPart:
		return s.orUnset(base+expr.Expr("."+to), res, argument, copied) + s.stepsText(path[used:])
	case s.static:
		return base
	case argument != nil && s.canInline(res, base, argument):
		return s.inline(res, argument).Operand() + s.stepsText(path[used:])
	case argument == nil && len(path) == 1 && slices.ContainsFunc(res.typ.Rows, func(r mapping.Row) bool { _, ok := r.Match(path[0].name); return ok && r.Dropped != "" }):
		return expr.Null
	case path[0].name == "id" && res.role() == mapping.FirewallPart && len(path) == 1 && res.block.Body.Attributes["name"] != nil:
		return s.attribute(node, res, base, []step{{name: "name", text: ".name"}})
	}
	s.unreadable(node, res, path[0].name+" of "+res.address()+" has no counterpart, or is null unless it is configured"+rewriteByHand)
	return base + s.stepsText(path)
}

// readByCode rewrites the references that no entry of the mapping can describe, and returns "" for the others.
func (s scope) readByCode(node hclsyntax.Expression, res *resource, base expr.Expr, path []step) expr.Expr {
	switch {
	case s.static || res.data:
		return ""
	case res.held != nil && path[0].name == "disk":
		return s.readHeldDisks(node, res, base, path)
	case res.typ.From == "container":
		return s.readMountedVolume(res, base, path)
	case res.readsHAID(path):
		prefix := map[string]expr.Expr{"proxmox_vm": `"vm:"`, "proxmox_container": `"ct:"`}[res.leader.typ.To]
		return expr.Concat(prefix, base+".vmid")
	}
	return ""
}

// readsHAID reports whether a path is the id of an HA resource that has an instance for each instance of its guest.
func (r *resource) readsHAID(path []step) bool {
	isRepeatedAlike := r.only == expr.True && r.repeats() && r.leader.repeats()
	return r.typ.From == "haresource" && isRepeatedAlike && len(path) == 1 && (path[0].name == "resource_id" || path[0].name == "id")
}

// orUnset makes a reference yield the 0 or "" that the configuration gives an argument, whose attribute is then null.
func (s scope) orUnset(reference expr.Expr, res *resource, argument *hclsyntax.Attribute, row mapping.Row) expr.Expr {
	for _, unset := range row.Unset {
		if value, _ := unset.Const(); !s.static && res.module.facts(res.block.Body).Chance(argument.Expr, value) == expr.Seen {
			return expr.Call("try", expr.Call("coalesce", reference), unset) // The object around the attribute may be null too.
		}
	}
	return reference
}

// differentValues says how attributes differ that keep their names.
var differentValues = map[string]string{
	"proxmox_vm.tags": "it is now a set, which is sorted and has no index", "proxmox_container.tags": "it is now a set, which is sorted and has no index",
	"proxmox_container.description": "it no longer ends in a newline",
}

// read rewrites a reference by an entry of the mapping. rest is the path after it.
func (s scope) read(node hclsyntax.Expression, res *resource, base expr.Expr, read mapping.Read, rest []step) expr.Expr {
	name, _, _ := strings.Cut(read.From, ".")
	form := read.To
	if read.Note != "" {
		s.report.note(node.Range(), name+": "+read.Note)
	}
	if s.static {
		return base + expr.Expr(strings.TrimPrefix(firstAttribute.FindString(string(form)), "$"))
	}
	switch devices, isDevices := strings.CutPrefix(string(form), "for slot, nic in "); {
	case isDevices && s.counted == node && len(rest) == 0:
		form = expr.Form(devices)
	case read.Loopback != "":
		form = s.interfaces(node, res, read, rest)
	case read.Fields != nil:
		form, rest = s.listOf(node, res, read, rest)
	case read.Fails && s.hasFallback:
		form = "coalesce(" + form + ")" // It fails for null.
	}
	if !res.addressesRead && res.role() == mapping.Guest && readsIP.MatchString(string(form)) {
		res.addressesRead, s.run.again = true, true
	}
	text := form.Fill(expr.Facts{}, func(placeholder string) expr.Expr {
		switch argument := res.argumentAt(placeholder); {
		case placeholder == "":
			return base
		case placeholder == "has_agent":
			return res.hasAgent(base)
		case argument != nil && s.canInline(res, base, argument):
			return s.inline(res, argument)
		case argument == nil && read.Optional:
			return expr.Null
		}
		s.unreadable(node, res, name+" of "+res.address()+" depends on its "+placeholder+rewriteByHand)
		return expr.Null
	})
	return text.Operand() + s.stepsText(rest)
}

// hasAgent returns the condition that the agent of a VM's instance is enabled.
func (r *resource) hasAgent(base expr.Expr) expr.Expr {
	for _, block := range r.block.Body.Blocks {
		if enabled := constantText(block.Body, "enabled"); block.Type == "agent" && (enabled == "true" || enabled == "false") {
			return expr.Expr(enabled)
		}
	}
	if r.inheritsAgent() {
		return expr.True
	}
	if !strings.Contains(r.file.source(r.block.Range()), "agent") {
		return expr.False
	}
	return "try(" + base + ".agent.enabled, null) == true"
}

// interfaceOf handles an index into bpg's lists of interfaces that is beyond the VM's network
// devices. It counts interfaces inside the guest, which this provider does not report.
func (s scope) interfaceOf(node hclsyntax.Expression, res *resource, path []step) []step {
	if len(path) < 2 || res.role() != mapping.Guest || !slices.Contains(interfaceLists, path[0].name) {
		return path
	}
	devices := 0
	for _, block := range res.block.Body.Blocks {
		if block.Type == "dynamic" && slices.Equal(block.Labels, []string{"network_device"}) {
			return path
		}
		if block.Type == "network_device" {
			devices++
		}
	}
	if i, constant := indexOf(path[1]); !constant || i <= max(devices, 1) {
		return path
	}
	if devices != 1 {
		s.unreadable(node, res, path[0].name+" now lists only the loopback interface and the network devices: read addresses by slot")
		return path
	}
	s.report.note(node.Range(), path[0].name+path[1].text+" is assumed to be the VM's one network device; other interfaces inside the guest are not reported")
	return slices.Concat(path[:1], []step{{name: "1", text: "[1]", index: true}}, path[2:])
}

// listOf returns the form of a list of objects with the attributes that are read, and the path after it.
func (s scope) listOf(node hclsyntax.Expression, res *resource, read mapping.Read, rest []step) (expr.Form, []step) {
	wanted, selects := attributesRead(s.loop), len(rest) > 1 && (rest[0].splat || rest[0].index)
	switch {
	case selects:
		wanted = []string{rest[1].name}
	case len(wanted) == 0 || len(rest) > 0:
		wanted = nil
		for _, field := range read.Fields {
			if field.Common || s.run.readsAttribute(field.Name) {
				wanted = append(wanted, field.Name)
			}
		}
		s.report.note(node.Range(), read.From+": the elements have only the attributes "+strings.Join(wanted, ", "))
		if res.data { // It can simply stay with its provider.
			wanted = append(wanted, slices.DeleteFunc(slices.Clone(read.Lacks), func(name string) bool { return !s.run.readsAttribute(name) })...)
		}
	}
	var items []string
	for _, name := range wanted {
		i := slices.IndexFunc(read.Fields, func(field mapping.Field) bool { return field.Name == name })
		switch {
		case i < 0:
			s.unreadable(node, res, read.From+"."+name+" of "+res.address()+" has no counterpart"+rewriteByHand)
		case selects && len(rest) == 2 && rest[0].splat:
			return "[" + read.To + " : " + read.Fields[i].Form + res.filterOf(read) + "]", nil
		default:
			items = append(items, name+" = "+string(read.Fields[i].Form))
		}
	}
	return "[" + read.To + " : { " + expr.Form(strings.Join(items, ", ")) + " }" + res.filterOf(read) + "]", rest
}

// attributesRead returns the attributes that a for expression reads from its elements, or nil if it
// is nil or uses an element as a whole.
func attributesRead(loop *hclsyntax.ForExpr) []string {
	if loop == nil {
		return nil
	}
	var names []string
	for _, part := range expr.Children(loop)[1:] {
		for _, variable := range part.Variables() {
			switch steps := stepsOf(variable[1:]); {
			case variable.RootName() != loop.ValVar:
			case len(steps) == 0:
				return nil
			case !slices.Contains(names, steps[0].name):
				names = append(names, steps[0].name)
			}
		}
	}
	return names
}

var attributeAccess = regexp.MustCompile(`(\w*)\.(\w+)`)

// readsAttribute reports whether any expression seems to read an attribute of a name from an element.
func (c *config) readsAttribute(name string) bool {
	if c.attributeNames == nil {
		c.attributeNames = map[string]bool{}
		for _, m := range c.modules {
			for _, f := range m.files {
				for _, match := range attributeAccess.FindAllStringSubmatch(f.text, -1) {
					c.attributeNames[match[2]] = c.attributeNames[match[2]] || match[1] != "var" && match[1] != "local"
				}
			}
		}
	}
	return c.attributeNames[name]
}

// withoutToString returns the VMID of `tostring(….vmid)`, which is how an id is read.
func withoutToString(e expr.Expr) (expr.Expr, bool) {
	if call, ok := e.Parse().(*hclsyntax.FunctionCallExpr); ok && call.Name == "tostring" && len(call.Args) == 1 && strings.HasSuffix(string(e), ".vmid)") {
		return expr.Cut(string(e), call.Args[0]), true
	}
	return e, false
}

// numberEdits appends the changes to a call of tonumber, which a guest's id no longer needs.
func (s scope) numberEdits(all []edit, call *hclsyntax.FunctionCallExpr) []edit {
	before, at := len(all), call.Args[0].Range()
	all = s.argumentEdits(all, call)
	if len(all) == before+1 && all[before].start == at.Start.Byte && all[before].end == at.End.Byte {
		if vmid, isID := withoutToString(expr.Expr(all[before].text)); isID {
			all[before] = replace(call.Range(), string(vmid))
		}
	}
	return all
}

// partEdits appends the changes to a part of a template, which converts a number by itself if it has
// other parts.
func (s scope) partEdits(all []edit, part hclsyntax.Expression, converts bool) []edit {
	before := len(all)
	all = s.edits(all, part, false)
	if converts && len(all) == before+1 && all[before].start == part.Range().Start.Byte && all[before].end == part.Range().End.Byte {
		vmid, _ := withoutToString(expr.Expr(all[before].text))
		all[before].text = string(vmid)
	}
	return all
}

// longestRead returns the read that matches the most steps, and their number.
func longestRead(reads []mapping.Read, path []step) (best mapping.Read, used int) {
	for _, read := range reads {
		names := strings.Split(read.From, ".")
		if len(names) > used && len(names) <= len(path) && slices.EqualFunc(names, path[:len(names)], func(name string, s step) bool { return name == s.name }) {
			best, used = read, len(names)
		}
	}
	return best, used
}

// configured finds the argument that a path names, through static blocks. It also returns its row,
// with the whole new path, if the value is stored there unchanged and can be read.
func configured(rows []mapping.Row, body *hclsyntax.Body, path []step) (argument *hclsyntax.Attribute, copied mapping.Row, used int) {
	name := path[0].name
	row := mapping.Row{}
	if i := slices.IndexFunc(rows, func(r mapping.Row) bool { _, ok := r.Match(name); return ok }); i >= 0 {
		row = rows[i]
	}
	if argument = body.Attributes[name]; argument != nil {
		if row.Copies() && !strings.ContainsAny(row.To, "#@{") && !strings.HasSuffix(row.To, "_wo") {
			copied = row
		}
		return argument, copied, 1
	}
	var blocks []*hclsyntax.Block
	for _, block := range body.Blocks {
		if block.Type == "dynamic" && slices.Equal(block.Labels, []string{name}) {
			return nil, mapping.Row{}, 0
		}
		if block.Type == name {
			blocks = append(blocks, block)
		}
	}
	if len(path) < 3 {
		return nil, mapping.Row{}, 0
	}
	i, isIndex := indexOf(path[1])
	if !isIndex || i >= len(blocks) {
		return nil, mapping.Row{}, 0
	}
	argument, copied, used = configured(row.Rows, blocks[i].Body, path[2:])
	if copied.To == "" || row.Shape != mapping.Single || strings.ContainsAny(row.To, "#@") {
		return argument, mapping.Row{}, used + 2
	}
	copied.To = strings.TrimPrefix(row.To+"."+copied.To, ".")
	return argument, copied, used + 2
}

// canInline reports whether an argument of a resource means the same in place of a reference to it.
func (s scope) canInline(res *resource, base expr.Expr, argument *hclsyntax.Attribute) bool {
	variables := argument.Expr.Variables()
	if base == "self" { // A provisioner that runs at destroy can refer to nothing else.
		return len(variables) == 0 || !strings.Contains(res.file.source(res.block.Range()), "= destroy")
	}
	for _, variable := range variables {
		_, shadowed := s.names[variable.RootName()]
		if shadowed || variable.RootName() == "each" || variable.RootName() == "count" {
			return false
		}
	}
	return !s.inlining && (s.module == res.module || len(variables) == 0)
}

// inline returns an argument of a resource in place of a reference to it.
func (s scope) inline(res *resource, argument *hclsyntax.Attribute) expr.Expr {
	inner := s.run.scopeOf(res.module, res.file, res.block, s.report)
	inner.inlining = true
	s.awaitFirewall(res)
	text := inner.text(argument.Expr)
	if secretName.MatchString(argument.Name) && !text.IsNull() && !strings.HasPrefix(string(text), "sensitive(") {
		return "sensitive(" + text + ")" // As the old provider's attribute was.
	}
	return text
}

const rewriteByHand = ": rewrite the reference"
