package convert

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

// translation applies the rows of the mapping table to one block. It implements [mapping.Source].
type translation struct {
	scope
	*shared
	body *body
	// at and path locate the block for the report.
	at   hcl.Range
	path string
	// target is the path of what the block becomes, as in ignore_changes. It lacks a computed slot.
	target string
	// stored are the block's values in the state, for a block that is not one of several.
	stored []stateObject
	// atPosition are those of a block that is one of several, if its position or its disk's slot is constant.
	atPosition []stateObject
	// alike are the blocks in the state that this one may be, also if it is one of several.
	alike []stateObject
	// name and number are what the last pattern with "#" matched.
	name, number   string
	position, slot expr.Expr
	// cloned is the condition under which a guest is a clone.
	cloned expr.Expr
	// replacing is a dynamic block whose arguments replace the defaults at hand, and so explain other values in the state.
	replacing *body
	// optional is set inside a dynamic block.
	optional bool
	// loops are the collections of the dynamic blocks around it.
	loops []hclsyntax.Expression
	// own is the argument that the current row converts, or nil.
	own *item
}

// shared is what all blocks of a resource have in common.
type shared struct {
	// inProvider is set in a provider block, which cannot call that provider's functions.
	inProvider bool
	// preconditions take the place of arguments that are only passed through.
	preconditions []precondition
	// arguments are the expressions that get a local if the conversion repeats them.
	arguments []namedExpr
	// siblings are blocks that the resource needs beside it.
	siblings []string
	// ignored is the new ignore_changes.
	ignored ignoreList
	// replacedThere has the arguments whose change replaced the guest only in the old provider.
	replacedThere []string
	// fromTemplate has the attributes that a clone now inherits, and did not before.
	fromTemplate []string
	// hidden has the arguments that only the new ignore_changes covers.
	hidden []string
	// watched is for the guest's terraform_data, and trigger refers to that.
	watched []watched
	trigger expr.Expr
	// drops has the notes on dropped arguments, which another row may yet convert.
	drops map[*item]string
}

func (t translation) facts() expr.Facts {
	facts := t.frame.facts()
	facts.WithoutFunctions = t.inProvider
	return facts
}

// Get implements [mapping.Source].
func (t translation) Get(name string) expr.Expr {
	argument := t.body.arguments[name]
	switch name {
	case "":
		argument = t.own
	case "position":
		return t.position
	}
	if argument == nil {
		return ""
	}
	argument.used, argument.read = true, true
	text := t.text(argument.value)
	if argument.field != "" {
		return argument.field.Fill(expr.Facts{}, func(string) expr.Expr { return text })
	}
	if vmid, changed := withoutToString(text); changed && t.file.source(argument.value.Range()) != string(text) {
		text = vmid // An attribute converts it by itself.
	}
	t.offer(argument.name, text)
	return text
}

// Examples implements [mapping.Source].
func (t translation) Examples() []expr.Expr {
	var all []expr.Expr
	for _, origin := range t.facts().Of(t.Get("").Parse()) {
		if origin.Value.IsWhollyKnown() {
			all = append(all, expr.Literal(origin.Value))
		}
	}
	return all
}

// Exists implements [mapping.Source].
func (t translation) Exists() bool { return t.owner != nil && len(t.owner.stored()) > 0 }

// Stored implements [mapping.Source].
func (t translation) Stored(name string) expr.Expr {
	var agreed expr.Expr
	instances := t.atPosition
	if isTopLevel := t.path == "" && t.own != nil; isTopLevel {
		instances = t.stored
	}
	for i, stored := range instances {
		value := scalar(stored[name])
		if i > 0 && value != agreed {
			return ""
		}
		agreed = value
	}
	return agreed
}

// Fill implements [mapping.Source].
func (t translation) Fill(form expr.Form, values ...expr.Expr) expr.Expr {
	return form.Fill(t.facts(), func(name string) expr.Expr {
		if n, err := strconv.Atoi(name); err == nil {
			return values[n-1]
		}
		return t.Get(name)
	})
}

// IsDiskImage implements [mapping.Source].
func (t translation) IsDiskImage() bool { return t.owner != nil && t.owner.diskImage }

// Note implements [mapping.Source].
func (t translation) Note(message string) {
	at, name := t.subject()
	t.report.note(at, name+": "+message)
}

