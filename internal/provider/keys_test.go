package provider

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/acctest/protocol"
	"terraform-provider-proxmox/internal/keycheck"
	"terraform-provider-proxmox/internal/tfbase/handover"
)

// configureIn returns the diagnostics of a provider whose endpoint is unknown, in a module's directory.
func configureIn(t *testing.T, dir string, checkKeys any, env map[string]string) protocol.Diagnostics {
	t.Helper()
	p := &proxmoxProvider{version: "test", env: environment(env).get}
	serveIn(t.Context(), dir, p)
	return protocol.New(t, p).Configure(t, protocol.Object{"endpoint": protocol.Unknown, "check_keys": checkKeys})
}

func moduleWith(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	protocol.Must(t, os.WriteFile(filepath.Join(dir, "main.tf"), []byte(text), 0o600))
	return dir
}

const wrongKeys = `resource "proxmox_vm" "app" {
  name       = "hunter1"
  memory     = { dedicated = 8192 }
  cloud_init = { username = "hunter2", keys = ["hunter3"], password = "hunter4", "ssh-ed25519 hunter5" = 1 }
  disks      = { hunter6 = { size = 10, zzz = "hunter7" } }
}
output "seen" {
  value = {
    gib    = proxmox_vm.app.disks["hunter6"].size
    volume = proxmox_vm.app.disks["hunter6"].file_id
    vlan   = proxmox_vm.app.network["net0"].vlan_id
  }
}
`

func TestWarnsOfDroppedKeysAndNullReferences(t *testing.T) {
	t.Parallel()
	got := configureIn(t, moduleWith(t, wrongKeys), nil, nil)
	if len(got) != 2 || len(got.Errors()) != 0 {
		t.Fatalf("want two warnings: %s", got)
	}
	for i, lines := range [][]string{
		{
			"main.tf:3: proxmox_vm.memory has no dedicated, which the CLI would drop: use mib", "no username, which the CLI would drop: use user",
			"no keys, which the CLI would drop: use ssh_keys", "no password, which the CLI would drop: use password_wo", "no such key", "no zzz",
		},
		{"main.tf:9: proxmox_vm.disks.size is always null", "main.tf:10: proxmox_vm.disks.file_id", "main.tf:11: proxmox_vm.network.vlan_id"},
	} {
		for _, line := range lines {
			if detail := got[i].Detail; !strings.Contains(detail, line) || strings.Count(detail, "main.tf:") != len(lines) {
				t.Errorf("want %d lines, one with %q:\n%s", len(lines), line, detail)
			}
		}
	}
	if text := got.String(); strings.Contains(text, "hunter") || strings.Contains(text, "8192") {
		t.Errorf("a warning has a value:\n%s", text)
	}
}

