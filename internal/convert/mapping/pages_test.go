package mapping

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the mapping pages and the list of package renames")

// TestPages checks that the mapping pages show the table.
func TestPages(t *testing.T) {
	t.Parallel()
	for _, provider := range Providers {
		wantGenerated(t, "../../../templates/guides/coming-from-"+provider.Name+".md", page(provider))
	}
}

func wantGenerated(t *testing.T, file, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s is out of date (%v): run go test ./internal/convert/mapping -update", file, err)
	}
}

const introduction = `---
page_title: "Coming from %[1]s"
subcategory: "Reference"
description: |-
  Where each type and argument of %[1]s goes in this provider, and which defaults differ.
---

<!-- Generated from internal/convert/mapping. -->

# Coming from %[1]s

[Switching](switching.md) converts a configuration with one command, and its report explains each dropped argument. This page is the table that the converter follows.%[2]s

| Notation | Meaning |
|---|---|
| ~name~, ~old → new~ | an argument that keeps its name, and one that is renamed. N is a number |
| **~block → object~** | a block; the new names after it are inside that object |
| ~a, b → object.*~ | arguments that keep their names inside an object |
| (default …) | the old provider's default. Write it out, as the converter does, or a new guest differs from the moved ones |
| § | attributes that the old provider reset in a clone if you omitted them. A clone now keeps its template's values there, and the converter reports that |
| † | ~0~, ~-1~ or ~""~ meant "not set": write null |
| ‡ | the value changes its form, as from a text to a list: see the attribute's reference, or let ~pveconvert~ print the expression |
| A change replaces the guest | here only with ~replace = "auto"~, unless it is a change of the seed |
`

const bpgRemarks = " It describes bpg/proxmox " + KnownBPGVersion + "; [older versions](switching.md#versions-of-bpg) convert too." +
	" Short type names, such as `proxmox_download_file`, are converted too. If both providers have a type, the resource's name " +
	"may get the suffix `_pve`, because a move needs two addresses."

const telmateRemarks = " It describes Telmate/proxmox 3.0.2-rc09; older versions from 2.9 on convert too." +
	"\n\nWith `replace = \"auto\"`, a template that is rebuilt under its name and another VMID replaces its clones, which Telmate kept. If the template is gone, every plan warns, and one that creates a VM fails.\n\n" +
	"~> **If `depends_on` delays the lookup of a missing template, a replacement fails after the old VM is destroyed.** Set `create_before_destroy` there.\n\n" +
	"If you upgraded Telmate after a VM's last update, the plan of the switch may change `balloon_mib` to 0: remove that attribute before you apply. " +
	"Leave `defaults.pool` unset while Telmate manages a `proxmox_lxc` in the cluster, or its refresh fails with \"PoolName may only contain\"."

func page(provider *Provider) string {
	out := &writer{shown: map[string]string{}}
	fmt.Fprintf(out, strings.ReplaceAll(introduction, "~", "`"), provider.Source, map[*Provider]string{BPG: bpgRemarks, Telmate: telmateRemarks}[provider])
	fmt.Fprintf(out, "\n## The provider block\n\nIn the environment, %s.\n\n", provider.Variables)
	out.block(provider.Config, "", "", "")
	var staying, lookups []string
	var families [][]Type
	for _, typ := range provider.Types {
		isKin := func(family []Type) bool { return typ.Role == Moved && summary(family[0]) == summary(typ) }
		switch i := slices.IndexFunc(families, isKin); {
		case typ.Stays != "":
			staying = append(staying, "| "+title(provider, typ)+" | "+typ.Stays+" |\n")
		case typ.Role == Data:
			lookups = append(lookups, lookup(typ))
		case i >= 0:
			families[i] = append(families[i], typ)
		default:
			families = append(families, []Type{typ})
		}
	}
	for _, family := range families {
		out.family(provider, family)
	}
	if len(lookups) > 0 {
		out.WriteString("\n## Data sources\n\nThe old types are shown without their prefix. Most data sources here list all objects, and a reference selects one. " +
			"`pveconvert` prints the longer references.\n\n| there | here | renamed arguments and references |\n|---|---|---|\n" + strings.Join(lookups, ""))
	}
	return out.String() + "\n## What is not converted\n\n| there | here |\n|---|---|\n" + strings.Join(staying, "")
}