// Manual implements [mapping.Source].
func (t translation) Manual(message string) {
	at, name := t.subject()
	source := ""
	if t.own != nil {
		source = t.file.source(at)
	}
	t.report.manual(at, name+": "+message, source)
}

func (t translation) subject() (hcl.Range, string) {
	if t.own == nil {
		return t.at, cmp.Or(strings.TrimSuffix(t.path, "."), "the block")
	}
	return t.own.at, t.path + t.own.name
}

// Template implements [mapping.Source]. The data source is repeated like the guest if the name may
// depend on that, and not read if the name is not set.
func (t translation) Template(name expr.Expr) expr.Expr {
	res := t.owner
	needed := t.Fill(`!($1 == null || $1 == "")`, name)
	if needed == expr.False {
		return ""
	}
	isShared := needed == expr.True && !usesInstance(t.own.value) && cannotFail(t.own.value)
	if res.repeats() && !t.isSeenUnset(name) {
		needed = expr.True
	}
	if res.templateName == "" {
		res.templateName = t.module.freeName("data.proxmox_template", res.name)
	}
	address := expr.Expr("data.proxmox_template." + res.templateName)
	kind, repeat := repetitionOf(res.block.Body)
	head, vmid := "", address+".vmid"
	switch perInstance := usesInstance(t.own.value); {
	case isShared:
	case kind == "for_each" && perInstance || kind == "for_each" && needed == expr.True:
		head, vmid = "for_each = "+string(t.rewrite(repeat.Expr, true))+"\n", address+"[each.key].vmid"
	case kind == "count" && perInstance || kind == "count" && needed == expr.True:
		head, vmid = "count = "+string(t.text(repeat.Expr))+"\n", address+"[count.index].vmid"
	case needed != expr.True:
		head, vmid, needed = "count = "+string(expr.If(needed, "1", "0"))+"\n", "one("+address+"[*].vmid)", expr.True
	}
	t.compareTemplateEdits()
	if needed != expr.True {
		t.Manual("the data source proxmox_template fails for an instance without a template: limit it to the clones")
	}
	t.siblings = append(t.siblings, `data "proxmox_template" "`+res.templateName+"\" {\n"+res.providerLine()+head+"name = "+string(name)+"\nallow_missing = true\n"+res.lookupDependsOn()+"}")
	return vmid
}

// isSeenUnset reports whether the configuration has null or "" for a text.
func (t translation) isSeenUnset(text expr.Expr) bool {
	return t.facts().Chance(text.Parse(), expr.Nothing) == expr.Seen || t.facts().Chance(text.Parse(), cty.StringVal("")) == expr.Seen
}

// lookupDependsOn returns the line that makes a lookup wait for what may build a VM's template, or "".
// Telmate looked the name up after the VM's dependencies, and has no resource that builds a template.
func (r *resource) lookupDependsOn() string {
	dependencies := r.block.Body.Attributes["depends_on"]
	if dependencies == nil {
		return ""
	}
	var builders []string
	for _, each := range dependencies.Expr.Variables() {
		if r.module.resourceOf(each) == nil {
			builders = append(builders, r.file.source(each.SourceRange()))
		}
	}
	if len(builders) == 0 {
		return ""
	}
	return "depends_on = [" + strings.Join(builders, ", ") + "]\n"
}

// apply converts the block into out.
func (t translation) apply(rows []mapping.Row, out *node) {
	for _, row := range rows {
		if row.Shape != mapping.Argument {
			t.blocks(row, out)
			continue
		}
		if row.Early != nil && t.usesEarlyRows() {
			row = *row.Early
		}
		if row.ResetsSince != "" && t.usesTelmateBefore(row.ResetsSince) {
			row.Scope = mapping.Fresh
		}
		matched := false
		for _, each := range t.body.items {
			number, ok := row.Match(each.name)
			if !ok || each.blocks != nil || each.value == nil && row.Dropped == "" && row.Manual == "" {
				continue
			}
			matched = true
			inner := t.matching(each.name, number)
			inner.own = each
			inner.argument(row, out)
		}
		switch {
		case matched:
		case slices.ContainsFunc(row.Others(), func(name string) bool { return t.body.arguments[name] != nil }):
			t.argument(row, out)
		case row.OurDefault != "":
			t.keepComputed(row)
		case row.IfOmitted != "" && !t.owner.template:
			t.report.add(t.at, Differs, row.IfOmitted)
		default:
			t.fallback(row, out)
		}
	}
}

