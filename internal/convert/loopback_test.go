package convert_test

import (
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"terraform-provider-proxmox/internal/convert"
	"terraform-provider-proxmox/internal/convert/expr"
)

const twoDevices = "agent { enabled = true }; network_device {}; network_device {}"

var writtenLoopback = regexp.MustCompile(`concat\(\s*\[+"(127\.0\.0\.1|lo|00:00:00:00:00:00)"`)

func TestLoopbackAcrossModules(t *testing.T) {
	t.Parallel()
	filtered := func(list string) string { return output("o", `[for a in flatten(`+list+`) : a if a != "127.0.0.1"]`) }
	vm, call := block("@vm", "a", twoDevices), calling("m", "./m", "")
	list, object := vm+output("ips", "@vm.a.ipv4_addresses"), vm+output("vm", "{ name = 1, ips = @vm.a.ipv4_addresses }")
	each, counted := calling("m", "./m", "for_each = var.a"), calling("m", "./m", "count = 2")
	passes, takes := vm+bpgText(calling("m", "./m", "ips = @vm.a.ipv4_addresses")), "variable \"ips\" {}\n"
	for name, c := range map[string]struct {
		root, child, otherFile, otherText string
		stays                             bool
	}{
		"output":         {root: call + filtered("module.m.ips"), child: list},
		"instance":       {root: each + filtered("module.m[var.key].ips"), child: list},
		"splat":          {root: counted + filtered("module.m[*].ips"), child: list},
		"values":         {root: each + filtered("values(module.m)[*].ips"), child: list},
		"loop":           {root: each + filtered("[for k, m in module.m : m.vm.ips if m.vm.name != k]"), child: object},
		"depends_on":     {root: call + filtered("module.m.ips") + block("a", "b", "depends_on = [module.m]"), child: list},
		"argument":       {root: passes, child: takes + filtered("var.ips")},
		"there and back": {root: passes + filtered("module.m.all"), child: takes + output("all", "var.ips")},
		"sibling": {
			root: each + calling("n", "./n", "for_each = module.m; ips = each.value.ips"), child: list, otherFile: "n/main.tf", otherText: takes + filtered("var.ips"),
		},

		"no reader":      {stays: true, root: call + output("p", "module.m.vm.name"), child: object},
		"index":          {stays: true, root: call + filtered("module.m.ips") + output("p", "module.m.ips[1]"), child: list},
		"computed index": {stays: true, root: call + filtered("module.m.ips[var.i]"), child: list},
		"length":         {stays: true, root: call + filtered("module.m.ips") + output("p", "length(module.m.ips)"), child: list},
		"whole module":   {stays: true, root: call + filtered("module.m.ips") + output("p", "module.m"), child: list},
		"computed key":   {stays: true, root: call + filtered("module.m.vm.ips") + output("p", "module.m.vm[var.key]"), child: object},
		"unflattened":    {stays: true, root: each + filtered("[{ for k, m in module.m : k => m.ips }]"), child: list},
		"second caller":  {stays: true, root: call + filtered("module.m.ips") + calling("n", "./m", "") + output("p", "module.n.ips"), child: list},
		"remote module":  {stays: true, root: call + filtered("module.m.ips") + calling("n", "a/b/c", "ips = module.m.ips"), child: list},
		"cycle":          {stays: true, root: call + filtered("local.a") + "locals { a = [module.m.ips, local.a] }\n", child: list},
		"JSON":           {stays: true, root: call + filtered("module.m.ips"), child: list, otherFile: "a.tf.json", otherText: `{"locals": {"a": "${module.m.ips[1]}"}}`},
		"test":           {stays: true, root: call + filtered("module.m.ips"), child: list, otherFile: "m/a.tftest.hcl", otherText: "condition = output.ips[1] != null"},
		"tuple type":     {stays: true, root: passes, child: "variable \"ips\" { type = tuple([any, any, any]) }\n" + filtered("var.ips")},
		"validation":     {stays: true, root: passes, child: "variable \"ips\" {\nvalidation { condition = length(var.ips) > 2 }\n}\n" + filtered("var.ips")},
	} {
		files := tree{"main.tf": c.root, "m/main.tf": c.child}
		if c.otherFile != "" {
			files[c.otherFile] = c.otherText
		}
		got := run(t, files, options("")).files
		if text := got["main.tf"] + got["m/main.tf"]; writtenLoopback.MatchString(text) != c.stays || !strings.Contains(text, ".addresses") {
			t.Errorf("%s: want the loopback address to stay: %t, in:\n%s", name, c.stays, text)
		}
	}
}