// family writes the types that move to the same one. What all of them have is shown once.
func (w *writer) family(provider *Provider, types []Type) {
	if len(types) == 1 {
		w.typ = title(provider, types[0])
		fmt.Fprintf(w, "\n## %s\n\n%s\n\n", w.typ, summary(types[0]))
		w.arguments(types[0])
		return
	}
	isCommonRow := func(row Row) bool {
		return allHave(types, func(typ Type) []Row { return typ.Rows }, func(other Row) bool { return rowText(other) == rowText(row) })
	}
	isCommonRead := func(read Read) bool {
		return allHave(types, func(typ Type) []Read { return typ.Reads }, func(other Read) bool { return other.From == read.From && other.To == read.To })
	}
	w.typ = "the types that move to " + code(types[0].To)
	fmt.Fprintf(w, "\n## Types that move to %s\n\n", code(types[0].To))
	w.arguments(Type{
		Rows:  slices.DeleteFunc(slices.Clone(types[0].Rows), func(row Row) bool { return !isCommonRow(row) }),
		Reads: slices.DeleteFunc(slices.Clone(types[0].Reads), func(read Read) bool { return !isCommonRead(read) }),
	})
	for _, typ := range types {
		w.typ = title(provider, typ)
		fmt.Fprintf(w, "\n### %s\n\n", w.typ)
		typ.Rows, typ.Reads = slices.DeleteFunc(slices.Clone(typ.Rows), isCommonRow), slices.DeleteFunc(slices.Clone(typ.Reads), isCommonRead)
		w.arguments(typ)
	}
}

func allHave[T any](types []Type, list func(Type) []T, matches func(T) bool) bool {
	return !slices.ContainsFunc(types, func(typ Type) bool { return !slices.ContainsFunc(list(typ), matches) })
}

// rowText returns a row as a page shows it.
func rowText(row Row) string {
	w := &writer{shown: map[string]string{}}
	w.block(each(row), "", "", "")
	return w.String()
}

func (w *writer) arguments(typ Type) {
	w.block(typ.Rows, "", "", "")
	if paths := resets(typ.Resets+" "+typ.RecentResets, typ.Rows); paths != "" {
		w.WriteString("- **§**: " + paths + "\n")
	}
	w.reads(typ)
	w.edits(typ)
}

// lookup returns the table row of a data source.
func lookup(typ Type) string {
	var items []string
	for _, row := range typ.Rows {
		if row.Copies() && row.From != "" && row.From != row.To {
			items = append(items, renamed([]string{row.From}, row.To))
		}
	}
	plain, _ := references(typ)
	plain = slices.DeleteFunc(plain, func(text string) bool { return strings.HasSuffix(text, "‡") || strings.Contains(text, "[for ") })
	return "| " + code(strings.Split(typ.From, "|")...) + " | " + code(typ.To) + " | " + grouped(append(items, plain...)) + " |\n"
}

var intoObject = regexp.MustCompile("^`(\\w+) → ([^!`]+)\\.(\\w+)`(†?)$")

// grouped joins items, with one for all that keep their names inside the same object.
func grouped(items []string) string {
	var all []string
	first := map[string]int{}
	for _, item := range items {
		match := intoObject.FindStringSubmatch(item)
		if match == nil || match[1] != match[3] {
			all = append(all, item)
			continue
		}
		target := match[2] + ".*`" + match[4]
		if i, found := first[target]; found {
			names, _, _ := strings.Cut(all[i], " → ")
			all[i] = names + ", " + match[1] + " → " + target
			continue
		}
		first[target], all = len(all), append(all, item)
	}
	return strings.Join(all, ", ")
}

func title(provider *Provider, typ Type) string {
	var names []string
	for name := range strings.SplitSeq(typ.From, "|") {
		switch {
		case strings.HasPrefix(name, "proxmox_"):
		case provider == BPG:
			name = "proxmox_virtual_environment_" + name
		default:
			name = "proxmox_" + name
		}
		names = append(names, name)
	}
	if typ.Role == Data {
		return "Data source " + code(names...)
	}
	return code(names...)
}

func summary(typ Type) string {
	switch {
	case typ.Role == GuestPart:
		return "Becomes part of the guest that `" + typ.Owner + "` refers to, with a `removed` block."
	case typ.Role == FirewallPart:
		return "Becomes part of its scope's `proxmox_firewall`, with a `removed` block."
	case typ.To == "proxmox_sdn_apply":
		return "Becomes `" + typ.To + "`, with a `removed` block. Its `triggers` are the SDN resources of its module that it depends on."
	case typ.Role == Recreated:
		return "Becomes `" + typ.To + "`, with a `removed` block."
	case typ.Principal != "":
		return "Moves to `" + typ.To + "`. Each `acl` block becomes a `proxmox_acl`, which is imported."
	}
	return "Moves to `" + typ.To + "`."
}