// matching records what a row's pattern matched.
func (t translation) matching(name, number string) translation {
	if number != "" {
		t.name, t.number = name, number
	}
	return t
}

func (t translation) argument(row mapping.Row, out *node) {
	position := last
	if t.own != nil {
		t.own.used, t.own.content, position = true, nil, t.own.at.Start.Byte
	}
	if row.Dropped != "" {
		t.drop(row)
		return
	}
	if t.yields(row) {
		return
	}
	if row.Manual != "" {
		t.Require(isUnsetForm(append([]expr.Expr{expr.Null, `""`}, row.Unset...)), row.Manual)
		return
	}
	value := t.value(row)
	if _, constant := expr.Evaluate(onlyArgument(value), nil); constant && t.own != nil {
		t.Manual("this provider's function rejects the value")
	}
	if onBus := t.onBus(row); onBus != expr.True && !value.IsNull() {
		if onBus == expr.False && value != expr.False {
			t.Note("dropped: it has no effect on this bus")
		}
		value = expr.If(onBus, value, expr.Null)
	}
	if value.IsNull() {
		t.fallback(row, out)
		return
	}
	target := out.at(position, t.pathOf(row.To)...)
	target.set(value, false)
	target.comments = append(target.comments, t.own.takeComments()...)
	for _, name := range row.Others() {
		if other := t.body.arguments[name]; other != nil {
			out.at(other.at.Start.Byte, t.pathOf(row.To)...)
			target.comments = append(target.comments, other.takeComments()...)
		}
	}
	out.exclude(row.Excludes, value)
	t.noteHidden(row)
	t.compareEdit(row)
	if row.Differs != "" && !t.ignored.covers(t.targetOf(t.target, row.To)) {
		t.Differs(row.Differs)
	}
	if row.Comment != "" {
		target.comments = append(target.comments, "# "+row.Comment)
	}
}

// drop records that a row has no use for the argument at hand.
func (t translation) drop(row mapping.Row) {
	if t.drops == nil {
		t.drops = map[*item]string{}
	}
	t.drops[t.own] = t.path + t.own.name + ": dropped: " + row.Dropped
	t.file.liftComments(t.own)
	t.compareEdit(row)
}

// onlyArgument returns the only argument of a call of this provider's function, or nil.
func onlyArgument(value expr.Expr) hclsyntax.Expression {
	if call, ok := value.Parse().(*hclsyntax.FunctionCallExpr); ok && strings.HasPrefix(call.Name, expr.Provider) && len(call.Args) == 1 {
		return call.Args[0]
	}
	return nil
}

// isUnsetForm returns the condition that the value at hand is one of several.
func isUnsetForm(values []expr.Expr) expr.Form {
	return expr.Form("$ == " + expr.Join(values, " || $ == "))
}

// onBus returns the condition under which a disk's option has an effect.
func (t translation) onBus(row mapping.Row) expr.Expr {
	if row.Buses == "" {
		return expr.True
	}
	return t.Fill(`can(regex($1, $2))`, expr.String("^("+row.Buses+")"), cmp.Or(t.slot, expr.String(t.name)).WithoutLast(t.position))
}

func isUnsetConstant(row mapping.Row, value expr.Expr) bool {
	text, constant := value.Text()
	return value.IsNull() || constant && (text == "" || slices.ContainsFunc(row.Unset, func(unset expr.Expr) bool {
		want, _ := unset.Text()
		return text == want
	}))
}