func TestOnlyAKeyInALocalResourceFailsThePlan(t *testing.T) {
	t.Parallel()
	const fails, warns = "A resource has unknown keys", "Unknown keys have no effect"
	vm := func(network string) string {
		return "resource \"proxmox_vm\" \"a\" {\n  network = { net0 = " + network + " }\n}\n"
	}
	variable := func(typ, value string) string {
		return "variable \"nic\" {\n  type = " + typ + "\n  default = " + value + "\n}\n" + vm("var.nic")
	}
	const literal, manifest = `{ bridge = "vmbr0", vlan_tag = 30 }`, `{"Modules":[{"Key":"m","Dir":"m"}]}`
	plan := handover.Command{PlansChanges: true}
	calls := func(source string) string { return `module "m" { source = "` + source + `" }` }
	for name, c := range map[string]struct {
		files   map[string]string
		command handover.Command
		want    string
	}{
		"literal": {map[string]string{"main.tf": vm(literal)}, plan, fails},
		"a decoy, which the plan of its resource judges": {map[string]string{"main.tf": vm(`{ vlan_id = 30 }`)}, plan, ""},
		"merged":           {map[string]string{"main.tf": vm("merge(var.x, " + literal + ")")}, plan, fails},
		"JSON":             {map[string]string{"main.tf.json": `{"resource":{"proxmox_vm":{"a":{"cpu":{"zzz":1}}}}}`}, plan, fails},
		"local module":     {map[string]string{"main.tf": calls("./m"), "m/main.tf": vm(literal)}, plan, fails},
		"corrected":        {map[string]string{"main.tf": vm(`{ bridge = "vmbr0", vlan = 30 }`)}, plan, ""},
		"accepted":         {map[string]string{"main.tf": vm("{\nzzz = 1 # " + keycheck.IgnoreComment + "\n}")}, plan, ""},
		"destroy":          {map[string]string{"main.tf": vm(literal)}, handover.Command{Destroys: true}, warns},
		"local value":      {map[string]string{"main.tf": "locals { nic = { zzz = 1 } }\n" + vm("local.nic")}, plan, warns},
		"variable":         {map[string]string{"main.tf": variable("any", literal)}, plan, warns},
		"spare":            {map[string]string{"main.tf": variable("any", `{ owner = "ops" }`)}, plan, ""},
		"spare for a type": {map[string]string{"main.tf": variable("object({ bridge = string })", `{ owner = "ops" }`)}, plan, ""},
		"downloaded": {map[string]string{
			"main.tf": calls("git::x"), ".terraform/modules/modules.json": manifest, "m/main.tf": calls("./n"), "m/n/main.tf": vm(literal),
		}, plan, warns},
	} {
		dir := t.TempDir()
		for file, text := range c.files {
			protocol.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, file)), 0o750))
			protocol.Must(t, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600))
		}
		p := &proxmoxProvider{version: "test", env: environment(nil).get}
		serveIn(t.Context(), dir, p)
		server := protocol.New(t, p)
		server.Command, server.Destroys = c.command, c.command.Destroys
		got := server.Configure(t, protocol.Object{"endpoint": protocol.Unknown})
		summaries := ""
		for _, each := range got {
			summaries += each.Summary
		}
		if summaries != c.want || (len(got.Errors()) > 0) != (c.want == fails) {
			t.Errorf("%s: want %q, got: %s", name, c.want, got)
		}
	}
}

func TestCheckOfKeysCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	dir := moduleWith(t, wrongKeys)
	for _, c := range []struct {
		configured       any
		variable         string
		warnings, errors int
	}{{false, "", 0, 0}, {nil, "0", 0, 0}, {true, "false", 2, 0}, {protocol.Unknown, "", 2, 0}, {nil, "maybe", 0, 1}} {
		got := configureIn(t, dir, c.configured, map[string]string{"PROXMOX_CHECK_KEYS": c.variable})
		if len(got) != c.warnings+c.errors || len(got.Errors()) != c.errors {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestCheckOfKeysIsSilentWithoutAValidConfiguration(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{t.TempDir(), moduleWith(t, wrongKeys+"{"), moduleWith(t, wrongKeys+"a = "+strings.Repeat("(", 200_000))} {
		if got := configureIn(t, dir, nil, nil); len(got) != 0 {
			t.Errorf("want no diagnostics: %s", got)
		}
	}
}

func TestLongListOfKeysCountsTheRest(t *testing.T) {
	t.Parallel()
	const keys = 300
	got := configureIn(t, moduleWith(t, "resource \"proxmox_vm\" \"a\" {\nmemory = {\n"+strings.Repeat("dedicated = 1\n", keys)+"}\n}\n"), nil, nil).String()
	if rest := keys - strings.Count(got, "main.tf:"); rest == keys || !strings.Contains(got, fmt.Sprintf("and %d more", rest)) || strings.Contains(got, "omitted") {
		t.Errorf("the list and the rest do not add up to %d:\n%s", keys, got)
	}
}

func TestNoExampleHasAWrongKey(t *testing.T) {
	t.Parallel()
	schema, err := keycheck.ReadSchema(t.Context(), Serve(t.Context(), "test"))
	protocol.Must(t, err)
	checked := map[string]bool{}
	protocol.Must(t, filepath.WalkDir("../../examples", func(name string, _ fs.DirEntry, err error) error {
		if dir := filepath.Dir(name); err == nil && filepath.Ext(name) == ".tf" && !checked[dir] {
			checked[dir] = true
			if findings, err := keycheck.Check(dir, keycheck.Options{Source: "holdfast/proxmox", Schema: schema.Whole}); err != nil || len(findings) > 0 {
				t.Errorf("%s: %v %v", dir, findings, err)
			}
		}
		return err
	}))
	if len(checked) < 50 {
		t.Errorf("only %d examples were found", len(checked))
	}
}
