package convert_test

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"terraform-provider-proxmox/internal/convert/expr"
)

// withElements returns a function of a collection.
func withElements(f func([]cty.Value) cty.Value) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Type: cty.DynamicPseudoType}},
		Type:   function.StaticReturnType(cty.DynamicPseudoType),
		Impl:   func(arguments []cty.Value, _ cty.Type) (cty.Value, error) { return f(arguments[0].AsValueSlice()), nil },
	})
}

// terraform has the functions that converted text calls, with Terraform's behavior.
var terraform = func() map[string]function.Function {
	all := maps.Clone(expr.Functions)
	all["tobool"], all["values"] = stdlib.MakeToFunc(cty.Bool), stdlib.ValuesFunc
	all["one"] = withElements(func(all []cty.Value) cty.Value { return append(all, expr.Nothing)[0] })
	all["length"] = withElements(func(all []cty.Value) cty.Value { return cty.NumberIntVal(int64(len(all))) })
	all["anytrue"] = withElements(func(all []cty.Value) cty.Value { return cty.BoolVal(slices.ContainsFunc(all, cty.Value.True)) })
	all["alltrue"] = withElements(func(all []cty.Value) cty.Value { return cty.BoolVal(!slices.ContainsFunc(all, cty.Value.False)) })
	all["max"] = stdlib.MaxFunc
	all["coalesce"] = function.New(&function.Spec{
		VarParam: stdlib.CoalesceFunc.VarParam(),
		Type:     function.StaticReturnType(cty.DynamicPseudoType),
		Impl: func(arguments []cty.Value, _ cty.Type) (cty.Value, error) {
			return stdlib.Coalesce(slices.DeleteFunc(slices.Clone(arguments), cty.StringVal("").RawEquals)...)
		},
	})
	return all
}()

// valueOf evaluates an expression with var.x, and returns it without null attributes.
func valueOf(t *testing.T, node hcl.Expression, x string) any {
	t.Helper()
	ctx := &hcl.EvalContext{Functions: terraform}
	input, diags := expr.Expr(x).Parse().Value(ctx)
	ctx.Variables = map[string]cty.Value{"var": cty.ObjectVal(map[string]cty.Value{"x": input})}
	value, more := node.Value(ctx)
	if diags = append(diags, more...); diags.HasErrors() {
		t.Fatal(diags)
	}
	plain, _ := expr.Literal(value).Const()
	text, err := ctyjson.SimpleJSONValue{Value: plain}.MarshalJSON()
	must(t, err)
	var decoded any
	if !plain.IsNull() {
		must(t, json.Unmarshal(text, &decoded))
	}
	return decoded
}