// value computes a row's value, with guards for whatever may mean "not set".
func (t translation) value(row mapping.Row) expr.Expr {
	if row.Func != nil {
		return row.Func(t)
	}
	if len(row.Others()) > 0 {
		return t.Fill(row.Form)
	}
	value := t.Get("")
	if row.Clears && t.clearsSnippet() {
		return value
	}
	if isUnsetConstant(row, value) {
		return ""
	}
	otherwise := expr.Null
	if t.hasDefault(row) {
		otherwise = t.limited(row.Scope, row.Default)
	}
	form, unset := cmp.Or(row.Form, "$"), append([]expr.Expr{expr.Null}, row.Unset...)
	if !slices.Contains(unset, `""`) && t.facts().Chance(value.Parse(), cty.StringVal("")) == expr.Seen {
		unset = append(unset, `""`)
	}
	needsGuard := slices.ContainsFunc(unset, func(each expr.Expr) bool {
		return t.Fill(`$ == $1`, each) != expr.False && form.Fill(expr.Facts{}, func(string) expr.Expr { return each }) != otherwise
	})
	if !needsGuard {
		return t.Fill(form)
	}
	return t.Fill(isUnsetForm(unset)+" ? $1 : ("+form+")", otherwise)
}

// fallback writes the old provider's default for an argument that is not set.
func (t translation) fallback(row mapping.Row, out *node) {
	// Any bus accepts the default of a disk's option, so a computed slot needs no condition.
	if t.onBus(row) == expr.False || !t.hasDefault(row) {
		return
	}
	path := t.pathOf(row.To)
	if parent := out.find(path[:len(path)-1]...); row.Scope == mapping.Beside && (parent == nil || len(parent.keys) == 0) {
		return
	}
	value := expr.Expr(strings.ReplaceAll(string(row.Default), "@", t.name))
	out.at(last, path...).set(t.limited(row.Scope, value), true)
}

// limited returns a default for the guests of a scope. That of clones needs no condition: any other
// guest has it anyway.
func (t translation) limited(scope mapping.Scope, value expr.Expr) expr.Expr {
	if scope == mapping.Cloned {
		return value
	}
	return expr.If(t.applies(scope), value, expr.Null)
}

// applies returns the condition under which a guest is in a scope.
func (t translation) applies(scope mapping.Scope) expr.Expr {
	switch scope {
	case mapping.Cloned:
		return t.cloned
	case mapping.Fresh:
		return expr.Not(t.cloned)
	case mapping.WithSnippet:
		return t.hasSnippet()
	case mapping.WithoutSnippet:
		return expr.Not(t.hasSnippet())
	default:
		return expr.True
	}
}

// hasDefault reports whether a row's default applies. One that the state contradicts does not,
// because writing it out would change a guest that exists.
func (t translation) hasDefault(row mapping.Row) bool {
	switch {
	case row.Default == "":
		return false
	case row.Recent && !t.isRecent(strings.Split(row.From, "|")[0]):
		return false
	case t.applies(row.Scope) == expr.False:
		return false
	case row.Func != nil || len(row.Others()) > 0 || t.own != nil || t.replacing != nil && t.replacing.arguments[row.From] != nil:
		return true
	}
	for _, stored := range t.witnesses(row) {
		for name := range strings.SplitSeq(row.From, "|") {
			value := stored.get(name)
			if isUnsetConstant(row, value) {
				continue
			}
			if row.Form != "" {
				value = row.Form.Fill(t.facts(), func(string) expr.Expr { return value })
			}
			if !value.IsNull() && value != row.Default {
				t.report.note(t.at, t.path+name+": the old default is not written out, because the state has another value")
				return false
			}
		}
	}
	return true
}

// pathOf resolves a row's To.
func (t translation) pathOf(to string) []string {
	if to == "" {
		return nil
	}
	path := strings.Split(strings.NewReplacer("#", t.number, "@", t.name).Replace(to), ".")
	for i, key := range path {
		if key == "{target}" {
			path[i] = string(expr.Key(t.Fill(`$target`)))
		} else if inner, computed := strings.CutPrefix(key, "{"); computed {
			prefix := strings.TrimSuffix(inner, "name}")
			path[i] = string(expr.Key(t.Fill(`"${$1}${lower($name)}"`, expr.String(prefix))))
		}
	}
	return path
}

// targetOf joins a path of ignore_changes and a row's To. Slots become indexes, and computed keys are left out.
func (t translation) targetOf(prefix, to string) string {
	for key := range strings.SplitSeq(to, ".") {
		switch {
		case key == "" || strings.HasPrefix(key, "{"):
		case strings.ContainsAny(key, "#@"):
			prefix += `["` + strings.NewReplacer("#", t.number, "@", t.name).Replace(key) + `"]`
		default:
			prefix = strings.TrimPrefix(prefix+"."+key, ".")
		}
	}
	return prefix
}
