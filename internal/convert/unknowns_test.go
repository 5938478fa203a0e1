package convert_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/convert/mapping"
)

const (
	randomID  = "resource \"random_id\" \"r\" {}\n"
	generated = "random_id.r.hex"
)

// guestArgument is an argument of an old provider's guest, with the names of the blocks around it.
type guestArgument struct {
	typ  string
	path []string
	row  mapping.Row
	// target is what it becomes, without slots, and device the block around it that is one of several.
	target, device string
}

func (a guestArgument) name() string { return strings.Join(a.path, ".") }

func argumentsOf(in guestArgument, rows []mapping.Row) (all []guestArgument) {
	for _, row := range rows {
		name, _, _ := strings.Cut(strings.ReplaceAll(row.From, "#", "0"), "|")
		each := guestArgument{in.typ, append(slices.Clone(in.path), name), row, strings.Trim(in.target+"."+row.To, "."), in.device}
		if row.Shape == mapping.Slots || row.When != nil {
			each.device = each.name() + row.Doc
		}
		if row.Shape == mapping.Argument && name != "" {
			all = append(all, each)
		}
		all = append(all, argumentsOf(each, row.Rows)...)
	}
	return all
}

func guestArguments() (all []guestArgument) {
	for _, old := range mapping.Providers {
		for _, typ := range old.Types {
			name, _, _ := strings.Cut(typ.From, "|")
			switch {
			case typ.Role != mapping.Guest:
				continue
			case name == "proxmox_vm":
				name = "@cloned_vm"
			case name == "container":
				name = "@container"
			case old == mapping.Telmate:
				name = "proxmox_" + name
			}
			all = append(all, argumentsOf(guestArgument{typ: name}, typ.Rows)...)
		}
	}
	return all
}

// nested returns the text of some arguments, which share their blocks.
func nested(value string, paths ...[]string) (text string) {
	for len(paths) > 0 {
		name := paths[0][0]
		var inner [][]string
		paths = slices.DeleteFunc(paths, func(path []string) bool {
			if path[0] == name && len(path) > 1 {
				inner = append(inner, path[1:])
			}
			return path[0] == name
		})
		if len(inner) == 0 {
			text += name + " = " + value + "\n"
		} else {
			text += name + " {\n" + nested(value, inner...) + "}\n"
		}
	}
	return text
}

// warnsOf reports whether a line about later edits names an argument.
func warnsOf(report, name string) bool {
	return slices.ContainsFunc(strings.Split(report, "\n"), func(line string) bool {
		words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" ,:", r) })
		return slices.Contains(words, name) && (slices.Contains(words, "differs") || slices.Contains(words, "replaces") && !slices.Contains(words, "note"))
	})
}

// fires reports whether a converted guest's terraform_data changes when the generated value does.
func fires(t *testing.T, text string, before, after cty.Value) bool {
	t.Helper()
	for _, block := range bodyOf(t, text).Blocks {
		if block.Type != "resource" || block.Labels[0] != "terraform_data" {
			continue
		}
		with := func(value cty.Value) cty.Value {
			random := cty.ObjectVal(map[string]cty.Value{"r": cty.ObjectVal(map[string]cty.Value{"hex": value})})
			return evaluate(t, block.Body.Attributes["triggers_replace"].Expr, &hcl.EvalContext{Functions: terraform, Variables: map[string]cty.Value{"random_id": random}})
		}
		return strings.Contains(text, "replace_triggered_by = [terraform_data."+block.Labels[1]) && !with(before).RawEquals(with(after))
	}
	return false
}

