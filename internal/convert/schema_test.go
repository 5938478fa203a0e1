package convert_test

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/convert/mapping"
)

func (r *recordedType) mapping(name string) *mapping.Type {
	return mapping.BPG.Find(name, r.kind == "data")
}

// TestEveryTypeOfBPGConvertsOrIsListed checks the table and the guide against the recorded schema.
func TestEveryTypeOfBPGConvertsOrIsListed(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../templates/guides/coming-from-bpg.md")
	must(t, err)
	_, list, _ := strings.Cut(string(guide), "\n## What is not converted\n")
	var staying []string
	for _, typ := range recordedSchema(t)[1:] {
		for _, name := range typ.names {
			switch found := typ.mapping(name); {
			case found == nil:
				t.Errorf("the converter does not know the %s %s", typ.kind, name)
			case found.Stays != "":
				staying = append(staying, typ.title())
				expect(t, list, strings.TrimPrefix(typ.title(), "data.")+"` | "+found.Stays)
			}
		}
	}
	want := []string{
		"data.apt_repository", "data.apt_standard_repository", "data.ceph_status", "data.cluster_firewall_security_groups", "data.hosts",
		"cloudinit_bootstrap", "network_applier",
	}
	if slices.Sort(staying); !slices.Equal(slices.Compact(staying), slices.Sorted(slices.Values(want))) {
		t.Errorf("these types stay: %v", staying)
	}
}

// trial judges the conversions of one type.
type trial struct {
	*converter
	typ *recordedType
	// excused has the exceptions that were needed.
	excused map[string]bool
}

// TestEveryArgumentOfBPGInEveryForm converts each argument and block of the recorded schema as a
// literal, a variable and null, in dynamic blocks and in ignore_changes, and each attribute as a reference.
func TestEveryArgumentOfBPGInEveryForm(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, typ := range recordedSchema(t) {
		if found := typ.mapping(typ.names[0]); typ.kind != "provider" && (found == nil || found.Stays != "") {
			continue
		}
		t.Run(typ.title(), func(t *testing.T) {
			t.Parallel()
			each := trial{newConverter(t), typ, map[string]bool{}}
			each.required()
			for _, path := range pathsOf(typ.items, nil) {
				if path.last().items == nil {
					each.argument(path)
				} else {
					each.block(path)
				}
			}
			if typ.kind != "provider" {
				each.references()
			}
			for key := range exceptions[typ.title()] {
				if !each.excused[key] {
					t.Errorf("the exception %q is not needed", key)
				}
			}
		})
	}
}

// judge reports a fault of a form, unless it is "" or excused.
func (c trial) judge(path itemPath, form, fault string, got *convertedFile) {
	c.t.Helper()
	if fault == "" {
		return
	}
	for key := range exceptions[c.typ.title()] {
		paths, forms, _ := strings.Cut(key, ": ")
		if slices.Contains(strings.Fields(paths), path.String()) && slices.Contains(strings.Split(forms, ", "), form) {
			c.excused[key] = true
			return
		}
	}
	c.t.Errorf("%s: %s: %s", path, form, strings.TrimSpace(fault))
	if testing.Verbose() {
		c.t.Log(got.text)
	}
}

// validity returns why a conversion of literals is neither valid nor left with advice, or "".
func (e *effect) validity() string {
	switch {
	case strings.Contains(e.toDo, "has no counterpart") || strings.Contains(e.toDo, "cannot rewrite"):
		return "it is left without advice: " + e.toDo
	case e.isLeft():
		return ""
	}
	return strings.Join(e.faults, "; ")
}

// required checks that the type converts with only its required arguments.
func (c trial) required() {
	got := c.convert(spelling{typ: c.typ}.text("")).with("")
	if got.isLeft() || len(got.faults) > 0 || len(got.settings) == 0 {
		c.t.Errorf("the required arguments do not convert: %s%v\n%s", got.toDo, got.faults, got.text)
	}
}

func declaring(typ string) string {
	return "variable \"x\" {\ntype = " + typ + "\n}\nvariable \"once\" {\ntype = list(number)\n}\n"
}

func (c trial) argument(path itemPath) {
	item, values := path.last(), samplesOf(c.typ, path)
	spell := func(value, over, more string) *convertedFile {
		return c.convert(spelling{c.typ, path, value, over}.text("") + more)
	}
	literals := map[string]*effect{}
	for _, value := range values {
		literals[value] = spell(value, "", "").with("")
		c.judge(path, "literal", literals[value].validity(), literals[value].convertedFile)
	}
	first, second := literals[values[0]], literals[values[1]]
	changed := first.differences(second)
	if len(changed) == 0 && !first.isLeft() && !path.isReportedIn(first.told+second.told) {
		c.judge(path, "lost", "two values convert alike, and the report is silent", first.convertedFile)
	}
	if !item.isRequired() && !(spelling{typ: c.typ, path: path}).isBeside(path) {
		c.emptied(path)
		literals["null"] = spell("", "", "").with("")
		null := spell("null", "", "").with("")
		c.judge(path, "null", literals["null"].disagreement(null), null.convertedFile)
	}
	// What a literal leaves to do, a variable does for all its values.
	mayBeLeft := first.isLeft() || second.isLeft()
	compare := func(form string, got *convertedFile, input string) {
		for _, value := range slices.Sorted(maps.Keys(literals)) {
			if fault := literals[value].disagreement(got.with("x = " + strings.ReplaceAll(input, "§", value))); fault != "" && (!mayBeLeft || got.toDo == "") {
				c.judge(path, form, "for "+value+", "+fault, got)
				return
			}
		}
	}
	compare("variable", spell("var.x", "", declaring(item.typ)), "§")
	if len(path) > 1 && path[len(path)-2].isBlock() {
		value, object := iteratorOf(path[len(path)-2])+".value.v", "object({ v = "+item.typ+" })"
		compare("dynamic", spell(value, "var.x", declaring("list("+object+")")), "[{ v = § }]")
		compare("dynamic", spell(value, "var.x == null ? [] : [var.x]", declaring(object)), "{ v = § }")
	}
	if !mayBeLeft {
		c.ignored(path, values[0], changed)
	}
}

