package keycheck_test

import (
	"strings"
	"testing"

	"terraform-provider-proxmox/internal/keycheck"
)

func load(t *testing.T, text string) *keycheck.Config {
	t.Helper()
	config, err := keycheck.Load(tree{"main.tf": strings.ReplaceAll(text, "; ", "\n")}.write(t), options())
	must(t, err)
	return config
}

func TestDependentsAreCertain(t *testing.T) {
	t.Parallel()
	single, many := vm("a", `name = "web-1"`), vm("a", `for_each = var.names; name = "web-${each.key}"`)
	acl := func(body string) string { return `resource "proxmox_acl" "x" {; ` + body + "; }; " }
	const ops, ofSingle = `principal = "@ops"; `, `path = "/vms/${proxmox_vm.a.vmid}"`
	const group = `resource "proxmox_group" "g" { name = local.g }; locals { g = "ops" }; `
	for text, want := range map[string]bool{
		single + acl(ops+ofSingle): true,
		single + group + acl(`principal = "@${proxmox_group.g.name}"; `+ofSingle):   true,
		single + vm("b", `name = "db"`) + acl(ops+ofSingle):                         true,
		many + acl(ops+`for_each = proxmox_vm.a; path = each.value.vmid`):           true,
		many + acl(ops+`for_each = var.names; path = proxmox_vm.a[each.key].vmid`):  true,
		many + acl(ops+`for_each = var.others; path = proxmox_vm.a[each.key].vmid`): false,
		many + acl(ops+`path = proxmox_vm.a["2"].vmid`):                             false,
		single + vm("b", `name = var.name`) + acl(ops+ofSingle):                     false,
		single + acl(`principal = var.who; `+ofSingle):                              false,
		single + acl(`principal = "@dev"; `+ofSingle):                               false,
		single + acl(ops+`path = "/vms/20000"`):                                     false,
		single + acl(ops+`count = var.on ? 1 : 0; `+ofSingle):                       false,
		single + acl(ops+`provider = proxmox.root; `+ofSingle):                      false,
		acl(ops + ofSingle): false,
	} {
		if got := load(t, text).HasDependent("proxmox_vm", "web-1", "proxmox_acl", "path", map[string]string{"principal": "@ops"}); got != want {
			t.Errorf("%s: got %t, want %t", text, got, want)
		}
	}
}

func TestCreateBeforeDestroyIsInherited(t *testing.T) {
	t.Parallel()
	const first = "lifecycle { create_before_destroy = true }"
	image := func(name, body string) string { return `resource "proxmox_image" "` + name + `" {; ` + body + "; }; " }
	for text, want := range map[string]bool{
		image("a", first): true,
		image("a", "") + vm("b", "cdrom = proxmox_image.a.volume_id; "+first): true,
		image("a", "") + vm("b", first):                                       false,
		image("a", "") + image("b", `content = "import"; `+first):             false,
		image("a", "lifecycle { create_before_destroy = false }"):             false,
	} {
		if got := load(t, text).MayCreateFirst("proxmox_image", map[string]string{"content": "iso"}); got != want {
			t.Errorf("%s: got %t, want %t", text, got, want)
		}
	}
}
