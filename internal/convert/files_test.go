package convert_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"terraform-provider-proxmox/internal/acctest/tier"
	"terraform-provider-proxmox/internal/convert"
)

var update = flag.Bool("update", false, "rewrite the converted fixtures")

// TestFixtures compares whole conversions with testdata/*/after. cmd/pveconvert applies them.
func TestFixtures(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{"testdata/bpg", "testdata/telmate"} {
		files := readTree(t, dir)
		got := run(t, readTree(t, dir+"/before"), options(files["state.json"]))
		got.files["report.txt"] = got.report
		if *update {
			must(t, os.RemoveAll(dir+"/after"))
			must(t, os.CopyFS(dir+"/after", os.DirFS(got.files.write(t))))
		}
		if diff := cmp.Diff(readTree(t, dir+"/after"), got.files); diff != "" {
			t.Errorf("%s (-update rewrites it):\n%s", dir, diff)
		}
	}
}

func TestEncodingSurvives(t *testing.T) {
	t.Parallel()
	const bom = "\xef\xbb\xbf"
	text := block("@vm", "a", "name = \"a\" # Ünicode.\ndescription = <<-T\n  x\nT") + "locals   {   a=1 }\n"
	plain := run(t, tree{"main.tf": text}, options(""))
	windows := run(t, tree{"main.tf": bom + strings.ReplaceAll(text, "\n", "\r\n")}, options(""))
	for name, want := range plain.files {
		if want = strings.ReplaceAll(want, "\n", "\r\n"); name == "main.tf" {
			want = bom + want
		}
		if windows.files[name] != want {
			t.Errorf("%s is %q, want %q", name, windows.files[name], want)
		}
	}
	if !strings.HasSuffix(plain.files["main.tf"], "locals   {   a=1 }\n") {
		t.Errorf("an unrelated block was formatted:\n%s", plain.files["main.tf"])
	}
}

func TestBadInputIsAnError(t *testing.T) {
	t.Parallel()
	vm, call := block("@vm", "a", `name = "a"`), "module \"m\" { source = \"./m\" }\n"
	for want, c := range map[string]struct {
		files tree
		state string
	}{
		"m/main.tf:2:":         {files: tree{"main.tf": vm + call, "m/main.tf": "locals {\n password = \"hunter2\n}"}},
		`module "m"`:           {files: tree{"main.tf": vm + call}},
		"m does not exist":     {files: tree{"main.tf": vm + call}},
		"no .tf files":         {files: tree{"README.md": ""}},
		"terraform state pull": {files: tree{"main.tf": vm}, state: `{"version": "hunter2"}`},
		"only one required_":   {files: tree{"main.tf": vm + requiring("bpg/proxmox") + requiring("bpg/proxmox")}},
	} {
		if _, err := convert.Convert(c.files.write(t), options(c.state)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want an error with %q and without the secret", err, want)
		}
	}
}

func TestUnreadFilesAreReported(t *testing.T) {
	t.Parallel()
	got := run(t, tree{
		"main.tf":     requiring("bpg/proxmox") + "module \"m\" { source = \"example/vm/proxmox\" }\nprovider \"proxmox\" {}\n",
		"vms.tf.json": `{"resource": {"proxmox_virtual_environment_vm": {}}}`,
		"dns.tf.json": `{}`,
		"override.tf": block("@vm", "a", ""),
	}, options(""))
	expect(t, got.report, "vms.tf.json:1: to do", "dns.tf.json:1: note", "override.tf:1: to do", "main.tf:6: to do: the module is not local")
	expect(t, got.files["main.tf"], `provider "bpg" {}`)
}

func TestWriteKeepsLinksAndModes(t *testing.T) {
	t.Parallel()
	dir := tree{"shared/vm.txt": block("@vm", "a", `name = "a"`)}.write(t)
	must(t, os.Symlink("shared/vm.txt", filepath.Join(dir, "main.tf")))
	result, err := convert.Convert(dir, options(""))
	must(t, err)
	must(t, result.Write())
	expect(t, readTree(t, dir)["shared/vm.txt"], `"proxmox_vm"`)
	if info, err := os.Stat(filepath.Join(dir, "shared/vm.txt")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v, want the mode 0600", info, err)
	}
}

func TestSecretsAreNotPrinted(t *testing.T) {
	t.Parallel()
	got := run(t, tree{
		"main.tf": requiring("bpg/proxmox") + `
provider "proxmox" {
  endpoint  = "https://ann:hunter1@pve.example.com"
  api_token = "ann@pve!ci=hunter2"
  password  = "${lower("hunter3")}-hunter4"
  otp       = 777777
  ssh {
    private_key = <<-KEY
      hunter5
    KEY
  }
}
` + block("@vm", "a", `name = "visible"; # password = "hunter6"; initialization {; user_account { password = var.x ? "hunter7" : "hunter8" }; }`) +
			block("@file", "a", "source_raw {; data = <<-T\n  chpasswd:\n    list: root:hunter9\n  T\n}") +
			block("@acme_dns_plugin", "a", `data = {; CF_Key = "hunter10"; }`) +
			block("proxmox_acme_dns_plugin", "b", `data = { CF_Key = "hunter11" }`) +
			block("proxmox_storage_cifs", "a", `password = 888888`),
	}, options(""))
	expect(t, got.diff+got.report, "!hunter", "!777777", "!888888", "visible", "(sensitive)")
	expect(t, got.files["main.tf"], `token = "ann@pve!ci=hunter2"`, "hunter7")
}