func TestSharedModuleKeepsItsLoopback(t *testing.T) {
	t.Parallel()
	dir := tree{
		"root/main.tf": calling("m", "../m", "") + output("o", `setsubtract(module.m.ips, ["127.0.0.1"])`),
		"m/main.tf":    block("@vm", "a", twoDevices) + output("ips", "flatten(@vm.a.ipv4_addresses)"),
	}.write(t)
	result, err := convert.Convert(filepath.Join(dir, "root"), options(""))
	must(t, err)
	expect(t, result.Diff(), `concat([["127.0.0.1"]]`)
}

func TestLookupOfAnInterfaceKeepsItsValue(t *testing.T) {
	t.Parallel()
	long := strings.NewReplacer("IPS", "@vm.a.ipv4_addresses", "MACS", "@vm.a.mac_addresses", "NAMES", "@vm.a.network_interface_names", "OWN", "@vm.a.network_device[1].mac_address")
	for value, stays := range map[string]bool{
		`element(IPS, index(MACS, OWN))[0]`:                             false,
		`IPS[index(MACS, OWN)][0]`:                                      false,
		`IPS[index(MACS, "AA")]`:                                        false,
		`IPS[index(NAMES, "eth1")][0]`:                                  false,
		`element(NAMES, index([for m in MACS : lower(m)], lower(OWN)))`: false,
		`length(MACS) > 0 ? IPS[index(MACS, OWN)][0] : null`:            false,
		`[for i, m in MACS : IPS[i][0] if lower(m) == lower(OWN)]`:      false,
		`{ for i, n in NAMES : MACS[i] => IPS[i] if n != "lo" }`:        false,
		`[for m in MACS : m if m != "00:00:00:00:00:00"]`:               false,

		`index(MACS, OWN)`:                                  true,
		`length(MACS) > 2`:                                  true,
		`IPS[index(MACS, OWN) - 2]`:                         true,
		`IPS[index(NAMES, "lo")]`:                           true,
		`IPS[index(NAMES, var.name)]`:                       true,
		`IPS[index([for n in NAMES : upper(n)], "LO")]`:     true,
		`IPS[index([for m in MACS : m if m == "BB"], OWN)]`: true,
		`flatten(IPS)[index(MACS, OWN)]`:                    true,
		`var.ipv4_addresses[index(MACS, OWN)]`:              true,
		`[for i, m in MACS : [i, IPS[i]] if m == OWN]`:      true,
		`[for i, m in MACS : IPS[i] if m != OWN]`:           true,
		`[for i, m in MACS : IPS[i]]`:                       true,
	} {
		old := block("@vm", "a", twoDevices) + output("o", long.Replace(value))
		converted := run(t, tree{"main.tf": old}, options("")).files["main.tf"]
		if writtenLoopback.MatchString(converted) != stays {
			t.Errorf("%s: want the loopback interface to stay: %t, in:\n%s", value, stays, converted)
		}
		if got, want := outputWithInterfaces(t, converted), outputWithInterfaces(t, old); !got.RawEquals(want) {
			t.Errorf("%s: got %#v, want %#v", value, got, want)
		}
	}
}

// sameInterfaces has one VM as each provider reports it.
const sameInterfaces = `{
	var = { name = "lo", ipv4_addresses = [1, 2, 3] }
	proxmox_virtual_environment_vm = { a = {
		ipv4_addresses = [["127.0.0.1"], ["10.0.0.1", "10.0.0.2"], ["10.0.1.1", "10.0.1.2"]]
		mac_addresses = ["00:00:00:00:00:00", "AA", "BB"]
		network_interface_names = ["lo", "eth0", "eth1"]
		network_device = [{ mac_address = "AA" }, { mac_address = "BB" }]
	} }
	proxmox_vm = { a = { addresses = {
		net0 = { mac = "AA", interface = "eth0", ipv4 = ["10.0.0.1", "10.0.0.2"] }
		net1 = { mac = "BB", interface = "eth1", ipv4 = ["10.0.1.1", "10.0.1.2"] }
	} } }
}`