func code(names ...string) string {
	return "`" + strings.NewReplacer("#", "N", ".@", ".<slot>").Replace(strings.Join(names, "`, `")) + "`"
}

func dotted(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ".")
}

// longestExpression is the length up to which a page shows an expression. Longer ones are for the
// converter, not for reading.
const longestExpression = 40

// writer writes a page: a list for each type, with an item for each of its blocks.
type writer struct {
	strings.Builder
	// typ is the title of the current type.
	typ string
	// shown maps the arguments of a block, and each one with a remark, to where they were first shown.
	shown map[string]string
}

// block writes the arguments of a block, whose path is there in the old provider and here in this
// one, and then its inner blocks. An argument with a remark gets a line of its own.
func (w *writer) block(rows []Row, there, here, remark string) {
	var plain, remarked, unneeded []string
	var inner []Row
	for _, row := range rows {
		if row.From == "" && row.To == "" {
			continue
		}
		if row.Shape != Argument {
			inner = append(inner, row)
		} else if row.Dropped != "" && !strings.Contains(row.Dropped, "`") { // The reason names no successor.
			unneeded = append(unneeded, strings.Split(row.From, "|")...)
		} else if text, remark := argument(row, there != "" && here == ""); remark == "" {
			plain = append(plain, text)
		} else if names, _, _ := strings.Cut(text, " ("); w.shown[text+remark] != "" {
			plain = append(plain, names+" (as above)")
		} else {
			w.shown[text+remark] = w.typ + there
			remarked = append(remarked, text+": "+remark)
		}
	}
	if len(unneeded) > 0 {
		remarked = append(remarked, code(unneeded...)+": dropped")
	}
	head, indent := "", ""
	if there != "" {
		head, indent = "**"+renamed([]string{there}, here)+"**"+remark, "  "
	}
	body := grouped(plain)
	for _, each := range remarked {
		body += "\n" + indent + "- " + each
	}
	if first, repeated := w.shown[body]; repeated && there != "" && len(plain)+len(remarked) > 3 {
		plain, body = []string{first}, "as "+first
	} else if there != "" {
		w.shown[body] = code(there) + " of " + w.typ
	}
	switch {
	case there == "" && len(plain) == 0:
		w.WriteString(strings.TrimPrefix(body+"\n", "\n"))
	case there == "":
		w.WriteString("- " + body + "\n")
	case len(plain) > 0:
		w.WriteString("- " + head + ": " + body + "\n")
	case body != "" || remark != "":
		w.WriteString("- " + head + body + "\n")
	}
	for _, row := range inner {
		name, to := row.From, dotted(here, row.To)
		if strings.Contains(name, "|") {
			name = "(" + name + ")"
		}
		if row.Shape == Slots {
			to += ".<slot>"
		}
		w.block(row.Rows, dotted(there, name), to, blockRemark(row))
	}
}

// renamed shows old names with their new one, unless that is the same or there is none.
func renamed(old []string, to string) string {
	if to == "" || slices.Equal(old, []string{to}) {
		return code(old...)
	}
	return code(strings.TrimSpace(strings.Join(old, ", ") + " → " + to))
}

func blockRemark(row Row) string {
	remarks := []string{row.Doc}
	switch {
	case row.Shape == Slots && row.Form != "":
		remarks = append(remarks, "slot "+code(row.Form.Show("")))
	case len(row.Others()) > 0 && row.If == "":
		remarks = append(remarks, "by "+code(row.Others()...))
	}
	if row.If != "" {
		remarks = append(remarks, "if "+code(row.If.Show("")))
	}
	if paths := resets(row.Resets, row.Rows); paths != "" {
		remarks = append(remarks, "§ "+paths)
	}
	return inParentheses(remarks)
}

// resets lists the paths of [Row.Resets] that get no default, without those inside another.
func resets(text string, rows []Row) string {
	all := strings.Fields(text)
	paths := slices.DeleteFunc(slices.Clone(all), func(path string) bool {
		return slices.ContainsFunc(rows, func(row Row) bool { return row.To == path && row.Default != "" && row.Scope != Fresh }) ||
			slices.ContainsFunc(all, func(outer string) bool { return strings.HasPrefix(path, outer+".") })
	})
	if len(paths) == 0 {
		return ""
	}
	return strings.ReplaceAll(code(paths...), "*", "<slot>")
}