func TestCopiedPasswordsAreNotPrinted(t *testing.T) {
	t.Parallel()
	const reads = `; provisioner "local-exec" { command = "visible ${self.password} ${upper(self.password)}" }`
	got := run(t, tree{
		"main.tf": block("proxmox_lxc", "a", `password = "hunter1"`+reads) +
			block("proxmox_lxc", "b", `password = 777777`+reads) +
			block("proxmox_lxc", "c", `password = "${lower("hunter2")}-hunter3"`+reads),
	}, options(""))
	expect(t, got.diff+got.report, "!hunter", "!777777", "visible ${sensitive((sensitive))} ${upper(sensitive((sensitive)))}")
	expect(t, got.files["main.tf"], `upper(sensitive("hunter1"))`, "upper(sensitive(777777))", `password_wo = "hunter1"`)
}

func TestCostIsLinear(t *testing.T) {
	tier.Long(t)
	cost := func(n int) float64 {
		var text, rules strings.Builder
		for i := range n {
			fmt.Fprintf(&text, "locals { n%d = local.n%d }\n", i+1, i)
			text.WriteString(block("@vm", fmt.Sprint("v", i), fmt.Sprintf("name = @vm.v%d.name; pool_id = local.n%[1]d; # Note.", i/2)))
			text.WriteString(block("@firewall_alias", fmt.Sprint("a", i), fmt.Sprintf(`name = "a%d"; cidr = "10.0.0.1"`, i)))
			rules.WriteString("rule {; type = \"in\"; }; ")
		}
		dir := tree{"main.tf": text.String() + block("@firewall_rules", "r", rules.String())}.write(t)
		return testing.AllocsPerRun(1, func() {
			result, err := convert.Convert(dir, options(""))
			must(t, err)
			result.Diff()
		})
	}
	if small, large := cost(10), cost(80); large > 9*small {
		t.Errorf("eight times the input takes %.0f allocations instead of %.0f", large, small)
	}
}

func TestTestFilesAreReported(t *testing.T) {
	t.Parallel()
	files := tree{
		"main.tf": requiring("bpg/proxmox") + block("@vm", "a", `name = "a"`) + block("@unknown", "a", ""),
		"tests/unit/a.tftest.hcl": `provider "proxmox" {}
mock_provider "proxmox" {
  mock_resource "proxmox_virtual_environment_container" {}
}
run "a" {
  assert { condition = proxmox_virtual_environment_vm.a.vm_id == 1 }
  assert { condition = proxmox_virtual_environment_unknown.a.id == var.proxmox_vm_qemu.id }
  # proxmox_virtual_environment_vm.a
}
`,
		"b.tofutest.hcl": `run "b" {}`,
	}
	got := run(t, files, options(""))
	expect(t, got.report, "a.tftest.hcl:1: to do: test files are not converted: rewrite the arguments",
		"tests/unit/a.tftest.hcl:3: to do: test files are not converted: proxmox_virtual_environment_container is a type of the old provider",
		"a.tftest.hcl:6: to do: test files are not converted: proxmox_virtual_environment_vm.a is now proxmox_vm.a",
		"!a.tftest.hcl:2:", "!a.tftest.hcl:7:", "!a.tftest.hcl:8:", "b.tofutest.hcl:1: note")
}

func TestUnknownKeysOfPropertyStringsAreReported(t *testing.T) {
	t.Parallel()
	for argument, want := range map[string]string{
		`ipconfig0 = "ip=10.0.0.2/24,gateway=10.0.0.1"`:       "note: ipconfig0: dropped: Telmate ignores the key gateway,",
		`ipconfig1 = var.x ? "ip=dhcp" : "ip=${var.y},mtu=9"`: "note: ipconfig1: dropped: Telmate ignores the key mtu,",
		`ipconfig0 = format("ip=%s,dns=%s", var.x, var.y)`:    "to do: ipconfig0: it has the key dns,",

		`ipconfig0 = "dhcp"`:                                 "to do: ipconfig0: it has a value without a key",
		`cicustom = "users=local:snippets/a.yaml"`:           "to do: cicustom: it has the key users,",
		`ipconfig0 = "ip=${var.x}/24, gw=${var.y},ip6=auto"`: "!it has",

		`ipconfig0 = ""`: "!it has",
	} {
		expect(t, run(t, tree{"main.tf": block("proxmox_vm_qemu", "a", `name = "a"; `+argument)}, options("")).report, want)
	}
}
