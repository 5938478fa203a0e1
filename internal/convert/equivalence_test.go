package convert_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	ctyconvert "github.com/zclconf/go-cty/cty/convert"

	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/convert"
	"terraform-provider-proxmox/internal/convert/expr"
)

// kind is the type of an argument, with values that the old providers accept for it.
type kind struct {
	typ    string
	values []string
}

var kinds = map[string]kind{
	"bool": {"bool", []string{"true", "false"}}, "one": {"number", []string{"0", "1"}},
	"count": {"number", []string{"2", "16"}}, "zero": {"number", []string{"0", "7"}}, "id": {"number", []string{"0", "-1", "104"}},
	"name": {"string", []string{`"a"`, `"b"`}}, "text": {"string", []string{`""`, `"a"`}}, "words": {"string", []string{`""`, `"a;b"`, `"c, d"`}},
	"size": {"string", []string{`""`, `"8G"`, `"512M"`, `"1T"`}}, "ip": {"string", []string{`""`, `"dhcp"`, `"10.0.0.5/24"`}},
	"ip6": {"string", []string{`""`, `"dhcp"`, `"auto"`, `"fd00::5/64"`}}, "discard": {"string", []string{`"on"`, `"ignore"`}},
	"slot": {"string", []string{`"scsi1"`, `"virtio1"`, `"sata1"`}}, "volume": {"string", []string{`"/srv"`, `"zfs"`}},
	"hotplug": {"string", []string{`""`, `"0"`, `"1"`, `"disk,cpu"`}}, "ha": {"string", []string{`""`, `"enabled"`, `"stopped"`}},
	"startup": {"string", []string{`""`, `"order=2,up=30"`}}, "boot": {"string", []string{`"order=scsi0;net0"`, `"order=net0"`}},
	"ipconfig": {"string", []string{`""`, `"ip=dhcp"`, `"ip=10.0.0.5/24,gw=10.0.0.1,ip6=auto"`}}, "list": {"list(string)", []string{`["a"]`, `[]`}},
}

// subjects has resources in parts, of which each case takes some. <kind> is an argument, and a part
// with "*" is a block that may be dynamic.
var subjects = map[string][]string{
	"@vm": {
		"vm_id = <id>", "on_boot = <bool>", "started = <bool>", "pool_id = <text>", "hotplug = <hotplug>", "scsi_hardware = <name>", "reboot_after_update = <bool>",
		"clone {; vm_id = 9000; full = <bool>; datastore_id = <text>; }", "cpu {; units = <zero>; type = <name>; }", "memory {; floating = <zero>; shared = <zero>; }",
		"*disk {; interface = <slot>; size = <count>; discard = <discard>; ssd = <bool>; iothread = <bool>; file_format = <text>; }",
		"*network_device {; enabled = <bool>; bridge = <name>; mtu = <zero>; vlan_id = <zero>; trunks = <words>; }",
		"vga {; type = <name>; memory = <zero>; }", "watchdog { enabled = <bool> }", "stop_on_destroy = <bool>; timeout_shutdown_vm = <count>",
		"initialization {; dns { servers = <list> }; ip_config {; ipv4 {; address = <ip>; gateway = <text>; }; ipv6 { address = <ip6> }; }; user_account { password = <text> }; }",
	},
	"@container": {
		"unprivileged = <bool>", "start_on_boot = <bool>", "disk { size = <count> }", "*mount_point {; volume = <volume>; size = <size>; }",
		"network_interface { vlan_id = <zero> }; initialization {; ip_config {; ipv4 {; address = <ip>; gateway = <text>; }; }; }",
	},
	"proxmox_vm_qemu": {
		"vmid = <zero>", "tags = <words>", "clone_id = 9000; full_clone = <bool>", "agent = <one>", "agent = <bool>", "balloon = <zero>", "startup = <startup>", "boot = <boot>",
		`ipconfig0 = <ipconfig>; ciuser = "ann"; sshkeys = <text>; cipassword = <text>; nameserver = <words>`,
		"hastate = <ha>; hagroup = <text>", "hotplug = <hotplug>", "oncreate = <bool>",
		`ipconfig1 = <ipconfig>; ipconfig2 = <ipconfig>; ipconfig3 = <ipconfig>; ipconfig4 = <ipconfig>; ipconfig5 = <ipconfig>; searchdomain = "a"`,
		"*network {; bridge = <name>; tag = <id>; macaddr = <text>; }", `*disk {; type = "scsi"; size = <size>; ssd = <one>; }`,
	},
	"proxmox_lxc": {
		"cores = <zero>", "swap = <zero>", "start = <bool>", "rootfs { size = <size> }", "*network {; ip = <ip>; gw = <text>; ip6 = <ip6>; tag = <id>; }",
	},
}

var argumentOfKind = regexp.MustCompile(`<(\w+)>`)

// input is a variable of a module.
type input struct {
	name, typ, fallback string
	notNull             bool
	value               func() string
}

