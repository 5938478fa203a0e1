package keycheck_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"terraform-provider-proxmox/internal/keycheck"
)

func TestStrictRulesRecognizeTheirGuests(t *testing.T) {
	t.Parallel()
	const guests = `resource "proxmox_vm" "web" { name = "web-${count.index}" }
resource "proxmox_container" "db" { hostname = "db" }
`
	for rule, want := range map[string]bool{
		"strict = true\nguests = proxmox_vm.web[*].vmid":      true,
		"strict = var.strict\nguests = module.app.vmids":      true,
		"strict = true\nguests = [101, 100]":                  true,
		"strict = true\nguests = [101]":                       false,
		"strict = true\nguests = [proxmox_container.db.vmid]": false,
		"strict = true\nguests = [100]\nenabled = false":      false,
		"guests = [100]": false,
	} {
		dir := t.TempDir()
		text := guests + "resource \"proxmox_ha_rule\" \"a\" {\nnodes = { pve1 = 1 }\n" + rule + "\n}\n"
		if err := os.WriteFile(filepath.Join(dir, "main.tf"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		config, err := keycheck.Load(dir, keycheck.Options{})
		if err != nil {
			t.Fatal(err)
		}
		confines := func(r keycheck.StrictRule) bool {
			return r.MayApplyTo("web-0", 100) && slices.Equal(r.Nodes, []string{"pve1"})
		}
		if got := slices.ContainsFunc(config.StrictRules(), confines); got != want {
			t.Errorf("%q confines web-0: %t, want %t", rule, got, want)
		}
	}
}