func (c trial) block(path itemPath) {
	present, absent := c.convert(spelling{c.typ, path, "{}", ""}.text("")).with(""), c.convert(spelling{typ: c.typ, path: path}.text("")).with("")
	c.judge(path, "literal", present.validity(), present.convertedFile)
	if present.isLeft() {
		return
	}
	c.ignored(path, "{}", nil)
	compare := func(form string, got *convertedFile, with, without string) {
		c.judge(path, form, present.disagreement(got.with("x = "+with)), got)
		if !path.last().isRequired() {
			c.judge(path, form, absent.disagreement(got.with("x = "+without)), got)
		}
	}
	if path.last().isBlock() {
		compare("dynamic", c.convert(spelling{c.typ, path, "{}", "var.x"}.text("")+declaring("list(number)")), "[1]", "[]")
		compare("dynamic", c.convert(spelling{c.typ, path, "{}", "var.x ? [1] : []"}.text("")+declaring("bool")), "true", "false")
		return
	}
	if len(path) > 1 {
		return
	}
	// A nested attribute is also an argument.
	whole := *path.last()
	whole.items = nil
	typ := *c.typ
	typ.items = slices.Clone(typ.items)
	typ.items[slices.Index(typ.items, path[0])] = &whole
	_, value, _ := strings.Cut(spelling{c.typ, path, "{}", ""}.nested(path, path), " = ")
	compare("variable", c.convert(spelling{&typ, itemPath{&whole}, "var.x", ""}.text("")+declaring("any")), strings.TrimSpace(value), "null")
	if !whole.isRequired() {
		null := c.convert(spelling{&typ, itemPath{&whole}, "null", ""}.text("")).with("")
		c.judge(path, "null", absent.disagreement(null), null.convertedFile)
	}
}

// ignored checks that ignore_changes names attributes of this provider, which cover the settings that the argument changes.
func (c trial) ignored(path itemPath, value string, changed []string) {
	isInNestedSet := slices.ContainsFunc(path[:len(path)-1], func(item *recordedItem) bool { return item.typ == "nested-set" })
	if c.typ.kind != "resource" || isInNestedSet {
		return
	}
	got := c.convert(spelling{c.typ, path, value, ""}.text("lifecycle {\nignore_changes = [" + path.reference() + "]\n}\n"))
	if got.toDo != "" {
		if c.typ.mapping(c.typ.names[0]).Role != mapping.GuestPart { // The block would act on the guest.
			c.judge(path, "ignore_changes", got.toDo, got)
		}
		return
	}
	for _, block := range got.body.Blocks {
		for _, entry := range ignoredIn(block) {
			traversal, _ := hcl.RelTraversalForExpr(entry)
			if _, diags := traversal.TraverseRel(exampleOfBlock(block)); diags.HasErrors() {
				c.judge(path, "ignore_changes", diags.Error(), got)
			}
			prefix := "resource." + block.Labels[0] + "." + strings.NewReplacer(`["`, ".", `"]`, "").Replace(string(expr.Cut(got.text, entry)))
			changed = slices.DeleteFunc(changed, func(each string) bool { return each == prefix || strings.HasPrefix(each, prefix+".") })
		}
	}
	if changed = slices.DeleteFunc(changed, func(each string) bool { return strings.HasSuffix(each, "_wo") }); len(changed) > 0 {
		c.judge(path, "ignore_changes", "it does not cover "+strings.Join(changed, ", "), got)
	}
}

func ignoredIn(block *hclsyntax.Block) []hclsyntax.Expression {
	for _, lifecycle := range block.Body.Blocks {
		if list := lifecycle.Body.Attributes["ignore_changes"]; list != nil {
			return list.Expr.(*hclsyntax.TupleConsExpr).Exprs
		}
	}
	return nil
}

// references checks that a reference to each attribute is reported, or is valid for this provider's schema.
func (c trial) references() {
	isRead := false
	for _, item := range c.typ.items {
		address := strings.TrimPrefix(c.typ.kind+"."+c.typ.names[0], "resource.") + ".it." + item.name
		got := c.convert(spelling{typ: c.typ}.text("") + "output \"o\" {\nvalue = " + address + "\n}\n")
		if got.toDo != "" {
			continue
		}
		isRead = isRead || !item.isArgument() && item.name != "id"
		e, data := got.with(""), map[string]cty.Value{}
		for _, block := range got.body.Blocks {
			switch block.Type {
			case "resource":
				e.ctx.Variables[block.Labels[0]] = cty.ObjectVal(map[string]cty.Value{block.Labels[1]: exampleOfBlock(block)})
			case "data":
				data[block.Labels[0]] = cty.ObjectVal(map[string]cty.Value{block.Labels[1]: exampleOfBlock(block)})
			}
		}
		e.ctx.Variables["data"] = cty.ObjectVal(data)
		output := got.body.Blocks[slices.IndexFunc(got.body.Blocks, func(block *hclsyntax.Block) bool { return block.Type == "output" })]
		if _, diags := output.Body.Attributes["value"].Expr.Value(e.ctx); diags.HasErrors() {
			c.judge(itemPath{item}, "reference", diags.Error(), got)
		}
		isRead = isRead || item.name == "datastores"
	}
	if c.typ.kind == "data" && !isRead {
		c.t.Error("none of the data source's results can be read")
	}
}