// outputWithInterfaces evaluates a file's first output.
func outputWithInterfaces(t *testing.T, text string) cty.Value {
	t.Helper()
	variables, _ := expr.Expr(sameInterfaces).Const()
	ctx := (&hcl.EvalContext{Functions: expr.Functions, Variables: variables.AsValueMap()}).NewChild()
	ctx.Functions = map[string]function.Function{
		"element": stdlib.ElementFunc, "flatten": stdlib.FlattenFunc, "values": stdlib.ValuesFunc,
		"index": function.New(&function.Spec{
			Params: []function.Parameter{{Type: cty.DynamicPseudoType}, {Type: cty.String}},
			Type:   function.StaticReturnType(cty.Number),
			Impl: func(arguments []cty.Value, _ cty.Type) (cty.Value, error) {
				if i := slices.IndexFunc(arguments[0].AsValueSlice(), arguments[1].RawEquals); i >= 0 {
					return cty.NumberIntVal(int64(i)), nil
				}
				return cty.NilVal, errors.New("the list has no such element")
			},
		}),
	}
	file, diags := hclsyntax.ParseConfig([]byte(text), "main.tf", hcl.InitialPos)
	body, isParsed := file.Body.(*hclsyntax.Body)
	if diags.HasErrors() || !isParsed {
		t.Fatal(diags)
	}
	i := slices.IndexFunc(body.Blocks, func(b *hclsyntax.Block) bool { return b.Type == "output" })
	value, diags := body.Blocks[i].Body.Attributes["value"].Expr.Value(ctx)
	if diags.HasErrors() {
		t.Fatalf("%v in:\n%s", diags, text)
	}
	return value
}

func TestLoopbackIsOnlyWrittenWhereItCounts(t *testing.T) {
	cases := map[string]conversion{}
	for value, counts := range map[string]bool{
		`[for a in flatten(LIST) : a if a != "127.0.0.1"]`:                                false,
		`[for a in try(flatten(LIST), []) : a if a != var.vip && !startswith(a, "127.")]`: false,
		`[for l in LIST : l[0] if !contains(l, "127.0.0.1")]`:                             false,
		`flatten([for l in LIST : [for a in l : a if can(regex("^10", a))]])`:             false,
		`setsubtract(flatten(@vm.a[*].ipv4_addresses), ["127.0.0.1"])`:                    false,
		`slice(LIST, 1, length(LIST))`:                                                    false,
		`LIST[2]`:                                                                         false,
		`[for a in local.all : a if a != "127.0.0.1"]`:                                    false,
		`[[for a in local.all : a if a != "127.0.0.1"], local.all[1]]`:                    true,
		`[for a in flatten(LIST) : a if cidrhost("${a}/${var.bits}", 1) == var.router]`:   false,
		`[for a in flatten(LIST) : a if "10.0.0.0/8" == cidrsubnet("${a}/8", 0, 0)]`:      false,
		`[for a in flatten(LIST) : a if cidrhost("${a}/8", 0) == "127.0.0.0"]`:            true,
		`[for a in flatten(LIST) : a if cidrhost("${a}/8", 1) != var.router]`:             true,
		`[for a in flatten(LIST) : a if cidrhost("${a}/8", 1) == a]`:                      true,
		`[for a in flatten(LIST) : a if cidrhost("${var.a}/8", 1) == var.router]`:         true,
		`LIST`:             true,
		`flatten(LIST)[1]`: true,
		`[for a in flatten(LIST) : a if a != var.vip]`:                  true,
		`[for i, a in flatten(LIST) : i if a != "127.0.0.1"]`:           true,
		`[for a in flatten(LIST) : a if can(cidrhost("${a}/32", 0))]`:   true,
		`[for l in LIST : [for a in l : a if a != "127.0.0.1"]]`:        true,
		`[for a in flatten(LIST) : a if a != "127.0.0.1" || var.every]`: true,
	} {
		text := block("@vm", "a", "network_device {}; network_device {}") + output("o", value)
		if strings.Contains(value, "local.") {
			text += "locals { all = flatten(LIST) }\n"
		}
		cases[value] = conversion{text: strings.ReplaceAll(text, "LIST", bpgText("@vm.a.ipv4_addresses")), want: []string{
			map[bool]string{false: "!"}[counts] + `[["127.0.0.1"]]`, ".addresses",
		}}
	}
	checkAll(t, cases)
}