// TestEachEditDoesWhatItDidOrIsReported edits each argument that replaces a guest in one of the providers, to a known and
// to an unknown value. TestConverterKnowsWhatReplaces shows which known values this provider's plan replaces a guest for.
func TestEachEditDoesWhatItDidOrIsReported(t *testing.T) {
	t.Parallel()
	for _, a := range guestArguments() {
		if a.row.Edit == mapping.Keeps || a.name() == "template" { // A computed template is not converted.
			continue
		}
		t.Run(a.typ+" "+a.name(), func(t *testing.T) {
			t.Parallel()
			paths := [][]string{a.path}
			for _, other := range a.row.Others() {
				paths = append(paths, append(slices.Clone(a.path[:len(a.path)-1]), other))
			}
			body := nested(generated, paths...)
			if a.name() == "full" { // It matters only for a clone.
				body = "clone = 100\nfull = " + generated
			}
			got := run(t, tree{"main.tf": randomID + block(a.typ, "a", body)}, options(""))
			text := got.files["main.tf"]
			_, list, _ := strings.Cut(text, "ignore_changes")
			isPlanned := a.row.Edit != mapping.ReplacedThere && strings.HasPrefix(a.target, "seed.") && !strings.Contains(list, a.row.To)
			didReplace := a.row.Edit == mapping.Replaces || a.row.Edit == mapping.ReplacedThere
			for edit, replaces := range map[string]bool{
				"known":   isPlanned || fires(t, text, cty.StringVal("1"), cty.StringVal("2")),
				"unknown": fires(t, text, cty.StringVal("1"), cty.UnknownVal(cty.String)),
			} {
				isExcused := strings.Contains(got.report, "a new template or image no longer replaces a guest")
				if a.row.Edit != mapping.Replaces {
					isExcused = warnsOf(got.report, a.name())
				}
				if replaces != didReplace && !isExcused {
					t.Errorf("a %s value replaces the guest: %t, in:\n%s%s", edit, replaces, text, got.report)
				}
			}
			if fires(t, text, cty.StringVal("1"), cty.StringVal("1")) {
				t.Errorf("the same value replaces the guest:\n%s", text)
			}
		})
	}
}

// TestIgnoredArgumentHidesNoOther ignores one of each two arguments that become the same attribute.
func TestIgnoredArgumentHidesNoOther(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	all := guestArguments()
	for _, ignored := range all {
		for _, edited := range all {
			if ignored.typ != edited.typ || ignored.target != edited.target || ignored.device != edited.device || ignored.name() == edited.name() ||
				ignored.row.To == "" || edited.row.To == "" || edited.row.Edit == mapping.AtCreation || strings.ContainsAny(edited.target, "@#") {
				continue
			}
			t.Run(ignored.typ+" "+ignored.name()+" "+edited.name(), func(t *testing.T) {
				t.Parallel()
				list := "lifecycle { ignore_changes = [" + strings.Join(ignored.path, "[0].") + "] }"
				for _, paths := range [][][]string{{edited.path}, {edited.path, ignored.path}} {
					got := run(t, tree{"main.tf": block(ignored.typ, "a", nested("var.a", paths...)+list)}, options(""))
					if strings.Contains(got.files["main.tf"], "ignore_changes") && !warnsOf(got.report, edited.name()) && !strings.Contains(got.report, "to do: "+edited.path[0]) {
						t.Errorf("the edit is hidden in:\n%s%s", got.files["main.tf"], got.report)
					}
				}
			})
		}
	}
}

func TestIgnoredCloneLeavesTheStorage(t *testing.T) {
	const (
		clone = `dynamic "clone" {; for_each = var.of == null ? [] : [var.of]; content {; vm_id = clone.value; datastore_id = "old"; }; }; `
		disk  = `disk { datastore_id = var.storage }; `
		list  = `lifecycle { ignore_changes = [clone] }`
	)
	checkAll(t, map[string]conversion{
		"both":         {text: block("@container", "a", clone+disk+list), want: []string{"[clone_from, linked_clone]", "var.storage", `!"old"`, "!hides"}},
		"only a clone": {text: block("@container", "a", clone+list), want: []string{"linked_clone, root_volume.storage]", `"old"`, "!hides"}},
		"no storage":   {text: block("@container", "a", "clone { vm_id = 1 }; "+list), want: []string{"[clone_from, linked_clone]"}},
		"optional disk": {
			text: "variable \"storage\" { default = null }\n" + block("@container", "a", clone+disk+list),
			want: []string{"root_volume.storage]", `"old"`, "differs: ignore_changes now also hides a change of disk.datastore_id:"},
		},
		"addresses": {
			text: block("@container", "a", `network_interface {}; initialization {; ip_config {; ipv4 { address = "dhcp" }; }; }; lifecycle { ignore_changes = [network_interface] }`),
			want: []string{"hides a change of initialization.ip_config.ipv4.address:"},
		},
	})
}

