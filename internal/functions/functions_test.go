package functions_test

import (
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	"github.com/zclconf/go-cty/cty/msgpack"

	"terraform-provider-proxmox/internal/acctest"
	"terraform-provider-proxmox/internal/convert/expr"
	"terraform-provider-proxmox/internal/provider"
)

func TestMain(m *testing.M) { acctest.Main(m) }

// results has calls with their results without null attributes or, after "!", a part of their errors.
var results = map[string]string{
	`gib("20G")`: "20", `gib(20)`: "20", `gib("512m")`: "0.5", `gib("1.5TiB")`: "1536", `gib("1048576K")`: "1", `gib("8GB")`: "8", `gib("")`: "null", `gib(null)`: "null",
	`gib("hunter2")`: "!unit K, M, G or T", `gib("-1G")`: "!must be a number", `gib("8P")`: "!must be a number", `gib("` + strings.Repeat("9", 400) + `")`: "!too large",

	`split_list("a;b, c\nd")`: `["a", "b", "c", "d"]`, `split_list(";")`: "[]", `split_list("")`: "null",

	`ipconfig("gw=g, ip=a/24,ip6=auto,")`: `{ ipv4 = { address = "a/24", gateway = "g" }, ipv6 = { method = "auto" } }`,
	`ipconfig("ip=dhcp,gw=g")`:            `{ ipv4 = { method = "dhcp" } }`,
	`ipconfig("ip6=b/64,gw6=")`:           `{ ipv6 = { address = "b/64" } }`,

	`ipconfig("")`: "null", `ipconfig("hunter2")`: "!part 1 must be", `ipconfig("ip=a,hunter2=g")`: "!part 2 must be key=value with one of the keys ip, gw",
	`ipconfig("ip=a,ip=b")`: "!ip occurs twice",

	`cicustom("user=a,meta=b,vendor=c,network=d")`: `{ meta = "b", network = "d", user = "a", vendor = "c" }`, `cicustom(null)`: "null", `cicustom("users=a")`: "!user, vendor",

	`startup("2,up=30,down=0")`: `{ down_seconds = 0, order = 2, up_seconds = 30 }`, `startup("order=any")`: "{}", `startup("")`: "null",
	`startup("up=hunter2")`: "!up must be a whole number", `startup("order=-1")`: "!not negative",

	`vm_ip("a/24", "g")`: `{ address = "a/24", gateway = "g" }`, `vm_ip("dhcp", "g")`: `{ method = "dhcp" }`, `vm_ip("a/24", "")`: `{ address = "a/24" }`, `vm_ip(null, "g")`: "null",

	`container_ip("dhcp", "g")`: `{ gateway = "g", method = "dhcp" }`, `container_ip("manual", "g")`: `{ method = "manual" }`, `container_ip("auto", null)`: `{ method = "auto" }`,

	`nullif("", "")`: "null", `nullif("a", "")`: `"a"`, `nullif(-1, 0, -1)`: "null", `nullif("0", 0)`: "null", `nullif(0.5, 0)`: `"0.5"`, `nullif(null, 0)`: "null",
	`nullif(false, false)`: "null", `nullif(1000000, 1000000)`: "null",
}

// TestFunctions calls the provider's server, and the converter's versions of the functions.
func TestFunctions(t *testing.T) {
	t.Parallel()
	server := provider.Serve(t.Context(), "test")
	all, err := server.GetFunctions(t.Context(), &tfprotov6.GetFunctionsRequest{})
	acctest.Must(t, err)
	called := map[string]bool{}
	for text, want := range results {
		call := expr.Expr(text).Parse().(*hclsyntax.FunctionCallExpr)
		called[call.Name] = true
		request := &tfprotov6.CallFunctionRequest{Name: call.Name}
		for _, argument := range call.Args {
			value, _ := argument.Value(nil)
			value, err := convert.Convert(value, cty.String)
			acctest.Must(t, err)
			packed, err := msgpack.Marshal(value, cty.String)
			acctest.Must(t, err)
			if value.IsNull() && len(call.Args) > 1 { // As OpenTofu sends it.
				packed = nil
			}
			request.Arguments = append(request.Arguments, &tfprotov6.DynamicValue{MsgPack: packed})
		}
		resp, err := server.CallFunction(t.Context(), request)
		acctest.Must(t, err)
		folded := expr.Form(expr.Provider+text).Fill(expr.Facts{}, nil)
		if part, fails := strings.CutPrefix(want, "!"); fails || resp.Error != nil {
			if !fails || resp.Error == nil || !strings.Contains(resp.Error.Text, part) || strings.Contains(resp.Error.Text, "hunter2") || !strings.HasPrefix(string(folded), expr.Provider) {
				t.Errorf("%s: got the error %v, and %s in the converter, want %s", text, resp.Error, folded, want)
			}
			continue
		}
		var typ cty.Type
		encoded, err := all.Functions[call.Name].Return.Type.MarshalJSON() //nolint:staticcheck // It is how the protocol sends a type.
		acctest.Must(t, err)
		acctest.Must(t, typ.UnmarshalJSON(encoded))
		value, err := msgpack.Unmarshal(resp.Result.MsgPack, typ)
		acctest.Must(t, err)
		if got := expr.Literal(value); string(got) != want || folded != got {
			t.Errorf("%s is %s, and %s in the converter, want %s", text, got, folded, want)
		}
	}
	if len(called) != len(all.Functions) {
		t.Errorf("the provider has %d functions, and only %v are tested", len(all.Functions), called)
	}
}

// TestAccFunctionsFitTheAttributes applies the results, also for arguments that the plan does not know.
func TestAccFunctionsFitTheAttributes(t *testing.T) {
	t.Parallel()
	target := acctest.New(t)
	workspace := target.Workspace(t)
	acctest.Must(t, workspace.Write(target.Provider()+target.Translate(`
resource "terraform_data" "later" { input = { pool = "", size = "1024M", ip = "ip=dhcp" } }

resource "proxmox_vm" "a" {
  name    = "functions"
  node    = "pve1"
  power   = "stopped"
  vmid    = provider::proxmox::nullif(-1, 0, -1)
  cpu     = { cores = provider::proxmox::nullif(2, 0), affinity = provider::proxmox::nullif(terraform_data.later.output.pool, "") }
  pool    = provider::proxmox::nullif(null, "")
  tags    = provider::proxmox::split_list("a;b")
  startup = provider::proxmox::startup("order=2")
  disks   = { scsi0 = { storage = "local-lvm", size_gib = provider::proxmox::gib(terraform_data.later.output.size) } }
  network = { net0 = { bridge = "vmbr0" }, net1 = { bridge = "vmbr0" } }
  cloud_init = {
    password_wo = provider::proxmox::nullif(sensitive("correct horse"), "")
    custom      = provider::proxmox::cicustom(null)
    interfaces = {
      net0 = provider::proxmox::ipconfig(terraform_data.later.output.ip)
      net1 = { ipv4 = provider::proxmox::vm_ip("10.0.0.5/24", "10.0.0.1") }
      net2 = provider::proxmox::ipconfig("")
    }
  }
}

output "all" { value = "${proxmox_vm.a.cpu.cores} ${proxmox_vm.a.disks.scsi0.size_gib} ${proxmox_vm.a.cloud_init.interfaces.net0.ipv4.method}" }
`)))
	acctest.OutputContains(t, acctest.MustRun(t, workspace, "apply", "-auto-approve"), `"2 1 dhcp"`)
	acctest.EmptyPlan(t, workspace)
}