// sample is a module whose arguments are computed from variables.
type sample struct {
	*rand.Rand
	inputs []input
}

func (s *sample) pick(choices ...string) string { return choices[s.IntN(len(choices))] }

func (s *sample) valueOf(k kind) string { return s.pick(append([]string{"null"}, k.values...)...) }

func (s *sample) declare(each input) string {
	each.name = fmt.Sprint("v", len(s.inputs))
	s.inputs = append(s.inputs, each)
	return "var." + each.name
}

// attribute returns the type of an attribute of an object.
func (s *sample) attribute(k kind) string {
	return s.pick(k.typ, "optional("+k.typ+")", "optional("+k.typ+", "+s.pick(k.values...)+")")
}

// argument returns an expression of a kind.
func (s *sample) argument(k kind, depth int) string {
	switch choice := s.IntN(8); {
	case choice == 0 && depth > 0:
		return "(" + s.declare(input{typ: "bool", value: func() string { return s.pick("true", "false") }}) + " ? " + s.argument(k, depth-1) + " : " + s.pick(s.valueOf(k), s.pick(k.values...)) + ")"
	case choice == 1 && depth > 0:
		inner := s.argument(k, 0)
		return "(" + inner + " != null ? " + inner + " : " + s.valueOf(k) + ")"
	case choice == 2:
		return s.declare(input{typ: "object({ a = " + s.attribute(k) + " })", value: func() string { return "{ a = " + s.valueOf(k) + " }" }}) + ".a"
	case choice == 3 && k.typ != "list(string)": // The old provider converts a string.
		return s.declare(input{typ: "string", value: func() string { return s.valueOf(k) }})
	case choice == 4:
		return s.declare(input{typ: k.typ, fallback: s.pick(k.values...), notNull: true, value: func() string { return s.pick(k.values...) }})
	}
	return s.declare(input{typ: s.pick(k.typ, "any"), fallback: s.valueOf(k), value: func() string { return s.valueOf(k) }})
}

// part returns a part of a resource with variables.
func (s *sample) part(text string) string {
	text, repeats := strings.CutPrefix(text, "*")
	if !repeats || s.IntN(2) == 0 {
		return argumentOfKind.ReplaceAllStringFunc(text, func(name string) string { return s.argument(kinds[strings.Trim(name, "<>")], 2) })
	}
	var types []string
	var all []kind
	name, content, _ := strings.Cut(argumentOfKind.ReplaceAllStringFunc(text, func(name string) string {
		all = append(all, kinds[strings.Trim(name, "<>")])
		types = append(types, fmt.Sprintf("a%d = %s", len(all), s.attribute(all[len(all)-1])))
		return fmt.Sprintf("it.value.a%d", len(all))
	}), " ")
	element := func() string {
		var items []string
		for i, k := range all {
			items = append(items, fmt.Sprintf("a%d = %s", i+1, s.valueOf(k)))
		}
		return "{ " + strings.Join(items, ", ") + " }"
	}
	object := "object({ " + strings.Join(types, ", ") + " })"
	var over string
	switch s.IntN(3) {
	case 0:
		over = s.declare(input{typ: object, value: func() string { return s.pick("null", element(), element()) }})
		over += " == null ? [] : [" + over + "]"
	case 1:
		over = s.declare(input{typ: "map(" + object + ")", value: func() string { return "{ x = " + element() + " }" }})
	default:
		over = s.declare(input{typ: "list(" + object + ")", value: func() string {
			if name == "disk" { // Two might have the same slot.
				return "[" + element() + "]"
			}
			return "[" + element() + ", " + element() + "]"
		}})
	}
	return `dynamic "` + name + `" {; iterator = it; for_each = ` + over + "; content " + content + "; }"
}

// values returns a value for each variable, converted as Terraform does.
func (s *sample) values(t *testing.T) (arguments string, ctx *hcl.EvalContext) {
	t.Helper()
	all := map[string]cty.Value{}
	for _, each := range s.inputs {
		text := each.value()
		value, _ := expr.Expr(text).Const()
		typ, defaults, _ := typeexpr.TypeConstraintWithDefaults(expr.Expr(each.typ).Parse())
		if defaults != nil && !value.IsNull() {
			value = defaults.Apply(value)
		}
		value, err := ctyconvert.Convert(value, typ)
		must(t, err)
		all[each.name], arguments = value, arguments+each.name+" = "+text+"\n"
	}
	return arguments, &hcl.EvalContext{Functions: terraform, Variables: map[string]cty.Value{"var": cty.ObjectVal(all)}}
}

func (s *sample) declarations() (text string) {
	for _, each := range s.inputs {
		text += fmt.Sprintf("variable %q {\ntype = %s\nnullable = %t\n", each.name, each.typ, !each.notNull)
		if each.fallback != "" {
			text += "default = " + each.fallback + "\n"
		}
		text += "}\n"
	}
	return text
}

