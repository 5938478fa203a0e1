package keycheck_test

import (
	"strings"
	"testing"
)

func TestReadsJSONFiles(t *testing.T) {
	t.Parallel()
	expect(t, options(), tree{
		"main.tf.json": `{
"//": "A comment.",
"locals": {"cpu": {"a": {"local": 1}}},
"variable": {"typed": {"type": "object({cores = number})"}, "open": {"default": {"default": "${"}}},
"module": {"m": {"source": ".\/m", "cpu": {"argument": null}}},
"resource": [{"proxmox_vm": {
  "a": {"//": "A comment.", "cpu": {"cores": 1, "//": "A comment.", "${var.key}": 1,
    "plain": 2}},
  "b": [{"cpu": "${local.cpu[\"a\"]}", "rules": [{"listed": true}], "disks": {"scsi0": {"size": null}}}],
  "c": {"cpu": "${merge(var.open, {inline = 1})}", "lifecycle": {"ignore_changes": ["cpu"]}},
  "d": {"provider": "other.alias", "cpu": {"foreign": 1}}
}}]}`,
		"m/main.tf":             `variable "cpu" {}` + "\n" + vm("a", "cpu = var.cpu"),
		"terraform.tfvars.json": `{"typed": {"cores": 1, "extra": 1}}`,
	},
		"json:3: proxmox_vm.cpu has no local", "json:4: proxmox_vm.cpu has no default", "json:5: proxmox_vm.cpu has no argument", "json:8: proxmox_vm.cpu has no plain",
		"json:9: proxmox_vm.rules has no listed", "json:10: proxmox_vm.cpu has no inline", "tfvars.json:1: the type of var.typed has no extra")
}

func TestJSONFilesOverrideAndNameProviders(t *testing.T) {
	t.Parallel()
	expect(t, options(), tree{
		"main.tf":            vm("a", "cpu = { replaced = 1 }"),
		"a_override.tf.json": `{"resource": {"proxmox_vm": {"a": {"cpu": {"cores": 1}}}}}`,
	})
	expect(t, options(), tree{
		"main.tf":          vm("a", "cpu = { theirs = 1 }"),
		"versions.tf.json": `{"terraform": {"required_providers": {"proxmox": {"source": "bpg/proxmox"}}}}`,
	})
}

func TestUnreadableJSONLeavesTheOtherFilesChecked(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"{", strings.Repeat("[", 100_000), `{"locals": {"a": "${` + strings.Repeat(`\u0028`, 100_000) + `"}}`} {
		expect(t, options(), tree{"main.tf": vm("a", "cpu = { wrong = 1 }"), "z.tf.json": text}, "no wrong", "z.tf.json:1: this file is not read")
	}
}