func TestOnlyGeneratedValuesGetATrigger(t *testing.T) {
	with := func(data string) string { return randomID + snippet("u", "source_raw { data = "+data+" }") }
	secret, vm := with(`"a${`+generated+`}"`), vmWithUserData("@file.u.id", "")
	none := []string{"!terraform_data"}
	checkAll(t, map[string]conversion{
		"secret":   {text: secret + vm, want: []string{"triggers_replace = can(local.u)", "replace_triggered_by = [terraform_data.a_replacement]", "a snippet's name or storage no longer"}},
		"constant": {text: with("var.a") + vm, want: none},
		"rendered": {text: "data \"cloudinit_config\" \"c\" {\npart { content = " + generated + " }\n}\n" + with("data.cloudinit_config.c.rendered") + vm, want: []string{"can(local.u)"}},
		"read":     {text: "data \"http\" \"c\" {}\n" + with("data.http.c.body") + vm, want: none},
		"time":     {text: with("timestamp()") + vm, want: []string{"can(local.u)"}},
		"address":  {text: block("@vm", "b", "") + with("@vm.b.ipv4_addresses[1][0]") + vm, want: []string{"can(local.u)", "replaces: initialization.user_data_file_id: the guest is replaced whenever"}},
		"ignored":  {text: secret + vmWithUserData("@file.u.id", "lifecycle { ignore_changes = [initialization] }"), want: none},
		"kept":     {text: randomID + snippet("u", "source_raw { data = "+generated+" }; lifecycle { prevent_destroy = true }") + vm, want: none},
		"template": {text: block("@vm", "t", "template = true; vm_id = 9000") + block("@vm", "a", "clone { vm_id = @vm.t.id }"), want: none},
		"instances": {text: secret + vmWithUserData("@file.u.id", "for_each = var.a; lifecycle { replace_triggered_by = [random_id.r] }"), want: []string{
			`"a_replacement" { for_each = var.a`, "[terraform_data.a_replacement[each.key], random_id.r]",
		}},
		"snippet as a trigger": {text: secret + vmWithUserData("@file.u.id", "count = 2; lifecycle { replace_triggered_by = [@file.u] }"), want: []string{
			"= [terraform_data.a_replacement[count.index]]",
		}},
		"dynamic": {
			text: secret + block("@vm", "a", `dynamic "initialization" {; for_each = var.a ? [1] : []; content { user_data_file_id = @file.u.id }; }`),
			want: []string{"can(var.a ? local.u : null)"},
		},
	})
}

func TestDelayedLookupsLeaveGuestsAlone(t *testing.T) {
	t.Parallel()
	const lookup = "data \"http\" \"c\" {}\n"
	for name, c := range map[string]conversion{
		"template":   {text: block("proxmox_vm_qemu", "a", `clone = "base"`), want: []string{"!terraform_data"}},
		"own lookup": {text: lookup + block("@vm", "a", "clone { vm_id = data.http.c.body }"), want: []string{"!while depends_on delays", "!terraform_data"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := run(t, tree{"main.tf": randomID + calling("m", "./m", "depends_on = [random_id.r]"), "m/main.tf": c.text}, options(""))
			expect(t, got.report+got.files["m/main.tf"], c.want...)
		})
	}
}