func bodyOf(t *testing.T, text string) *hclsyntax.Body {
	t.Helper()
	parsed, diags := hclsyntax.ParseConfig([]byte(text), "main.tf", hcl.InitialPos)
	if diags.HasErrors() {
		t.Fatal(diags, text)
	}
	return parsed.Body.(*hclsyntax.Body)
}

func evaluate(t *testing.T, node hcl.Expression, ctx *hcl.EvalContext) cty.Value {
	t.Helper()
	value, diags := node.Value(ctx)
	if diags.HasErrors() {
		t.Fatal(diags)
	}
	return value
}

// expanded returns a block's content as its provider gets it: with constants and static blocks.
func expanded(t *testing.T, body *hclsyntax.Body, ctx *hcl.EvalContext) (text string) {
	t.Helper()
	for name, attribute := range body.Attributes {
		if value := evaluate(t, attribute.Expr, ctx); !value.IsNull() {
			literal := string(expr.Literal(value))
			if value.Type() == cty.String && name != "hotplug" && regexp.MustCompile(`^"(true|false|-?\d+)"$`).MatchString(literal) {
				literal = value.AsString()
			}
			text += name + " = " + literal + "\n"
		}
	}
	for _, block := range body.Blocks {
		if block.Type != "dynamic" {
			text += block.Type + " {\n" + expanded(t, block.Body, ctx) + "}\n"
			continue
		}
		for _, element := range evaluate(t, block.Body.Attributes["for_each"].Expr, ctx).AsValueSlice() {
			inner := ctx.NewChild()
			inner.Variables = map[string]cty.Value{"it": cty.ObjectVal(map[string]cty.Value{"value": element})}
			text += block.Labels[0] + " {\n" + expanded(t, block.Body.Blocks[0].Body, inner) + "}\n"
		}
	}
	return text
}

// settingsOf returns the values that a converted resource sets, by their paths and as strings.
func settingsOf(t *testing.T, text string, ctx *hcl.EvalContext) map[string]string {
	t.Helper()
	settings, locals := map[string]string{}, map[string]cty.Value{}
	var add func(path string, value cty.Value)
	add = func(path string, value cty.Value) {
		if value.IsNull() || !value.CanIterateElements() {
			if text, isSet := expr.TextOf(value); isSet {
				settings[path] = text
			}
			return
		}
		if value.LengthInt() == 0 && (value.Type().IsTupleType() || value.Type().IsListType()) {
			settings[path] = "[]"
		}
		for key, element := range value.Elements() {
			name, _ := expr.TextOf(key)
			add(path+"."+name, element)
		}
	}
	for _, block := range bodyOf(t, text).Blocks {
		for name, attribute := range block.Body.Attributes {
			switch block.Type {
			case "locals":
				locals[name] = evaluate(t, attribute.Expr, ctx)
				ctx.Variables["local"] = cty.ObjectVal(locals)
			case "resource":
				add(name, evaluate(t, attribute.Expr, ctx))
			}
		}
	}
	return settings
}

func converted(t *testing.T, files tree) tree {
	t.Helper()
	dir := files.write(t)
	result, err := convert.Convert(dir, options(""))
	must(t, err)
	must(t, result.Write())
	return readTree(t, dir)
}

// TestExpressionsKeepTheirValues converts a module for one caller, and evaluates it for others. It
// must set what the conversion of the constants does that the old provider would have got from them.
func TestExpressionsKeepTheirValues(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	types := []string{"@vm", "proxmox_vm_qemu", "@vm", "@container", "proxmox_vm_qemu", "proxmox_lxc"}
	for seed := range 48 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s, typ := &sample{Rand: rand.New(rand.NewPCG(uint64(seed), 1))}, types[seed%len(types)]
			var parts, names []string
			for _, part := range subjects[typ] {
				if name, _, _ := strings.Cut(part, " "); s.IntN(2) == 0 && !slices.Contains(names, name) {
					parts, names = append(parts, s.part(part)), append(names, name)
				}
			}
			original := block(typ, "a", strings.Join(parts, "; "))
			header, _, _ := strings.Cut(original, "\n")
			today, _ := s.values(t)
			text := converted(t, tree{"main.tf": "module \"m\" {\nsource = \"./m\"\n" + today + "}\n", "m/main.tf": original, "m/variables.tf": s.declarations()})["m/main.tf"]
			defer func() {
				if t.Failed() {
					t.Log(s.declarations(), original, text)
				}
			}()
			for range 4 {
				arguments, ctx := s.values(t)
				constants := converted(t, tree{"main.tf": header + "\n" + expanded(t, bodyOf(t, original).Blocks[0].Body, ctx) + "}\n"})["main.tf"]
				want, got := settingsOf(t, constants, ctx), settingsOf(t, text, ctx)
				for path := range want {
					// For computed devices, a note says that the default order is not written out.
					if strings.HasPrefix(path, "boot_order") && typ == "@vm" {
						delete(want, path)
						delete(got, path)
					}
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Fatalf("for\n%s(-constants +variables):\n%s", arguments, diff)
				}
			}
		})
	}
}
