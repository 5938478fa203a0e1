package convert_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"terraform-provider-proxmox/internal/convert/expr"
)

// TestShortForms checks the text of an attribute, and its value for several values of var.x.
func TestShortForms(t *testing.T) {
	t.Parallel()
	const slot = `for_each = var.x; iterator = it; content {; disk { storage = it.value }; }; }`
	const rest = ", firewall = false, link_down = false } }"
	for name, c := range map[string]struct {
		typ, body, attribute, text string
		values                     map[string]string
	}{
		"empty fallback of a parsed text": {
			"string", `startup = var.x != null ? var.x : ""`, "startup", `provider::proxmox::startup(var.x)`, map[string]string{"null": "null", `"2"`: "{ order = 2 }"},
		},
		"empty fallback of an optional text": {
			"string", `pool = var.x == null ? "" : var.x`, "pool", `provider::proxmox::nullif(var.x, "")`, map[string]string{"null": "null", `""`: "null", `"a"`: `"a"`},
		},
		"test for an empty text": {
			"string", `tags = var.x != "" ? var.x : null`, "tags", `provider::proxmox::split_list(var.x)`, map[string]string{"null": "null", `""`: "null", `"a"`: `["a"]`},
		},
		"false by default": {"bool", `clone_id = 9000; onboot = var.x`, "on_boot", `var.x == true`, map[string]string{"null": "false", "false": "false", "true": "true"}},
		"no VLAN": {"number", `clone_id = 9000; network { tag = var.x }`, "network", `{ net0 = { vlan = max(coalesce(var.x, 0), 0)` + rest, map[string]string{
			"null": "{ net0 = { vlan = 0" + rest, "-1": "{ net0 = { vlan = 0" + rest, "7": "{ net0 = { vlan = 7" + rest,
		}},
		"other fallback": {
			"string", `pool = var.x == null ? "b" : var.x`, "pool", `provider::proxmox::nullif(var.x == null ? "b" : var.x, "")`, map[string]string{"null": `"b"`},
		},
		"oncreate": {"bool", `oncreate = var.x`, "power", `var.x == false ? "stopped" : null`, map[string]string{"null": "null", "true": "null", "false": `"stopped"`}},
		"hotplug": {"string", `hotplug = var.x`, "hotplug", `var.x == "0" ? [] : provider::proxmox::split_list(`, map[string]string{
			"null": "null", `""`: "null", `"0"`: "[]", `"1"`: `["network", "disk", "usb"]`, `"cpu,usb"`: `["cpu", "usb"]`,
		}},
		"flag without a type": {"any", `hostpci { pcie = var.x }`, "pci", `{ hostpci0 = { pcie = tobool(tostring(var.x)) } }`, map[string]string{
			"null": "{ hostpci0 = {} }", "1": "{ hostpci0 = { pcie = true } }", `"0"`: "{ hostpci0 = { pcie = false } }", "true": "{ hostpci0 = { pcie = true } }",
		}},
		"default of a possible clone": {"number", `clone_id = var.x; network { bridge = "b" }`, "network", `{ net0 = { bridge = "b", firewall = false, link_down = false, vlan = 0 } }`, nil},
		"bus and position in a map": {
			"map(string)", `dynamic "disk" {; for_each = var.x; content {; type = disk.value; ssd = 1; }; }`, "disks",
			`{ for i, disk in values(var.x) : "${disk}${i}" => { ssd = can(regex("^(ide|sata|scsi)", disk)) ? true : null, iothread = false }`,
			map[string]string{`{ b = "virtio", a = "scsi" }`: "{ scsi0 = { ssd = true, iothread = false }, virtio1 = { iothread = false } }"},
		},
		"dynamic slots": {
			"list(string)", `disks {; scsi {; dynamic "scsi0" {; ` + slot + `; dynamic "scsi1" {; ` + slot + `; }; }`, "disks", `merge( { for it in var.x : "scsi0" => {`,
			map[string]string{"[]": "{}", `["a"]`: `{ scsi0 = { storage = "a", iothread = false, replicate = false }, scsi1 = { storage = "a", iothread = false, replicate = false } }`},
		},
		"equal calls": {
			"any", `disk {; type = "scsi"; mbps = var.x.a; mbps_rd = var.x.b; mbps_wr = var.x.b; iops = var.x.b; iops_rd = var.x.b; }`, "disks",
			`{ scsi0 = { limits = { for key, value in { mbps = var.x.a`,
			map[string]string{"{ a = 5, b = 0 }": `{ scsi0 = { limits = { mbps = "5" }, iothread = false } }`, "{ a = null, b = 0 }": "{ scsi0 = { limits = {}, iothread = false } }"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			variable := "variable \"x\" {\ntype = " + c.typ + "\ndefault = null\n}\n"
			text := run(t, tree{"main.tf": block("proxmox_vm_qemu", "a", c.body) + variable}, options("")).files["main.tf"]
			expect(t, text, c.attribute+" = "+c.text)
			for x, want := range c.values {
				got := valueOf(t, bodyOf(t, text).Blocks[0].Body.Attributes[c.attribute].Expr, x)
				if diff := cmp.Diff(valueOf(t, expr.Expr(want).Parse(), "0"), got); diff != "" {
					t.Errorf("with var.x = %s:\n%s\n%s", x, diff, text)
				}
			}
		})
	}
}

func TestPassedThroughDiskArgumentsShareAPrecondition(t *testing.T) {
	t.Parallel()
	vm := block("proxmox_vm_qemu", "a", `dynamic "disk" {; for_each = var.x; content {; type = "scsi"; file = lookup(disk.value, "file", ""); `+
		`media = lookup(disk.value, "media", ""); volume = lookup(disk.value, "volume", ""); storage_type = lookup(disk.value, "storage_type", ""); }; }`)
	got := run(t, tree{"main.tf": vm + "variable \"x\" { default = [] }\n"}, options(""))
	expect(t, got.report, "!to do: disk")
	expect(t, got.files["main.tf"], "disk.file, disk.volume and disk.media are not supported")
	condition := bodyOf(t, got.files["main.tf"]).Blocks[0].Body.Blocks[0].Body.Blocks[0].Body.Attributes["condition"].Expr
	for x, want := range map[string]bool{
		`[{}]`: true, `[{ media = "disk", file = "" }]`: true, `[{ file = "f" }]`: false, `[{}, { volume = "v" }]`: false, `[{ media = "cdrom" }]`: false,
	} {
		if holds := valueOf(t, condition, x); holds != want {
			t.Errorf("the precondition is %v for %s", holds, x)
		}
	}
	got = run(t, tree{"main.tf": vm + "variable \"x\" { default = [{ volume = \"/dev/sdb\" }] }\n"}, options(""))
	expect(t, got.report, "to do: disk.volume: use", "!to do: disk.file")
}

func TestOnlyConfiguredKindsOfDisksAreIgnored(t *testing.T) {
	t.Parallel()
	for blocks, want := range map[string]string{
		`disk { type = "scsi" }`: "[disks]",
		`disk { slot = "scsi0" }; disk {; slot = "ide2"; type = "cdrom"; }`: "[disks, cdrom]",
		`disk {; slot = "ide2"; type = var.x; }`:                            "[disks, cdrom, cloud_init.drive_slot, cloud_init.drive_storage]",
	} {
		got := run(t, tree{"main.tf": block("proxmox_vm_qemu", "a", blocks+"; lifecycle { ignore_changes = [disk] }")}, options(""))
		expect(t, got.files["main.tf"], "ignore_changes = "+want)
	}
}
