package mapping

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the mapping pages")

// TestPages checks that the mapping pages show the table.
func TestPages(t *testing.T) {
	t.Parallel()
	for _, provider := range Providers {
		file, want := "../../../templates/guides/coming-from-"+provider.Name+".md", page(provider)
		if *update {
			if err := os.WriteFile(file, []byte(want), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(file); err != nil || string(got) != want {
			t.Errorf("%s is out of date (%v): run go test ./internal/convert/mapping -update", file, err)
		}
	}
}

const introduction = `---
page_title: "Coming from %[1]s"
subcategory: "Coming from another provider"
description: |-
  Where each type and argument of %[1]s goes in this provider, and which defaults differ.
---

<!-- Generated from internal/convert/mapping. -->

# Coming from %[1]s

[Switching](switching.md) converts a configuration with one command. This page is the table that the converter uses: "there" is %[1]s, and "here" is this provider. An argument that is not listed is reported.

A default is the old provider's. Write it out, as the converter does, or a new guest differs from the moved ones. A value that means "not set" must become null here. In names, N is a number.%[2]s
`

func page(provider *Provider) string {
	var out strings.Builder
	fmt.Fprintf(&out, introduction, provider.Source, map[*Provider]string{BPG: " Short type names, such as `proxmox_download_file`, are converted too."}[provider])
	fmt.Fprintf(&out, "\n## The provider block\n\nIn the environment, %s.\n", provider.Variables)
	writeRows(&out, provider.Config)
	var staying []string
	for _, typ := range provider.Types {
		if typ.Stays != "" {
			staying = append(staying, "| "+title(provider, typ)+" | "+typ.Stays+" |\n")
			continue
		}
		fmt.Fprintf(&out, "\n## %s\n\n%s\n", title(provider, typ), summary(typ))
		writeRows(&out, typ.Rows)
		writeReads(&out, typ.Reads)
	}
	return out.String() + "\n## What is not converted\n\n| there | here |\n|---|---|\n" + strings.Join(staying, "")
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
	case typ.Role == Recreated:
		return "Becomes `" + typ.To + "`, with a `removed` block."
	case typ.Role == Data:
		return "Becomes `" + typ.To + "`."
	case typ.Principal != "":
		return "Moves to `" + typ.To + "`. Each `acl` block becomes a `proxmox_acl`, which is imported."
	}
	return "Moves to `" + typ.To + "`."
}

func code(names ...string) string {
	return "`" + strings.NewReplacer("#", "N", ".@", ".<slot>", "|", "\\|").Replace(strings.Join(names, "`, `")) + "`"
}

// line is a row of a page's table.
type line struct {
	block    string
	old, new []string
	remarks  []string
}

func writeRows(out *strings.Builder, rows []Row) {
	if len(rows) == 0 {
		return
	}
	out.WriteString("\n| there | here | remarks |\n|---|---|---|\n")
	for _, each := range linesOf(rows, "", "") {
		there, here := "", "none"
		switch {
		case each.block != "" && len(each.old) > 0:
			there = code(each.block + " { " + strings.Join(each.old, ", ") + " }")
		case each.block != "":
			there = code(each.block)
		case len(each.old) > 0:
			there = code(each.old...)
		}
		if len(each.new) > 0 {
			here = code(each.new...)
		}
		fmt.Fprintf(out, "| %s | %s | %s |\n", there, here, strings.Join(each.remarks, "; "))
	}
}

func dotted(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ".")
}

// linesOf flattens rows. The arguments of a block that have the same remarks share a line.
func linesOf(rows []Row, block, prefix string) []line {
	var own, nested []line
	for _, row := range rows {
		names := slices.DeleteFunc(append(strings.Split(row.From, "|"), row.Others()...), func(s string) bool { return s == "" })
		if row.Shape != Argument {
			nested = append(nested, linesOfBlock(row, block, prefix)...)
			continue
		}
		next := line{block: block, old: names, remarks: remarksOn(row)}
		if row.To != "" {
			next.new = []string{dotted(prefix, row.To)}
		}
		i := slices.IndexFunc(own, func(l line) bool { return slices.Equal(l.remarks, next.remarks) && len(l.old) == len(l.new) })
		if i >= 0 && len(names) == 1 && row.Copies() {
			own[i].old, own[i].new = append(own[i].old, names...), append(own[i].new, next.new...)
		} else {
			own = append(own, next)
		}
	}
	return append(own, nested...)
}

func linesOfBlock(row Row, block, prefix string) []line {
	name, to := row.From, dotted(prefix, row.To)
	if strings.Contains(name, "|") {
		name = "(" + name + ")"
	}
	head := line{block: dotted(block, name), old: row.Others()}
	if row.Doc != "" {
		head.remarks = append(head.remarks, row.Doc)
	}
	if row.Shape == Slots {
		to += ".<slot>"
		if row.Form != "" {
			head.remarks = append(head.remarks, "the slot is "+code(row.Form.Show("")))
		}
	}
	if row.If != "" {
		head.remarks = append(head.remarks, "only if "+code(row.If.Show("")))
	}
	if to != "" {
		head.new = []string{to}
	}
	inner := linesOf(row.Rows, head.block, to)
	if len(head.remarks) == 0 && len(head.old) == 0 {
		return inner
	}
	return append([]line{head}, inner...)
}

func remarksOn(row Row) []string {
	remarks := []string{row.Doc, row.Dropped}
	if row.Manual != "" {
		remarks = append(remarks, "by hand: "+row.Manual)
	}
	if row.Form != "" {
		remarks = append(remarks, code(row.Form.Show(strings.Split(row.From, "|")[0])))
	}
	if row.Default != "" {
		scope := map[Scope]string{Fresh: " without `clone`", Cloned: " for a clone"}[row.Scope]
		remarks = append(remarks, "**default**"+scope+" "+code(strings.ReplaceAll(string(row.Default), `"@"`, "<slot>")))
	}
	if len(row.Unset) > 0 {
		unset := make([]string, len(row.Unset))
		for i, value := range row.Unset {
			unset[i] = string(value)
		}
		remarks = append(remarks, "not set: "+code(unset...))
	}
	return slices.DeleteFunc(remarks, func(s string) bool { return s == "" })
}

func writeReads(out *strings.Builder, reads []Read) {
	header := "\n| reference there | here |\n|---|---|\n"
	for _, read := range reads {
		here := []string{code(read.To.Show("x")), read.Note}
		switch {
		case string(read.To) == "$."+read.From:
			continue
		case read.Note == "":
			here = here[:1]
		}
		fmt.Fprintf(out, "%s| %s | %s |\n", header, code("x."+strings.NewReplacer(".0", "[0]", ".1", "[1]").Replace(read.From)), strings.Join(here, ": "))
		header = ""
	}
}