// TestValues evaluates a converted attribute for several values of a variable.
func TestValues(t *testing.T) {
	t.Parallel()
	const dynamicNIC = `dynamic "network_device" {; for_each = var.x; content { bridge = "${network_device.key}-${network_device.value}" }; }`
	for _, c := range []struct {
		typ, body, attribute string
		want                 map[string]string
	}{
		{"@vm", `vm_id = var.x`, "vmid", map[string]string{"0": "null", "null": "null", "104": `"104"`}},
		{"@vm", `on_boot = var.x`, "on_boot", map[string]string{"null": "true", "false": "false"}},
		{"@vm", `started = var.x`, "power", map[string]string{"null": "null", "false": `"stopped"`}},
		{"@vm", `network_device { enabled = false }; ` + dynamicNIC + `; network_device {}`, "network", map[string]string{
			`{ a = 1, b = 2 }`: `{ net1 = { bridge = "a-1" }, net2 = { bridge = "b-2" }, net3 = { bridge = "vmbr0" } }`,
			`toset(["s"])`:     `{ net1 = { bridge = "s-s" }, net2 = { bridge = "vmbr0" } }`,
			`[]`:               `{ net1 = { bridge = "vmbr0" } }`,
		}},
		{"@vm", `disk {; interface = var.x; ssd = true; iothread = true; }`, "disks", map[string]string{
			`"virtio1"`: `{ virtio1 = { iothread = true, size_gib = 8, storage = "local-lvm" } }`,
			`"sata0"`:   `{ sata0 = { ssd = true, size_gib = 8, storage = "local-lvm" } }`,
		}},
		{"@vm", `dynamic "watchdog" {; for_each = var.x == null ? [] : [var.x]; content { enabled = watchdog.value.on }; }`, "watchdog", map[string]string{
			"null": "null", "{ on = false }": "null", "{ on = true }": `{ model = "i6300esb", action = "none" }`,
		}},
		{"@vm", `dynamic "clone" {; for_each = var.x; content { vm_id = clone.value }; }`, "cpu", map[string]string{"[]": `{ type = "qemu64" }`, "[9000]": "null"}},
		{"@vm", `dynamic "cpu" {; for_each = var.x; content { type = cpu.value }; }`, "cpu", map[string]string{"[]": `{ type = "qemu64" }`, `["host"]`: `{ type = "host" }`}},
		{"@vm", `dynamic "initialization" {; for_each = var.x; content {}; }; dynamic "initialization" {; for_each = []; content {}; }`, "cloud_init", map[string]string{
			"[]": "null", "[1]": `{ drive_storage = "local-lvm" }`,
		}},
		{"@container", `dynamic "network_interface" {; for_each = ["a"]; content {}; }; initialization {; ip_config {; ipv4 {; address = var.x; gateway = "g"; }; }; }`, "network", map[string]string{
			`"dhcp"`: `{ net0 = { bridge = "vmbr0", ipv4 = { method = "dhcp", gateway = "g" } } }`,
			`"a/24"`: `{ net0 = { bridge = "vmbr0", ipv4 = { address = "a/24", gateway = "g" } } }`,
		}},
		{"@container", `mount_point { volume = var.x }`, "mount_points", map[string]string{`"/srv"`: `{ mp0 = { volume = "/srv", backup = false } }`, `"zfs"`: `{ mp0 = { storage = "zfs", backup = false } }`}},
		{"@firewall_rules", `dynamic "rule" {; for_each = var.x; content {; type = "in"; action = "DROP"; security_group = rule.value; }; }`, "rules", map[string]string{
			`["", "web"]`: `[{ direction = "in", action = "DROP" }, { direction = "group", action = "web" }]`,
		}},
		{"proxmox_vm_qemu", `disk {; type = "virtio"; }; disk {; type = "scsi"; size = var.x; ssd = 1; }`, "disks", map[string]string{
			`"512M"`: `{ virtio0 = { iothread = false }, scsi1 = { size_gib = 0.5, ssd = true, iothread = false } }`,
			`20`:     `{ virtio0 = { iothread = false }, scsi1 = { size_gib = 20, ssd = true, iothread = false } }`,
			`"1T"`:   `{ virtio0 = { iothread = false }, scsi1 = { size_gib = 1024, ssd = true, iothread = false } }`,
		}},
		{"proxmox_vm_qemu", `ipconfig1 = var.x`, "cloud_init", map[string]string{
			`""`:                         `{ upgrade = false, interfaces = {} }`,
			`"gw=g,ip=a/24,ip6=auto"`:    `{ upgrade = false, interfaces = { net1 = { ipv4 = { address = "a/24", gateway = "g" }, ipv6 = { method = "auto" } } } }`,
			`"ip=dhcp,ip6=b/64,gw6=::1"`: `{ upgrade = false, interfaces = { net1 = { ipv4 = { method = "dhcp" }, ipv6 = { address = "b/64", gateway = "::1" } } } }`,
		}},
		{"proxmox_vm_qemu", `ipconfig0 = var.x == null ? "ip=dhcp" : "ip=${var.x}/24,gw=g"`, "cloud_init", map[string]string{
			`null`: `{ upgrade = false, interfaces = { net0 = { ipv4 = { method = "dhcp" } } } }`,
			`"a"`:  `{ upgrade = false, interfaces = { net0 = { ipv4 = { address = "a/24", gateway = "g" } } } }`,
		}},
		{"proxmox_vm_qemu", `tags = var.x`, "tags", map[string]string{`"a;b, c"`: `["a", "b", "c"]`, `""`: "null"}},
		{"proxmox_vm_qemu", `boot = var.x`, "boot_order", map[string]string{`"order=scsi0;net0"`: `["scsi0", "net0"]`, `"c"`: "null"}},
		{"proxmox_vm_qemu", `cpu = "kvm64"; cores = var.x`, "cpu", map[string]string{"2": `{ type = "kvm64", cores = 2 }`}},
		{"proxmox_vm_qemu", `cpu {; flags {; aes = var.x; md_clear = "off"; }; }`, "cpu", map[string]string{`"on"`: `{ type = "host", flags = ["+aes", "-md-clear"] }`}},
	} {
		t.Run(c.attribute, func(t *testing.T) {
			t.Parallel()
			text := run(t, tree{"main.tf": block(c.typ, "a", c.body) + "variable \"x\" { default = null }\n"}, options("")).files["main.tf"]
			parsed, _ := hclsyntax.ParseConfig([]byte(text), "main.tf", hcl.InitialPos)
			attribute := parsed.Body.(*hclsyntax.Body).Blocks[0].Body.Attributes[c.attribute]
			if attribute == nil {
				t.Fatalf("no %s in:\n%s", c.attribute, text)
			}
			for x, want := range c.want {
				if diff := cmp.Diff(valueOf(t, expr.Expr(want).Parse(), "0"), valueOf(t, attribute.Expr, x)); diff != "" {
					t.Errorf("with var.x = %s:\n%s\n%s", x, diff, text)
				}
			}
		})
	}
}
