package convert_test

import (
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"terraform-provider-proxmox/internal/convert/expr"
)

func dataBlock(typ, name, body string) string {
	return strings.Replace(block(typ, name, body), "resource", "data", 1)
}

// TestFiltersOfDataSourcesSelectTheSame evaluates the converted references for what this provider lists.
func TestFiltersOfDataSourcesSelectTheSame(t *testing.T) {
	t.Parallel()
	listed, _ := expr.Expr(`{
	  proxmox_guests = { a = { guests = [
	    { vmid = 1, name = "web-1", node = "pve1", status = "running", template = false },
	    { vmid = 2, name = "db", node = "pve2", status = "stopped", template = false },
	    { vmid = 3, name = "web-base", node = "pve1", status = "stopped", template = true }] } }
	  proxmox_storage = { a = { volumes = [{ id = "local:iso/a.iso" }, { id = "local:iso/a.iso.img" }] } }
	  proxmox_node = { a = { storages = { local = { content_types = ["iso"] }, zfs = { content_types = ["images", "rootdir"] } } } }
	  proxmox_pci_devices = { a = { devices = { a = { path = "0000:01:00.0", class = "030000", id = "10de:2204" }, b = { path = "0000:02:00.0", class = "020000", id = "8086:10de" } } } }
	  proxmox_sdn_zones = { a = { sdn_zones = { a = { name = "a", vlan = {}, simple = null }, b = { name = "b", vlan = null, simple = {} } } } }
	  proxmox_ha = { a = { guests = { 1 = { vmid = 1, type = "vm" }, 2 = { vmid = 2, type = "ct" } } } }
	}`).Const()
	const node = `node_name = "pve1"; `
	for _, c := range []struct{ typ, body, read, want string }{
		{"@vms", ``, "vms[*].vm_id", `[1, 2, 3]`},
		{"@vms", `filter {; name = "template"; values = [true]; }`, "vms[*].vm_id", `[3]`},
		{"@vms", `filter {; name = "name"; regex = true; values = ["^web-.*$"]; }; filter {; name = "status"; values = ["stopped"]; }`, "vms[0].vm_id", `3`},
		{"@containers", `filter {; name = "node_name"; regex = var.no; values = ["pve", "pve2"]; }`, "containers[*].vm_id", `[2]`},
		{"proxmox_files", node + `datastore_id = "local"; file_name_regex = "iso$"`, "files[*].file_name", `["a.iso"]`},
		{"proxmox_files", node + `datastore_id = "local"; file_name_regex = var.null`, "files[*].file_name", `["a.iso", "a.iso.img"]`},
		{"proxmox_datastores", node + `filters = { content_types = ["images"] }`, "datastores[*].id", `["zfs"]`},
		{"proxmox_datastores", node + `filters = { id = "local" }`, "datastores[*].id", `["local"]`},
		{"proxmox_hardware_pci", node + `filters = { vendor_id = "0x10DE", class = "03" }`, "devices[*].id", `["0000:01:00.0"]`},
		{"proxmox_hardware_pci", node + `filters = { device_id = "10de", id = "0000" }`, "devices[*].id", `["0000:02:00.0"]`},
		{"proxmox_sdn_zones", `type = "simple"`, "zones[*].id", `["b"]`},
		{"proxmox_haresources", `type = "ct"`, "resource_ids", `["ct:2"]`},
		{"proxmox_haresources", ``, "resource_ids", `["ct:2", "vm:1"]`},
	} {
		got := run(t, tree{"main.tf": requiring("bpg/proxmox") + dataBlock(c.typ, "a", c.body), "out.tf": output("o", "data."+c.typ+".a."+c.read)}, options(""))
		variables := cty.ObjectVal(map[string]cty.Value{"no": cty.False, "null": cty.NullVal(cty.String)})
		ctx := &hcl.EvalContext{Functions: moreFunctions, Variables: map[string]cty.Value{"data": listed, "var": variables}}
		if value := expr.Literal(evaluate(t, bodyOf(t, got.files["out.tf"]).Blocks[0].Body.Attributes["value"].Expr, ctx)); string(value) != c.want {
			t.Errorf("%s with %s is %s, want %s:\n%s", c.typ, c.body, value, c.want, got.files["out.tf"])
		}
	}
	twice := dataBlock("@vms", "a", `filter {; name = "name"; values = ["a"]; }; filter {; name = "name"; values = ["b"]; }`)
	expect(t, run(t, tree{"main.tf": twice}, options("")).report, "stays with bpg/proxmox: a filter is dynamic, or its name is computed or repeated")
}

func TestRepositoryKeepsWhetherItIsEnabled(t *testing.T) {
	t.Parallel()
	const standard = "proxmox_apt_standard_repository"
	switching := func(repeat, from string) string {
		return block("proxmox_apt_repository", "off", repeat+strings.ReplaceAll(`enabled = false; node = §.node; file_path = §.file_path; index = §.index`, "§", from))
	}
	const one, each = `node = "pve1"; handle = "enterprise"`, `for_each = var.nodes; node = each.key; handle = "enterprise"`
	joined, kept := []string{`handle = "enterprise"`, "enabled = false", "!provider = bpg", "!to do"}, []string{`"a" { provider = bpg`, `"off" { provider = bpg`}
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"added":             {block(standard, "a", one) + switching("", standard+".a"), joined},
		"found":             {dataBlock(standard, "a", one) + switching("", "data."+standard+".a"), append(joined, "!data ")},
		"added everywhere":  {block(standard, "a", each) + switching("for_each = "+standard+".a; ", "each.value"), joined},
		"found everywhere":  {dataBlock(standard, "a", each) + switching("for_each = var.nodes; ", "data."+standard+".a[each.key]"), joined},
		"off on some nodes": {block(standard, "a", each) + switching("for_each = var.some; ", standard+".a[each.key]"), kept},
		"by position":       {block(standard, "a", one) + block("proxmox_apt_repository", "off", `node = "pve1"; file_path = "/a"; index = 0`), kept[1:]},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := run(t, tree{"main.tf": requiring("bpg/proxmox") + c.text}, options(""))
			expect(t, got.report+got.files["main.tf"], c.want...)
		})
	}
	disabled := stateOf("bpg/proxmox", standard+`.a {"status": 0}`)
	expect(t, run(t, tree{"main.tf": requiring("bpg/proxmox") + block(standard, "a", one)}, options(disabled)).report, "the converted resource would enable it")
}

func TestLookupWaitsForWhatItNames(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"@role.new.role_id": "depends_on = [proxmox_role.new]", "module.access.role": "depends_on = [module.access]", "var.role": "!depends_on",
	} {
		text := block("@role", "new", `role_id = "a"`) + dataBlock("@role", "a", "role_id = "+name)
		expect(t, run(t, tree{"main.tf": text}, options("")).files["main.tf"], `data "proxmox_roles" "a"`, want)
	}
}