func inParentheses(remarks []string) string {
	if text := joined(remarks); text != "" {
		return " (" + text + ")"
	}
	return ""
}

func joined(remarks []string) string {
	return strings.Join(slices.DeleteFunc(remarks, func(s string) bool { return s == "" }), "; ")
}

// argument returns a row in the page's notation, and its remark in words. The argument of a block
// that has no counterpart is hoisted: it moves even if it keeps its name.
func argument(row Row, hoisted bool) (text, remark string) {
	names := slices.DeleteFunc(append(strings.Split(row.From, "|"), row.Others()...), func(s string) bool { return s == "" })
	text = renamed(names, row.To)
	if hoisted && row.To != "" {
		text = code(strings.TrimSpace(strings.Join(names, ", ") + " → " + row.To))
	}
	var values []string
	if row.Form != "" {
		if form := row.Form.Show(strings.Split(row.From, "|")[0]); len(form) <= longestExpression && !strings.Contains(form, "null") {
			values = append(values, code(form))
		} else {
			text += "‡"
		}
	}
	if row.Default != "" {
		scope := map[Scope]string{Fresh: " without `clone`", Cloned: " for a clone"}[row.Scope]
		values = append(values, "default "+code(strings.ReplaceAll(string(row.Default), `"@"`, "<slot>"))+scope)
	}
	for _, value := range row.Unset {
		if !slices.Contains([]string{"0", "-1", `""`}, string(value)) {
			values = append(values, code(string(value))+" meant not set")
		} else if !strings.HasSuffix(text, "†") {
			text += "†"
		}
	}
	remarks := []string{row.Doc}
	if row.Dropped != "" {
		remarks = append(remarks, "dropped: "+row.Dropped)
	}
	if row.Manual == unmanaged("").Manual {
		remarks = append(remarks, "not managed here")
	} else if row.Manual != "" {
		remarks = append(remarks, "by hand: "+row.Manual)
	}
	return text + inParentheses(values), joined(remarks)
}

// references returns those that follow neither from an unchanged nor from a renamed argument.
func references(typ Type) (plain, remarked []string) {
	for _, read := range typ.Reads {
		to := strings.ReplaceAll(read.To.Show("§"), "§.", "")
		if to == read.From || slices.ContainsFunc(typ.Rows, func(row Row) bool { return row.From == read.From && row.To == to }) {
			continue
		}
		from := strings.NewReplacer(".0", "[0]", ".1", "[1]", ".2", "[2]").Replace(read.From)
		text := code(from) + "‡"
		if len(to) <= longestExpression && read.Fields == nil && read.Loopback == "" {
			text = renamed([]string{from}, to)
		}
		if read.Note == "" || read.Loopback != "" {
			plain = append(plain, text)
		} else {
			remarked = append(remarked, "\n  - "+text+": "+read.Note)
		}
	}
	return plain, remarked
}

func (w *writer) reads(typ Type) {
	if plain, remarked := references(typ); len(plain)+len(remarked) > 0 {
		fmt.Fprintf(w, "- **References**: %s%s\n", grouped(plain), strings.Join(remarked, ""))
	}
}

// edits writes the arguments whose change replaces a guest.
func (w *writer) edits(typ Type) {
	if typ.Role != Guest {
		return
	}
	w.WriteString("- **A change replaces the guest**\n")
	for edit, where := range []string{Replaces: "in both providers", ReplacedThere: "only there", ReplacesHere: "only here", AtCreation: "only here, so the converter writes `ignore_changes`"} {
		if paths := pathsWith(typ.Rows, "", Edit(edit)); where != "" && len(paths) > 0 {
			fmt.Fprintf(w, "  - %s: %s\n", where, code(slices.Compact(paths)...))
		}
	}
}

func pathsWith(rows []Row, block string, edit Edit) []string {
	var paths []string
	for _, row := range rows {
		for name := range strings.SplitSeq(row.From, "|") {
			if row.Edit == edit {
				paths = append(paths, dotted(block, name))
			}
			paths = append(paths, pathsWith(row.Rows, dotted(block, name), edit)...)
		}
	}
	return paths
}
